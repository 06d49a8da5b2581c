// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/replica.md take for granted, and then the examples.

#include "own_folder.hpp"

#include "../support/backend_suite.hpp"
#include <extras/folder.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <storage.hpp>
#include <storage/key_value_backend.hpp>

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

namespace storage_examples {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
namespace testing = joinery::testing;

namespace {

// Each example runs in a folder of its own.
class surroundings : public docs_test::own_folder {
public:
    ~surroundings() { CHECK(std::filesystem::exists("anna.db")); }
};

} // namespace

#if __has_include("storage_examples.inc")
#include "storage_examples.inc"
#endif

} // namespace storage_examples
