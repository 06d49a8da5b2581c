// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/storage.md take for granted, and then the examples.
#include "../extras/scratch.hpp"

#include <extras/folder.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <storage.hpp>
#include <storage/key_value_backend.hpp>
#include <testing/backend_suite.hpp>

#include <chrono>
#include <cstddef>
#include <doctest/doctest.h>
#include <filesystem>
#include <functional>
#include <memory>
#include <span>
#include <sqlite3.h>
#include <string>
#include <vector>

namespace extras = joinery::extras;
namespace storage = joinery::storage;
namespace testing = joinery::testing;

namespace {

// Each example runs in a folder of its own.
class surroundings {
public:
    surroundings() : before_(std::filesystem::current_path()) {
        std::filesystem::current_path(folder_.path());
    }
    surroundings(const surroundings&) = delete;
    surroundings& operator=(const surroundings&) = delete;
    ~surroundings() {
        CHECK(std::filesystem::exists("anna.db"));
        std::filesystem::current_path(before_);
    }

private:
    extras_test::scratch folder_;
    std::filesystem::path before_;
};

} // namespace

#undef TEST_CASE
#define TEST_CASE(heading) DOCTEST_TEST_CASE_FIXTURE(surroundings, heading)

#if __has_include("storage_examples.inc")
#include "storage_examples.inc"
#endif
