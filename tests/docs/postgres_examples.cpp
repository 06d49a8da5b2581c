// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/postgres.md take for granted, and then the examples.
#include "../extras/connectors/live_steps.hpp"
#include "../extras/postgres/postgres_server.hpp"
#include "own_folder.hpp"

#include <extras/postgres/postgres.hpp>
#include <extras/postgres/postgres_sink.hpp>

#include <chrono>
#include <doctest/doctest.h>
#include <iostream>
#include <string>

namespace postgres_examples {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using namespace std::chrono_literals;

namespace {

struct database {
    /// Starts the server when an example first needs it.
    operator std::string() const {
        static const extras_test::postgres_server server;
        const auto make = [](auto& sql) {
            sql.query("CREATE TABLE IF NOT EXISTS doctors (name text, on_call bool)");
        };
        REQUIRE(extras::postgres(server.where())
                    .transaction(extras::isolation::read_committed, make, 60s)
                    .ok());
        return server.where();
    }
};
[[maybe_unused]] const database where;

} // namespace

struct surroundings : docs_test::own_folder {
    surroundings() { can_run = extras_test::has_postgres(); }

    joinery::stream::timestamp start;
    joinery::stream::step_head step = extras_test::live_step(1);
};

#if __has_include("postgres_examples.inc")
#include "postgres_examples.inc"
#endif

} // namespace postgres_examples
