// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "any_cipher.hpp"
#include "detail/runtime/host/voter_message.hpp"
#include "detail/tools/cluster_access.hpp"
#include "host.hpp"

#include <chrono>
#include <cstddef>
#include <exception>
#include <iostream>
#include <optional>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <string_view>

namespace joinery::extras {

namespace detail {

inline constexpr std::string_view voters_usage = R"(Commands, each followed by its options:
  absent           lists the members that count towards a majority and are down
  remove MEMBER    stops counting one of them; only for a member that will not return

  --seed ADDRESS:PORT  a member to ask; may be there several times
  --secret FILE        the cluster's secret (default: DIR/secret of --data DIR, or data/secret)
  --encrypt [MODE]     as for the members
  --cluster LABEL      as for the members, and so is --accept-cluster
  --timeout SECONDS    (default: 10)
JOINERY_HOST_SEED, _SECRET, _DATA, _ENCRYPT, _CLUSTER and _ACCEPT_CLUSTER are read as by a member.
Status: 0 done, 1 refused, 2 wrong arguments, 3 no answer in time.
)";

/// A component that repeats one request to all seeds, and collects the replies.
struct voter_client {
    static constexpr std::chrono::milliseconds interval{200};

    const gossip::identity& who;
    voter_message request;
    std::set<std::string> absent = {};
    std::string challenger = {}; ///< the member whose challenge the request has
    bool is_removed = false;
    int rounds = 0;
    std::optional<int> first_list = {}; ///< its round
    std::size_t unsent = 0;
    gossip::time_point due = {};

    /// Members differ in whom they have met, so the others get a second after the first list.
    bool is_done() const {
        return is_removed || (request.challenge == 0 && first_list && rounds > *first_list + 4);
    }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            gossip::time_point) {
        const auto reply = voter_message::read(datagram, who.secret);
        if (!reply || reply->nonce != request.nonce || !reply->cluster.matches(request.cluster))
            return {};
        if (reply->kind == voter_message::removed) is_removed = true;
        if (reply->kind == voter_message::confirm) {
            request.challenge = reply->challenge;
            challenger = from;
        }
        if (reply->kind != voter_message::list) return {};
        if (from == challenger) request.challenge = 0; // the voter is no longer absent
        first_list = first_list.value_or(rounds);
        std::istringstream lines(reply->text);
        for (std::string each; std::getline(lines, each);) absent.insert(printable(each));
        return {};
    }
    void tick(gossip::time_point now) {
        if (now < due) return;
        due = now + interval;
        unsent = who.seeds.size();
        ++rounds;
    }
    gossip::time_point next_deadline() const { return due; }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (unsent == 0) return std::nullopt;
        return gossip::outgoing{who.seeds[--unsent], request.write(buffer, who.secret)};
    }
    static std::optional<gossip::event> poll_event() { return std::nullopt; }
};

} // namespace detail

/// The main() of an operator's tool for replicas under a host without --expect. It lists the voters
/// that are down, and removes one as gossip::replica::remove does; `help` prints the commands and
/// exit codes. It needs the cluster's secret, but does not join: it would become a voter itself.
/// Needs standalone Asio.
inline int voters_tool(int argc, const char* const* argv, const cipher_factory& cipher = {},
                       std::ostream& out = std::cout, std::ostream& err = std::cerr) try {
    const std::string_view does = argc > 1 ? argv[1] : "";
    const std::string name = does == "remove" && argc > 2 ? argv[2] : "";
    if (does != "absent" && (name.empty() || name.starts_with("--") || name.size() > 255)) {
        const bool is_asked = does == "help" || does == "--help";
        (is_asked ? out : err) << detail::voters_usage;
        return is_asked ? 0 : 2;
    }
    const int words = name.empty() ? 1 : 2;
    detail::option_reader options(argc - words, argv + words);
    detail::cluster_access access;
    access.read(options);
    // Only members that have chosen plain text answer a tool without a cipher.
    if (!cipher && !access.settings.encrypt) access.settings.encrypt = encryption::off;
    if (!cipher && access.settings.encrypt != encryption::off)
        throw detail::usage_error("--encrypt: this tool has no cipher; pass one to voters_tool");
    access.settings.name = "tool";
    host machine(access.settings, detail::tool_host_parts(cipher, err));
    const gossip::identity& who = machine.identity();
    detail::voter_client client{
        who, {.nonce = who.random(0), .text = name, .cluster = detail::cluster_labels::of(who)}};
    const auto max_rounds = access.patience() / detail::voter_client::interval;
    machine.run(client, [&] { return client.is_done() || client.rounds > max_rounds; });
    if (!client.is_done()) {
        err << "no answer: check --seed, --secret, --cluster and --encrypt\n";
        return 3;
    }
    if (name.empty()) {
        for (const std::string& each : client.absent) out << each << '\n';
    } else if (client.is_removed) {
        out << "removed " << name << '\n';
    } else {
        err << name << " is no absent voter: it is up or unknown, or the members have --expect\n";
        return 1;
    }
    return 0;
} catch (const std::exception& wrong) { // as for any host that cannot start
    err << detail::printable(wrong.what()) << '\n';
    return 2;
}

} // namespace joinery::extras
