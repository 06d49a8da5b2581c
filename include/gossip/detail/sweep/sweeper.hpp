// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../repair/repair.hpp"
#include "sweep_client.hpp"
#include "sweep_server.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Both sides of an engine's sweeps. It starts those that the repair_schedule asks for.
///
/// Invariant  the index stays current while a sweep runs in either direction.
template <class Void = void> // so that only a program with an engine compiles it
struct sweeper {
    sweep_client<Void> client;
    sweep_server<Void> server;

    time_point next_deadline() const {
        return (std::min)(client.next_deadline(), server.next_deadline());
    }
    void tick(turn with) {
        client.tick(with);
        server.tick(with.peers.now());
    }
    void begin_interval(turn with, repair<Void>& sessions) {
        const auto sources =
            with.dissemination.pulls.sources_of(repair_schedule::least_backlog / 2);
        report_backlog(with, sources);
        if (!client.is_idle() || !server.is_idle()) sessions.demand_index(with);
        begin_due(with, sessions);
        if (with.peers.schedule.skips_backlog()) skip_backlog(with, sources);
    }
    void begin_due(turn with, repair<Void>& sessions) {
        peer_table& peers = with.peers;
        if (!client.is_idle() || peers.reticent) return;
        const member_id chosen = peers.schedule.sweeps.next(peers.now(), [&](member_id number) {
            const member* peer = peers.find(number);
            return peer != nullptr && !with.merger.holds(with, *peer) &&
                   index_key::is_shared(peer->schema, peers.members.self.schema);
        });
        if (chosen != nobody && sessions.demand_index(with))
            client.begin(with, *peers.find(chosen));
    }
    template <class Message>
    void handle(turn with, repair<Void>& sessions, const member& from, const Message& message) {
        if (is_from_server(message.nonce)) return client.handle(with, from, message);
        server.handle(with, from, message);
        if (!server.is_idle()) sessions.demand_index(with);
    }
    static void handle(turn with, repair<Void>& sessions, const member& from,
                       const sweep_skip& /*request*/) {
        with.peers.payload.discard_history(from.number, with.peers.stats);
        sessions.entries.forget_questions(from.number);
    }
    /// The origin waits to hear that this item has come. Its questions may name several.
    static void on_awaited_item(turn with, const member& origin, std::uint64_t sequence) {
        peer_table& peers = with.peers;
        if (!peers.settings.repair || with.dissemination.pulls.awaits({origin.known.id, sequence}))
            return;
        auto& history = peers.record_of(origin).history;
        const item_key earlier{origin.known.id, history.awaited_item};
        if (earlier.sequence != 0 && !with.dissemination.relay.received(earlier))
            sequence = earlier.sequence;
        peers.schedule.on_awaited_item(origin.number, history, sequence, peers.now());
    }
    // `flags` are those of the own standing. If a user's cereal function throws, a record is lost,
    // and its sweep must not pass for complete.
    auto advance(turn with, std::uint8_t flags) {
        try {
            return client.advance(with, flags);
        } catch (...) {
            client.give_up(with);
            throw;
        }
    }
    void send_more(turn with, std::uint8_t flags) {
        client.flush(with);
        try {
            server.serve(with, flags);
        } catch (...) {
            server.close_all();
            throw;
        }
    }
    void abort(turn with) noexcept {
        client.give_up(with);
        server.close_all();
    }

private:
    static constexpr std::size_t max_counted = std::size_t{1} << 14U;

    /// The best server is the origin of the most missing items, since only it surely has them all.
    static void report_backlog(turn with, const std::vector<member_id>& sources) {
        peer_table& peers = with.peers;
        std::size_t longest = 0, most_of_origin = 0;
        member_id server = nobody;
        crdt::replica_id origin;
        for (const member_id number : sources) {
            const member* source = peers.find(number);
            if (source == nullptr || !peers.settings.repair) continue;
            std::size_t missing = 0;
            for (const item_range& range : peers.record_of(*source).adverts) {
                const std::size_t before = missing;
                with.dissemination.relay.for_each_wanted(
                    range, [&](std::uint64_t) { return ++missing < max_counted; });
                if (missing - before <= most_of_origin) continue;
                most_of_origin = missing - before;
                origin = range.origin;
                server = number;
            }
            longest = (std::max)(longest, missing);
        }
        if (server != nobody)
            for (const member_id number : peers.roster().live())
                if (peers.find(number)->known.id == origin) server = number;
        const std::size_t entries = longest == 0 ? 0 : with.state.size();
        peers.schedule.on_backlog({server, longest, with.merger.writes_of_items(), entries},
                                  peers.stats, peers.now());
    }
    /// What was pulled already would hold up the sweep and all newer items for seconds.
    static void skip_backlog(turn with, const std::vector<member_id>& sources) {
        for (const member_id number : sources) {
            const member* source = with.peers.find(number);
            if (source == nullptr || !with.peers.settings.repair) continue;
            skip_marks(with, with.peers.record_of(*source).adverts);
            with.peers.send(*source, sweep_skip{});
        }
    }
};

} // namespace joinery::gossip::detail
