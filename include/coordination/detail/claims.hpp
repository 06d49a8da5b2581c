// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "text_codec.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::coordination::detail {

/// One that holds a lock or waits for it.
struct claim {
    std::uint64_t ticket = 0; ///< rises; the token of a holder
    std::uint64_t id = 0;     ///< of the lock object
    std::uint64_t owner = 0;  ///< who waits for one lock while holding another
    std::uint64_t beat = 0;   ///< changes with each renewal
    std::uint64_t ttl_ms = 0;
    std::uint32_t holders = 1; ///< how many may hold at the same time as this one
    std::uint32_t bell = 0;    ///< differs from that of all others in the cell
    std::string lock;
    std::string who;
    std::string note;

    friend bool operator==(const claim&, const claim&) = default;
};

/// next: is the first that waits. behind: waits for others that wait.
enum class standing : std::uint8_t { absent, holds, next, behind };

/// The value of a cell with locks.
///
/// State      the claims by ticket; of each task the last period that is done.
/// Value      the n-th claim of a lock holds if none of the first n wants fewer than n holders.
///            So the line is fair, readers share, and a writer waits for those before it.
/// Invariant  a claim that holds does so until it is removed.
class claims {
public:
    const std::vector<claim>& all() const { return all_; }

    const claim* find(std::uint64_t ticket) const {
        const auto at = place(ticket);
        return at != all_.end() && at->ticket == ticket ? &*at : nullptr;
    }
    /// The claim of a lock object, which has one at most.
    const claim* of(std::uint64_t id) const {
        const auto at = std::find_if(all_.begin(), all_.end(),
                                     [&](const claim& each) { return each.id == id; });
        return at == all_.end() ? nullptr : &*at;
    }
    standing standing_of(std::uint64_t ticket) const {
        const claim* mine = find(ticket);
        if (mine == nullptr) return standing::absent;
        line before;
        for (const claim& each : all_) {
            if (each.lock != mine->lock) continue;
            const standing its = before.add(each);
            if (each.ticket == ticket) return its;
        }
        return standing::absent;
    }
    /// The first that holds a lock, which leads if it is an election.
    const claim* first(std::string_view lock) const {
        const auto at = std::find_if(all_.begin(), all_.end(),
                                     [&](const claim& each) { return each.lock == lock; });
        return at == all_.end() ? nullptr : &*at;
    }
    /// Whether `owner` is in a deadlock. An owner that waits for nothing releases its locks some
    /// day, so such owners are taken out until nobody is left or all that are left wait for each
    /// other.
    bool is_stuck(std::uint64_t owner) const {
        claims left = *this;
        for (;;) {
            std::map<std::string_view, line> lines;
            std::set<std::uint64_t> waiting;
            for (const claim& each : left.all_)
                if (lines[each.lock].add(each) != standing::holds) waiting.insert(each.owner);
            if (!waiting.contains(owner)) return false;
            if (std::erase_if(left.all_, [&](const claim& each) {
                    return !waiting.contains(each.owner);
                }) == 0)
                return true;
        }
    }
    std::uint64_t finished(const std::string& lock) const {
        const auto at = finished_.find(lock);
        return at == finished_.end() ? 0 : at->second;
    }

    /// Appends a claim. Its ticket is greater than all others.
    void add(claim made) {
        std::set<std::uint32_t> taken;
        for (const claim& each : all_) taken.insert(each.bell);
        made.bell = 0;
        for (const std::uint32_t each : taken)
            if (each == made.bell) ++made.bell;
        all_.push_back(std::move(made));
    }
    void renew(std::uint64_t ticket, std::uint64_t beat) { all_.at(index(ticket)).beat = beat; }
    template <class Predicate>
    std::size_t remove_if(Predicate which) {
        return std::erase_if(all_, which);
    }
    bool remove_of(std::uint64_t id) {
        return remove_if([&](const claim& each) { return each.id == id; }) != 0;
    }
    /// Notes that a task is done and removes the claim. False if it had been done before.
    bool finish(std::uint64_t ticket, std::uint64_t period) {
        const claim* by = find(ticket);
        if (by == nullptr || finished(by->lock) >= period) return false;
        finished_[by->lock] = period;
        return remove_of(by->id);
    }

