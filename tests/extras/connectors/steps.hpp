// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stream/step.hpp>

#include <cstdint>
#include <string>

namespace extras_test {

// The key of partition `p` at a cut, as a job makes it.
inline joinery::stream::step_key key_at(std::uint32_t p, std::uint64_t cut,
                                        std::uint32_t line = 1) {
    joinery::stream::step_key key;
    key.partition = p;
    key.line = {line, 7};
    if (cut == 0) return key;
    key.at = {cut * 10, cut * 10 - 1, cut * 1'000'003, 5};
    key.root = {p + 1, cut};
    return key;
}

// From one cut to the next: "a 3" and "b 3" are the lines of the third.
inline joinery::stream::step<std::string> step_to(std::uint32_t p, std::uint64_t cut,
                                                  std::uint32_t line = 1) {
    const std::string number = std::to_string(cut);
    return {key_at(p, cut - 1, line), key_at(p, cut, line), "a " + number + "\nb " + number + "\n"};
}

// What steps 1 to `cut` write.
inline std::string output_to(std::uint64_t cut) {
    std::string all;
    for (std::uint64_t i = 1; i <= cut; ++i) all += step_to(0, i).changes;
    return all;
}

} // namespace extras_test
