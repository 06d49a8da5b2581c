// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../gossip/detail/shared/stored_replica.hpp"
#include "ownership.hpp"
#include "replay.hpp"
#include "stored_core.hpp"
#include "table.hpp"

#include <algorithm>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::shards::detail {

/// The store and the table of a node, replayed from its records.
class stored_core_impl final : public stored_core {
public:
    stored_core_impl(const records& all, std::uint32_t state_type,
                     std::unique_ptr<const schema> types)
        : env_{{}, layout_of(all, state_type), std::move(types), gossip::random(0)}, table_(all) {
        const replay restored(env_, store_, all);
        store_.is_replaying = true; // merges are not logged
        for (const auto& [fingerprint, id] : table_.state().foundings)
            if (fingerprint == env_.layout.fingerprint()) founding_.add({id, 1});
        std::map<std::string, listing> listed;
        table_.state().members.for_each([&](const std::string& member_name, const listing& its) {
            if (its.layout == env_.layout && listed.size() < table::max_listed)
                listed.emplace(member_name, its);
        });
        peers all_peers(env_, store_.log, table_.name());
        ownership_.follow(listed, all_peers);
    }

    const std::string& name() const override { return table_.name(); }
    const detail::layout& layout() const override { return env_.layout; }
    std::string damage() const override {
        for (const gossip::event& each : env_.events)
            if (each.kind == gossip::event_kind::store_damaged) return each.names.front();
        return name().empty() && table_.damage().empty() ? "the table is missing" : table_.damage();
    }
    bool is_torn() const override {
        return std::ranges::count(env_.events, gossip::event_kind::new_incarnation,
                                  &gossip::event::kind) != 0;
    }
    bool owns(shard_id shard) const override { return ownership_.owns(shard); }
    bool is_complete(shard_id shard) const override {
        return !founding_.empty() && founding_.leq(store_[shard].context);
    }
    void for_each_space(shard_id shard, space_visitor f) const override {
        for (const space& each : store_[shard].spaces()) f(each.name, each.state.get());
    }

    void merge(const stored_core& from) override {
        const auto& other = static_cast<const stored_core_impl&>(from);
        expect_same_cluster(other);
        if (founding_.empty() && !other.founding_.empty()) {
            adopted_table_ = other.table_backup();
            founding_ = other.founding_;
        }
        other.for_each_copy([&](const answer& whole) { store_.take(whole); });
    }
    records backup() override {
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
        log.add(entry::life, wire::encode_nested(crdt::replica_id{}));
        write();
        for_each_copy([&](const answer& whole) {
            log.add_parts(entry::answer, whole);
            write();
        });
        for (auto& each : table_backup()) made.push_back(std::move(each));
        return made;
    }

private:
    static detail::layout layout_of(const records& all, std::uint32_t state_type) {
        segment_header header;
        for (const auto& each : all) {
            if (const auto number = segment_number(each.name))
                read_segment(*number, each.bytes, [&](entry what, auto body) {
                    if (what == entry::header) decode(body, header);
                });
            if (header.layout.shards != 0 && header.layout.shards <= 65'536)
                return {header.layout.shards, header.layout.replicas, state_type,
                        header.layout.has_copysets};
        }
        throw std::runtime_error("no readable log of a member (a host uses the folder DATA/NAME)");
    }
    /// The table logs what it receives in batches, so a member can store writes before the
    /// founding. Any dot that both members have then shows that they are of one cluster.
    void expect_same_cluster(const stored_core_impl& other) const {
        const bool are_founded = !founding_.empty() && !other.founding_.empty();
        if (other.env_.layout != env_.layout ||
            (are_founded && founding_.intersection(other.founding_).empty()))
            throw std::runtime_error("belongs to another cluster");
        if (are_founded) return;
        const crdt::causal_context ours = all_dots(), theirs = other.all_dots();
        if (!ours.empty() && !theirs.empty() && ours.intersection(theirs).empty())
            throw std::runtime_error("belongs to another cluster, or a member has not caught up");
    }
    crdt::causal_context all_dots() const {
        crdt::causal_context dots = founding_;
        for (shard_id shard = 0; shard < env_.layout.shards; ++shard)
            dots.merge(store_[shard].context);
        return dots;
    }
    records table_backup() const {
        return adopted_table_.empty() ? table_.backup() : adopted_table_;
    }
    template <class F>
    void for_each_copy(F f) const {
        for (std::uint32_t shard = 0; shard < env_.layout.shards; ++shard) {
            if (store_[shard].context.empty()) continue;
            wire::writer spaces;
            store_[shard].cut({}, spaces);
            f(answer{shard, {}, store_[shard].context, spaces.bytes()});
        }
    }

    environment env_;
    store store_{env_, {}};
    gossip::stored_replica<table_state> table_;
    ownership ownership_{env_.layout};
    records adopted_table_; ///< another member's, if table_ lacks the founding
    crdt::causal_context founding_;
};

bool stored_core::is_record(std::string_view name) {
    return segment_number(name) || gossip::is_replica_record(name);
}

template <class>
std::unique_ptr<stored_core> stored_core::make(const records& all, std::uint32_t state_type,
                                               std::unique_ptr<const schema> types) {
    return std::make_unique<stored_core_impl>(all, state_type, std::move(types));
}

} // namespace joinery::shards::detail
