// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/prefetch.hpp"
#include "../../gossip/application_message.hpp"
#include "../../gossip/identity.hpp"
#include "dispatch.hpp"
#include "inspection.hpp"
#include "node_core.hpp"
#include "replay.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string_view>
#include <utility>

namespace joinery::shards::detail {

/// The parts of a node, and the order in which a tick runs them.
class node_core_impl final : public node_core {
public:
    node_core_impl(const gossip::identity& who, const gossip::config& settings,
                   const options& chosen, std::uint32_t state_type,
                   std::unique_ptr<const schema> types)
        : env{chosen,
              checked(chosen, state_type),
              std::move(types),
              gossip::random(wire::mix(wire::content_hash64(who.entropy), who.started_ms)),
              who.started_ms,
              settings.max_ahead_ms},
          store(env, who.entropy),
          table(who, settings, env.layout),
          peers(env, store.log, settings.name),
          ownership(env.layout),
          parts({env, store, table, peers, ownership}, settings, who.expect) {
        const replay restored(env, store, who.stored);
        for (shard_id shard = 0; chosen.weight == 0 && shard < env.layout.shards; ++shard)
            if (!store[shard].context.empty())
                throw std::invalid_argument("shards: drain this member before its weight is 0");
        // A disk that has survived one restart is likely to survive the next, and keeps its ids.
        store.logs_ids = !who.hand_on_ids || store.life() == table.life();
        store.set_life(table.life());
        follow_table();
    }

    environment env;
    detail::store store;
    detail::table table;
    detail::peers peers;
    detail::ownership ownership;
    dispatch parts;

    void begin(std::shared_ptr<call> made, std::string_view name) override {
        reason objection = peers[self].is_leaving ? reason::stopped : reason::none;
        if (name.size() > options::max_name || operation.size() > options::max_command) {
            objection = reason::too_large;
        } else {
            made->asks.body = operation.bytes();
            made->asks.name = name;
            made->asks.copy_views_to(made->bytes);
        }
        parts.router.add(std::move(made), objection);
        is_due_ = true;
    }

    /// A part has been changed outside of a tick.
    void wake() { is_due_ = true; }
    bool set_draining(const std::string& name, bool is_draining) override {
        wake();
        return parts.lifecycle.set_draining(name, is_draining);
    }
    bool remove(const std::string& name) override {
        wake();
        return parts.lifecycle.remove(name);
    }
    bool drained() const override { return parts.lifecycle.is_drained(); }
    bool table_is_shared() override {
        return table.replica.acknowledged(table.replica.latest(), gossip::by::another);
    }

    const std::string& name() const override { return parts.lifecycle.name(); }
    const detail::layout& layout() const override { return env.layout; }
    shards::status status() override { return status_of(parts); }
    shard_status status(shard_id shard) override { return status_of(parts, shard); }
    void for_each_space(shard_id shard, space_visitor f) const override {
        for (const space& each : store[shard].spaces()) f(each.name, each.state.get());
    }
    bool caught_up() const override { return parts.lifecycle.is_ready(); }
    std::vector<gossip::peer> members() const override { return table.replica.members(); }
    gossip::statistics statistics() const override {
        gossip::statistics made = table.replica.statistics();
        if (made.replica) made.replica->ids = id_statistics_of(parts);
        return made;
    }

