// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "nats_client.hpp"
#include "nats_removed.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <nats/nats.h>
#include <optional>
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
        bool is_refused = false; ///< the error is no outage
        std::string changed;     ///< why reading cannot go on; empty if it can
        bool has_lost = false;   ///< because messages that were read are gone or others
        std::int64_t created = 0;
        bool sealed = false;   ///< nothing comes or goes any more
        std::uint64_t end = 0; ///< the sequence behind the newest one of the stream
        /// With a filter: the same for its subjects, a moment before `removed`.
        std::uint64_t end_of_subject = 0;
        std::shared_ptr<const nats_removed> removed; ///< `deleted` only with a filter
        bool has_last = false;        ///< the last message that was read is still there
        std::uint64_t reconnects = 0; ///< before the visit; the caller sets it
        nats_consumer consumer;
        std::uint64_t left = 0; ///< messages that the consumer will give, if sealed
    };
    /// A message that was read.
    struct mark {
        std::uint64_t sequence = 0; ///< 0: none
        std::int64_t time = 0;
    };

    nats_stream(natsConnection* connection, jsCtx* server, std::string address, std::string name,
                std::string subject, std::chrono::milliseconds patience)
        : connection_(connection),
          server_(server),
          address_(std::move(address)),
          name_(std::move(name)),
          subject_(std::move(subject)),
          long_wait_(10 * patience) {}

    const std::string& name() const { return name_; }
    /// Whether a gap between sequences may be messages of other subjects.
    bool is_filtered() const { return subject_ != ">"; }
    /// Waits while the client connects.
    std::uint64_t reconnects() const { return nats_totals_of(connection_).reconnects; }

    /// Looks whether the stream is still the one that `last` was read from. With `open`, also makes
    /// a consumer that begins at `next`, or at the end if that is 0. `known`: of the last visit.
    news visit(std::uint64_t next, const mark& last, bool open,
               std::shared_ptr<const nats_removed> known = {}) const {
        if (natsConnection_Status(connection_) != NATS_CONN_STATUS_CONNECTED) return unconnected();
        news found;
        const auto end_of_subject = is_filtered() ? ask_end_of_subject() : std::uint64_t{0};
        info_ptr info;
        const natsStatus status = ask_info(info, false);
        if (status == NATS_NOT_FOUND) {
            found.answered = true;
            found.changed = "there is no stream " + name_;
            return found;
        }
        if (status != NATS_OK) return failed();
        found.created = info->Created;
        found.sealed = info->Config->Sealed;
        found.end = info->State.LastSeq + 1;
        found.end_of_subject = end_of_subject.value_or(found.end);
        found.removed = ask_removed(info->State, std::move(known));
        if (!found.removed || !compare(*info->Config, next, last, found)) return failed();
        if (open && found.changed.empty()) {
            found.consumer = consume(next == 0 ? found.end : next, next != 0 && !is_forbidden());
            if (found.consumer == nullptr || (found.sealed && !count(found))) return failed();
        }
        found.answered = true;
        return found;
    }

