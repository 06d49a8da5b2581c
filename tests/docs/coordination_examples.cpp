// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/coordination.md take for granted, and then the examples.

#include "own_folder.hpp"

#include <coordination/barrier.hpp>
#include <coordination/lock.hpp>
#include <coordination/once.hpp>
#include <extras/advance.hpp>
#include <extras/sqlite/sqlite_lock_store.hpp>

#include <cassert>
#include <chrono>
#include <doctest/doctest.h>
#include <sqlite3.h>
#include <string>
#include <vector>

namespace coordination_examples {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using namespace std::chrono_literals;

namespace {

// Each example has all of this anew, and runs in a folder of its own.
class surroundings : public docs_test::own_folder {
public:
    ~surroundings() {
        extras::sqlite_lock_store store("locks.db");
        const auto value = [&](const char* name) { return store.read(name, 1s).value; };
        const std::string heading = doctest::getContextOptions()->currentTest->m_name;
        if (heading == "A lock") CHECK(value("report/two") == "finished");
        if (heading == "Fencing") CHECK(has_bill(store));
        if (heading == "Once in each period") CHECK(value("report of the day") == "all is well");
    }

protected:
    std::vector<std::string> parts{"one", "two"};

private:
    static bool has_bill(const extras::sqlite_lock_store& store) {
        bool found = false;
        const auto note = [](void* to, int, char**, char**) {
            *static_cast<bool*>(to) = true;
            return 0;
        };
        ::sqlite3_exec(store.connection(), "SELECT * FROM paid WHERE bill = 17", note, &found,
                       nullptr);
        return found;
    }
};

} // namespace

#if __has_include("coordination_examples.inc")
#include "coordination_examples.inc"
#endif

} // namespace coordination_examples
