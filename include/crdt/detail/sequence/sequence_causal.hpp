// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/causal.hpp"
#include "block_entries.hpp"
#include "block_join.hpp"
#include "sequence_codec.hpp"
#include "sequence_map.hpp"
#include "sequence_moves.hpp"
#include "sequence_parts.hpp"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// The common core gets the store in a wrapper, for which the specialization below does not hold.
template <class Store>
inline constexpr bool in_common_core = false;
template <class Store>
inline constexpr bool in_common_core<joined_by_blocks<Store>> = true;

/// Stores of sequences, also below keys: a path for each dot would be most of their bytes.
template <class Store>
concept store_of_sequences = views_sequence<typename Store::view> && !in_common_core<Store>;

/// The causal core of sequences, and of maps of them: the common one, but for what would handle
/// each element by itself. A sequence is written whole, below the keys that lead to
/// it.
template <class Self, dot_store Store>
    requires store_of_sequences<Store>
class causal<Self, Store> : public causal<Self, joined_by_blocks<Store>> {
    using core = causal<Self, joined_by_blocks<Store>>;

public:
    using typename core::store;

    void write(wire::writer& w) const {
        this->context().write(w);
        write_store(w, static_cast<const Store&>(core::live()), this->context());
    }
    void read(wire::reader& r) {
        Self& self = static_cast<Self&>(*this);
        if (core::live().dot_count() != 0 || !this->context().empty()) self = Self{};
        causal_context& seen = core::claims(self);
        seen.read(r);
        if (r.ok()) read_store(r, static_cast<Store&>(core::live(self)), seen);
        if (!r.ok()) self = Self{};
    }

    bool leq(const Self& other) const {
        if (!this->context().leq(other.context())) return false;
        const join_plan plan = plan_for(other, whole());
        return plan.removed.empty() && plan.replaced().empty();
    }
    Self difference(const Self& known) const {
        const join_plan plan = plan_for(known, whole());
        Self delta;
        core::claims(delta) = this->context().difference(known.context());
        core::claims(delta).merge(plan.leaving().context());
        if (const dot_blocks sent = plan.arriving(); !sent.empty())
            core::live(delta).add(core::live(), sent);
        return delta;
    }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        if (const key_trail* trail = trail_of(f); trail != nullptr && trail->nesting != nullptr)
            *trail->nesting = (std::max)(*trail->nesting, core::live().deepest_place());
        block_entries(f).tell_all(core::live(), path, {});
    }
    template <class F>
    void touched(const Self& delta, entry_id path, F& f) const {
        const auto& written = core::live(delta);
        block_entries(f).tell_held(
            some_of{core::live(), dot_blocks::live_in(core::live(), delta.context())},
            some_of{written, dot_blocks::live_in(written)}, path);
    }
    /// See crdt::cancelled.
    template <class F>
    bool cancelled(const Self& delta, entry_id path, F& f) const {
        if (core::may_have_respelled(delta)) return false;
        if (!delta.removes()) return true;
        const auto& names = causal_access::cancelled(delta);
        if (const auto* const gone = names.dots())
            block_entries(f).tell_named(core::live(), some_of{*gone, dot_blocks::live_in(*gone)},
                                        path);
        return names.is_known();
    }
    template <class F>
    void changes(const Self& delta, entry_id path, F& f) const {
        const join_plan plan = plan_for(whole(), delta);
        block_entries(f).tell_changes(some_of{core::live(), plan.leaving()},
                                      some_of{core::live(delta), plan.arriving()}, path);
    }

    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        auto give = [&](causal_context dots) { f(core::part_with(std::move(dots))); };
        sequence_parts(max_bytes, give).cut(core::live(), this->context());
    }

    Self renamed(const Self& before, replica_id from, replica_id to) const {
        const moved_dots moved{from, to, before.context().last(from)};
        const moved_places places(moved);
        Self delta;
        core::claims(delta) = moved(this->context());
        core::live().for_each([&](const dot& d, auto v) {
            auto& place = element_of(v).place;
            const bunch_path path = places(place);
            place.in = path.get();
            core::live(delta).put(moved(d), v);
        });
        return delta;
    }

private:
    const Self& whole() const { return static_cast<const Self&>(*this); }
    static join_plan plan_for(const Self& into, const Self& from) {
        return {core::live(into), into.context(), core::live(from), from.context()};
    }

    template <class S>
    static void write_store(wire::writer& w, const S& all, const causal_context& seen) {
        if constexpr (is_sequence<S>) {
            codec_of<typename S::items>::write(w, all, seen);
        } else {
            using key = key_of_map<S>;
            std::vector<const key*> keys;
            for (const auto& entry : all.entries()) keys.push_back(&entry.first);
            const wire::detail::wire_less<key> before;
            std::sort(keys.begin(), keys.end(),
                      [&](const key* a, const key* b) { return before(*a, *b); });
            w.varint(keys.size());
            payload_column<key>::write(w, std::span<const key* const>(keys),
                                       [](const key* each) { return each; });
            for (const key* each : keys) write_store(w, *all.below(*each), seen);
        }
    }

    template <class S>
    static void read_store(wire::reader& r, S& all, const causal_context& seen) {
        if constexpr (is_sequence<S>) {
            codec_of<typename S::items>::read(r, all, seen);
        } else {
            using key = key_of_map<S>;
            using below = store_below<S>;
            payload_column<key> keys;
            const auto n = r.count(2, sizeof(below) + 3 * sizeof(key) + 1024);
            if (r.ok()) keys.read(r, n);
            const wire::detail::wire_less<key> before;
            for (std::size_t i = 0; i < n && r.ok(); ++i) {
                if (i != 0 && !before(keys[i - 1], keys[i]) && !r.sorts())
                    r.fail(wire::errc::non_canonical);
                below value;
                read_store(r, value, seen);
                if (r.ok() && value.dot_count() == 0) r.fail(wire::errc::non_canonical);
                if (r.ok()) all.load(r, keys[i], value);
            }
        }
    }
};

} // namespace joinery::crdt::detail
