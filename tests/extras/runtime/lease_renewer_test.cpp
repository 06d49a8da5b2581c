// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../coordination/processes.hpp"
#include "../support/scratch.hpp"

#include <coordination/election.hpp>
#include <coordination/lock.hpp>
#include <extras/advance.hpp>
#include <extras/lease_renewer.hpp>
#include <extras/sqlite/sqlite_lock_store.hpp>

#include <chrono>
#include <string>
#include <thread>
#include <utility>

namespace lease_renewer_test {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using coordination::outcome;
using coordination_test::one;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("a lock is kept while its holder works for five leases, and then released") {
    const extras_test::scratch folder;
    const std::string file = folder.path() / "cells.db";
    extras::sqlite_lock_store store(file);
    coordination::lock lock(one("work", milliseconds(600)));
    coordination::lock next(one("work", milliseconds(600)));
    REQUIRE(extras::acquire(store, lock, seconds(5)));
    {
        const extras::lease_renewer kept(extras::sqlite_lock_store(file), std::move(lock));
        std::this_thread::sleep_for(milliseconds(3000));
        CHECK(kept.held());
        CHECK(store.write(kept.fence(), "data", "").what == outcome::done);
        CHECK_FALSE(extras::acquire(store, next, milliseconds(100)));
    }
    CHECK(extras::acquire(store, next, milliseconds(500)));
}

TEST_CASE("a leader's lease_renewer stands for it until it leads") {
    const extras_test::scratch folder;
    const std::string file = folder.path() / "cells.db";
    const auto candidate = [&] { return coordination::election(one("office", milliseconds(600))); };
    extras::lease_renewer next(extras::sqlite_lock_store(file), candidate());
    REQUIRE(coordination_test::wait_for([&] { return next.held(); }));
    extras::lease_renewer third(extras::sqlite_lock_store(file), candidate());
    std::this_thread::sleep_for(milliseconds(1500));
    CHECK(next.held());
    CHECK_FALSE(third.held());
}

} // namespace lease_renewer_test
