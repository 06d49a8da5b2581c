// SPDX-License-Identifier: Apache-2.0
// Two databases take writes to one cart while they are apart. After a sync they are equal.
#include <joinery/crdt/or_set.hpp>
#include <joinery/extras/records.hpp>
#include <joinery/extras/sqlite/sqlite.hpp>
#include <joinery/storage/sync.hpp>

#include <filesystem>
#include <iostream>
#include <unistd.h>

using namespace joinery;

struct cart {
    crdt::or_set<std::string> items;
    crdt::g_counter visits;
    static constexpr std::string_view schema_name = "cart";
};

int main(int, char** argv) {
    const auto folder = std::filesystem::path(argv[0]).concat("_" + std::to_string(::getpid()));
    std::filesystem::create_directory(folder);
    extras::sqlite europe(folder / "europe.db"), asia(folder / "asia.db"); // or postgres, redis, s3
    extras::records<cart> paris(europe, "carts/"), tokyo(asia, "carts/");

    paris.update("anna", &cart::items, [](auto& items, auto me) { return items.add(me, "milk"); });
    tokyo.update("anna", [](cart& its, auto me) { // several changes as one
        its.items.add(me, "tea");
        its.visits.increment(me);
    });
    const auto report = storage::sync<cart>(europe, asia, "carts/");

    const cart anna = paris.read("anna");
    std::cout << report.written << " records written, " << anna.items.size() << " items\n";
    const bool is_equal =
        report.ok() && crdt::equal(anna, tokyo.read("anna")) && anna.items.size() == 2;
    std::filesystem::remove_all(folder);
    return is_equal ? 0 : 1;
}
