// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "slot_list.hpp"

#include <cstddef>
#include <utility>

namespace joinery::crdt::detail {

/// A CRDT that is its slots: all but the mutators and the value.
template <class Self, class Slots>
class slot_lattice {
public:
    bool merge(const Self& other, report* = nullptr) { return slots_.merge(other.slots_); }
    bool leq(const Self& other) const { return slots_.leq(other.slots_); }
    Self difference(const Self& known) const { return lift(slots_.difference(known.slots_)); }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        slots_.for_each_entry(path, f);
    }
    template <class F>
    void touched(const Self& delta, entry_id path, F& f) const {
        slots_.touched(delta.slots_, path, f);
    }
    template <class F>
    void changes(const Self& delta, entry_id path, F& f) const {
        slots_.changes(delta.slots_, path, f);
    }
    Self fragment(entry_id path, const id_set& ids) const {
        return lift(slots_.fragment(path, ids));
    }
    Self renamed(const Self& before, replica_id from, replica_id to) const {
        return lift(slots_.renamed(before.slots_, from, to));
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        auto lifted = [&](Slots part) { f(lift(std::move(part))); };
        slots_.split(max_bytes, lifted);
    }

    void write(wire::writer& w) const { slots_.write(w); }
    void read(wire::reader& r) { slots_.read(r); }

    friend bool operator==(const slot_lattice&, const slot_lattice&) = default;

protected:
    template <class>
    friend struct wire::detail::brief_form;

    slot_lattice() = default;
    slot_lattice(const slot_lattice&) = default;
    slot_lattice(slot_lattice&&) noexcept = default;
    slot_lattice& operator=(const slot_lattice&) = default;
    slot_lattice& operator=(slot_lattice&&) noexcept = default;
    [[gnu::always_inline]] ~slot_lattice() {}

    static Self lift(Slots&& part) {
        Self lifted;
        lifted.slots_ = std::move(part);
        return lifted;
    }

    /// Raises one slot to `count`, which is not bottom, and returns the delta.
    template <class List = Slots>
    Self raise(const typename List::key_type& key, const typename List::count_type& count) {
        Self delta;
        delta.slots_.set_first(key, count);
        slots_.raise(key, count);
        return delta;
    }

    Slots slots_;
};

} // namespace joinery::crdt::detail
