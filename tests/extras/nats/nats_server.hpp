// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../../skip.hpp"
#include "../support/server_process.hpp"

#include <cstdint>
#include <filesystem>
#include <nats/nats.h>
#include <string>
#include <utility>
#include <vector>

namespace extras_test {

// A nats-server at own_address(), with its streams in the given folder.
class nats_server : public server_process {
public:
    // Empty if there is no server on this machine.
    static std::string program() { return find_program("nats-server"); }

    explicit nats_server(const std::filesystem::path& place)
        : store_(std::filesystem::absolute(place / "store")) {
        start();
    }

    const std::string& url() const { return url_; }
    std::filesystem::path store() const { return store_; }

    void start(std::vector<std::string> flags = {}) {
        const std::string port = url_.empty() ? "-1" : url_.substr(url_.rfind(':') + 1);
        flags.insert(flags.begin(),
                     {program(), "--addr", own_address(), "--port", port, "--jetstream",
                      "--store_dir", store_, "--ports_file_dir", folder()});
        launch(std::move(flags));
        const auto ports = folder() / ("nats-server_" + std::to_string(process()) + ".ports");
        wait_until_ready([&] { return read_file(ports).find('}') != std::string::npos; });
        const std::string text = read_file(ports); // {"nats":["nats://ADDRESS:PORT"]}
        const auto begin = text.find("nats://");
        url_ = text.substr(begin, text.find('"', begin) - begin);
    }

private:
    std::filesystem::path store_;
    std::string url_;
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
    std::int64_t consumers(const std::string& name) {
        jsStreamInfo* info = nullptr;
        REQUIRE(js_GetStreamInfo(&info, streams_, name.c_str(), nullptr, nullptr) == NATS_OK);
        const std::int64_t count = info->State.Consumers;
        jsStreamInfo_Destroy(info);
        return count;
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
