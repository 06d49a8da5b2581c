// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../options.hpp"
#include "format.hpp"
#include "schema.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// One named state.
struct space {
    std::unique_ptr<value> state; ///< null: a tombstone
    std::vector<crdt::dot> marks; ///< for each id the greatest dot that changed it, sorted

    void mark(const crdt::dot& by) {
        const auto at = std::ranges::lower_bound(marks, by.replica, {}, &crdt::dot::replica);
        if (at == marks.end() || at->replica != by.replica)
            marks.insert(at, by);
        else
            at->counter = (std::max)(at->counter, by.counter);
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
    using named_space = std::pair<const std::string, space>;

    explicit copy(const wire::keyed_hasher& hasher) : spaces_(0, name_hash{&hasher}) {}

    causal_context context;
    crdt::replica_id id; ///< 0: none
    std::uint64_t last = 0;
    bool is_vouched = false; ///< no other owner can know more of the id than this copy

    /// Whether the copy has exactly the writes that were made under its id.
    bool has_own_writes() const {
        bool has_all = last == 0;
        context.for_each_in(id, 1, 1, [&](const auto& run) { has_all = run.last >= last; });
        return id.value != 0 && has_all && context.last(id) == last;
    }
    /// Gives the id up if another copy has more of it, as after a rolled-back disk.
    void check_id(const causal_context& other) {
        if (other.last(id) > last) id = {};
    }

    space* find(std::string_view name) {
        const auto at = spaces_.find(name);
        return at == spaces_.end() ? nullptr : &at->second;
    }
    /// In the order of their arrival, so a position stays valid until drops() changes.
    const std::vector<const named_space*>& spaces() const { return order_; }
    std::uint64_t drops() const { return drops_; }

    /// Joins a state into a space; null is a tombstone, which wins.
    space& merge(std::string_view name, std::unique_ptr<value> state) {
        space* known = find(name);
        if (known == nullptr) {
            order_.push_back(&*spaces_.emplace(name, space{std::move(state), {}}).first);
            return *find(name);
        }
        if (known->state && state) {
            known->state->merge(*state);
        } else if (known->state) {
            measured_ -= (std::min)(measured_, size_of(*known->state));
            known->state.reset();
        }
        return *known;
    }
    /// The id stays.
    void drop() {
        context = {};
        spaces_ = map(0, spaces_.hash_function());
        order_ = {};
        set_measured(0);
        ++drops_;
    }

    /// Writes a space_entry for each space that may have a write beyond the base.
    void cut(const causal_context& base, wire::writer& w) const {
        const causal_context lacking = context.difference(base);
        if (lacking.empty()) return;
        const auto is_beyond = [&](const crdt::dot& mark) {
            bool found = false;
            lacking.for_each_in(mark.replica, 1, mark.counter, [&](const auto&) { found = true; });
            return found;
        };
        for (const named_space* each : order_) {
            if (std::ranges::none_of(each->second.marks, is_beyond)) continue;
            write_name(w, each->first);
            wire::put(w, each->second.marks);
            write_content(w, each->second);
        }
    }
    /// Of names and states, whatever their order.
    std::uint64_t digest() const {
        std::uint64_t sum = 0;
        wire::writer w;
        for (const named_space* each : order_) {
            w.clear();
            write_name(w, each->first);
            write_content(w, each->second);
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
    struct name_hash {
        using is_transparent = void;
        const wire::keyed_hasher* hasher;
        std::size_t operator()(std::string_view name) const {
            return wire::as_size((*hasher)(bytes_of(name)).lo);
        }
    };
    using map = std::unordered_map<std::string, space, name_hash, std::equal_to<>>;

    static std::size_t size_of(const value& state) {
        wire::writer w = wire::writer::counting();
        state.write(w);
        return w.size();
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

    map spaces_;
    std::vector<const named_space*> order_;
    std::size_t measured_ = 0;
    std::size_t added_ = 0;
    std::uint64_t drops_ = 0;
};

} // namespace joinery::shards::detail
