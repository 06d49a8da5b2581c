// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../value/in_place_result.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>

// The brief forms of a last write, and of a map with one key. See wire/detail/brief.hpp.
namespace joinery::crdt {
template <class T>
class lww_register;
template <class K, class L>
class g_map;
template <class K, class V>
class lww_map;
} // namespace joinery::crdt

namespace joinery::wire::detail {

template <class T>
    requires brief_scalar<T> || (is_optional<T> && brief_scalar<typename T::value_type>)
struct brief_form<crdt::lww_register<T>> {
    using type = crdt::lww_register<T>;
    static constexpr std::size_t levels = 1;

    static bool is_new(const type& written) { return !written.cell_; }
    static void write(brief_writer& out, const type& written) {
        if (!written.cell_) return out.decline();
        const auto& cell = *written.cell_;
        out.u8(1);
        out.stamp(cell.stamp);
        out.fixed(cell.replica.value);
        if constexpr (is_optional<T>) {
            out.u8(cell.value ? 1 : 0);
            if (cell.value) put_scalar(out, *cell.value);
        } else {
            put_scalar(out, cell.value);
        }
    }
    static void read(brief_reader& in, type& written) {
        in.expect(1);
        written.start([&] { // a braced list is evaluated from left to right
            return typename type::cell{in.stamp(), {in.fixed<std::uint64_t>()}, read_value(in), {}};
        });
    }

private:
    static T read_value(brief_reader& in) {
        if constexpr (is_optional<T>) {
            using scalar = typename T::value_type;
            if (in.skip(std::uint8_t{0})) return std::nullopt;
            in.expect(1);
            auto get = [&] { return get_scalar<scalar>(in); };
            return T(std::in_place, crdt::detail::in_place_result<scalar, decltype(get)>{get});
        } else {
            return get_scalar<T>(in);
        }
    }
};

/// get() charges a map's size to the message, and is_brief() allows for 4 KiB a byte.
template <brief_scalar K, has_brief_form L>
    requires(sizeof(L) <= 2048)
struct brief_form<crdt::g_map<K, L>> {
    using type = crdt::g_map<K, L>;
    static constexpr std::size_t levels = 1 + brief_form<L>::levels;

    static bool is_new(const type& map) { return map.empty() && map.writes_.footprint()[0] == 0; }
    static void write(brief_writer& out, const type& map) {
        const auto* const only = map.values_.lone();
        if (only == nullptr) return out.decline();
        out.u8(1);
        put_scalar(out, only->first);
        brief_form<L>::write(out, only->second);
    }
    static void read(brief_reader& in, type& map) {
        in.expect(1);
        if (!in.ok()) return;
        L& value =
            map.values_.start([&] { return typename type::key_and_value{get_scalar<K>(in), L{}}; })
                .second;
        if constexpr (!native<L>) in.require(brief_form<L>::is_new(value)); // it has initialisers
        if (in.ok()) brief_form<L>::read(in, value);
    }
};

template <brief_scalar K, brief_scalar V>
struct brief_form<crdt::lww_map<K, V>> {
    using type = crdt::lww_map<K, V>;
    using cells = brief_form<typename type::cells>;
    static constexpr std::size_t levels = cells::levels;

    static bool is_new(const type& map) { return cells::is_new(map.cells_); }
    static void write(brief_writer& out, const type& map) { cells::write(out, map.cells_); }
    static void read(brief_reader& in, type& map) {
        cells::read(in, map.cells_);
        if (in.ok()) map.count_live();
    }
};

} // namespace joinery::wire::detail
