// SPDX-License-Identifier: Apache-2.0
// Today's headers continue from what write_processors.hpp stored with each release from 0.5 on.
#include <doctest/doctest.h>

#include "processors.hpp"
#include "releases.hpp"
#include "write_processors.hpp"

namespace processors_test {

using namespace compat;

const releases& stored() {
    static const releases all(processors_writer::write,
                              {"1-e47f36e", "2-a92114e", "2-5d1d1d3", "2-42f7173a"});
    return all;
}

TEST_CASE("a checkpointer restores groups, positions and summaries, and commits again") {
    stored().for_each_copy("checkpointer", [](const path& folder) {
        for (const std::size_t count : {1U, 2U}) {
            const auto restored = count_in_group(folder, 2);
            CHECK(restored.groups.at(1) == std::vector(1, std::byte{'+'}));
            CHECK(restored.groups.at(2) == std::vector(count, std::byte{'+'}));
            CHECK(restored.inputs.at("clicks").position == std::string(1 + count, '+'));
            CHECK(restored.summary.value() == 1 + count);
            CHECK(restored.watermark == 1000);
        }
    });
}

TEST_CASE("stored presence entries open whole, and are not those of the next run") {
    stored().for_each([](const path& release) {
        const std::string file = extras_test::read_file(release / "presence");
        const auto bytes = std::as_bytes(std::span(file));
        auto engine = lobby_engine(2);
        engine.merge_local(wire::decode<lobby>(bytes));
        CHECK(engine.state() != lobby{});
        CHECK(wire::encode(engine.state()) == std::vector(bytes.begin(), bytes.end()));
        engine.tick(gossip::time_point(1s));
        engine.put(&lobby::online, "eve", "away");
        CHECK(engine.present(&lobby::online).size() == 1);
    });
}

} // namespace processors_test
