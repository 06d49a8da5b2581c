// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/prefetch.hpp"
#include "../options.hpp"
#include "format.hpp"
#include "marks.hpp"
#include "schema.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

inline std::size_t size_of(const value& state) {
    wire::writer w = wire::writer::counting();
    state.write(w);
    return w.size();
}

/// One named state.
struct space {
    std::string name;
    std::unique_ptr<value> state; ///< null: a tombstone
    std::vector<crdt::dot> marks; ///< for each id the greatest dot that changed it, sorted
    std::uint64_t own_block = 0;  ///< of the log, with the last write that this member made to it
    std::optional<std::uint32_t> head = {}; ///< that write's mark, if nothing was merged since

    /// The dots that stand for all of its state.
    std::span<const crdt::dot> cover() const {
        return head ? std::span(marks).subspan(*head, 1) : std::span(marks);
    }
    void mark(const crdt::dot& by) {
        add_mark(marks, by);
        head.reset();
    }
    content what() const { return state ? content::state : content::tombstone; }
};

/// What one member has of one shard.
///
/// State      the spaces; a context with one dot for each write; the id that this member writes
///            under, and its last number.
/// Invariant  a dot and its data are added together. Spaces are only removed all at once, by drop.
/// Cost       find O(1), with a hash that users cannot predict; cut and digest O(size).
class copy {
public:
    copy(const wire::keyed_hasher& hasher, std::size_t max_bytes)
        : hasher_(&hasher), max_bytes_(max_bytes) {}

    causal_context context;
    crdt::replica_id id; ///< 0: none
    std::uint64_t last = 0;
    bool is_vouched = false;   ///< no other owner can know more of the id than this copy
    bool is_marked = false;    ///< for the next reports
    std::uint64_t version = 1; ///< rises with each change
    time_point bulk_until{};   ///< its pushes take the bulk lane

    /// Whether the copy has exactly the writes that were made under its id.
    bool has_own_writes() const { return has_exactly(id, last); }
    /// Whether its dots of that id are those from 1 to `count`.
    bool has_exactly(crdt::replica_id of, std::uint64_t count) const {
        bool has_all = count == 0;
        context.for_each_in(of, 1, 1, [&](const auto& run) { has_all = run.last >= count; });
        return of.value != 0 && has_all && context.last(of) == count;
    }
    /// Gives the id up if another copy has more of it, as after a rolled-back disk.
    void check_id(const causal_context& other) {
        if (other.last(id) > last) id = {};
    }

    /// Valid until a space is added.
    space* find(std::string_view name) {
        const std::uint32_t hash = hash_of(name);
        for (std::size_t at = hash; !index_.empty() && cell_at(at).number != 0; ++at)
            if (cell_at(at).hash == hash && spaces_[cell_at(at).number - 1].name == name)
                return &spaces_[cell_at(at).number - 1];
        return nullptr;
    }
    /// A write follows a chain of pointers to its space. This prefetches one link of it, 0 to 3.
    void prefetch(std::uint32_t hash, int link) {
        if (link == 0) return containers::prefetch_lines(this, 4);
        if (index_.empty()) return;
        if (link == 1) {
            if (context.interval_count() < 8)
                containers::prefetch_lines(context.intervals().data());
            return containers::prefetch_lines(&cell_at(hash));
        }
        std::size_t at = hash;
        while (cell_at(at).number != 0 && cell_at(at).hash != hash) ++at;
        if (cell_at(at).number == 0) return;
        const space& its = spaces_[cell_at(at).number - 1];
        if (link == 2) return containers::prefetch_lines(&its, 2);
        containers::prefetch_lines(its.name.data());
        containers::prefetch_lines(its.marks.data());
        if (its.state) containers::prefetch_lines(its.state.get(), 6);
    }
    std::uint32_t hash_of(std::string_view name) const {
        return static_cast<std::uint32_t>((*hasher_)(bytes_of(name)).lo);
    }
    /// In the order of their arrival, so a position stays valid until drops() changes.
    const std::vector<space>& spaces() const { return spaces_; }
    std::uint64_t drops() const { return drops_; }

