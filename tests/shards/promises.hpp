// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "causality.hpp"
#include "cluster.hpp"
#include "ledgers.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ledgers {

/// A read or a write. Its sets have only the latest runs, which stand for all that those saw.
struct call {
    std::string space;
    std::uint32_t shard = 0;
    std::size_t via = 0;
    const call* after = nullptr; ///< whose token it has
    run_set session = {};        ///< what its process had seen or written before it began
    run_set saw = {};            ///< or wrote, once it is done
    shards::token token = {};
};
/// A write, and what has become of it.
struct operation : call {
    effect does = {}; ///< note 0: an erasure
    std::size_t copies = 1;
    bool is_repeatable = false;
    std::vector<run_set> runs = {}; ///< all that the space had after each
    std::optional<shards::outcome> ended = {};
    bool is_promised = false; ///< it was done, and no rest has found it lost with its disks
    bool is_settled = false;  ///< all owners had it at the last rest
};

/// What a cluster promises, checked against the memory and the disks of all members.
class promises {
public:
    explicit promises(shard_tests::cluster<ledger_node>& its) : all_(its), disks_(its.size()) {}

    std::deque<operation> operations;
    std::deque<call> reads;
    std::vector<call*> done;        ///< reads and writes, as they ended
    std::string broken;             ///< the first promise that was
    std::size_t lost = 0;           ///< disks that have lost something since the last rest
    bool may_refuse_tokens = false; ///< a token may name a write that is gone for good
    bool has_gaps = false;          ///< a log has, so its complete copies may be old ones
    bool is_rolled_back = false;    ///< since the last rest: a write lost everywhere frees its dot
    bool may_reuse_dots = false;    ///< only equal copies at rest are promised then
    std::set<crdt::replica_id> ids; ///< that commands have run under

    void require(bool holds, std::string_view otherwise) {
        if (!holds && broken.empty()) broken = otherwise;
    }
    /// A disk was changed behind its member's back.
    void look_again(std::size_t member) { disks_[member].copies.reset(); }

    void restarted(std::size_t member) {
        look_again(member);
        sessions_.erase(member);
    }

