// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "workload.hpp"

#include <array>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

// An editing history.
namespace joinery::bench::driver {

struct edit {
    std::uint32_t at = 0;
    std::uint32_t erased = 0;
    std::string_view inserted;
};

/// bench/text/edits.py has the format. The edits point into the file.
inline std::vector<edit> parse(std::string_view file) {
    std::vector<edit> edits;
    std::array<std::uint32_t, 3> head{};
    while (file.size() >= sizeof head) {
        std::memcpy(head.data(), file.data(), sizeof head);
        const auto [at, erased, length] = head;
        edits.push_back({at, erased, file.substr(sizeof head, length)});
        file = file.substr(sizeof head + length);
    }
    require(!edits.empty(), "the file has no edits");
    return edits;
}

inline std::string read_file(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

} // namespace joinery::bench::driver
