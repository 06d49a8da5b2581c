// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../lattice.hpp"
#include "copy_charges.hpp"
#include "ordered_chunks.hpp"

#include <concepts>
#include <cstddef>
#include <functional>
#include <utility>

namespace joinery::crdt::detail {

/// The bytes of a g_map's entries: their number, then each key and value, by ascending key. No
/// value is bottom.
template <class K, class L>
class map_codec {
    using map = ordered_chunks<K, L>;
    using entry = typename map::value_type;
    using order = wire::detail::wire_less<K>;

public:
    static void write(wire::writer& w, const map& all) {
        const auto put_entry = [&w](const entry& each) {
            wire::put(w, each.first);
            wire::put(w, each.second);
        };
        w.varint(all.size());
        if (const entry* const only = all.lone()) return put_entry(*only);
        const auto key_of = [](const entry& each) -> const K& { return each.first; };
        wire::detail::in_wire_order<K>(all, key_of, put_entry);
    }

    static void read(wire::reader& r, map& into) {
        into.clear();
        const std::size_t n = r.count(2);
        if (n == 1) read_one(r, into);
        if (n > 1) read_many(r, n, into);
    }

private:
    /// The usual delta is read where it stays.
    static void read_one(wire::reader& r, map& into) {
        const std::size_t skipped = r.skipped_fields();
        auto& [key, value] = into.start([] { return entry{}; });
        try {
            wire::get(r, key);
            wire::get(r, value);
        } catch (...) {
            into.clear();
            throw;
        }
        if (r.ok() && !crdt::is_bottom(value)) return;
        into.clear();
        // It may have had only fields that this build does not know.
        if (r.skipped_fields() == skipped) r.fail(wire::errc::non_canonical);
    }

    [[gnu::noinline]] static void read_many(wire::reader& r, std::size_t n, map& into) {
        const L bottom{};
        const K* previous = nullptr;
        K passed{};
        typename map::sequence all(n);
        bool sorted = std::same_as<order, std::less<K>>;
        for (std::size_t i = 0; i < n; ++i) {
            const std::size_t skipped = r.skipped_fields();
            auto& [key, value] = all.next();
            wire::get(r, key);
            wire::get(r, value);
            if (!r.ok()) return;
            const bool strange = r.skipped_fields() != skipped && crdt::equal(value, bottom);
            const bool falls = previous != nullptr && !precedes(*previous, key);
            if ((crdt::equal(value, bottom) && !strange) || (falls && !r.sorts()))
                return r.fail(wire::errc::non_canonical);
            sorted = sorted && !falls;
            previous = &key;
            if (!strange) continue;
            passed = std::move(key); // only fields that this build does not know
            previous = &passed;
            all.drop();
        }
        if (!insert_charges::of_sequence<map>(r, all)) return;
        into = map(std::move(all));
        if (!sorted) sort(r, into);
    }
    static void sort(wire::reader& r, map& all) {
        map in_order;
        for (entry& each : all) {
            const auto at = in_order.seek(each.first);
            if (at.entry != nullptr) return r.fail(wire::errc::non_canonical);
            in_order.insert(at, std::move(each));
        }
        all = std::move(in_order);
    }
    static bool precedes(const K& a, const K& b) {
        return is_text<K> ? detail::key_less(a, b) : order{}(a, b);
    }
};

} // namespace joinery::crdt::detail