    call begin(std::size_t via, const std::string& space, const call* after) {
        return {space, all_[via].shard_of(space), via, after, sessions_[via][space]};
    }
    std::optional<std::uint32_t> ran(const run_report& report) {
        operation& its = operations[report.call];
        require(its.runs.empty() || its.is_repeatable, "ran twice");
        require(its.ended != shards::outcome::refused, "refused, but ran");
        ids.insert(report.under);
        check_id(its, report.under);
        check_token(its, report.saw);
        run_set& now = its.runs.emplace_back(report.saw);
        if (!report.has_changed) return std::nullopt;
        return *now.insert(order_.add(its.does, report.saw)).first;
    }
    void ended(operation& its, const shards::write_result& result) {
        require(!its.ended, "ended twice");
        its.ended = result.outcome;
        its.is_promised = result.outcome == shards::outcome::done;
        require(result.outcome != shards::outcome::refused || its.runs.empty(), "refused, but ran");
        check_reason(its, result.reason);
        if (!its.is_promised) return;
        if (its.does.note == 0) {
            note_done(its, result.token, {order_.add({}, {})}); // only a tombstone has this run
        } else {
            if (its.runs.empty()) return require(false, "done, but did not run");
            check_session(its, result.grade, its.runs);
            run_set common = its.runs[0]; // any of the runs may have answered
            for (const run_set& other : its.runs)
                std::erase_if(common, [&](std::uint32_t each) { return !other.contains(each); });
            note_done(its, result.token, common);
        }
        check_disks(its);
    }
    void was_read(call& its, const shards::read_result<ledger>& result) {
        check_reason(its, result.reason);
        if (!result.value) return;
        const run_set& saw = result.value->runs.elements();
        check_state(*result.value);
        check_token(its, saw);
        check_session(its, result.grade, {saw});
        for (const operation& each : operations)
            if (&each == its.after && each.is_promised && trusts_dots())
                require(result.value->notes.contains(each.does.note), "own write not read");
        note_done(its, result.token, saw);
        check_stored(its.token);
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
            check_states(its.store);
            check_grades(its);
            if (has_gaps || its.table.founding != founding_) continue;
            for (const operation& each : operations)
                if (each.is_settled &&
                    its.parts.views.grade_of(each.shard) != shards::grade::partial)
                    require(has_write(its.store, each), "a complete copy lacks a settled write");
        }
    }
    /// Once all owners have equal copies.
    void rest() {
        detail::node_core_impl& first = core_of(all_[0]);
        for (operation& each : operations) {
            if (!each.is_promised) continue;
            bool is_there = false;
            for (std::size_t i = 0; i < all_.size(); ++i)
                is_there = is_there || has_write(memory(i), each);
            require(is_there || lost >= each.copies || may_reuse_dots, "a done write is lost");
            each.is_promised = each.is_settled = is_there;
        }
        if (is_rolled_back) forget_lost_runs();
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
            check_states(its.copies->store);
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

    /// With all that its command saw.
    static bool has_write(detail::store& in, const operation& its) {
        return has(in[its.shard], its.space, its.does.note) &&
               has_all(in[its.shard], its.space, its.saw);
    }
    bool trusts_dots() const { return !may_reuse_dots && !is_rolled_back; }

    void note_done(call& its, const shards::token& token, const run_set& saw) {
        its.token = token;
        its.saw = order_.latest(saw);
        done.push_back(&its);
        run_set& session = sessions_[its.via][its.space];
        session.insert(saw.begin(), saw.end());
        session = order_.latest(session);
    }
    /// Their dots may name other writes by now.
    void forget_lost_runs() {
        const auto forget = [&](const std::string& space, run_set& runs) {
            for (std::size_t i = 0; i < all_.size(); ++i)
                if (has_all(memory(i)[all_[i].shard_of(space)], space, runs)) return;
            runs.clear();
        };
        for (call* each : done) forget(each->space, each->saw);
        for (auto& [member, spaces] : sessions_)
            for (auto& [space, runs] : spaces) forget(space, runs);
    }

    void check_reason(const call& its, shards::reason why) {
        require(its.after != nullptr || why != shards::reason::behind_token,
                "behind a token that it was not given");
    }
    void check_token(const call& its, const run_set& saw) {
        if (its.after != nullptr && trusts_dots())
            require(has_all(saw, its.after->saw), "a call lacks what its token's call saw");
    }
    /// After a crash, other writes take the dots that were not stored. Only the first dot of an id
    /// is never used again; a member with a stalled disk puts one into its tokens.
    void check_stored(const shards::token& token) {
        if (token.number == 0 || lost != 0 || may_reuse_dots) return;
        std::vector<crdt::dot> unstored{{token.writer, token.number}};
        for (const crdt::dot& each : detail::more_dots(token)) unstored.push_back(each);
        for (std::size_t i = 0; i < all_.size(); ++i)
            std::erase_if(unstored, [&](const crdt::dot& each) {
                return stored(i)[token.shard].context.contains(each);
            });
        if (unstored.empty()) return;
        may_refuse_tokens = true;
        require(std::ranges::any_of(unstored, [](const auto& each) { return each.counter == 1; }),
                "a crash would give a token's dots to other writes");
    }
    void check_session(const call& its, shards::grade grade, const std::vector<run_set>& runs) {
        const auto follows = [&](const run_set& saw) { return has_all(saw, its.session); };
        if (grade == shards::grade::current && trusts_dots())
            require(std::ranges::any_of(runs, follows), "current, but behind its own process");
    }
    void check_grades(detail::node_core_impl& its) {
        const auto is_reached = [&](detail::member who) {
            return who != detail::self && its.peers.is_reachable(who);
        };
        for (std::uint32_t shard = 0; shard < all_.options.shards; ++shard)
            if (its.ownership.owners(shard).size() > 1 &&
                its.parts.views.grade_of(shard) == shards::grade::current)
                require(std::ranges::any_of(its.ownership.owners(shard), is_reached),
                        "current, but reaches no other owner");
    }
    void check_state(const ledger& state) {
        if (const char* flaw = order_.flaw(state)) require(may_reuse_dots, flaw);
    }
    void check_states(detail::store& in) {
        for (std::uint32_t shard = 0; shard < all_.options.shards; ++shard)
            for (const auto& space : in[shard].spaces())
                if (space.state) check_state(detail::typed_value<ledger>::of(*space.state));
    }
    void check_id(const operation& its, crdt::replica_id under) {
        std::size_t holders = 0;
        for (std::size_t i = 0; i < all_.size() && !may_reuse_dots; ++i) {
            if (!all_.net.running(i) || memory(i)[its.shard].id != under) continue;
            require(++holders == 1, "two members write under one id");
            const detail::copy& mine = memory(i)[its.shard];
            for_each_store([&](detail::store& any) {
                const crdt::causal_context& other = any[its.shard].context;
                require(other.last(under) <= mine.last &&
                            other.difference(mine.context).last(under) == 0,
                        "dot used twice");
            });
        }
    }
    void check_disks(const operation& its) {
        std::size_t disks = lost;
        for (std::size_t i = 0; i < all_.size() && disks < its.copies; ++i)
            disks += has_write(stored(i), its) ? 1U : 0U;
        require(disks >= its.copies || may_reuse_dots, "a done write is on too few disks");
    }
    void check_dots(detail::store& in) {
        if (!trusts_dots()) return;
        for (const operation& each : operations)
            if (each.is_promised &&
                in[each.shard].context.contains({each.token.writer, each.token.number}))
                require(has_write(in, each), "a dot without its data");
        for (std::uint32_t shard = 0; shard < all_.options.shards; ++shard)
            for (const auto& space : in[shard].spaces())
                for (const crdt::dot& mark : space.marks)
                    require(in[shard].context.contains(mark), "data without its dot");
    }

    shard_tests::cluster<ledger_node>& all_;
    std::vector<seen_disk> disks_;
    causality order_;
    std::map<std::size_t, std::map<std::string, run_set>> sessions_; ///< by member and space
    crdt::causal_context founding_;                                  ///< at the last rest
};

} // namespace ledgers
