// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "nats_client.hpp"

#include <chrono>
#include <cstdint>
#include <nats/nats.h>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// The questions about one stream, or the messages of some of its subjects. Each waits for the
/// server; any thread may ask.
class nats_stream {
public:
    /// What a visit to the server brings.
    struct news {
        bool answered = false; ///< else `error` says why not, and the rest is not known
        std::string error;
        std::string changed; ///< why reading cannot go on; empty if it can
        std::int64_t created = 0;
        bool sealed = false; ///< nothing comes or goes any more
        nats_consumer consumer;
        std::uint64_t left = 0; ///< messages that the consumer will give, if sealed
    };
    /// A message that was read.
    struct mark {
        std::uint64_t sequence = 0; ///< 0: none
        std::int64_t time = 0;
    };

    nats_stream(jsCtx* server, std::string name, std::string subject)
        : server_(server), name_(std::move(name)), subject_(std::move(subject)) {}

    const std::string& name() const { return name_; }

    /// Looks whether the stream is still the one that `last` was read from. With `open`, also makes
    /// a consumer that begins at `next`, or at the end if that is 0.
    news visit(std::uint64_t next, const mark& last, bool open) const {
        news found;
        jsStreamInfo* info = nullptr;
        const natsStatus status = js_GetStreamInfo(&info, server_, name_.c_str(), nullptr, nullptr);
        const nats_owned<jsStreamInfo, jsStreamInfo_Destroy> kept(info);
        if (status == NATS_NOT_FOUND) found.changed = "there is no stream " + name_;
        found.answered = status == NATS_OK || status == NATS_NOT_FOUND;
        if (status != NATS_OK) return failed(found);
        found.created = info->Created;
        found.sealed = info->Config->Sealed;
        const std::uint64_t end = info->State.LastSeq;
        if (info->Config->Retention != js_LimitsPolicy)
            found.changed =
                "the stream " + name_ + " has " +
                (info->Config->Retention == js_InterestPolicy ? "interest" : "work-queue") +
                " retention, which removes messages that a job must be able to read again: use "
                "limits retention";
        else if (next > end + 1 && !found.sealed)
            found.changed =
                lost("it ends at " + std::to_string(end) + ", before " + std::to_string(next));
        else if (last.sequence != 0 && !is_there(last))
            found.changed = lost("message " + std::to_string(last.sequence) + " is another one");
        if (open && found.changed.empty()) {
            found.consumer = consume(next == 0 ? end + 1 : next);
            found.answered = found.consumer != nullptr && (!found.sealed || count(found));
            if (!found.answered) return failed(found);
        }
        return found;
    }

private:
    static news failed(news& found) {
        const char* reason = nats_GetLastError(nullptr);
        found.error = reason == nullptr ? "no answer" : reason;
        // The client puts its own line in front: "(jsm.c:123): ".
        if (const auto place = found.error.find("): "); found.error.starts_with('(') && place < 40)
            found.error.erase(0, place + 3);
        return std::move(found);
    }

    std::string lost(const std::string& how) const {
        return "the stream " + name_ + " has lost messages, or was made anew: " + how;
    }

    // False if the server does not answer.
    static bool count(news& found) {
        jsConsumerInfo* info = nullptr;
        const natsStatus status =
            natsSubscription_GetConsumerInfo(&info, found.consumer.get(), nullptr, nullptr);
        const nats_owned<jsConsumerInfo, jsConsumerInfo_Destroy> kept(info);
        if (status == NATS_OK) found.left = info->Delivered.Consumer + info->NumPending;
        return status == NATS_OK;
    }

    // True also if the message was removed since, or the server does not answer.
    bool is_there(const mark& last) const {
        natsMsg* message = nullptr;
        const natsStatus status =
            js_GetMsg(&message, server_, name_.c_str(), last.sequence, nullptr, nullptr);
        const nats_stored kept(message);
        return status != NATS_OK || natsMsg_GetTime(message) == last.time;
    }

    // Nothing if the server does not answer. The server keeps no position for it.
    nats_consumer consume(std::uint64_t next) const {
        jsSubOptions options;
        if (jsSubOptions_Init(&options) != NATS_OK) return nullptr;
        options.Stream = name_.c_str();
        options.Ordered = true;
        options.Config.DeliverPolicy = js_DeliverByStartSequence;
        options.Config.OptStartSeq = next;
        options.Config.Heartbeat = std::chrono::nanoseconds(std::chrono::seconds(1)).count();
        natsSubscription* made = nullptr;
        js_SubscribeSync(&made, server_, subject_.c_str(), nullptr, &options, nullptr);
        return nats_consumer(made);
    }

    jsCtx* server_;
    std::string name_;
    std::string subject_;
};

} // namespace joinery::extras::detail
