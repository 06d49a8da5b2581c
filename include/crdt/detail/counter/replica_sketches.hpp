// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../error.hpp"
#include "../../g_map.hpp"
#include "../../replica_id.hpp"
#include "slot_lattice.hpp"

#include <cstdint>
#include <string_view>
#include <utility>

namespace joinery::crdt::detail {

/// What one replica has counted.
///
/// State      the number of its writes; its sketch. Version 0 has an empty sketch.
/// Join       the greater (version, canonical bytes of the sketch).
template <class Sketch>
struct sketch_slot {
    static constexpr std::string_view schema_name = "sketch_slot";
    static constexpr std::uint64_t last_version = (std::uint64_t{1} << 63U) - 1;

    std::uint64_t version = 0;
    Sketch sketch;

    bool merge(const sketch_slot& other) {
        if (other.leq(*this)) return false;
        *this = sketch_slot(other); // whole or not at all
        return true;
    }
    bool leq(const sketch_slot& other) const {
        if (version != other.version) return version < other.version;
        return sketch == other.sketch ||
               wire::encode_nested(sketch) < wire::encode_nested(other.sketch);
    }

    void write(wire::writer& w) const {
        w.varint(version);
        sketch.write(w);
    }
    void read(wire::reader& r) {
        version = r.varint();
        if (version == 0 || version > last_version) r.fail(wire::errc::bad_value);
        sketch.read(r);
    }

    friend bool operator==(const sketch_slot&, const sketch_slot&) = default;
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
        for (const auto& entry : this->slots_) all.combine(entry.second.sketch);
        return all;
    }

    /// See crdt::footprint.
    gauge footprint(replica_id self) const { return {this->slots_.footprint(self)[0], inserts_}; }
    bool explains(const gauge& earlier, const Self& delta, replica_id self) const {
        return inserts_ == earlier[1] && this->slots_.explains(earlier, delta.slots_, self);
    }

    Self next_piece(piece_cursor& at) const { return this->lift(this->slots_.next_piece(at)); }
    Self renamed(const Self& before, replica_id from, replica_id to) const {
        auto moved = this->slots_.map_values(
            [&](replica_id id, const slot& each) { return id == from ? slot{} : each; });
        const slot nothing;
        const slot* now = this->slots_.find(from);
        const slot* found = before.slots_.find(from);
        const slot& old = found != nullptr ? *found : nothing;
        if (now != nullptr && now->version > old.version)
            moved.merge(
                slot_map::lift(to, {now->version - old.version, now->sketch.since(old.sketch)}));
        return this->lift(std::move(moved));
    }

    friend bool operator==(const replica_sketches& a, const replica_sketches& b) {
        return a.slots_ == b.slots_;
    }

protected:
    /// Calls f(Sketch&) for the replica's own sketch and returns the delta. If anything throws,
    /// the state is unchanged.
    template <class F>
    Self change(replica_id self, F f) {
        return this->lift(this->slots_.update(self, self, [&](slot& own, replica_id) {
            if (own.version == slot::last_version) throw counter_exhausted();
            slot next = own;
            ++next.version;
            f(next.sketch);
            own = slot(next);
            return next;
        }));
    }

    /// Leaves the state that change(self, f) leaves, without a delta or a copy. If f throws, it
    /// must not have changed the sketch.
    template <class F>
    void change_in_place(replica_id self, F f) {
        // The map lends its values only to calls that build a delta, so this bypasses it.
        if (auto* found = const_cast<slot*>(this->slots_.find(self))) {
            if (found->version == slot::last_version) throw counter_exhausted();
            f(found->sketch);
            ++found->version;
        } else {
            add_slot(self, f);
        }
        ++inserts_;
    }

private:
    using slot = sketch_slot<Sketch>;
    using slot_map = g_map<replica_id, slot>;

    template <class F>
    [[gnu::noinline]] void add_slot(replica_id self, F f) {
        this->slots_.update(self, self, [&](slot& fresh, replica_id) {
            f(fresh.sketch);
            fresh.version = 1;
            return slot{};
        });
    }

    /// Counts the changes that no delta has, for footprint(). It is no part of the value.
    std::uint64_t inserts_ = 0;
};

} // namespace joinery::crdt::detail
