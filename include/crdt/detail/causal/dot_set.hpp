// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/ordered_chunks.hpp"
#include "dot_view.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace joinery::crdt {

/// The payload of a dot that has none.
struct no_payload {
    void write(wire::writer&) const {}
    void read(wire::reader&) {}
    friend auto operator<=>(const no_payload&, const no_payload&) = default;
};

/// Live dots without payload.
///
/// State      sorted dots, one of them in the object itself.
/// Cost       O(log n), whatever many dots come or go at once.
/// Source     Almeida et al. 2018, arXiv 1603.01529 (DotSet).
class dot_set {
public:
    using view = detail::payload_view<no_payload>;
    /// Tables of keys on the wire.
    static constexpr std::size_t tables = 0;
    /// The most memory that one dot may take, its column included and what a payload owns not.
    static constexpr std::size_t dot_memory = 4 * sizeof(dot);

    std::size_t dot_count() const { return dots_.size(); }
    bool holds(const dot& d) const { return dots_.contains(d); }
    std::optional<view> at(const dot& d) const {
        return holds(d) ? std::optional(view{&none}) : std::nullopt;
    }
    /// Precondition: d is not held.
    void put(const dot& d, const view&) { dots_.insert(dots_.lower_bound(d), {d, 0}); }
    /// Precondition: d is held.
    void replace(const dot&, const view&) {}
    /// Precondition: d is held.
    void drop(const dot& d) { dots_.erase(dots_.find(d)); }

    /// Calls f(dot, view) in dot order.
    template <class F>
    void for_each(F f) const {
        for (const auto& item : dots_) f(item.first, view{&none});
    }
    /// The same for the dots in `seen`.
    template <class F>
    void for_each_in(const causal_context& seen, F f) const {
        detail::for_dots_in(dots_, seen, [&](const auto& item) { f(item.first, view{&none}); });
    }
    /// Calls f(view) once an entry.
    template <class F>
    void for_each_leaf(F f) const {
        if (!dots_.empty()) f(view{&none});
    }
    bool has_leaf(const view&) const { return !dots_.empty(); }
    /// Calls f(dot, view) for the dots of the entry that `v` names.
    template <class F>
    void for_leaf(const view&, F f) const {
        for_each(f);
    }

    struct columns {
        void read(wire::reader&, std::size_t) {}
        view at(std::size_t) const { return {&none}; }
    };
    static void write_columns(wire::writer&, std::span<const view>) {}
    static std::size_t view_bytes(const view&) { return 0; }

    friend bool operator==(const dot_set&, const dot_set&) = default;

private:
    static constexpr no_payload none{};

    /// The values mean nothing: this is the map that a set's chunks have compiled already.
    detail::ordered_chunks<dot, std::uint32_t> dots_;
};

} // namespace joinery::crdt
