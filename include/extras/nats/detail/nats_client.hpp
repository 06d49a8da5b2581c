// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/message.hpp"
#include "../../../stream/source.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <nats/nats.h>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Owns what the client of NATS hands out by pointer.
template <class T, auto destroy>
struct nats_destroyer {
    void operator()(T* owned) const { destroy(owned); }
};
template <class T, auto destroy>
using nats_owned = std::unique_ptr<T, nats_destroyer<T, destroy>>;

using nats_connection = nats_owned<natsConnection, natsConnection_Destroy>;
using nats_streams = nats_owned<jsCtx, jsCtx_Destroy>;
using nats_stored = nats_owned<natsMsg, natsMsg_Destroy>;

/// The thread of libnats 3.4 may still use a subscription that is destroyed while messages come.
/// Unsubscribing waits for an answer through that thread, which has let go of it by then.
struct nats_unsubscriber {
    natsConnection* connection = nullptr;
    void operator()(natsSubscription* owned) const {
        if (natsConnection_Status(connection) == NATS_CONN_STATUS_CONNECTED)
            natsSubscription_Unsubscribe(owned);
        natsSubscription_Destroy(owned);
    }
};
using nats_consumer = std::unique_ptr<natsSubscription, nats_unsubscriber>;

/// What the last call of this thread failed with, as the server or the client put it.
inline std::string nats_last_error() {
    const char* reason = nats_GetLastError(nullptr);
    std::string text = reason == nullptr || *reason == 0 ? "no answer" : reason;
    // The client puts its own line in front: "(jsm.c:123): ".
    if (const auto place = text.find("): "); text.starts_with('(') && place < 40)
        text.erase(0, place + 3);
    return text;
}

inline void nats_check(natsStatus status, const std::string& what) {
    if (status == NATS_OK) return;
    // These are the server's words, or those of TLS. Others may quote an address with its password.
    const bool has_reason = status == NATS_CONNECTION_AUTH_FAILED || status == NATS_ERR ||
                            status == NATS_SSL_ERROR || status == NATS_PROTOCOL_ERROR;
    throw stream::source_failure("cannot " + what + ": " + natsStatus_GetText(status) +
                                 (has_reason ? " (" + nats_last_error() + ")" : ""));
}

/// What a connection has counted so far.
struct nats_totals {
    std::uint64_t received = 0; ///< bytes of messages
    std::uint64_t reconnects = 0;
};
inline nats_totals nats_totals_of(natsConnection* connection) {
    natsStatistics* made = nullptr;
    if (natsStatistics_Create(&made) != NATS_OK) return {};
    const nats_owned<natsStatistics, natsStatistics_Destroy> kept(made);
    nats_totals found;
    natsConnection_GetStats(connection, made);
    natsStatistics_GetCounts(made, nullptr, &found.received, nullptr, nullptr, &found.reconnects);
    return found;
}

/// A message as a consumer gives it.
class nats_message {
public:
    nats_message() = default;
    /// Throws a source_failure if it does not come from a stream.
    explicit nats_message(nats_stored received) : received_(std::move(received)) {
        jsMsgMetaData* found = nullptr;
        nats_check(natsMsg_GetMetaData(&found, received_.get()), "tell where a message is from");
        const nats_owned<jsMsgMetaData, jsMsgMetaData_Destroy> kept(found);
        sequence_ = found->Sequence.Stream;
        time_ = found->Timestamp;
        delivery_ = found->Sequence.Consumer;
        left_ = found->NumPending;
    }

    explicit operator bool() const { return received_ != nullptr; }
    std::uint64_t sequence() const { return sequence_; }
    /// Nanoseconds, given by the server when the message was stored.
    std::int64_t time() const { return time_; }
    /// A consumer numbers what it delivers, from 1 on.
    std::uint64_t delivery() const { return delivery_; }
    bool is_first() const { return delivery_ == 1; }
    /// How many were to follow when it was sent.
    std::uint64_t left() const { return left_; }
    std::string_view bytes() const {
        const auto size = static_cast<std::size_t>(natsMsg_GetDataLength(received_.get()));
        return size == 0 ? std::string_view()
                         : std::string_view(natsMsg_GetData(received_.get()), size);
    }
    std::string_view subject() const { return natsMsg_GetSubject(received_.get()); }
    /// As the server counts it for flow control, but without headers.
    std::size_t size() const {
        return bytes().size() + subject().size() +
               std::string_view(natsMsg_GetReply(received_.get())).size();
    }
    /// Sorted by name; a name comes once for each of its values. False if they are malformed.
    bool read_headers(std::vector<stream::header>& into) const {
        into.clear();
        const char** names = nullptr;
        int count = 0;
        const natsStatus status = natsMsgHeader_Keys(received_.get(), &names, &count);
        if (status != NATS_OK) return status == NATS_NOT_FOUND;
        const texts kept(names);
        for (const char* name : std::span(names, static_cast<std::size_t>(count))) {
            const char** values = nullptr;
            int size = 0;
            nats_check(natsMsgHeader_Values(received_.get(), name, &values, &size),
                       "read a header");
            const texts also_kept(values);
            for (const char* value : std::span(values, static_cast<std::size_t>(size)))
                into.push_back({name, value});
        }
        std::ranges::stable_sort(into, {}, &stream::header::name); // the client hashes them
        return true;
    }

private:
    static void release(const char** list) { std::free(static_cast<void*>(list)); }
    using texts = nats_owned<const char*, release>;

    nats_stored received_;
    std::uint64_t sequence_ = 0;
    std::int64_t time_ = 0;
    std::uint64_t delivery_ = 0;
    std::uint64_t left_ = 0;
};

} // namespace joinery::extras::detail
