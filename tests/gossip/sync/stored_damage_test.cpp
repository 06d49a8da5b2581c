// SPDX-License-Identifier: Apache-2.0
// A stored_document whose record is torn, damaged, or changed under the running program.
#include "../../extras/support/scratch.hpp"
#include "../support/stored_notes.hpp"

#include "../../support/disk.hpp"
#include <storage/file_backend.hpp>
#include <storage/key_value_backend.hpp>
#include <testing/memory_store.hpp>

#include <doctest/doctest.h>

#include <filesystem>

namespace stored_damage_test {

using namespace stored_notes;
using doctest::Contains;
using storage::store_failure;
namespace testing = joinery::testing;

TEST_CASE("in a database, a second opening fences the first (rule D3)") {
    const auto store = std::make_shared<testing::memory_store>();
    const auto open_window = [&] {
        return document(storage::key_value_backend(store, "notes/"), next_seed());
    };
    document first = open_window();
    put(first, "first");
    document second = open_window();
    CHECK_THROWS_AS(put(first, "late"), storage::store_fenced);
    CHECK_FALSE(first.state().notes.contains("late"));
    put(second, "second");
    CHECK(open_window().state().notes.keys() == std::vector<std::string>{"first", "second"});
}

TEST_CASE("a record that cannot be read is an error, and no empty document") {
    testing::disk disk(1);
    const auto open_on_disk = [&] {
        return document(storage::basic_file_backend("/doc", 1 << 20, disk.files()), next_seed());
    };
    document doc = open_on_disk();
    put(doc, "a");
    disk.spoil("/doc/document");
    CHECK_THROWS_WITH_AS(open_on_disk(), Contains("cannot be read"), store_failure);
}

TEST_CASE("a record that is deleted under a running program is written again") {
    const extras_test::scratch folder;
    {
        document doc(storage::file_backend{folder.path()}, next_seed());
        put(doc, "a");
        put(doc, "b");
        REQUIRE(std::filesystem::remove(folder.path() / "document"));
        put(doc, "c");
    }
    CHECK(document(storage::file_backend{folder.path()}, next_seed()).state().notes.size() == 3);
}

TEST_CASE("any wrong byte is damage, or lies in the last entry and is kept (rules D13, D14)") {
    memory_place whole;
    document doc = open(whole);
    std::vector<std::size_t> sizes;
    for (const char* key : {"a", "b", "c", "d", "e"}) {
        put(doc, key);
        sizes.push_back(whole.records.at("document").size());
    }
    for (std::size_t at = 0; at < sizes.back(); ++at) {
        CAPTURE(at);
        memory_place place = whole;
        place.records.at("document")[at] ^= std::byte{0x10};
        const memory_place before = place;
        try {
            document opened = open(place);
            CHECK(at >= sizes[3]);
            CHECK(opened.state().notes.size() == 4);
            REQUIRE(opened.torn_bytes() > 0);
            put(opened, "later");
            const auto dropped = std::span(before.records.at("document")).last(opened.torn_bytes());
            CHECK(place.records.at("document-torn") == bytes(dropped.begin(), dropped.end()));
            CHECK(open(place).torn_bytes() == 0);
        } catch (const gossip::document_damaged&) {
            CHECK(place.records == before.records);
        }
    }
}

TEST_CASE("a record that is cut short within its snapshot is damaged (rule D13)") {
    memory_place whole;
    document doc = open(whole);
    force_compaction(doc, whole);
    for (const std::size_t size : {0U, 10U, 18U, 1000U, 50'000U}) {
        memory_place place = whole;
        place.records.at("document").resize(size);
        CHECK_THROWS_AS(open(place), gossip::document_damaged);
    }
}

} // namespace stored_damage_test
