// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "engine_core.hpp"
#include "engine_parts.hpp"
#include "readiness/engine_readiness.hpp"
#include "report.hpp"
#include "wall_estimate.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace joinery::gossip::detail {

/// Routes each call to the part that it concerns.
template <class Void = void>
class engine_core_impl final : public engine_core {
public:
    engine_core_impl(config given, std::uint64_t seed, state_port& state)
        : parts(with_overrides(std::move(given)), seed) {
        parts.peers.members.self.schema = parts.key.schema(state);
        state.size_items(dissemination::item_sizes(parts.peers));
    }

    basic_engine_parts<Void> parts;

    const config& settings() const override { return parts.peers.settings; }
    crdt::replica_id self() const override { return parts.peers.self; }

    receipt receive(state_port& state, std::string_view from, bytes_view datagram,
                    time_point now) noexcept override {
        const receipt verdict = parts.receive(state, from, datagram, now);
        readiness_.attend(parts, state, false);
        return verdict;
    }
    void tick(state_port& state, time_point now) noexcept override {
        try {
            if (const auto ms = wall_estimate_.at(now))
                parts.merger.observe_wall(parts.with(state), *ms);
            parts.tick(state, now);
        } catch (...) {
            parts.recover(state);
        }
        readiness_.attend(parts, state, true);
    }
    time_point next_deadline() const noexcept override { return parts.next_deadline(); }
    std::optional<outgoing> poll_outgoing(state_port& state, std::span<std::byte> buffer) override {
        try {
            return parts.poll(state, buffer);
        } catch (...) {
            parts.recover(state);
            throw;
        }
    }
    std::optional<event> poll_event(state_port& state) override {
        parts.make_due_items(state); // may report item_too_large
        return parts.peers.members.self.events.poll();
    }

    void changed(state_port& state) override {
        parts.merger.changed(parts.with(state));
        if (state.unsent_bytes() > settings().relay_bytes) parts.make_items(state);
    }
    void count_update(bool is_bottom) override {
        ++(is_bottom ? parts.peers.stats.bottom_deltas : parts.peers.stats.updates);
    }
    void emit_event(event_kind what, std::uint64_t amount) override {
        parts.peers.tell(what, amount);
    }
    void begin_with_state() override {
        parts.dissemination.relay.begin_with_state();
        readiness_.on_load(parts);
    }
    void note_local_merge() override {
        if (parts.peers.stats.datagrams_in != 0) return;
        parts.peers.reuse.note_loaded_state();
        readiness_.on_load(parts);
    }
    void note_update(const state_port& state) override {
        const gossip::statistics& stats = parts.peers.stats;
        if (stats.datagrams_in != 0 || stats.updates == 0) return;
        const bool is_bulk = stats.updates == 1 && state.size() > 1;
        parts.peers.reuse.note_early_update(settings().incarnation, is_bulk);
    }
    std::uint64_t next_sequence() const override { return parts.dissemination.next_sequence; }
    void restart(std::uint64_t incarnation, crdt::replica_id origin,
                 std::uint64_t sequence) override {
        parts.peers.rename(incarnation);
        parts.dissemination.begin_anew(parts.peers);
        parts.peers.reuse.begin();
        parts.forget_state();
        readiness_.on_restore(parts);
        if (origin != self()) return;
        parts.dissemination.next_sequence = sequence;
        parts.peers.reuse.note_loaded_state();
    }
    std::uint64_t draw_incarnation(std::uint64_t previous) override {
        return wire::mix(parts.peers.members.self.links.number(), previous);
    }
    void continue_as(std::uint64_t incarnation) override {
        parts.peers.rename(incarnation);
        parts.peers.note_new_id("others claim all numbers of the former id", incarnation);
    }

    void catch_up(std::size_t expect, bool has_presence) override {
        readiness_.begin(parts, {expect, has_presence});
    }
    bool caught_up() const override { return readiness_.is_caught_up(parts); }
    bool is_blank() const override { return (parts.behind & standing::blank) != 0; }
    void stay_blank() override { readiness_.on_restore(parts); }

