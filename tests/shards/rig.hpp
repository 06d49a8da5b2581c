// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ledgers.hpp"

#include <gossip/identity.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ledgers {

using bytes = std::vector<std::byte>;
using crdt::causal_context;

inline constexpr crdt::replica_id founder{0xf1};
inline constexpr crdt::replica_id stranger{0x51}; ///< the id that the played members write under

/// The founding dot, and those of the stranger with these numbers.
inline causal_context founded(std::initializer_list<std::uint64_t> numbers = {}) {
    causal_context made;
    made.add({founder, 1});
    for (const std::uint64_t each : numbers) made.add({stranger, each});
    return made;
}
template <class Message>
bytes parts_of(const Message& message) {
    wire::writer w;
    detail::write_parts(w, message);
    return w.take();
}
inline bytes state_with(std::uint32_t note) {
    ledger made;
    made.notes.add(stranger, note);
    return wire::encode_nested(made);
}

/// A space that the stranger's write with this number has made, as an answer has it.
inline bytes space_with(std::string_view name, std::uint32_t number) {
    return parts_of(detail::space_entry{
        name, {{stranger, number}}, detail::content::state, state_with(number)});
}
/// Adds a segment whose blocks have good checksums, whatever their entries are.
inline void add_segment(disk& to, std::uint64_t number, const std::vector<bytes>& blocks) {
    gossip::log_file file = detail::segment(number);
    file.there = true;
    for (const bytes& entries : blocks) {
        wire::writer w;
        w.fixed32(detail::length_check(entries.size()));
        w.raw(entries);
        file.add(gossip::log_entry::update, w.bytes(), 0);
    }
    to.records[file.name()] = {file.name(), blocks.empty() ? bytes() : file.write(1)};
}
/// Whether both have the same dots and data.
inline bool have_equal_copies(const detail::store& a, const detail::store& b, std::size_t shards) {
    for (std::uint32_t shard = 0; shard < shards; ++shard)
        if (a[shard].context != b[shard].context || a[shard].digest() != b[shard].digest())
            return false;
    return true;
}

/// A real node, m0, without a network: the test plays m1 to m3, the table, the disk and the clock.
class rig {
public:
    static constexpr detail::member others = 3;

    /// Members are listed by their numbers. The table's own records are never stored.
    rig(disk& its, const shards::options& chosen, std::initializer_list<int> listed,
        bool hand_on_ids = false)
        : node(identity(its, hand_on_ids), chosen), core(core_of(node)), disk_(its) {
        std::vector<gossip::peer> members(others);
        for (std::size_t i = 0; i < others; ++i) {
            members[i].name = "m" + std::to_string(i + 1);
            members[i].id = {i + 1};
            members[i].takes_messages = true;
        }
        core.peers.follow(members);
        core.table.founding = founded();
        core.env.chance = gossip::random(++its.births);
        core.env.now = detail::environment::end_of_start;
        list(listed);
    }

    ledger_node node;
    detail::node_core_impl& core;

    detail::copy& copy(std::uint32_t shard = 0) { return core.store[shard]; }
    void list(std::initializer_list<int> numbers) {
        core.table.listed.clear();
        for (const int each : numbers)
            core.table.listed["m" + std::to_string(each)].layout = core.env.layout;
        for (const auto shard : core.ownership.follow(core.table.listed, core.peers))
            core.parts.replication.moved(shard);
        core.parts.replication.sweep(core.env.now);
    }

