// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/stored_replica.hpp"
#include "census.hpp"
#include "detail/replay.hpp"
#include "detail/table.hpp"
#include "detail/typed.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::shards {

/// Whether a record of this name is a node's.
inline bool is_member_record(std::string_view name) {
    return detail::segment_number(name) || gossip::is_replica_record(name);
}

/// What a node would find in its records, read without starting one.
///
/// Cost  that of a start: all copies are in memory.
template <class State>
class stored_member {
public:
    using records = std::vector<storage::stored_record>;

    /// Throws std::runtime_error without a log, and wire::decode_error for another State.
    explicit stored_member(const records& all)
        : env_{{},
               layout_of(all),
               std::make_unique<detail::typed_schema<State, census>>(),
               gossip::random(0)},
          table_(all) {
        const detail::replay restored(env_, store_, all);
        store_.is_replaying = true; // merges are not logged
        for (const auto& [fingerprint, id] : table_.state().foundings)
            if (fingerprint == env_.layout.fingerprint()) founding_.add({id, 1});
    }

    const std::string& name() const { return table_.name(); }
    std::uint32_t shards() const { return env_.layout.shards; }
    std::uint32_t replicas() const { return env_.layout.replicas; }
    /// Why data may be missing; empty if nothing is damaged.
    std::string damage() const {
        for (const gossip::event& each : env_.events)
            if (each.kind == gossip::event_kind::store_damaged) return each.names.front();
        return name().empty() && table_.damage().empty() ? "the table is missing" : table_.damage();
    }
    /// Whether a segment of the log ends in an incomplete write, as after a crash.
    bool is_torn() const {
        return std::ranges::count(env_.events, gossip::event_kind::new_incarnation,
                                  &gossip::event::kind) != 0;
    }
    bool is_complete(std::uint32_t shard) const {
        return !founding_.empty() && founding_.leq(store_[shard].context);
    }
    /// As node::for_each_space.
    template <class F>
    void for_each_space(std::uint32_t shard, F f) const {
        for (const auto& [name, state, marks] : store_[shard].spaces())
            f(std::string_view(name), state ? &detail::typed_value<State>::of(*state) : nullptr);
    }

    /// Adds the other's copies. Throws std::runtime_error if it is of another cluster.
    void merge(const stored_member& other) {
        const auto lacking = founding_.difference(other.founding_);
        if (other.env_.layout != env_.layout || lacking == founding_)
            throw std::runtime_error("belongs to another cluster");
        other.for_each_copy([&](const detail::answer& whole) { store_.take(whole); });
    }
    /// Records from which a node of any name starts with these copies and this table. They have no
    /// ids to write under, since the original may have written on.
    records backup() {
        records made;
        detail::log log(env_);
        const auto write = [&] {
            while (const auto next = log.poll()) {
                if (made.empty() || made.back().name != next->name)
                    made.push_back({next->name, {}});
                auto& bytes = made.back().bytes;
                bytes.insert(bytes.end(), next->bytes.begin(), next->bytes.end());
                log.done(next->id);
            }
        };
        log.add(detail::entry::life, wire::encode_nested(crdt::replica_id{}));
        write();
        for_each_copy([&](const detail::answer& whole) {
            log.add_parts(detail::entry::answer, whole);
            write();
        });
        for (auto& each : table_.backup()) made.push_back(std::move(each));
        return made;
    }

private:
    static detail::layout layout_of(const records& all) {
        detail::segment_header header;
        for (const auto& each : all) {
            if (const auto number = detail::segment_number(each.name))
                detail::read_segment(*number, each.bytes, [&](detail::entry what, auto body) {
                    if (what == detail::entry::header) detail::decode(body, header);
                });
            if (header.layout.shards != 0 && header.layout.shards <= 65'536)
                return {header.layout.shards, header.layout.replicas, wire::type_id<State>()};
        }
        throw std::runtime_error("no readable log of a member (a host uses the folder DATA/NAME)");
    }
    template <class F>
    void for_each_copy(F f) const {
        for (std::uint32_t shard = 0; shard < shards(); ++shard) {
            if (store_[shard].context.empty()) continue;
            wire::writer spaces;
            store_[shard].cut({}, spaces);
            f(detail::answer{shard, {}, store_[shard].context, spaces.bytes()});
        }
    }

    detail::environment env_;
    detail::store store_{env_, {}};
    gossip::stored_replica<detail::table_state> table_;
    crdt::causal_context founding_;
};

} // namespace joinery::shards
