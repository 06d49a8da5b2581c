// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stream/compressor.hpp>

#include <algorithm>
#include <cstddef>

// A compressor that needs no library: pairs of a count and a byte.
namespace run_lengths {

using input = joinery::stream::compressor::input;
using output = joinery::stream::compressor::output;

inline std::size_t compress(input raw, output into) {
    std::size_t size = 0;
    for (std::size_t run = 0; !raw.empty(); raw = raw.subspan(run)) {
        if (size + 2 > into.size()) return 0;
        for (run = 1; run < 255 && run < raw.size() && raw[run] == raw[0];) ++run;
        into[size++] = static_cast<std::byte>(run);
        into[size++] = raw[0];
    }
    return size;
}

inline bool decompress(input packed, output into) {
    for (; packed.size() >= 2; packed = packed.subspan(2)) {
        const auto run = std::to_integer<std::size_t>(packed[0]);
        if (run > into.size()) return false;
        std::fill_n(into.begin(), run, packed[1]);
        into = into.subspan(run);
    }
    return packed.empty() && into.empty();
}

inline joinery::stream::compressor compressor() { return {"run lengths", compress, decompress}; }

} // namespace run_lengths
