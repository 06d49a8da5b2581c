// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../causal/dot_store.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>

// The brief form of a causal value with one or two intervals in its context, and one live dot at
// most. See wire/detail/brief.hpp. The general forms are in causal_context.hpp, dot_columns.hpp and
// keyed_columns.hpp.
namespace joinery::crdt {
template <class T>
class or_set;
template <class T>
class mv_register;
template <class K, class C>
class or_map;
namespace detail {
template <element T>
class element_store;
} // namespace detail
} // namespace joinery::crdt

namespace joinery::wire::detail {

template <class T>
inline constexpr bool is_brief_causal = false;
template <brief_scalar T>
inline constexpr bool is_brief_causal<crdt::or_set<T>> = true;
template <brief_scalar T>
inline constexpr bool is_brief_causal<crdt::mv_register<T>> = true;
template <brief_scalar K, class C>
inline constexpr bool is_brief_causal<crdt::or_map<K, C>> = is_brief_causal<C>;

struct brief_context {
    using interval = crdt::causal_context::interval;

    static void write(brief_writer& out, const crdt::causal_context& seen) {
        if (seen.empty() || seen.interval_count() > 2) return out.decline();
        const std::span<const interval> all = seen.intervals();
        if (all.front().replica == all.back().replica) {
            out.u8(1);
            write_replica(out, all);
        } else {
            out.u8(2);
            write_replica(out, all.first(1));
            write_replica(out, all.last(1));
        }
    }
    static void read(brief_reader& in, crdt::causal_context& seen) {
        const unsigned replicas = in.u8();
        in.require(replicas == 1 || replicas == 2);
        crdt::replica_id previous;
        for (unsigned n = 0; n < replicas && in.ok(); ++n) {
            const crdt::replica_id replica{in.fixed<std::uint64_t>()};
            in.require(n == 0 || previous < replica);
            read_runs(in, replica, seen);
            previous = replica;
        }
    }

private:
    static void write_replica(brief_writer& out, std::span<const interval> runs) {
        out.fixed(runs.front().replica.value);
        out.u8(runs.size());
        std::uint64_t floor = 1;
        for (const interval& run : runs) {
            out.varint(run.first - floor);
            out.varint(run.last - run.first);
            floor = run.last + 2;
        }
    }
    static void read_runs(brief_reader& in, crdt::replica_id replica, crdt::causal_context& seen) {
        constexpr std::uint64_t most = crdt::max_count / 8; // four of these stay below the limit
        const unsigned runs = in.u8();
        in.require(runs == 1 || runs == 2);
        std::uint64_t floor = 1;
        for (unsigned n = 0; n < runs; ++n) {
            const std::uint64_t skip = in.varint();
            const std::uint64_t more = in.varint();
            if (!in.ok() || skip > most || more > most) return in.decline();
            seen.add(interval{replica, floor + skip, floor + skip + more});
            floor += skip + more + 2;
        }
    }
};

template <class T>
    requires is_brief_causal<T>
struct brief_form<T> {
    static constexpr std::size_t levels = 1;

    static bool is_new(const T& value) {
        // A context that was moved from is empty, but keeps its tally.
        return value.context_.empty() && value.context_.tally() == 0 &&
               !value.cancelled_.has_journal();
    }
    static void write(brief_writer& out, const T& value) {
        const std::size_t dots = value.store_.dot_count();
        if (dots > 1) return out.decline();
        brief_context::write(out, value.context_);
        out.u8(dots);
        if (dots == 0)
            for (std::size_t n = 0; n != T::store::tables; ++n) out.u8(0);
        else
            value.store_.for_each([&](const crdt::dot& only, const auto& view) {
                write_dot(out, only);
                write_view(out, view);
            });
    }
    static void read(brief_reader& in, T& value) {
        value.cancelled_.forget();
        brief_context::read(in, value.context_);
        if (in.skip(std::uint8_t{0})) {
            for (std::size_t n = 0; n != T::store::tables; ++n) in.expect(0);
            return;
        }
        in.expect(1);
        const crdt::dot only = read_dot(in);
        in.require(std::ranges::any_of(value.context_.intervals(), [&](const auto& run) {
            return run.replica == only.replica && run.first <= only.counter &&
                   only.counter <= run.last;
        }));
        if (in.ok()) read_store(in, only, value.store_);
    }

private:
    static constexpr std::uint64_t chunk_size = 512;

    /// A replica with one chunk, which has one dot.
    static void write_dot(brief_writer& out, const crdt::dot& only) {
        out.fixed(only.replica.value);
        out.u8(1);
        out.varint(only.counter / chunk_size);
        out.u8(1);
        out.varint(only.counter % chunk_size);
    }
    static crdt::dot read_dot(brief_reader& in) {
        const crdt::replica_id replica{in.fixed<std::uint64_t>()};
        in.expect(1);
        const std::uint64_t chunk = in.varint();
        in.expect(1);
        const std::uint64_t offset = in.varint();
        in.require(chunk <= crdt::max_count / chunk_size && offset < chunk_size);
        return {replica, chunk * chunk_size + offset};
    }

    /// In a column, a number has its full width.
    template <class Item>
    static void write_item(brief_writer& out, const Item& item) {
        if constexpr (column_type<Item>)
            out.fixed(item);
        else
            put_scalar(out, item);
    }
    template <class Item>
    static Item read_item(brief_reader& in) {
        if constexpr (column_type<Item>)
            return in.fixed<Item>();
        else
            return get_scalar<Item>(in);
    }

    template <class P>
    static void write_view(brief_writer& out, const crdt::detail::payload_view<P>& view) {
        write_item(out, *view.payload);
    }
    template <class K, class Rest>
    static void write_view(brief_writer& out, const crdt::detail::keyed_view<K, Rest>& view) {
        if constexpr (std::same_as<Rest, crdt::dot_set::view>) {
            write_item(out, *view.key);
        } else { // a table of one key, and that key's index
            out.u8(1);
            write_item(out, *view.key);
            out.u8(0);
            write_view(out, view.below);
        }
    }

    template <class K, class S>
    static void read_store(brief_reader& in, const crdt::dot& only, crdt::dot_map<K, S>& map) {
        in.expect(1);
        auto& entry =
            map.stores_.start([&] { return crdt::detail::map_entry<K, S>{read_item<K>(in), S{}}; });
        in.expect(0);
        read_store(in, only, entry.second);
        map.index_.append({only, &entry});
    }
    template <class P>
    static void read_store(brief_reader& in, const crdt::dot& only, crdt::dot_fun<P>& values) {
        values.payloads_.emplace_hint(values.payloads_.end(), only, read_item<P>(in));
    }
    template <class Element>
    static void read_store(brief_reader& in, const crdt::dot& only,
                           crdt::detail::element_store<Element>& set) {
        if (set.body_ || !set.few_.is_new()) return in.decline();
        set.few_.append().emplace(only, read_item<Element>(in), true);
    }
};

} // namespace joinery::wire::detail
