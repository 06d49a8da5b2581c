// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../counter/replica_counts.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>

// The brief form of a counter or a version vector with one slot. See wire/detail/brief.hpp.
namespace joinery::crdt {
class g_counter;
class pn_counter;
class version_vector;
} // namespace joinery::crdt

namespace joinery::wire::detail {

template <class T>
    requires std::same_as<T, crdt::g_counter> || std::same_as<T, crdt::pn_counter> ||
             std::same_as<T, crdt::version_vector>
struct brief_form<T> {
    static constexpr std::size_t levels = 1;

    static bool is_new(const T& counter) { return slots_of(counter).is_new(); }
    static void write(brief_writer& out, const T& counter) {
        if (slots_of(counter).size() != 1) return out.decline();
        const auto [replica, count] = slots_of(counter).only();
        out.u8(1);
        out.fixed(replica.value);
        if constexpr (has_pairs) {
            out.varint(count.up);
            out.varint(count.down);
        } else {
            out.varint(count);
        }
    }
    static void read(brief_reader& in, T& counter) {
        in.expect(1);
        if (!in.ok()) return;
        const crdt::replica_id replica{in.fixed<std::uint64_t>()};
        const std::uint64_t up = in.varint();
        const std::uint64_t down = has_pairs ? in.varint() : 0;
        in.require((up != 0 || down != 0) && up <= crdt::max_count && down <= crdt::max_count);
        if constexpr (has_pairs)
            slots_of(counter).set_first(replica, {up, down});
        else
            slots_of(counter).set_first(replica, up);
    }

private:
    static constexpr bool has_pairs = std::same_as<T, crdt::pn_counter>;

    static auto& slots_of(auto& counter) {
        if constexpr (std::same_as<T, crdt::version_vector>)
            return counter.counts_;
        else
            return counter.slots_;
    }
};

} // namespace joinery::wire::detail
