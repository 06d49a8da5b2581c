// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/sinks.md take for granted, and then the examples.
#include "../extras/connectors/live_steps.hpp"
#include "../extras/connectors/steps.hpp"
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <extras/file_sink.hpp>
#include <extras/sqlite/sqlite_sink.hpp>

#include <chrono>
#include <cstdint>
#include <doctest/doctest.h>
#include <map>
#include <string>
#include <vector>

namespace sinks_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;

namespace {

using extras_test::read_file;
using totals = std::map<std::string, std::int64_t>;

// Each example has all of this anew, and runs in a folder of its own.
class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        for (std::uint64_t cut = 1; cut <= 3; ++cut)
            steps.push_back({extras_test::key_at(0, cut - 1),
                             extras_test::key_at(0, cut),
                             {{"word", static_cast<std::int64_t>(cut)}}});
    }
    ~surroundings() {
        if (is("Writing rows")) CHECK(extras::sqlite_sink("traffic.db").read_key({}) == step.to);
        if (is("Files"))
            CHECK(read_file("out/0/traffic.csv") == "1970-01-01T00:00:00.000Z,example.org,12\n");
        if (is("Text files")) CHECK(read_file("out/0/lines") == "word 1\nword 2\nword 3\n");
    }

protected:
    stream::timestamp start;
    stream::step_head step = extras_test::live_step(1);
    std::vector<stream::step<totals>> steps;
};

} // namespace

#if __has_include("sinks_examples.inc")
#include "sinks_examples.inc"
#endif

} // namespace sinks_examples