    /// The bells of those that have something to learn from a change but did not watch the cell.
    static std::vector<std::uint32_t> to_ring(const claims& before, const claims& after) {
        const auto was = before.standings();
        std::vector<std::uint32_t> all;
        for (const auto& [ticket, now] : after.standings()) {
            const auto at = was.find(ticket);
            if (now != standing::behind && at != was.end() && at->second == standing::behind)
                all.push_back(after.find(ticket)->bell);
        }
        return all;
    }

    std::string encode() const {
        wire::writer to;
        to.u8(format);
        to.varint(all_.size());
        for (const claim& each : all_) {
            for (const std::uint64_t number :
                 {each.ticket, each.id, each.owner, each.beat, each.ttl_ms,
                  std::uint64_t{each.holders}, std::uint64_t{each.bell}})
                to.varint(number);
            for (const std::string* text : {&each.lock, &each.who, &each.note}) put_text(to, *text);
        }
        to.varint(finished_.size());
        for (const auto& [lock, period] : finished_) {
            put_text(to, lock);
            to.varint(period);
        }
        return text_of(to);
    }
    /// False if these are no claims, or those of a later version. Nothing at all is no claims.
    bool decode(std::string_view text) {
        *this = {};
        if (text.empty()) return true;
        wire::reader from(std::as_bytes(std::span(text)));
        if (from.u8() != format) return false;
        std::uint64_t last = 0;
        for (auto left = from.count(10, sizeof(claim)); left > 0 && from.ok(); --left) {
            claim each;
            for (std::uint64_t* number :
                 {&each.ticket, &each.id, &each.owner, &each.beat, &each.ttl_ms})
                *number = from.varint();
            for (std::uint32_t* number : {&each.holders, &each.bell})
                *number = static_cast<std::uint32_t>(from.varint());
            for (std::string* part : {&each.lock, &each.who, &each.note}) *part = get_text(from);
            if (each.ticket <= last) return false;
            last = each.ticket;
            all_.push_back(std::move(each));
        }
        for (auto left = from.count(2); left > 0 && from.ok(); --left) {
            std::string lock = get_text(from);
            finished_[std::move(lock)] = from.varint();
        }
        return from.ok() && from.left() == 0;
    }

    friend bool operator==(const claims&, const claims&) = default;

private:
    static constexpr std::uint8_t format = 1;

    /// The line of one lock as far as it has been looked at.
    struct line {
        std::uint32_t size = 0;
        std::uint32_t fewest = ~std::uint32_t{0};
        bool has_next = false;

        standing add(const claim& each) {
            ++size;
            fewest = (std::min)(fewest, each.holders);
            if (size <= fewest) return standing::holds;
            const bool is_next = !has_next;
            has_next = true;
            return is_next ? standing::next : standing::behind;
        }
    };

    std::vector<claim>::const_iterator place(std::uint64_t ticket) const {
        return std::lower_bound(all_.begin(), all_.end(), ticket,
                                [](const claim& each, std::uint64_t t) { return each.ticket < t; });
    }
    std::size_t index(std::uint64_t ticket) const {
        return static_cast<std::size_t>(place(ticket) - all_.begin());
    }
    std::map<std::uint64_t, standing> standings() const {
        std::map<std::string_view, line> lines;
        std::map<std::uint64_t, standing> made;
        for (const claim& each : all_) made[each.ticket] = lines[each.lock].add(each);
        return made;
    }

    std::vector<claim> all_;
    std::map<std::string, std::uint64_t> finished_;
};

} // namespace joinery::coordination::detail