    /// Joins a state into a space; null is a tombstone, which wins. What that frees in a full
    /// copy counts at once.
    space& merge(std::string_view name, std::unique_ptr<value> state) {
        space* known = find(name);
        if (known == nullptr) return add({std::string(name), std::move(state), {}});
        if (!known->state) return *known;
        const std::size_t before = !state || measured_ > max_bytes_ ? size_of(*known->state) : 0;
        if (state)
            known->state->merge(*state);
        else
            known->state.reset();
        const std::size_t after = before != 0 && state ? size_of(*known->state) : 0;
        if (after < before) measured_ -= (std::min)(measured_, before - after);
        return *known;
    }
    /// The id stays.
    void drop() {
        context = {};
        spaces_ = std::vector<space>();
        index_ = std::vector<cell>();
        set_measured(0);
        ++drops_;
    }

    /// Writes a space_entry for each space that may have a write beyond the base.
    void cut(const causal_context& base, wire::writer& w) const {
        const causal_context lacking = context.difference(base);
        causal_context beyond; // for each id, all dots from the least lacking one on
        for (const auto& run : lacking.intervals())
            beyond.add(causal_context::interval{run.replica, run.first, crdt::max_count});
        const auto is_beyond = [&](const crdt::dot& mark) { return beyond.contains(mark); };
        for (const space& each : spaces_) {
            if (std::ranges::none_of(each.marks, is_beyond)) continue;
            write_name(w, each.name);
            wire::put(w, each.marks);
            write_content(w, each);
        }
    }
    /// Of names and states, whatever their order.
    std::uint64_t digest() const {
        std::uint64_t sum = 0;
        wire::writer w;
        for (const space& each : spaces_) {
            w.clear();
            write_name(w, each.name);
            write_content(w, each);
            sum += wire::content_hash64(w.bytes());
        }
        return sum;
    }

    // The encoded size is measured now and then; in between, the sizes of deltas are added.
    std::size_t measured() const { return measured_; }
    std::size_t most_bytes() const { return measured_ + added_; }
    void grow(std::size_t bytes) {
        added_ += (std::min)(bytes, max_copy - (std::min)(added_, max_copy));
    }
    void set_measured(std::size_t bytes) {
        measured_ = bytes;
        added_ = 0;
    }
    void measure() {
        wire::writer w = wire::writer::counting();
        cut({}, w);
        set_measured(w.size());
    }
    /// May notice it a sixteenth of the limit late, which keeps the cost per write constant.
    bool exceeds(std::size_t limit) {
        if (most_bytes() > limit && added_ > limit / 16) measure();
        return measured_ > limit;
    }

private:
    struct cell {
        std::uint32_t hash = 0;
        std::uint32_t number = 0; ///< of its space, from 1; 0: the cell is free
    };

    cell& cell_at(std::size_t at) { return index_[at & (index_.size() - 1)]; }
    void link(cell made) {
        std::size_t at = made.hash;
        while (cell_at(at).number != 0) ++at;
        cell_at(at) = made;
    }
    space& add(space made) {
        if (const std::size_t size = index_.size(); 4 * spaces_.size() >= 3 * size)
            for (const cell each : std::exchange(index_, std::vector<cell>(size ? 2 * size : 8)))
                if (each.number != 0) link(each);
        spaces_.push_back(std::move(made));
        link({hash_of(spaces_.back().name), static_cast<std::uint32_t>(spaces_.size())});
        return spaces_.back();
    }

    static void write_name(wire::writer& w, std::string_view name) {
        w.varint(name.size());
        w.raw(bytes_of(name));
    }
    static void write_content(wire::writer& w, const space& of) {
        wire::put(w, of.what());
        const std::size_t start = w.begin_sized();
        if (of.state) of.state->write(w);
        w.end_sized(start);
    }

    const wire::keyed_hasher* hasher_;
    std::size_t max_bytes_;
    std::vector<space> spaces_;
    std::vector<cell> index_; ///< linear probing: a node-based map costs two more cache misses
    std::size_t measured_ = 0;
    std::size_t added_ = 0;
    std::uint64_t drops_ = 0;
};

} // namespace joinery::shards::detail
