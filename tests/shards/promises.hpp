// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cluster.hpp"
#include "ledgers.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ledgers {

/// One call, and what has become of it.
struct operation {
    std::string space;
    std::uint32_t shard = 0;
    std::uint32_t note = 0; ///< 0: an erasure
    std::size_t copies = 1;
    bool is_repeatable = false;
    unsigned runs = 0;
    std::optional<shards::outcome> ended = {};
    shards::token token = {};
    bool is_promised = false; ///< it was done, and no rest has found it lost with its disks
    bool is_settled = false;  ///< all owners had it at the last rest
};

/// What a cluster promises, checked against the memory and the disks of all members.
class promises {
public:
    explicit promises(shard_tests::cluster<ledger_node>& its) : all_(its), disks_(its.size()) {}

    std::deque<operation> operations;
    std::string broken;             ///< the first promise that was
    std::size_t lost = 0;           ///< disks that have lost something since the last rest
    bool has_gaps = false;          ///< a log has, so its complete copies may be old ones
    bool is_rolled_back = false;    ///< since the last rest: a write lost everywhere frees its dot
    bool may_reuse_dots = false;    ///< only equal copies at rest are promised then
    std::set<crdt::replica_id> ids; ///< that commands have run under

    void require(bool holds, std::string_view otherwise) {
        if (!holds && broken.empty()) broken = otherwise;
    }
    /// A disk was changed behind its member's back.
    void look_again(std::size_t member) { disks_[member].copies.reset(); }

    void ran(std::uint32_t call, crdt::replica_id under) {
        operation& its = operations[call];
        require(++its.runs == 1 || its.is_repeatable, "ran twice");
        require(its.ended != shards::outcome::refused, "refused, but ran");
        ids.insert(under);
        for (std::size_t i = 0; i < all_.size() && !may_reuse_dots; ++i) {
            if (!all_.net.running(i) || memory(i)[its.shard].id != under) continue;
            const detail::copy& mine = memory(i)[its.shard];
            for_each_store([&](detail::store& any) {
                const crdt::causal_context& other = any[its.shard].context;
                require(other.last(under) <= mine.last &&
                            other.difference(mine.context).last(under) == 0,
                        "dot used twice");
            });
        }
    }
    void ended(operation& its, const shards::write_result& result) {
        require(!its.ended, "ended twice");
        its.ended = result.outcome;
        its.token = result.token;
        its.is_promised = result.outcome == shards::outcome::done;
        require(result.outcome != shards::outcome::refused || its.runs == 0, "refused, but ran");
        if (its.is_promised) check_disks(its);
    }
    void was_read(const operation* after, const shards::read_result<ledger>& result) {
        if (after != nullptr && result.value && !may_reuse_dots && !is_rolled_back &&
            after->is_promised)
            require(result.value->notes.contains(after->note), "own write not read");
    }

    /// At any time.
    void check() {
        if (may_reuse_dots) return;
        for (const operation& each : operations)
            if (each.is_promised) check_disks(each);
        for (std::size_t i = 0; i < all_.size(); ++i) {
            if (!all_.net.running(i)) continue;
            detail::node_core_impl& its = core_of(all_[i]);
            require(its.env.counters.scrub_mismatches == 0, "equal contexts, other data");
            require(its.env.counters.malformed == 0, "a malformed message");
            check_dots(its.store);
            if (has_gaps || its.table.founding != founding_) continue;
            for (const operation& each : operations)
                if (each.is_settled &&
                    its.parts.views.grade_of(each.shard) != shards::grade::partial)
                    require(has(its.store[each.shard], each.space, each.note),
                            "a complete copy lacks a settled write");
        }
    }
    /// Once all owners have equal copies.
    void rest() {
        detail::node_core_impl& first = core_of(all_[0]);
        for (operation& each : operations) {
            if (!each.is_promised) continue;
            bool is_there = false;
            for (std::size_t i = 0; i < all_.size(); ++i)
                is_there = is_there || has(memory(i)[each.shard], each.space, each.note);
            require(is_there || lost >= each.copies || may_reuse_dots, "a done write is lost");
            each.is_promised = each.is_settled = is_there;
        }
        founding_ = first.table.founding;
        lost = 0;
        is_rolled_back = false;
    }

private:
    struct seen_disk {
        std::uint64_t writes = 0;
        std::unique_ptr<restored> copies;
    };

    detail::store& memory(std::size_t member) { return core_of(all_[member]).store; }
    detail::store& stored(std::size_t member) {
        seen_disk& its = disks_[member];
        const disk& now = *all_.disks[member];
        if (!its.copies || its.writes != now.writes) {
            its = {now.writes, std::make_unique<restored>(now, all_.options)};
            check_dots(its.copies->store);
        }
        return its.copies->store;
    }
    template <class F>
    void for_each_store(F f) {
        for (std::size_t i = 0; i < all_.size(); ++i) {
            if (all_.net.running(i)) f(memory(i));
            f(stored(i));
        }
    }

    void check_disks(const operation& its) {
        std::size_t disks = lost;
        for (std::size_t i = 0; i < all_.size() && disks < its.copies; ++i)
            disks += has(stored(i)[its.shard], its.space, its.note) ? 1U : 0U;
        require(disks >= its.copies || may_reuse_dots, "a done write is on too few disks");
    }
    void check_dots(detail::store& in) {
        if (may_reuse_dots || is_rolled_back) return;
        for (const operation& each : operations)
            if (each.is_promised &&
                in[each.shard].context.contains({each.token.writer, each.token.number}))
                require(has(in[each.shard], each.space, each.note), "a dot without its data");
        for (std::uint32_t shard = 0; shard < all_.options.shards; ++shard)
            for (const auto& space : in[shard].spaces())
                for (const crdt::dot& mark : space.marks)
                    require(in[shard].context.contains(mark), "data without its dot");
    }

    shard_tests::cluster<ledger_node>& all_;
    std::vector<seen_disk> disks_;
    crdt::causal_context founding_; ///< at the last rest
};

} // namespace ledgers
