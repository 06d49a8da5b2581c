// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/sources.md take for granted, and then the examples.
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <extras/file_sink.hpp>
#include <testing/sink_suite.hpp>
#include <testing/source_suite.hpp>

#include <array>
#include <cstdint>
#include <doctest/doctest.h>
#include <iostream>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

namespace own_connector_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace testing = joinery::testing;

namespace {

using extras_test::read_file;

testing::sink_contents read_back(stream::sink_slot slot) {
    const auto folder = (slot.is_shard() ? "out/shard-" : "out/") + std::to_string(slot.index());
    testing::sink_contents all;
    std::istringstream rows(read_file(folder + "/lines"));
    for (std::string each; rows >> each;) all.rows.push_back(each);
    std::istringstream dead(read_file(folder + "/joinery_dead_letters.csv"));
    for (std::string each; dead >> each;) all.dead_letters.push_back(std::stoull(each.substr(6)));
    return all;
}

struct surroundings : docs_test::own_folder {};

} // namespace

#if __has_include("own-connector_examples.inc")
#include "own-connector_examples.inc"
#endif

} // namespace own_connector_examples