    gossip::receipt receive(std::string_view from, bytes_view datagram, time_point now) override {
        advance(now);
        const gossip::receipt made = table.replica.receive(from, datagram, now);
        if (made.status == gossip::receipt::status::ok) parts.absence.heard();
        peers.channels.receive(table.replica, env.now);
        is_due_ = true;
        return made;
    }
    void tick(time_point now) override {
        advance(now);
        is_due_ = false;
        parts.begin_tick();
        peers.channels.receive(table.replica, env.now);
        if (now >= table.replica.next_deadline()) table.replica.tick(now);
        if (env.now >= (std::min)(turn_at_, peers.channels.next_deadline()))
            peers.channels.tick(table.replica, env.now);
        follow_members();
        while (auto next = peers.channels.poll()) take(*next);
        if (env.now >= turn_at_) turn();
        parts.lifecycle.tick();
        follow_table();
        parts.absence.tick();
        parts.replication.tick();
        parts.coordinator.tick();
        route();
        parts.admission.tick();
        parts.queries.tick();
        if (peers[self].is_leaving) {
            say_goodbye();
            parts.spares.forward_all();
        }
        peers.flush();
        // Calls that these make wait for the next tick, as do the other callbacks if one throws.
        for (std::size_t left = env.finished.size(); left > 0 && !env.finished.empty(); --left) {
            const std::shared_ptr<call> done = std::move(env.finished.front());
            env.finished.pop_front();
            if (!env.finished.empty()) containers::prefetch_object(env.finished.front().get());
            done->complete();
        }
    }
    time_point next_deadline() const override {
        if (!told_) return (time_point::min)();
        if (is_due_ || !env.finished.empty() || peers.has_due(self) || parts.has_backlog())
            return *told_;
        const time_point own =
            (std::min)({turn_at_, place_at_, store.log.deadline(), peers.channels.next_deadline(),
                        parts.replication.deadline(), parts.coordinator.deadline(),
                        parts.router.deadline(), parts.absence.deadline()});
        return (std::min)(*told_ + (own - env.now), table.replica.next_deadline());
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) override {
        if (auto next = table.replica.poll_outgoing(buffer)) return next;
        return peers.channels.poll_outgoing(table.replica, buffer);
    }
    std::optional<gossip::event> poll_event() override {
        if (env.events.empty()) return std::nullopt;
        gossip::event first = std::move(env.events.front());
        env.events.pop_front();
        return first;
    }

    // The lowest bit of a write's id tells the log's from the table's.
    std::optional<storage::store_request> poll_store() override {
        auto next = store.poll();
        const bool is_of_log = next.has_value();
        if (!next) next = table.replica.poll_store();
        if (next) next->id = 2 * next->id + (is_of_log ? 1 : 0);
        return next;
    }
    void stored(std::uint64_t id, std::uint64_t born) override {
        id % 2 == 1 ? store.log.done(id / 2) : table.replica.stored(id / 2, born);
        is_due_ = true;
    }
    void failed(std::uint64_t id) override {
        id % 2 == 1 ? store.log.failed(id / 2) : table.replica.failed(id / 2);
        is_due_ = true;
    }

    void observe_wall(std::uint64_t ms) override { env.wall_ms = ms; }
    void set_seeds(std::vector<std::string> seeds) override {
        table.replica.set_seeds(std::move(seeds));
    }
    gossip::announcement set_address(const std::string& address) override {
        return table.replica.set_address(address);
    }

