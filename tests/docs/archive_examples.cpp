// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/job-runbook.md take for granted, and then the examples.

#include "own_folder.hpp"

#include <extras/job_archive.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <stream/worker_options.hpp>

#include <chrono>
#include <doctest/doctest.h>

namespace archive_examples {

using namespace joinery;
using namespace std::chrono_literals;

using surroundings = docs_test::own_folder;

#if __has_include("archive_examples.inc")
#include "archive_examples.inc"
#endif

} // namespace archive_examples
