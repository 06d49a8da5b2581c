// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/extras/s3/s3_server.hpp"
#include "calls.hpp"

#include <extras/s3/s3.hpp>

#include <curl/curl.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace joinery::bench::databases {

/// Signed requests of libcurl on one connection. An object begins with its version in 12 digits.
class bare_s3 : public bare_client {
public:
    explicit bare_s3(std::string bucket) : bucket_(std::move(bucket)) {
        const auto take = [](char* from, std::size_t, std::size_t size, void* to) {
            static_cast<std::string*>(to)->append(from, size);
            return size;
        };
        ::curl_easy_setopt(easy_, CURLOPT_PROXY, "");
        ::curl_easy_setopt(easy_, CURLOPT_NOSIGNAL, 1L);
        ::curl_easy_setopt(easy_, CURLOPT_FAILONERROR, 1L);
        ::curl_easy_setopt(easy_, CURLOPT_AWS_SIGV4, "aws:amz:us-east-1:s3");
        ::curl_easy_setopt(easy_, CURLOPT_USERNAME, extras_test::s3_server::access_key);
        ::curl_easy_setopt(easy_, CURLOPT_PASSWORD, extras_test::s3_server::secret_key);
        ::curl_easy_setopt(easy_, CURLOPT_WRITEFUNCTION, +take);
        ::curl_easy_setopt(easy_, CURLOPT_WRITEDATA, &answer_);
    }
    ~bare_s3() override { ::curl_easy_cleanup(easy_); }

    std::string get(const std::string& key) override {
        ::curl_easy_setopt(easy_, CURLOPT_HTTPGET, 1L);
        send("GET", key, {});
        return answer_.substr(12);
    }
    void put(const std::string& key, std::int64_t version) override { write(key, version, {}); }
    void compare_and_set(const std::string& key, std::int64_t version) override {
        write(key, version + 1, "If-Match: " + tags_[key]);
    }

private:
    void write(const std::string& key, std::int64_t version, const std::string& condition) {
        const std::string body = std::to_string(100'000'000'000 + version) + value;
        ::curl_easy_setopt(easy_, CURLOPT_POSTFIELDS, body.c_str());
        send("PUT", key, condition);
        curl_header* tag = nullptr;
        require(::curl_easy_header(easy_, "ETag", 0, CURLH_HEADER, -1, &tag) == CURLHE_OK,
                "S3 gives no ETag");
        tags_[key] = tag->value;
    }
    void send(const char* method, const std::string& key, const std::string& condition) {
        curl_slist* headers =
            ::curl_slist_append(nullptr, "x-amz-content-sha256: UNSIGNED-PAYLOAD");
        if (!condition.empty()) headers = ::curl_slist_append(headers, condition.c_str());
        ::curl_easy_setopt(easy_, CURLOPT_URL, (bucket_ + "/bare/" + key).c_str());
        ::curl_easy_setopt(easy_, CURLOPT_CUSTOMREQUEST, method);
        ::curl_easy_setopt(easy_, CURLOPT_HTTPHEADER, headers);
        answer_.clear();
        const CURLcode result = ::curl_easy_perform(easy_);
        ::curl_slist_free_all(headers);
        require(result == CURLE_OK, "a bare request has failed");
    }

    std::string bucket_, answer_;
    std::map<std::string, std::string> tags_;
    CURL* easy_ = ::curl_easy_init();
};

inline void s3_rows(rows& table) {
    using extras_test::s3_server;
    if (s3_server::program().empty()) return;
    const s3_server server;
    extras::s3 store(server.url(), {.credentials = {s3_server::access_key, s3_server::secret_key}});
    await_write(store);
    bare_s3 bare(server.url());
    call_rows(table, "S3", store, bare);
}

} // namespace joinery::bench::databases
