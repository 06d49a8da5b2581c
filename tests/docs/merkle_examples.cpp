// SPDX-License-Identifier: Apache-2.0
// The fixture for the examples of docs/core/merkle.md.
#include "own_folder.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <random>
#include <vector>

#include <doctest/doctest.h>
#include <merkle.hpp>

namespace merkle_examples {

namespace merkle = joinery::merkle;
namespace wire = joinery::wire;

struct surroundings : docs_test::own_folder {
    std::array<std::byte, 32> secret{};
};

#if __has_include("merkle_examples.inc")
#include "merkle_examples.inc"
#endif

} // namespace merkle_examples
