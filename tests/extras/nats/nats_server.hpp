// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../../skip.hpp"
#include "../support/whole_files.hpp"

#include <chrono>
#include <csignal>
#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <nats/nats.h>
#include <string>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace extras_test {

// A nats-server of our own, with its files in a folder. It has a loopback address of its own too,
// so that nobody else gets its port while it is down. It ends with this object.
class nats_server {
public:
    // Empty if there is no server on this machine.
    static std::string program() {
        for (const char* path :
             {"/usr/sbin/nats-server", "/usr/bin/nats-server", "/usr/local/bin/nats-server"})
            if (::access(path, X_OK) == 0) return path;
        return {};
    }

    explicit nats_server(std::filesystem::path folder) : folder_(std::move(folder)) {
        const auto id = static_cast<std::uint32_t>(::getpid());
        address_ = "127." + std::to_string(100 + (id >> 16U) % 100) + "." +
                   std::to_string((id >> 8U) % 256) + "." + std::to_string(1 + id % 250);
        start();
    }
    nats_server(const nats_server&) = delete;
    nats_server& operator=(const nats_server&) = delete;
    ~nats_server() { kill(); }

    const std::string& url() const { return url_; }
    std::filesystem::path store() const { return folder_ / "store"; }

    void start(const std::vector<std::string>& flags = {}) {
        const std::string port = url_.empty() ? "-1" : url_.substr(url_.rfind(':') + 1);
        std::vector<std::string> words{program(),
                                       "--addr",
                                       address_,
                                       "--port",
                                       port,
                                       "--jetstream",
                                       "--store_dir",
                                       store().string(),
                                       "--ports_file_dir",
                                       folder_.string(),
                                       "--log",
                                       (folder_ / "log").string()};
        words.insert(words.end(), flags.begin(), flags.end());
        std::vector<char*> command;
        for (std::string& each : words) command.push_back(each.data());
        command.push_back(nullptr);
        process_ = ::fork();
        REQUIRE(process_ >= 0);
        if (process_ == 0) {
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            ::execv(command[0], command.data());
            ::_exit(127);
        }
        // {"nats":["nats://ADDRESS:PORT"]}
        const auto ports = folder_ / ("nats-server_" + std::to_string(process_) + ".ports");
        for (int i = 0; i < 500; ++i) {
            const std::string text = read_file(ports);
            const auto begin = text.find("nats://");
            const auto end = begin == std::string::npos ? begin : text.find('"', begin);
            if (end != std::string::npos) {
                url_ = text.substr(begin, end - begin);
                return;
            }
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
        }
        FAIL("nats-server did not start: ", read_file(folder_ / "log"));
    }
    void kill(int signal = SIGKILL) {
        if (process_ <= 0) return;
        ::kill(process_, signal);
        ::waitpid(process_, nullptr, 0);
        process_ = -1;
    }

private:
    std::filesystem::path folder_;
    std::string address_;
    std::string url_;
    ::pid_t process_ = -1;
};

// Makes streams and fills them.
class nats_publisher {
public:
    explicit nats_publisher(const std::string& url) {
        REQUIRE(natsConnection_ConnectTo(&connection_, url.c_str()) == NATS_OK);
        REQUIRE(natsConnection_JetStream(&streams_, connection_, nullptr) == NATS_OK);
    }
    nats_publisher(const nats_publisher&) = delete;
    nats_publisher& operator=(const nats_publisher&) = delete;
    ~nats_publisher() {
        jsCtx_Destroy(streams_);
        natsConnection_Destroy(connection_);
    }

    // The stream NAME takes the subjects NAME.>
    void make(const std::string& name, bool sealed = false,
              jsRetentionPolicy retention = js_LimitsPolicy) {
        const std::string subject = name + ".>";
        const char* subjects[] = {subject.c_str()};
        jsStreamConfig wanted;
        jsStreamConfig_Init(&wanted);
        wanted.Name = name.c_str();
        wanted.Subjects = subjects;
        wanted.SubjectsLen = 1;
        wanted.Sealed = sealed;
        wanted.Retention = retention;
        const auto change = sealed ? js_UpdateStream : js_AddStream;
        REQUIRE(change(nullptr, streams_, &wanted, nullptr, nullptr) == NATS_OK);
    }
    void seal(const std::string& name) { make(name, true); }
    void limit(const std::string& name, std::int64_t messages) {
        jsStreamInfo* info = nullptr;
        REQUIRE(js_GetStreamInfo(&info, streams_, name.c_str(), nullptr, nullptr) == NATS_OK);
        info->Config->MaxMsgs = messages;
        CHECK(js_UpdateStream(nullptr, streams_, info->Config, nullptr, nullptr) == NATS_OK);
        jsStreamInfo_Destroy(info);
    }
    std::int64_t created(const std::string& name) {
        jsStreamInfo* info = nullptr;
        REQUIRE(js_GetStreamInfo(&info, streams_, name.c_str(), nullptr, nullptr) == NATS_OK);
        const std::int64_t time = info->Created;
        jsStreamInfo_Destroy(info);
        return time;
    }
    // Removes the messages before a sequence.
    void purge(const std::string& name, std::uint64_t end) {
        jsOptions options;
        jsOptions_Init(&options);
        options.Stream.Purge.Sequence = end;
        REQUIRE(js_PurgeStream(streams_, name.c_str(), &options, nullptr) == NATS_OK);
    }
    void remove(const std::string& name) {
        REQUIRE(js_DeleteStream(streams_, name.c_str(), nullptr, nullptr) == NATS_OK);
    }
    void remove(const std::string& name, std::uint64_t sequence) {
        REQUIRE(js_DeleteMsg(streams_, name.c_str(), sequence, nullptr, nullptr) == NATS_OK);
    }
    void publish(const std::string& subject, const std::string& text) {
        REQUIRE(js_Publish(nullptr, streams_, subject.c_str(), text.data(),
                           static_cast<int>(text.size()), nullptr, nullptr) == NATS_OK);
    }
    void publish(const std::string& subject, const std::string& text,
                 const std::vector<std::pair<std::string, std::string>>& headers) {
        natsMsg* made = nullptr;
        REQUIRE(natsMsg_Create(&made, subject.c_str(), nullptr, text.data(),
                               static_cast<int>(text.size())) == NATS_OK);
        for (const auto& [name, value] : headers)
            natsMsgHeader_Add(made, name.c_str(), value.c_str());
        const natsStatus status = js_PublishMsg(nullptr, streams_, made, nullptr, nullptr);
        natsMsg_Destroy(made);
        REQUIRE(status == NATS_OK);
    }

private:
    natsConnection* connection_ = nullptr;
    jsCtx* streams_ = nullptr;
};

inline bool has_nats() { return joinery_test::has(!nats_server::program().empty(), "nats-server"); }

} // namespace extras_test
