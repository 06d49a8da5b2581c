// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/prefetch.hpp"
#include "environment.hpp"
#include "marks.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// What the finished calls of this member have seen of each space, so that its later calls prefer
/// a copy that has as much.
///
/// State      the marks of spaces, by a keyed hash of their names, in two generations: once the
///            recent one has `least_spaces`, it replaces the older.
/// Invariant  a mark is replaced only by a token that covers it, or once calls have missed it for
///            ten minutes: its disks may be lost.
/// Cost       8 MiB at most while spaces have one mark. Linear probing: with a list and a
///            node-based map, this took a fifth of a write's time.
/// Source     session guarantees, Terry et al. 1994.
class sessions {
public:
    static constexpr std::size_t least_spaces = 65'536;

    void prefetch(std::uint64_t space) const {
        for (const table* each : {&recent_, &older_})
            containers::prefetch_lines(&(*each)[home(*each, space)], 2);
    }
    std::span<const crdt::dot> marks_of(std::uint64_t space) {
        const session& recent = find(recent_, space);
        return recent.is_used() ? recent.marks() : find(older_, space).marks();
    }

    /// A call that began with the marks `preferred` was served, by a copy with them or without.
    void record(std::uint64_t space, const token& seen, std::span<const crdt::dot> preferred,
                bool has_missed, time_point now) {
        if (seen.number == 0 && !has_missed) return;
        session& its = use(space);
        marks_.assign(its.marks().begin(), its.marks().end());
        time_point missed_since = its.rare ? (std::min)(its.rare->missed_since, now) : now;
        if (!has_missed || now - missed_since >= std::chrono::minutes(10)) {
            missed_since = never;
            for (const crdt::dot& each : preferred) std::erase(marks_, each);
        }
        if (seen.number != 0) add_mark(marks_, {seen.writer, seen.number});
        for (const crdt::dot& each : more_dots(seen)) add_mark(marks_, each);
        if (marks_.size() > request::max_preferred) marks_.resize(request::max_preferred);
        if (marks_.size() == 1 && missed_since == never)
            its = {space, marks_[0]};
        else
            its.rare = std::make_unique<rare_session>(rare_session{marks_, missed_since});
    }

private:
    struct rare_session {
        std::vector<crdt::dot> marks;
        time_point missed_since;
    };
    struct session {
        std::uint64_t space = 0;
        crdt::dot mark = {};
        std::unique_ptr<rare_session> rare = {}; ///< unless it has one mark, which was not missed

        bool is_used() const { return mark.counter != 0 || rare; }
        std::span<const crdt::dot> marks() const {
            if (rare) return rare->marks;
            return {&mark, is_used() ? 1U : 0U};
        }
    };
    using table = std::vector<session>; ///< a power of two, at most half full

    static std::size_t home(const table& in, std::uint64_t space) {
        return static_cast<std::uint32_t>(space) & (in.size() - 1);
    }
    /// Or the free place for it.
    static session& find(table& in, std::uint64_t space) {
        std::size_t at = home(in, space);
        while (in[at].is_used() && in[at].space != space) at = home(in, at + 1);
        return in[at];
    }
    session& use(std::uint64_t space) {
        if (session& known = find(recent_, space); known.is_used()) return known;
        const session& former = find(older_, space);
        session made{space, former.mark};
        if (former.rare) made.rare = std::make_unique<rare_session>(*former.rare);
        if (count_ == least_spaces) {
            older_.swap(recent_);
            recent_.clear();
            recent_.resize(older_.size());
            count_ = 0;
        }
        if (2 * ++count_ > recent_.size())
            for (session& each : std::exchange(recent_, table(2 * recent_.size())))
                if (each.is_used()) find(recent_, each.space) = std::move(each);
        return find(recent_, space) = std::move(made);
    }

    table recent_ = table(1);
    table older_ = table(1);
    std::size_t count_ = 0; ///< in recent_
    std::vector<crdt::dot> marks_;
};

} // namespace joinery::shards::detail
