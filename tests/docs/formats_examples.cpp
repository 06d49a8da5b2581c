// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/formats.md take for granted, and then the examples.
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <extras/access_log.hpp>
#include <extras/csv.hpp>
#include <extras/zlib/logs.hpp>

#include <cstdint>
#include <doctest/doctest.h>
#include <iostream>
#include <string_view>

namespace formats_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;

namespace {

// Each example runs in a folder of its own.
class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        extras_test::write_file("web1/access.csv", "at,site,bytes,ms\n1970-01-02,a,12,0.5\n");
    }

protected:
    static void add(std::string_view site, stream::timestamp at, std::int64_t bytes, double ms) {
        CHECK((site == "a" && at == stream::parse_time("1970-01-02") && bytes == 12 && ms == 0.5));
    }
};

} // namespace

#if __has_include("formats_examples.inc")
#include "formats_examples.inc"
#endif

} // namespace formats_examples