private:
    using info_ptr = nats_owned<jsStreamInfo, jsStreamInfo_Destroy>;

    // The client closes a connection whose login is refused twice.
    news unconnected() const {
        news found;
        found.error = "no connection to " + address_;
        found.is_refused = natsConnection_IsClosed(connection_);
        const char* said = nullptr;
        if (found.is_refused && natsConnection_GetLastError(connection_, &said) != NATS_OK)
            found.error += std::string(" (") + said + ")";
        return found;
    }
    news failed() const {
        news found;
        found.error = nats_last_error();
        natsStatus status = NATS_OK;
        nats_GetLastError(&status);
        found.is_refused = status == NATS_ERR || status == NATS_INVALID_ARG || is_forbidden();
        // A cluster says these while some of its servers are away.
        for (const char* sign : {"unavailable", "offline", "no suitable peers", "insufficient"})
            if (found.error.find(sign) != std::string::npos) found.is_refused = false;
        // The server does not answer a request that it forbids; it tells the connection.
        const char* said = nullptr;
        if (natsConnection_GetLastError(connection_, &said) == NATS_NOT_PERMITTED &&
            said != nullptr)
            found.error += std::string(" (") + said + ")";
        return found;
    }

    // Calls request(options). On a slow link an answer queues behind megabytes of messages, so
    // while those arrive a timeout is no outage.
    template <class Request>
    natsStatus ask(Request request) const {
        constexpr std::uint64_t least_progress = 32U << 10U;
        jsOptions options;
        jsOptions_Init(&options);
        const std::uint64_t before = nats_totals_of(connection_).received;
        const natsStatus status = request(&options);
        if (status != NATS_TIMEOUT || is_forbidden() ||
            nats_totals_of(connection_).received - before < least_progress)
            return status;
        options.Wait = long_wait_.count();
        return request(&options);
    }

    natsStatus ask_info(info_ptr& into, bool with_deleted) const {
        jsStreamInfo* info = nullptr;
        const natsStatus status = ask([&](jsOptions* options) {
            options->Stream.Info.DeletedDetails = with_deleted;
            return js_GetStreamInfo(&info, server_, name_.c_str(), options, nullptr);
        });
        into.reset(info);
        return status;
    }

    std::optional<std::uint64_t> ask_end_of_subject() const {
        natsMsg* message = nullptr;
        const natsStatus status = ask([&](jsOptions* options) {
            return js_GetLastMsg(&message, server_, name_.c_str(), subject_.c_str(), options,
                                 nullptr);
        });
        const nats_stored kept(message);
        if (status == NATS_OK) return natsMsg_GetSequence(message) + 1;
        return status == NATS_NOT_FOUND ? std::optional<std::uint64_t>(1) : std::nullopt;
    }

    // Null if the server does not answer. The list may be long, so it comes only if it has changed.
    std::shared_ptr<const nats_removed>
    ask_removed(const jsStreamState& state, std::shared_ptr<const nats_removed> known) const {
        if (!is_filtered() || state.NumDeleted == 0)
            return std::make_shared<nats_removed>(nats_removed{state.FirstSeq, {}});
        if (known && known->before == state.FirstSeq && known->deleted.size() == state.NumDeleted)
            return known;
        info_ptr info;
        if (ask_info(info, true) != NATS_OK) return nullptr;
        const jsStreamState& now = info->State;
        nats_removed found{now.FirstSeq, {now.Deleted, now.Deleted + now.DeletedLen}};
        std::ranges::sort(found.deleted);
        return std::make_shared<nats_removed>(std::move(found));
    }

    // Finds why reading cannot go on, if so. False if the server does not answer.
    bool compare(const jsStreamConfig& config, std::uint64_t next, const mark& last,
                 news& found) const {
        if (config.Retention != js_LimitsPolicy) {
            found.changed = "the stream " + name_ + " has " +
                            (config.Retention == js_InterestPolicy ? "interest" : "work-queue") +
                            " retention, which removes messages that a job must be able to read "
                            "again: use limits retention";
        } else if (next > found.end && (!found.sealed || last.sequence >= found.end)) {
            note_loss(found, "it ends at " + std::to_string(found.end - 1) + ", before " +
                                 std::to_string(next));
        } else if (last.sequence != 0) {
            natsMsg* message = nullptr;
            const natsStatus status = ask([&](jsOptions* options) {
                return js_GetMsg(&message, server_, name_.c_str(), last.sequence, options, nullptr);
            });
            const nats_stored kept(message);
            if (status == NATS_TIMEOUT) return is_forbidden();
            found.has_last = status == NATS_OK;
            if (found.has_last && natsMsg_GetTime(message) != last.time)
                note_loss(found, "message " + std::to_string(last.sequence) + " is another one");
        }
        return true;
    }
    // A user who may consume but not get single messages reads without the comparison.
    bool is_forbidden() const {
        const char* said = nullptr;
        return natsConnection_GetLastError(connection_, &said) == NATS_NOT_PERMITTED;
    }

    void note_loss(news& found, const std::string& how) const {
        found.has_lost = true;
        found.changed = "the stream " + name_ + " has lost messages, or was made anew: " + how;
    }

    // False if the server does not answer.
    bool count(news& found) const {
        jsConsumerInfo* info = nullptr;
        const natsStatus status = ask([&](jsOptions* options) {
            return natsSubscription_GetConsumerInfo(&info, found.consumer.get(), options, nullptr);
        });
        const nats_owned<jsConsumerInfo, jsConsumerInfo_Destroy> kept(info);
        if (status == NATS_OK) found.left = info->Delivered.Consumer + info->NumPending;
        return status == NATS_OK;
    }

    // Nothing if the server does not answer. The server keeps no position for it.
    // It is configured like an ordered consumer, but the reader replaces it. The client would do so
    // in a thread that frees the consumer's name while unsubscribing may still read it.
    nats_consumer consume(std::uint64_t next, bool waits_long) const {
        jsSubOptions options;
        if (jsSubOptions_Init(&options) != NATS_OK) return nullptr;
        options.Stream = name_.c_str();
        options.Config.AckPolicy = js_AckNone;
        options.Config.MaxDeliver = 1;
        options.Config.FlowControl = true;
        options.Config.MemoryStorage = true;
        options.Config.Replicas = 1;
        options.Config.DeliverPolicy = js_DeliverByStartSequence;
        options.Config.OptStartSeq = next;
        // Flow control needs heartbeats.
        options.Config.Heartbeat = std::chrono::nanoseconds(std::chrono::seconds(15)).count();
        natsSubscription* made = nullptr;
        // Not by ask(): the server would send the messages of both tries.
        jsOptions limits;
        jsOptions_Init(&limits);
        if (waits_long) limits.Wait = long_wait_.count();
        js_SubscribeSync(&made, server_, subject_.c_str(), &limits, &options, nullptr);
        return nats_consumer(made, {connection_});
    }

    natsConnection* connection_;
    jsCtx* server_;
    std::string address_;
    std::string name_;
    std::string subject_;
    std::chrono::milliseconds long_wait_; ///< for an answer behind a backlog
};

} // namespace joinery::extras::detail