    void quiesce() override {
        if (std::exchange(peers[self].is_leaving, true)) return;
        for (shard_id shard = 0; shard < env.layout.shards; ++shard) parts.spares.release(shard);
        say_goodbye();
        is_due_ = true;
    }
    bool is_quiet() const override {
        for (member who = 1; who < peers.size(); ++who)
            if (peers.is_reachable(who) && peers.backlog(who) != 0) return false;
        return parts.router.open_calls() == 0 && parts.coordinator.is_idle() &&
               !parts.has_backlog() && !parts.spares.has_outgoing();
    }
    void leave() override {
        quiesce();
        parts.router.abort_all();
        table.replica.leave();
        is_due_ = true;
    }

private:
    static detail::layout checked(const options& chosen, std::uint32_t state_type) {
        const auto require = [](bool holds, const char* what) {
            if (!holds) throw std::invalid_argument(std::string("shards: ") + what);
        };
        require(chosen.replicas >= 1 && chosen.replicas <= 16, "replicas is 1 to 16");
        require(chosen.shards >= 1 && chosen.shards <= 65'536, "shards is 1 to 65,536");
        require(chosen.max_calls >= 1 && chosen.max_calls <= 65'536, "max_calls is 1 to 65,536");
        require(chosen.max_shard <= max_copy / 2, "max_shard is at most 512 MiB");
        require(chosen.scrub_every >= seconds(1), "scrub_every is at least a second");
        require(chosen.replace_after >= seconds(1), "replace_after is at least a second");
        return {static_cast<std::uint32_t>(chosen.shards),
                static_cast<std::uint32_t>(chosen.replicas), state_type, chosen.copysets};
    }

    /// A clock that is set back goes on from there.
    void advance(time_point told) {
        constexpr duration limit = std::chrono::hours(24 * 365 * 70);
        told = std::clamp(told, time_point(-limit), time_point(limit));
        const time_point long_ago = told - absence::tolerance;
        if (told_ && *told_ < long_ago && next_deadline() < long_ago) parts.absence.was_away();
        if (told_ && told > *told_)
            env.now += std::min<duration>(told - *told_, std::chrono::hours(24 * 31));
        if (!told_ || told > *told_ || *told_ - told > seconds(1)) told_ = told;
    }

    /// Each new channel needs a goodbye, or its member would go on sending work.
    void say_goodbye() {
        for (member who = 1; who < peers.size(); ++who) {
            peer& other = peers[who];
            if (table.foreign.contains(other.name) || table.listed.empty()) continue;
            if (std::exchange(other.goodbye_channel, other.channel) != other.channel)
                peers.send(who, bare<kind::goodbye>{});
        }
    }

    void follow_members() {
        bool has_news = false;
        while (auto event = table.replica.poll_event()) {
            has_news = true;
            if (event->kind != gossip::event_kind::caught_up)
                env.tell(event->kind) = std::move(*event);
        }
        if (has_news) refresh_peers();
        store.set_life(table.life());
    }
    void refresh_peers() {
        const std::uint64_t before = peers.changes();
        peers.follow(table.replica.members());
        if (peers.changes() != before) parts.replication.sweep(env.now);
    }
    void follow_table() {
        while (table.refresh()) {
            parts.lifecycle.follow_table();
            place_at_ = (std::min)(place_at_, (std::max)(env.now, placed_at_ + milliseconds(100)));
        }
        if (env.now < place_at_) return;
        place_at_ = never;
        if (table.listed.size() > 1)
            placed_at_ = env.now; // a joiner follows the first news at once
        for (const shard_id shard : ownership.follow(table.listed, peers))
            parts.replication.moved(shard);
        parts.replication.sweep(env.now);
    }
    void turn() {
        turn_at_ = env.now + seconds(1);
        refresh_peers();
        parts.lifecycle.turn();
        parts.lifecycle.check_ready();
        parts.spares.forward_all();
        store.consider_compaction();
        for (member who = 0; store.log.is_stalled() && who < peers.size(); ++who)
            if (peers.is_reachable(who)) peers.send(who, bare<kind::stalled>{});
    }

    void take(const gossip::channel_event& came) {
        const bool is_closed = came.kind == gossip::channel_event_kind::closed;
        if (!is_closed && !peers.find(came.peer)) refresh_peers();
        const auto from = peers.find(came.peer);
        if (!from) return is_closed ? void() : peers.channels.close(came.peer);
        if (is_closed) {
            peers.reset(*from);
            parts.replication.sweep(env.now + milliseconds(250)); // which opens the next channel
        } else if (!came.bytes.empty() && !parts.take(*from, came.bytes)) {
            ++env.counters.malformed;
            peers.channels.close(came.peer);
        }
    }
    /// Also delivers what this member has sent to itself.
    void route() {
        parts.router.tick(parts.lifecycle.holds_calls());
        for (int left = 64; left > 0; --left)
            if (const auto own = peers.take_due(self))
                parts.take(self, *own);
            else
                break;
    }

    std::optional<time_point> told_; ///< the caller's time at env.now
    time_point turn_at_ = origin;
    time_point place_at_ = never; ///< when the owners follow the table
    time_point placed_at_{};
    bool is_due_ = true;
};

template <class>
std::unique_ptr<node_core>
node_core::make(const gossip::identity& who, const gossip::config& settings, const options& chosen,
                std::uint32_t state_type, std::unique_ptr<const schema> types) {
    const auto start = [&](const gossip::identity& drawn, const gossip::config& its) {
        return std::make_unique<node_core_impl>(drawn, its, chosen, state_type, std::move(types));
    };
    return gossip::detail::with_entropy(who, settings, start);
}

} // namespace joinery::shards::detail
