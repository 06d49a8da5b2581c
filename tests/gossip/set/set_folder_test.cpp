// SPDX-License-Identifier: Apache-2.0
// What a set keeps in its folder, and what it does when something else changes those files.
#include "../../extras/support/scratch.hpp"
#include "../support/set_records.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <stdexcept>
#include <string>

namespace set_folder_test {

using namespace linked_sets;
using doctest::Contains;
using storage::store_failure;
using enum document_status;

void write_into(gossip::stored_document<note>& document, std::string_view letters) {
    document.update(&note::body, [&](crdt::text& body, auto id) {
        return body.insert(id, body.size(), letters);
    });
}

TEST_CASE("set: a name never becomes a path (rule S1)") {
    const extras_test::scratch place;
    const std::filesystem::path folder = place.path() / "set";
    strings names{"../x",
                  "..",
                  ".",
                  "/x",
                  "a/../../x",
                  "catalogue",
                  "document",
                  ".lock",
                  "a\\b",
                  "\xff\n",
                  "A",
                  "a",
                  std::string("a\0b", 3),
                  std::string(255, 'n')};
    std::ranges::sort(names);
    {
        note_set set(storage::file_backend{folder});
        for (std::size_t i = 0; i < names.size(); ++i)
            write_into(*set.open(names[i]), std::string(i + 1, 'x'));
        for (const std::string& wrong : strings{"", "a/", std::string(256, 'n')}) {
            CHECK_THROWS_AS(set.open(wrong), std::invalid_argument);
            CHECK_THROWS_AS(set.erase(wrong), std::invalid_argument);
        }
    }
    std::size_t records = 0;
    for (const auto& each : std::filesystem::recursive_directory_iterator(place.path())) {
        const std::string file = each.path().filename().string();
        if (each.path() == folder || file == "catalogue" || file == ".lock") continue;
        CHECK(each.path().parent_path() == folder);
        CHECK(gossip::detail::sets::record_folder::number_of(file) != 0);
        ++records;
    }
    CHECK(records == names.size());

    note_set set(storage::file_backend{folder});
    REQUIRE(set.names() == names);
    for (std::size_t i = 0; i < names.size(); ++i)
        CHECK(set.open(names[i])->state().body.size() == i + 1);
    CHECK_THROWS_AS(note_set(storage::file_backend{folder}), storage::store_in_use);
}

TEST_CASE("set: starting, opening and closing write nothing (rule S1)") {
    node phone(1);
    phone->open("absent");
    phone->forget("absent");
    phone.restart();
    CHECK(records_of(phone).empty());

    phone.put("a", "milk");
    phone.put("gone", "tea");
    phone->erase("gone");
    phone.set.reset();
    phone.disk.faults.write_errors = 1000;
    phone.start();
    CHECK(phone.inside().cache().size() == 0);
    for (const char* name : {"a", "absent", "gone"}) phone->open(name);
    CHECK(phone->names() == strings{"a"});
    phone.set.reset();
    CHECK(phone.disk.counts().write_errors == 0);
}

TEST_CASE("set: a new record replaces no other, even if a seed repeats") {
    node phone(1);
    phone.put("a", "milk");
    --phone.seed;
    phone.restart();
    phone.put("b", "tea");
    CHECK(phone.keys("a") == strings{"milk"});
}

TEST_CASE("set: the folder of a single document is refused, and stays as it is") {
    node phone(1);
    phone.set.reset();
    {
        gossip::stored_document<note> single(phone.backend(), gossip::test_seed{1});
        write_into(single, "milk");
    }
    const record_map before = records_of(phone);
    CHECK_THROWS_WITH_AS(phone.start(), Contains("a single stored_document"), store_failure);
    CHECK_THROWS_AS(note_set::salvage(phone.backend()), store_failure);
    CHECK(records_of(phone) == before);
}

TEST_CASE("set: a catalogue that is deleted or replaced under a running set is written anew") {
    node phone(1);
    phone.put("a", "milk");
    const bytes older = records_of(phone).at("catalogue");
    phone.put("b", "tea");
    phone->erase("gone");

    SUBCASE("deleted") { delete_record(phone, "catalogue"); }
    SUBCASE("by an older one") { write_record(phone, "catalogue", older); }
    SUBCASE("by a copy") { write_record(phone, "catalogue", records_of(phone).at("catalogue")); }
    SUBCASE("emptied") { write_record(phone, "catalogue", {}); }
    phone->erase("b");
    phone.crash();
    phone.start();
    CHECK(phone->names() == strings{"a"});
    CHECK(phone->status("b") == erased);
    CHECK(phone->status("gone") == erased);
}

TEST_CASE("set: a record that is deleted under an open document returns with the next write") {
    node phone(1);
    phone.put("a", "milk");
    delete_record(phone, record_of(phone, "a"));
    phone.put("a", "tea");
    phone.crash();
    phone.start();
    CHECK(phone.keys("a") == strings{"milk", "tea"});
}

/// A set that has stopped, and whose document "a" a server has.
struct saved_set {
    node phone{1}, server{2};
    std::string record;
    bytes older, newer; ///< of that record

