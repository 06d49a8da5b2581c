// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/finite-jobs.md take for granted, and then the examples.
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <crdt.hpp>
#include <extras/host.hpp>
#include <extras/zlib/text_files.hpp>
#include <stream/worker.hpp>

#include <cstdint>
#include <doctest/doctest.h>
#include <map>
#include <sstream>
#include <string>
#include <string_view>

namespace finite_jobs_examples {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace stream = joinery::stream;

namespace {

class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        extras_test::write_file("logs/monday", "error at start\n");
        extras_test::write_file("logs/tuesday", "error\n");
    }

protected:
    static constexpr int argc = 3;
    static constexpr const char* argv[] = {"words", "--listen", "127.0.0.1:0"};
};

} // namespace

#if __has_include("finite-jobs_examples.inc")
#include "finite-jobs_examples.inc"
#endif

} // namespace finite_jobs_examples