    crdt::stamp_t next_stamp(std::uint64_t wall_ms) override {
        return parts.merger.next_stamp(parts.peers, wall_ms);
    }
    void observe_wall(state_port& state, std::uint64_t ms) override {
        wall_estimate_.end();
        parts.merger.observe_wall(parts.with(state), ms);
    }
    void estimate_wall(std::uint64_t ms) override {
        if (settings().auto_expire && wall_estimate_.set(ms)) parts.merger.set_wall(ms);
    }
    std::uint64_t wall_ms() const override { return parts.merger.wall_ms(); }
    std::uint64_t agreed_wall_ms(bool is_ready) const override {
        const bool has_restarted = !is_ready && !is_blank();
        return (std::min)(wall_ms(), parts.clocks.limit_ms(settings(), has_restarted));
    }
    void note_stamp(crdt::stamp_t stamp) override { parts.merger.note_stamp(parts.peers, stamp); }
    std::uint64_t latest_ms() const override { return parts.merger.latest_ms(parts.peers); }
    std::optional<crdt::stamp_t> doubted_after() const override {
        return parts.merger.doubted_after(parts.peers);
    }

    std::optional<outgoing> seal(crdt::replica_id to, bytes_view bytes,
                                 std::span<std::byte> buffer) override {
        return parts.mailbox.seal(parts.peers, to, bytes, buffer);
    }
    std::size_t room(crdt::replica_id to) override { return parts.mailbox.room(parts.peers, to); }
    void search_path(crdt::replica_id to) override { parts.mailbox.search_path(parts.peers, to); }
    std::optional<application_message> poll_message() override { return parts.mailbox.poll(); }

    std::vector<peer> members() const override { return parts.peers.members.list(); }
    std::size_t live_count() const override { return parts.peers.members.live_count(); }
    own_run run() const override {
        const this_member& self = parts.peers.members.self;
        return {self.clock.started() || self.links.has_entropy(), self.links.self.run, self.leaving,
                self.links.roster.changes(), self.now()};
    }
    void for_each_live_run(run_visitor f) const override {
        const roster& all = parts.peers.roster();
        for (const member_id each : all.live()) f(all.find(each)->run, all.find(each)->known.name);
    }
    void leave(state_port& state) override { parts.leave(state); }
    void leave(state_port& state, duration within) override { parts.leave(state, within); }
    bool has_staying_peer() const override { return parts.peers.has_staying_peer(); }
    announcement set_metadata(std::vector<std::byte> metadata) override {
        return parts.peers.present(settings().address, std::move(metadata));
    }
    announcement set_address(const std::string& address) override {
        return parts.peers.present(address, settings().metadata);
    }
    void set_seeds(std::vector<std::string> seeds) override {
        parts.peers.members.self.links.check_reach(seeds);
        if (!parts.peers.members.self.clock.started()) readiness_.await_seeds(parts, seeds);
        parts.peers.members.set_seeds(std::move(seeds));
    }
    void admit(const std::string& name, bool yes) override { parts.peers.members.admit(name, yes); }
    unsigned health() const override { return parts.peers.detector().health(); }
    std::vector<lag> lags() override { return detail::lags(parts); }
    gossip::statistics statistics() const override { return report(parts); }

private:
    static config with_overrides(config given) {
        if (const auto& host = given.overrides)
            given.spanning_tree = host->spanning_tree.value_or(given.spanning_tree);
        return given;
    }

    engine_readiness<Void> readiness_;
    wall_estimate wall_estimate_;
};

template <class Void>
std::unique_ptr<engine_core> engine_core::make(config settings, std::uint64_t seed,
                                               state_port& state) {
    auto* made = new engine_core_impl<Void>(std::move(settings), seed, state);
    made->parts.peers.reuse.begin();
    return std::unique_ptr<engine_core>(made);
}

template <class Void>
std::unique_ptr<engine_core> engine_core::clone() const {
    return std::unique_ptr<engine_core>(
        new auto(static_cast<const engine_core_impl<Void>&>(*this)));
}

} // namespace joinery::gossip::detail