    saved_set() {
        phone.put("a", "milk");
        record = record_of(phone, "a");
        older = records_of(phone).at(record);
        phone.put("a", "tea");
        sync();
        phone.set.reset();
        newer = records_of(phone).at(record);
    }
    void salvage() {
        phone.set.reset();
        phone.set = note_set::salvage(phone.backend(), gossip::test_seed{++phone.seed});
    }
    void sync() {
        connection line(phone, server);
        rest(line);
    }
};

TEST_CASE_FIXTURE(saved_set, "set: a deleted record is damage, until a salvage or a forget") {
    delete_record(phone, record);
    phone.start();
    phone.put("b", "rice");
    phone.restart();
    CHECK_THROWS_WITH_AS(phone->open("a"), Contains("or missing"), gossip::document_damaged);
    {
        connection line(phone, server);
        rest(line);
        CHECK(line.client_end.problems().contains("a"));
        CHECK(phone->status("b") == saved);
    }
    SUBCASE("forget") { phone->forget("a"); }
    SUBCASE("salvage") {
        salvage();
        CHECK(phone.inside().salvaged_names() == strings{"a"});
    }
    phone.crash();
    phone.start();
    CHECK(phone->status("a") == absent);
    sync();
    CHECK(phone.keys("a") == strings{"milk", "tea"});
}

TEST_CASE_FIXTURE(saved_set, "set: a server does not serve a deleted record as absent") {
    const std::string lost = record_of(server, "a");
    server.set.reset();
    delete_record(server, lost);
    server.start();
    node tablet(3);
    connection line(tablet, server);
    rest(line);
    CHECK(line.client_end.problems().contains("a"));
}

TEST_CASE_FIXTURE(saved_set, "set: a write to a record that is back is marked (rule S3)") {
    delete_record(phone, record);
    phone.start();
    write_record(phone, record, newer);
    phone.put("a", "rice");
    phone.crash();
    phone.start();
    CHECK(phone->status("a") == unsent);
    sync();
    CHECK(server.keys("a") == strings{"milk", "rice", "tea"});
}

TEST_CASE_FIXTURE(saved_set, "set: a record that a salvage has missed is found when it is back") {
    delete_record(phone, record);
    salvage();
    phone.set.reset();
    write_record(phone, record, newer);
    phone.start();
    CHECK(phone->names() == strings{"a"});
}

TEST_CASE_FIXTURE(saved_set, "set: opening a document that was closed in order needs no sync") {
    phone.start();
    phone.disk.faults.sync_errors = 1000;
    CHECK(phone.keys("a") == strings{"milk", "tea"});
}

TEST_CASE_FIXTURE(saved_set, "set: opening a restored record corrects its row (rule S5)") {
    write_record(phone, record, older);
    phone.start();
    connection line(phone, server);
    rest(line);
    CHECK(phone.keys("a") == strings{"milk"});
    CHECK(phone->status("a") == unsent);
    CHECK(phone.changed() == strings{"a"});
    rest(line);
    CHECK(phone.keys("a") == strings{"milk", "tea"});
    CHECK(phone->status("a") == saved);
}

TEST_CASE_FIXTURE(saved_set, "set: the torn bytes of a document count once, and are kept") {
    bytes torn = newer;
    torn.insert(torn.end(), {std::byte{40}, std::byte{1}, std::byte{2}});
    write_record(phone, record, torn);
    phone.options.cache_bytes = 0;
    phone.start();
    for (int i = 0; i < 40; ++i) phone->open(i % 20 == 0 ? "a" : std::to_string(i));
    CHECK(phone->torn_bytes() == 3);
    phone.put("a", "rice");
    CHECK(records_of(phone).at(record + "-torn").size() == 3);
    phone->erase("a");
    CHECK(records_of(phone).size() == 1);
}

TEST_CASE("set: nothing is erased or overwritten because a read has failed") {
    node phone(1);
    phone.put("closed", "milk");
    phone.restart();
    phone.put("marked", "tea");
    phone->erase("gone");
    phone.put("unlisted", "rice");
    phone.crash();
    const testing::disk crashed = phone.disk;

    for (int run = 0; run < 60; ++run) {
        phone.disk.roll_back(crashed);
        phone.disk.faults.read_errors = 250;
        try {
            if (run % 2 == 0) phone.start();
            if (run % 2 == 1)
                phone.set = note_set::salvage(phone.backend(), gossip::test_seed{++phone.seed});
            for (const char* name : {"closed", "marked"}) phone.put(name, "more");
        } catch (const store_failure&) { // NOLINT(bugprone-empty-catch)
        }
        phone.set.reset();
        phone.disk.faults.read_errors = 0;
        phone.set = note_set::salvage(phone.backend(), gossip::test_seed{++phone.seed});
        CHECK(std::ranges::contains(phone.keys("closed"), "milk"));
        CHECK(std::ranges::contains(phone.keys("marked"), "tea"));
        CHECK(phone.keys("unlisted") == strings{"rice"});
        CHECK(phone->status("gone") == erased);
        phone.set.reset();
    }
    CHECK(phone.disk.counts().read_errors > 30);
}

TEST_CASE("set: a marked record that cannot be read counts as unsent, and blocks no other") {
    node phone(1);
    phone.put("a", "milk");
    phone.put("b", "tea");
    phone->erase("gone");
    const std::string record = record_of(phone, "a");
    phone.crash();
    const bytes content = records_of(phone).at(record);
    phone.disk.spoil("/set/" + record);

    phone.start();
    CHECK(phone->status("a") == unsent);
    CHECK_THROWS_WITH_AS(phone->open("a"), Contains("cannot be read"), store_failure);
    phone.put("b", "rice");
    phone.restart();
    write_record(phone, record, content);
    CHECK(phone.keys("a") == strings{"milk"});
}

} // namespace set_folder_test
