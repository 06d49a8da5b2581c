// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "environment.hpp"
#include "marks.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <span>
#include <unordered_map>
#include <vector>

namespace joinery::shards::detail {

/// What the finished calls of this member have seen of each space, so that its later calls prefer
/// a copy that has as much.
///
/// State      the marks of the spaces that were used last, by a keyed hash of their names.
/// Invariant  a mark is replaced only by a token that covers it, or once calls have missed it for
///            ten minutes: its disks may be lost.
/// Source     session guarantees, Terry et al. 1994.
class sessions {
public:
    static constexpr std::size_t max_spaces = 65'536;

    std::vector<crdt::dot> marks_of(std::uint64_t space) const {
        const auto at = index_.find(space);
        return at == index_.end() ? std::vector<crdt::dot>() : at->second->marks;
    }

    /// A call that began with the marks `preferred` was served, by a copy with them or without.
    void record(std::uint64_t space, const token& seen, std::span<const crdt::dot> preferred,
                bool has_missed, time_point now) {
        if (seen.number == 0 && !has_missed) return;
        session& its = use(space);
        its.missed_since = (std::min)(its.missed_since, now);
        if (!has_missed || now - its.missed_since >= std::chrono::minutes(10)) {
            its.missed_since = never;
            for (const crdt::dot& each : preferred) std::erase(its.marks, each);
        }
        if (seen.number == 0) return;
        add_mark(its.marks, {seen.writer, seen.number});
        for (const crdt::dot& each : more_dots(seen)) add_mark(its.marks, each);
        if (its.marks.size() > request::max_preferred) its.marks.resize(request::max_preferred);
    }

private:
    struct session {
        std::uint64_t space = 0;
        std::vector<crdt::dot> marks = {};
        time_point missed_since = never;
    };

    session& use(std::uint64_t space) {
        if (const auto at = index_.find(space); at != index_.end()) {
            by_use_.splice(by_use_.end(), by_use_, at->second);
            return by_use_.back();
        }
        if (by_use_.size() == max_spaces) {
            index_.erase(by_use_.front().space);
            by_use_.pop_front();
        }
        index_[space] = by_use_.insert(by_use_.end(), {space});
        return by_use_.back();
    }

    std::list<session> by_use_; ///< the least recently used first
    std::unordered_map<std::uint64_t, std::list<session>::iterator> index_;
};

} // namespace joinery::shards::detail
