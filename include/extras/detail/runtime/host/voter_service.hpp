// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/identity.hpp"
#include "../../../../wire/random_seed.hpp"
#include "../../system/text.hpp"
#include "../component/component_port.hpp"
#include "host_log.hpp"
#include "voter_message.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// Answers extras::voters_tool for a replica, and passes all other datagrams through.
///
/// Invariant  a removal needs the current challenge, which is valid once, so a replayed request
///            removes nobody. At most one reply waits.
class voter_service {
public:
    voter_service(component_port& component, const gossip::identity& who, const host_log& log)
        : component_(component), who_(who), log_(log) {}

    gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                            gossip::time_point now) {
        for (std::size_t i = 0; has_voters_ && i <= who_.accepted_secrets.size(); ++i) {
            const auto& secret = i == 0 ? who_.secret : who_.accepted_secrets[i - 1];
            const auto request = voter_message::read(datagram, secret);
            if (!request || request->kind != voter_message::request) continue;
            const auto labels = cluster_labels::of(who_);
            if (!labels.matches(request->cluster)) return {gossip::receipt_status::foreign_cluster};
            reply_ = answer(*request, from);
            reply_.cluster = labels;
            reply_to_ = from;
            reply_secret_ = secret;
            return {};
        }
        return component_.receive(from, datagram, now);
    }
    std::optional<gossip::outgoing> poll_outgoing(datagram_buffer& buffer) {
        if (reply_to_.empty()) return component_.poll_outgoing(buffer);
        return gossip::outgoing{std::exchange(reply_to_, {}), reply_.write(buffer, reply_secret_)};
    }

private:
    voter_message answer(const voter_message& request, const std::string& from) {
        if (request.challenge == challenge_) {
            ++challenge_;
            if (component_.remove_voter(request.text)) {
                last_removal_ = request.nonce;
                log_.warn("voter_removed", from + " has removed " + printable(request.text));
            }
        }
        if (request.nonce == last_removal_) return {voter_message::removed, request.nonce};
        voter_message reply{voter_message::list, request.nonce};
        for (const std::string& each : component_.absent_voters()) {
            if (each == request.text) return {voter_message::confirm, request.nonce, challenge_};
            const std::string line = printable(each) + "\n";
            if (reply.text.size() + line.size() <= voter_message::max_text) reply.text += line;
        }
        return reply;
    }

    component_port& component_;
    const gossip::identity& who_;
    const host_log& log_;
    bool has_voters_ = component_.calls().voters;
    std::uint64_t challenge_ = wire::random_seed();
    std::optional<std::uint64_t> last_removal_; ///< its nonce, in case the reply is lost
    voter_message reply_;
    std::string reply_to_; ///< empty: no reply waits
    std::span<const std::byte> reply_secret_;
};

} // namespace joinery::extras::detail