    /// False if the node would close the channel.
    bool give_batch(detail::member from, detail::bytes_view messages) {
        wire::writer w;
        w.fixed32(core.env.layout.fingerprint());
        w.raw(messages);
        const bool is_taken = core.parts.take(from, w.bytes());
        work();
        return is_taken;
    }
    template <class Message>
    bool give(detail::member from, const Message& message, std::size_t times = 1) {
        const bytes body = parts_of(message);
        wire::writer w;
        for (; times > 0; --times) {
            w.u8(static_cast<std::uint8_t>(Message::id));
            w.varint(body.size());
            w.raw(body);
        }
        return give_batch(from, w.bytes());
    }
    /// The stranger's write with this number, which is its note too.
    void push(detail::member from, std::uint32_t number, std::string_view space = "a") {
        const bytes delta = state_with(number);
        const detail::change made{
            node.shard_of(space), {stranger, number}, {}, space, detail::content::state, delta};
        give(from, detail::push{number, parts_of(made)});
    }
    /// Asks it to coordinate a write, on whatever copy it has.
    void request(detail::member from, std::uint32_t note, std::uint8_t copies = 1,
                 bool counts = true, bool may_have_run = false) {
        const bytes body = wire::encode_nested(post{0, note, counts});
        give(from, detail::request{note,
                                   detail::verb::command,
                                   {},
                                   "a",
                                   wire::type_id<post>(),
                                   body,
                                   shards::grade::partial,
                                   {},
                                   copies,
                                   may_have_run,
                                   60'000});
    }
    /// Makes its copy complete, as accept_loss does.
    void found(std::uint32_t shard = 0) {
        core.store.take(detail::answer{shard, {}, founded()});
        core.parts.replication.changed(shard);
    }

    /// The messages of this kind that have left for a member since they were last asked for.
    template <class Message>
    std::vector<Message> sent(detail::member to) {
        collect();
        std::vector<Message> found;
        std::erase_if(left_[to], [&](const auto& each) {
            return each.first == Message::id && detail::decode(each.second, found.emplace_back());
        });
        return found;
    }
    void collect() {
        for (detail::member to = 1; to <= others; ++to)
            while (const auto batch = core.peers.take_due(to)) {
                wire::reader r(batches_.emplace_back(batch->begin(), batch->end()),
                               detail::own_limits);
                for (r.fixed32(); r.left() > 0;) {
                    const auto what = static_cast<detail::kind>(r.u8());
                    left_[to].emplace_back(what, r.raw(r.length()));
                }
            }
    }

    /// Lets time pass and the parts work. The disk does nothing meanwhile.
    void pass(gossip::duration length = {}) {
        core.env.now += length;
        core.parts.absence.tick();
        core.parts.replication.tick();
        core.parts.coordinator.tick();
        core.parts.router.tick(false);
        work();
        while (const auto own = core.peers.take_due(detail::self)) {
            core.parts.take(detail::self, *own);
            work();
        }
        for (const auto& ended : std::exchange(core.env.finished, {})) ended->complete();
    }
    /// Carries out the next write of the log. False if there is none.
    bool store_one() {
        const auto next = core.store.poll();
        if (!next) return false;
        if (refuses_erasures && next->what == decltype(next->what)::erase) {
            core.store.log.failed(next->id);
        } else {
            disk_.apply(*next);
            core.store.log.done(next->id);
        }
        return true;
    }
    void sync() {
        while (store_one()) {}
    }
    /// A second passes, and all is stored.
    void turn() {
        sync();
        pass(std::chrono::seconds(1));
        core.store.consider_compaction();
        sync();
    }
    std::size_t count(gossip::event_kind kind) const {
        return static_cast<std::size_t>(
            std::ranges::count(core.env.events, kind, &gossip::event::kind));
    }

    bool refuses_erasures = false;

private:
    /// Serves what waits, in no time.
    void work() {
        auto& parts = core.parts;
        while (parts.has_backlog()) {
            parts.pacer.begin_tick(detail::origin, !parts.admission.is_idle(),
                                   !parts.queries.is_idle());
            parts.admission.tick();
            parts.queries.tick();
        }
    }
    /// The table's replica has the same id at each start, as it has with its records.
    static gossip::identity identity(const disk& its, bool hand_on_ids) {
        gossip::identity who;
        who.name = who.address = "m0";
        who.secret.assign(32, std::byte{7});
        who.entropy.fill(std::byte{1});
        who.started_ms = 1'800'000'000'000;
        who.hand_on_ids = hand_on_ids;
        who.stored = its.read_all();
        return who;
    }

    disk& disk_;
    std::deque<bytes> batches_;
    std::array<std::vector<std::pair<detail::kind, detail::bytes_view>>, others + 1> left_;
};

} // namespace ledgers
