// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/g_counter.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/max_register.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/struct.hpp>
#include <crdt/version_vector.hpp>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

// Compares the codec of brief messages with the general one, for a test and for a fuzz target.
namespace two_codecs {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using bytes = std::vector<std::byte>;

struct row {
    BOOST_HANA_DEFINE_STRUCT(row, (crdt::g_counter, hits), (crdt::lww_register<std::string>, name));
    bool operator==(const row&) const = default;
};

using titles = crdt::lww_map<std::string, std::string>;
using stock = crdt::g_map<std::uint32_t, crdt::pn_counter>;
using rows = crdt::g_map<std::string, row>;
using tags = crdt::or_map<std::string, crdt::or_set<std::string>>;
using grid =
    crdt::or_map<std::int64_t, crdt::or_map<std::string, crdt::mv_register<std::uint16_t>>>;

/// Each brief form, and `peak`, which has none.
struct state {
    BOOST_HANA_DEFINE_STRUCT(state, (crdt::g_counter, visits), (crdt::version_vector, clock),
                             (crdt::lww_register<std::int16_t>, level), (titles, names),
                             (stock, amounts), (rows, table), (crdt::or_set<std::int32_t>, numbers),
                             (crdt::mv_register<std::string>, note), (tags, labels), (grid, cells),
                             (crdt::max_register<int>, peak));
    bool operator==(const state&) const = default;
};

template <class T>
bytes general_bytes(const T& value) {
    wire::writer w;
    wire::put(w, value);
    return w.take();
}

/// What decode_nested() and encode_nested() do differently from the general codec with these bytes,
/// or null.
template <class T>
const char* disagreement(std::span<const std::byte> message, const wire::limits& allowed = {}) {
    wire::reader r(message, allowed);
    T expected{};
    wire::get(r, expected);
    const bool is_valid = r.ok() && r.left() == 0;

    T decoded{};
    if (wire::decode_nested(message, decoded, allowed) != is_valid) return "one codec refuses";
    if (!is_valid) return decoded == T{} ? nullptr : "refused bytes have changed the value";
    if (!(decoded == expected)) return "the values differ";

    // Equality looks neither at an index nor at a cached size.
    const bytes canonical = general_bytes(expected);
    if (general_bytes(decoded) != canonical) return "the values have different bytes";
    if constexpr (requires { decoded.size(); })
        if (decoded.size() != expected.size()) return "the sizes differ";

    // A program may decode into one variable again and again, and move each value out of it.
    const T first = std::move(decoded);
    // NOLINTNEXTLINE(bugprone-use-after-move)
    if (!wire::decode_nested(message, decoded, allowed) || !(decoded == first))
        return "a variable that was moved from gets another value";
    if constexpr (requires { decoded.context(); })
        if (decoded.context().tally() != expected.context().tally()) return "the tallies differ";

    if (wire::encode_nested(decoded) != canonical) return "the codecs write different bytes";
    return wire::encoded_size(decoded) == canonical.size() ? nullptr : "the lengths differ";
}

} // namespace two_codecs
