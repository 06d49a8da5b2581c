// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/live_source.hpp"
#include "../../stream/message.hpp"
#include "../../stream/source.hpp"
#include "detail/nats_client.hpp"
#include "detail/nats_reader.hpp"
#include "detail/nats_stream.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <nats/nats.h>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

// Needs the C client of NATS, 3.4 or newer (Debian: libnats-dev), and the library nats.

namespace joinery::extras {

/// A stream, or the messages of it that have a subject, which may have wildcards.
struct nats_partition {
    std::string stream;
    std::string subject = ">";
};

struct nats_source_options {
    std::chrono::milliseconds patience{2000}; ///< with a server that does not answer
    /// Sets further options of the connection: certificates, credentials, a name.
    std::function<void(natsOptions*)> configure = {};
    /// Bytes of messages that all partitions together read ahead. The server sends each at least
    /// 2 MiB.
    std::size_t read_ahead = std::size_t{128} << 20U;
};

/// Streams of NATS JetStream as the input of a job, one for each partition.
///
/// State      a connection, which comes back by itself; a reader for each partition.
/// Value      the offset of a message is its sequence in the stream, from 1 on. The generation is
///            0, since a server may change the time at which a stream was made. A partition ends
///            if its stream is sealed.
/// Cost       a message is received once and not copied. An idle partition asks the server once a
///            second what has become of its stream.
/// The server keeps no position. Messages must stay until all partitions are past them, so the
/// stream needs limits that are wide enough, and the retention policy "limits".
class nats_source {
public:
    /// A stream that was made anew has other times, even for the same bytes.
    static constexpr bool has_stable_metadata = true;

    /// Throws a source_failure if the server refuses the login or a request, lacks a stream, or if
    /// a stream has interest or work-queue retention. If the server is away, poll throws these.
    nats_source(const std::string& url, const std::vector<nats_partition>& partitions,
                const nats_source_options& options = {}) {
        // The client would go to its default address.
        if (url.empty()) throw std::invalid_argument("a server needs an address");
        connect(url, options);
        for (const auto& each : partitions)
            readers_.push_back(std::make_unique<detail::nats_reader>(
                detail::nats_stream(connection_.get(), streams_.get(), without_credentials(url),
                                    each.stream, each.subject, options.patience),
                options.read_ahead / partitions.size()));
        for (const auto& each : readers_)
            if (!each->check()) break;
    }

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(readers_.size()); }
    void seek(std::uint32_t p, std::uint64_t offset) { readers_.at(p)->seek(offset); }
    /// Throws records_lost for messages that limits, a purge or a deletion have removed; with a
    /// subject, for all that may have had it.
    /// Throws a source_failure if the stream is gone, and input_changed if it was made anew or has
    /// lost messages that were read: until the partition is sought again.
    std::optional<stream::record> poll(std::uint32_t p) { return readers_.at(p)->poll(); }
    /// The same, with the subject as the key, the server's time, and the headers.
    std::optional<stream::message> poll_message(std::uint32_t p) {
        return readers_.at(p)->poll_message();
    }
    /// Whether all messages are handed out, as the server has confirmed within the last two
    /// seconds. It is polling that asks the server.
    bool caught_up(std::uint32_t p) const { return is_connected() && readers_.at(p)->caught_up(); }
    bool ended(std::uint32_t p) const { return readers_.at(p)->ended(); }
    std::uint64_t generation(std::uint32_t) const { return 0; }
    bool keeps_records(std::uint32_t) const { return true; }
    /// There is no connection, or the server does not answer for the stream.
    bool is_unreachable(std::uint32_t p) const {
        return !ended(p) && (!is_connected() || readers_.at(p)->is_failing());
    }

    /// Why the server cannot be asked, once for each outage.
    std::optional<std::string> poll_warning(std::uint32_t p) {
        return readers_.at(p)->poll_warning();
    }
    /// As of the last message or the last question to the server; nothing before its first answer.
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const {
        return readers_.at(p)->end_offset();
    }

    /// False while the server cannot be reached; partitions then give nothing.
    bool is_connected() const {
        return natsConnection_Status(connection_.get()) == NATS_CONN_STATUS_CONNECTED;
    }

private:
    // A user without a password is a token, and a password may hold any character: everything
    // between the scheme and the last '@' goes.
    static std::string without_credentials(const std::string& url) {
        const auto at = url.rfind('@');
        if (at == std::string::npos) return url;
        for (const std::string scheme : {"nats://", "tls://"})
            if (url.starts_with(scheme)) return scheme + "***" + url.substr(at);
        return "***" + url.substr(at);
    }

    void connect(const std::string& url, const nats_source_options& with) {
        natsOptions* made = nullptr;
        detail::nats_check(natsOptions_Create(&made), "make options");
        const detail::nats_owned<natsOptions, natsOptions_Destroy> options(made);
        const std::string shown = without_credentials(url);
        const auto patience = with.patience.count();
        for (const natsStatus set :
             {natsOptions_SetURL(made, url.c_str()), natsOptions_SetTimeout(made, patience),
              natsOptions_SetReconnectWait(made, 200), natsOptions_SetMaxReconnect(made, -1),
              natsOptions_SetFailRequestsOnDisconnect(made, true)})
            detail::nats_check(set, "use the address " + shown);
        if (with.configure) with.configure(made);
        natsConnection* connection = nullptr;
        natsStatus status = natsConnection_Connect(&connection, made);
        // Only the second try goes on in the background, where a refusal would not be seen.
        if (status == NATS_NO_SERVER || status == NATS_TIMEOUT || status == NATS_IO_ERROR ||
            status == NATS_CONNECTION_CLOSED) {
            const auto connected = [](natsConnection*, void*) {};
            natsOptions_SetRetryOnFailedConnect(made, true, connected, nullptr);
            status = natsConnection_Connect(&connection, made);
        }
        if (status != NATS_NOT_YET_CONNECTED) detail::nats_check(status, "connect to " + shown);
        connection_.reset(connection);
        jsOptions limits;
        detail::nats_check(jsOptions_Init(&limits), "make options");
        limits.Wait = patience;
        jsCtx* streams = nullptr;
        detail::nats_check(natsConnection_JetStream(&streams, connection, &limits),
                           "use the streams of " + shown);
        streams_.reset(streams);
    }

    detail::nats_connection connection_;
    detail::nats_streams streams_;
    std::vector<std::unique_ptr<detail::nats_reader>> readers_;
};

static_assert(stream::source<nats_source> && stream::live_source<nats_source>);

} // namespace joinery::extras
