// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/copy_on_write.hpp"
#include "../../error.hpp"
#include "../../g_map.hpp"
#include "../../replica_id.hpp"
#include "../value/bottom.hpp"
#include "slot_lattice.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

namespace joinery::crdt::detail {

/// What one replica has counted.
///
/// State      the number of its writes; its sketch. Version 0 has an empty sketch.
/// Join       the greater (version, canonical bytes of the sketch).
/// Cost       a copy O(1): it shares the sketch until one of the two changes.
template <class Sketch>
class sketch_slot {
public:
    static constexpr std::string_view schema_name = "sketch_slot";

    sketch_slot() = default;
    sketch_slot(std::uint64_t version, Sketch sketch)
        : version_(version), sketch_(std::move(sketch)) {}

    std::uint64_t version() const { return version_; }
    const Sketch& sketch() const { return sketch_ ? *sketch_ : bottom_of<Sketch>(); }

    /// Calls f(Sketch&) as one write. Throws counter_exhausted. If anything throws, the slot is
    /// unchanged. Precondition: if f throws, it has not changed the sketch.
    template <class F>
    void change(F& f) {
        if (version_ == last_version) throw counter_exhausted();
        f(sketch_.to_change());
        ++version_;
    }

    bool merge(const sketch_slot& other) {
        if (other.leq(*this)) return false;
        *this = other;
        return true;
    }
    bool leq(const sketch_slot& other) const {
        if (version_ != other.version_) return version_ < other.version_;
        return *this == other ||
               wire::encode_nested(sketch()) < wire::encode_nested(other.sketch());
    }

    void write(wire::writer& w) const {
        w.varint(version_);
        sketch().write(w);
    }
    void read(wire::reader& r) {
        version_ = r.varint();
        if (version_ == 0 || version_ > last_version) r.fail(wire::errc::bad_value);
        sketch_.reset();
        if (r.ok() && r.take_memory(sketch_memory)) sketch_.to_change().read(r);
    }

    friend bool operator==(const sketch_slot& a, const sketch_slot& b) {
        return a.version_ == b.version_ &&
               (a.sketch_.shares_with(b.sketch_) || a.sketch() == b.sketch());
    }

private:
    static constexpr std::uint64_t last_version = (std::uint64_t{1} << 63U) - 1;
    /// The block with a sketch and the number of its owners.
    static constexpr std::size_t sketch_memory =
        sizeof(Sketch) + sizeof(std::size_t) + wire::detail::block_memory;

    std::uint64_t version_ = 0;
    containers::copy_on_write<Sketch> sketch_;
};

/// The lattice that `Self` makes of a sketch that only adds up.
///
/// State      replica id -> its slot, which only that replica writes.
/// Join       slot by slot; it never adds, so a repeated delta counts once.
/// Value      the sketches combined in the order of their ids.
template <class Self, class Sketch>
class replica_sketches : public slot_lattice<Self, g_map<replica_id, sketch_slot<Sketch>>> {
public:
    /// Counts a batch and returns the delta, bottom for an empty batch. Throws counter_exhausted
    /// after 2^63 - 1 writes of one replica.
    Self add(replica_id self, const Sketch& batch) {
        if (batch == Sketch{}) return {};
        return change(self, [&](Sketch& own) { own.combine(batch); });
    }

    /// All that any replica has counted.
    Sketch total() const {
        Sketch all;
        for (const auto& entry : this->slots_) all.combine(entry.second.sketch());
        return all;
    }

    /// See crdt::footprint.
    gauge footprint(replica_id self) const { return this->slots_.footprint(self); }
    bool explains(const gauge& earlier, const Self& delta, replica_id self) const {
        return this->slots_.explains(earlier, delta.slots_, self);
    }

    Self next_piece(piece_cursor& at) const { return this->lift(this->slots_.next_piece(at)); }
    Self renamed(const Self& before, replica_id from, replica_id to) const {
        auto moved = this->slots_.map_values(
            [&](replica_id id, const slot& each) { return id == from ? slot{} : each; });
        const slot nothing;
        const slot* now = this->slots_.find(from);
        const slot* found = before.slots_.find(from);
        const slot& old = found != nullptr ? *found : nothing;
        if (now != nullptr && now->version() > old.version())
            moved.merge(slot_map::lift(
                to, {now->version() - old.version(), now->sketch().since(old.sketch())}));
        return this->lift(std::move(moved));
    }

    friend bool operator==(const replica_sketches& a, const replica_sketches& b) {
        return a.slots_ == b.slots_;
    }

protected:
    /// Calls f(Sketch&) for the replica's own sketch and returns the delta, which shares that
    /// sketch. See sketch_slot::change.
    template <class F>
    Self change(replica_id self, F f) {
        return this->lift(this->slots_.update(self, self, [&](slot& mine, replica_id) {
            mine.change(f);
            return mine;
        }));
    }
    /// The same without a delta.
    template <class F>
    void change_in_place(replica_id self, F f) {
        this->slots_.update_in_place(self, [&](slot& mine) { mine.change(f); });
    }

private:
    using slot = sketch_slot<Sketch>;
    using slot_map = g_map<replica_id, slot>;
};

} // namespace joinery::crdt::detail
