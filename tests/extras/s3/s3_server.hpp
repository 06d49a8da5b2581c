// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../skip.hpp"
#include "../support/server_process.hpp"

#include <curl/curl.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <unistd.h>
#include <vector>

namespace extras_test {

/// A SeaweedFS of our own on loopback, with one bucket. It ends with this object. Link libcurl.
class s3_server : public server_process {
public:
    static constexpr const char* access_key = "app";
    static constexpr const char* secret_key = "app-secret";

    /// What JOINERY_SEAWEEDFS names, or what scripts/setup has installed; empty if there is none.
    static std::string program() {
        return find_program(setup_folder() / "seaweedfs/bin/weed", "JOINERY_SEAWEEDFS");
    }

    /// Returns when the bucket takes writes. With a certificate it also serves TLS, at tls_port().
    explicit s3_server(const std::string& certificate = {}, const std::string& key = {}) {
        write_identities();
        write_file(folder() / "master.toml", "[master.volume_growth]\ncopy_1 = 1\n");
        std::vector<std::string> words(
            {program(), "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
             "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=4096",
             "-volume.max=100", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock", "-s3",
             "-s3.config=s3.json", "-s3.localSocket=s3.sock", "-s3.port.iceberg=0"});
        for (int i = 0; i < 4; ++i) {
            const std::string flag = std::string("-") + parts[i] + ".port";
            words.push_back(flag + "=" + std::to_string(first_port_ + i));
            words.push_back(flag + ".grpc=" + std::to_string(first_port_ + 4 + i));
        }
        if (!certificate.empty())
            words.insert(words.end(), {"-s3.cert.file=" + certificate, "-s3.key.file=" + key,
                                       "-s3.port.https=" + std::to_string(tls_port())});
        launch(words);
        wait_until_ready([&] { return put("/bucket", "") == 200; });
        // In its first 15 s the master of 4.18 refuses to assign, and each refusal closes a shared
        // connection, which can fail a later write.
        std::this_thread::sleep_for(std::chrono::seconds(15));
        // This allocates the bucket's first volume.
        wait_until_ready([&] { return put("/bucket/ready", "x") == 200; });
    }
    ~s3_server() {
        kill();
        for (int i = 0; i < 4; ++i) // no flag moves these
            ::unlink((std::string("/tmp/seaweedfs-") + parts[i] + "-grpc-" +
                      std::to_string(first_port_ + 4 + i) + ".sock")
                         .c_str());
    }

    std::uint16_t port() const { return static_cast<std::uint16_t>(first_port_); }
    std::uint16_t tls_port() const { return static_cast<std::uint16_t>(first_port_ + 8); }
    std::uint16_t spare_port() const { return static_cast<std::uint16_t>(first_port_ + 9); }
    std::string endpoint() const { return "http://127.0.0.1:" + std::to_string(port()); }
    /// The bucket's.
    std::string url() const { return endpoint() + "/bucket"; }

    /// As the administrator. Returns the status of HTTP, or 0.
    long put(const std::string& path, const std::string& body) const {
        CURL* easy = ::curl_easy_init();
        curl_slist* headers =
            ::curl_slist_append(nullptr, "x-amz-content-sha256: UNSIGNED-PAYLOAD");
        ::curl_easy_setopt(easy, CURLOPT_URL, (endpoint() + path).c_str());
        ::curl_easy_setopt(easy, CURLOPT_PROXY, "");
        ::curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, "PUT");
        ::curl_easy_setopt(easy, CURLOPT_POSTFIELDS, body.c_str());
        ::curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
        ::curl_easy_setopt(easy, CURLOPT_AWS_SIGV4, "aws:amz:us-east-1:s3");
        ::curl_easy_setopt(easy, CURLOPT_USERPWD, "admin:admin-secret");
        ::curl_easy_setopt(easy, CURLOPT_FAILONERROR, 1L);
        ::curl_easy_setopt(easy, CURLOPT_TIMEOUT, 60L);
        ::curl_easy_perform(easy);
        long status = 0;
        ::curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
        ::curl_easy_cleanup(easy);
        ::curl_slist_free_all(headers);
        return status;
    }

private:
    static constexpr const char* parts[] = {"s3", "master", "volume", "filer"};

    // The application is no administrator, for whom SeaweedFS would create a missing bucket.
    void write_identities() const {
        write_file(folder() / "s3.json",
                   R"({"identities":[{"name":"admin","actions":["Admin"],"credentials":[)"
                   R"({"accessKey":"admin","secretKey":"admin-secret"}]},)"
                   R"({"name":"app","actions":["Read","Write","List"],"credentials":[)"
                   R"({"accessKey":"app","secretKey":"app-secret"},)"
                   R"({"accessKey":"next","secretKey":"next-secret"}]}]})");
    }
    // Ten in a row, below those that the system hands out. SeaweedFS listens on 127.0.0.1 whatever
    // its address is, so an address of our own would not keep two servers apart.
    static int free_ports() {
        for (int first = 12'000 + ::getpid() % 1500 * 10;; first += 10) {
            bool is_free = true;
            for (int i = 0; i < 10 && is_free; ++i) is_free = can_bind("127.0.0.1", first + i);
            if (is_free) return first;
        }
    }

    int first_port_ = free_ports();
};

inline bool has_s3() {
    return joinery_test::has(!s3_server::program().empty(), "SeaweedFS in build/seaweedfs");
}

} // namespace extras_test
