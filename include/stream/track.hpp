// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/reader.hpp"
#include "../wire/writer.hpp"
#include "step.hpp"

#include <compare>
#include <cstdint>
#include <string_view>

namespace joinery::stream {

/// A partition as one version of the job counts it.
struct track {
    static constexpr std::string_view schema_name = "track";

    stream::line line;
    std::uint32_t partition = 0;

    void write(wire::writer& w) const {
        line.write(w);
        w.varint(partition);
    }
    void read(wire::reader& r) {
        line.read(r);
        const std::uint64_t number = r.varint();
        if (number > 0xffffffffU) r.fail(wire::errc::bad_value);
        partition = static_cast<std::uint32_t>(number);
    }

    friend auto operator<=>(const track&, const track&) = default;
};

} // namespace joinery::stream
