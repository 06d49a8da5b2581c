// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/failure.hpp"
#include "../cluster/text_source.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <nats/nats.h>
#include <string>
#include <vector>

namespace broker {

using cluster::failure;

// Writes a text into the streams of a broker, one for each partition. A message has an id made of its
// place, so the broker stores it once, however often it is published.
class publisher {
public:
    using clock = std::chrono::steady_clock;

    publisher(const std::string& url, cluster::text_source& text,
              std::chrono::duration<double> takes)
        : text_(text), takes_(takes), stored_(text.partitions()) {
        for (std::size_t p = 0; p < stored_.size(); ++p)
            names_.push_back("text-" + std::to_string(p));
        natsOptions* options = nullptr;
        check(natsOptions_Create(&options), "make options");
        const owned<natsOptions> kept(options, natsOptions_Destroy);
        for (const natsStatus set :
             {natsOptions_SetURL(options, url.c_str()), natsOptions_SetReconnectWait(options, 50),
              natsOptions_SetMaxReconnect(options, -1)})
            check(set, "use the address " + url);
        natsConnection* connection = nullptr;
        check(natsConnection_Connect(&connection, options), "connect to " + url);
        connection_.reset(connection);
        jsCtx* streams = nullptr;
        check(natsConnection_JetStream(&streams, connection, nullptr), "use streams");
        streams_.reset(streams);
        for (const std::string& each : names_) configure(each, false);
    }

    const std::vector<std::string>& streams() const { return names_; }
    // Messages that the broker had already.
    std::uint64_t repeated() const { return repeated_; }

    // Publishes what is due by now, for some milliseconds at most.
    void publish() {
        const auto now = clock::now();
        if (began_ == clock::time_point{}) began_ = answered_ = now;
        text_.allow(std::min((now - began_) / takes_, 1.0));
        for (std::uint32_t p = 0; p < text_.partitions(); ++p) {
            while (const auto record = text_.poll(p)) {
                if (!publish(p, *record)) return go_back();
                if (clock::now() > now + std::chrono::milliseconds(50)) return;
            }
        }
    }
    // Publishes the newest messages again: whoever gets no answer does not know which ones arrived.
    void go_back() {
        for (std::uint32_t p = 0; p < text_.partitions(); ++p)
            text_.seek(p, stored_[p] - std::min<std::uint64_t>(stored_[p], 10));
    }

    bool finished() {
        for (std::uint32_t p = 0; p < text_.partitions(); ++p)
            if (!text_.ended(p)) return false;
        return true;
    }
    // Nothing follows: this is how a source knows the end of a stream.
    void seal() {
        for (const std::string& each : names_) configure(each, true);
    }

    // Messages in all streams, as the broker says.
    std::uint64_t stored() const {
        std::uint64_t sum = 0;
        for (const std::string& each : names_) {
            jsStreamInfo* found = nullptr;
            check(js_GetStreamInfo(&found, streams_.get(), each.c_str(), nullptr, nullptr),
                  "ask for the stream " + each);
            sum += found->State.Msgs;
            jsStreamInfo_Destroy(found);
        }
        return sum;
    }

private:
    template <class T>
    using owned = std::unique_ptr<T, void (*)(T*)>;

    static void check(natsStatus status, const std::string& what) {
        if (status != NATS_OK) throw failure("cannot " + what + ": " + natsStatus_GetText(status));
    }

    void configure(const std::string& name, bool sealed) {
        const char* subject = name.c_str();
        jsStreamConfig wanted;
        check(jsStreamConfig_Init(&wanted), "configure a stream");
        wanted.Name = name.c_str();
        wanted.Subjects = &subject;
        wanted.SubjectsLen = 1;
        wanted.Sealed = sealed;
        const auto change = sealed ? js_UpdateStream : js_AddStream;
        check(change(nullptr, streams_.get(), &wanted, nullptr, nullptr),
              "make the stream " + name);
    }

    // False if the broker does not answer.
    bool publish(std::uint32_t p, const cluster::stream::record& record) {
        const std::string id = std::to_string(record.offset);
        jsPubOptions options;
        check(jsPubOptions_Init(&options), "set an option");
        options.MsgId = id.c_str();
        options.MaxWait = 500;
        jsPubAck* answer = nullptr;
        const natsStatus status =
            js_Publish(&answer, streams_.get(), names_[p].c_str(), record.bytes.data(),
                       static_cast<int>(record.bytes.size()), &options, nullptr);
        const owned<jsPubAck> kept(answer, jsPubAck_Destroy);
        if (status == NATS_MAX_PAYLOAD) throw failure("a line is longer than the broker takes");
        if (status != NATS_OK) {
            if (clock::now() - answered_ > std::chrono::seconds(20)) check(status, "publish");
            return false;
        }
        answered_ = clock::now();
        if (answer->Sequence != record.offset + 1) throw failure("a message out of turn: " + id);
        repeated_ += answer->Duplicate ? 1U : 0U;
        stored_[p] = std::max(stored_[p], answer->Sequence);
        return true;
    }

    cluster::text_source& text_;
    std::chrono::duration<double> takes_;
    std::vector<std::string> names_;    // of the streams, by partition
    std::vector<std::uint64_t> stored_; // messages, by partition
    owned<natsConnection> connection_{nullptr, natsConnection_Destroy};
    owned<jsCtx> streams_{nullptr, jsCtx_Destroy};
    clock::time_point began_;
    clock::time_point answered_;
    std::uint64_t repeated_ = 0;
};

} // namespace broker
