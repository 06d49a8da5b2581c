// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/hash.hpp"
#include "../wire/reader.hpp"
#include "../wire/writer.hpp"

#include <compare>
#include <cstdint>
#include <string_view>

namespace joinery::stream {

/// A stored state of a partition, by its place and content.
struct stable_cut {
    static constexpr std::string_view schema_name = "stable_cut";

    std::uint64_t offset = 0;
    wire::digest root;

    void write(wire::writer& w) const {
        w.varint(offset);
        root.write(w);
    }
    void read(wire::reader& r) {
        offset = r.varint();
        root.read(r);
    }

    friend auto operator<=>(const stable_cut&, const stable_cut&) = default;
};

} // namespace joinery::stream
