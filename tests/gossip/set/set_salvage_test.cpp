// SPDX-License-Identifier: Apache-2.0
// A damaged set refuses to open, and salvage repairs it without erasing anything.
#include "../support/set_records.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <string>

namespace set_salvage_test {

using namespace linked_sets;
namespace sets = gossip::detail::sets;
using doctest::Contains;
using gossip::document_damaged;
using enum document_status;

bytes flipped(bytes content, std::size_t at) {
    content.at(at) ^= static_cast<std::byte>(1U << (at % 8));
    return content;
}

/// A set that has stopped. Its catalogue has a snapshot and two further frames.
struct stopped_set {
    node phone{1};
    std::string record; ///< of "a"
    std::uint64_t server_id = 0;
    record_map whole;
    testing::disk image{0};

    stopped_set() {
        phone.put("a", "milk");
        phone->erase("gone");
        save_all(phone);
        phone.put("a", "tea");
        phone.put("b", "rice");
        phone->erase("gone too");
        record = record_of(phone, "a");
        server_id = phone->server_id();
        phone.set.reset();
        whole = records_of(phone);
        image = phone.disk;
    }

    void put_damaged(const std::string& name, bytes content) {
        phone.set.reset();
        phone.disk.roll_back(image);
        write_record(phone, name, std::move(content));
    }
    void salvage() {
        phone.set.reset();
        phone.set = note_set::salvage(phone.backend(), gossip::test_seed{++phone.seed});
    }
    void check_refused() {
        const record_map before = records_of(phone);
        CHECK_THROWS_WITH_AS(phone.start(), Contains("document_set::salvage"), document_damaged);
        CHECK(records_of(phone) == before);
    }
    /// A plain start follows a crash, so the salvage has stored all that it has found.
    void salvage_and_start() {
        salvage();
        phone.crash();
        phone.start();
    }
    void check_documents() {
        CHECK(phone->names() == strings{"a", "b"});
        CHECK(phone->status("a") == unsent);
        CHECK(phone.keys("a") == strings{"milk", "tea"});
        CHECK(phone.keys("b") == strings{"rice"});
        CHECK(phone->stray_records().empty());
    }
};

TEST_CASE_FIXTURE(stopped_set, "set: a salvage without damage changes no document") {
    salvage_and_start();
    check_documents();
    CHECK(phone->torn_bytes() == 0);
    record_map now = records_of(phone);
    now["catalogue"] = whole.at("catalogue");
    CHECK(now == whole);
}

TEST_CASE_FIXTURE(stopped_set, "set: damage at any byte of the catalogue costs no document") {
    const bytes& catalogue = whole.at("catalogue");
    for (std::size_t at = 0; at < catalogue.size(); ++at) {
        CAPTURE(at);
        put_damaged("catalogue", flipped(catalogue, at));
        check_refused();
        salvage_and_start();
        check_documents();
        CHECK(phone->server_id() == server_id);
        CHECK((phone->status("gone") == erased || phone->status("gone too") == erased));
        CHECK(records_of(phone).at("catalogue-torn") == flipped(catalogue, at));
    }
}

TEST_CASE_FIXTURE(stopped_set, "set: a catalogue that is cut short costs no document") {
    const bytes& catalogue = whole.at("catalogue");
    for (auto end = catalogue.begin(); end < catalogue.end() - 7; end += 7) {
        put_damaged("catalogue", {catalogue.begin(), end});
        salvage_and_start();
        check_documents();
    }
}

TEST_CASE_FIXTURE(stopped_set, "set: without the catalogue, the records tell their names") {
    delete_record(phone, "catalogue");
    check_refused();
    salvage_and_start();
    check_documents();
}

TEST_CASE_FIXTURE(stopped_set, "set: a damaged document fails alone, until a salvage") {
    const bytes& content = whole.at(record);
    const auto check_repairs = [&](const bytes& damaged) {
        put_damaged(record, damaged);
        phone.start();
        CHECK_THROWS_WITH_AS(phone->open("a"), Contains("document_set::salvage"), document_damaged);
        phone.put("b", "salt");
        CHECK(records_of(phone).at(record) == damaged);

        salvage();
        const note salvaged = phone.state("a");
        phone.crash();
        phone.start();
        CHECK_NOTHROW(CHECK(phone.state("a") == salvaged));
        CHECK(records_of(phone)[record + "-torn"] == damaged);
    };
    for (std::size_t at = 0; at < content.size(); at += 3) {
        CAPTURE(at);
        check_repairs(flipped(content, at));
    }
    check_repairs({});
}

TEST_CASE_FIXTURE(stopped_set, "set: a salvage names a document that it cannot read") {
    REQUIRE(phone.disk.spoil("/set/" + record));
    salvage();
    CHECK(phone->salvaged_names() == strings{"a"});
}

TEST_CASE("set: damage that looks like a torn write of the catalogue hides no update") {
    node phone(1);
    phone.put("a", "milk");
    save_all(phone);
    phone.restart();
    phone->erase("so that the next write appends");
    phone.put("a", "tea");
    phone.crash();
    bytes catalogue = records_of(phone).at("catalogue");
    std::ranges::fill(std::span(catalogue).last(20), std::byte{0});
    write_record(phone, "catalogue", catalogue);
    phone.start();
    CHECK(phone->status("a") == unsent);
}

TEST_CASE_FIXTURE(stopped_set, "set: a salvage keeps each record that it cannot name") {
    const std::string stray = "d0000000000000001";
    bytes content(100, std::byte{7});
    SUBCASE("of other bytes") {}
    SUBCASE("empty") { content.clear(); }
    SUBCASE("a second one of a name") { content = whole.at(record); }
    write_record(phone, stray, content);
    write_record(phone, "notes", bytes(3));
    check_refused();

    for (int times = 0; times < 2; ++times) {
        salvage_and_start();
        CHECK(phone->stray_records() == strings{stray});
        phone.put("a", "salt");
        phone->forget("b");
        phone.restart();
        CHECK(phone.keys("a") == strings{"milk", "salt", "tea"});
        CHECK(records_of(phone).at(stray) == content);
        CHECK(records_of(phone).contains("notes"));
    }
    delete_record(phone, stray);
    phone.restart();
    CHECK(phone->stray_records().empty());
}

TEST_CASE_FIXTURE(stopped_set, "set: a stray that has become readable gets its name back") {
    delete_record(phone, "catalogue");
    phone.disk.spoil("/set/" + record);
    salvage_and_start();
    CHECK(phone->stray_records() == strings{record});
    write_record(phone, record, whole.at(record));
    salvage_and_start();
    check_documents();
}

TEST_CASE_FIXTURE(stopped_set, "set: a crash at any call of a salvage loses nothing") {
    const bytes damaged = flipped(whole.at("catalogue"), 60);
    bool has_struck = true;
    for (std::uint64_t call = 1; has_struck; ++call) {
        put_damaged("catalogue", damaged);
        phone.disk.stop_after(call);
        try {
            salvage();
        } catch (const storage::store_failure&) { // NOLINT(bugprone-empty-catch)
        }
        has_struck = phone.disk.is_stopped();
        phone.crash();
        salvage_and_start();
        check_documents();
        CHECK(std::ranges::contains_subrange(records_of(phone).at("catalogue-torn"), damaged));
    }
}

TEST_CASE("set: damage in a large catalogue costs the rows of two frames at most") {
    sets::catalogue_content all;
    for (std::uint64_t i = 1; i <= 100; ++i) all.rows[std::to_string(1000 + i)].record = i;
    const bytes stored = sets::catalogue_writer::snapshot_of(all).bytes();
    const std::size_t rows_of_frame = 1024 / 30 + 1;
    for (std::size_t at = 0; at < stored.size(); at += 5) {
        sets::catalogue_content found;
        CHECK(sets::catalogue_reader(flipped(stored, at), found).is_damaged());
        CHECK(found.rows.size() + 2 * rows_of_frame >= all.rows.size());
    }
}

TEST_CASE_FIXTURE(stopped_set, "set: a salvage takes no frame from within a name") {
    sets::catalogue_writer inner(0);
    inner.add({.name = "forged", .flags = sets::stored_row::erased});
    inner.end_rows();
    const std::string name = std::string(8, '\0').append(sets::text_of(inner.bytes())) + "!";
    phone.start();
    phone.put(name, "milk");
    phone.set.reset();

    const bytes catalogue = records_of(phone).at("catalogue");
    const std::size_t at = sets::text_of(catalogue).find(name) + name.size();
    write_record(phone, "catalogue", flipped(catalogue, at));
    salvage_and_start();
    CHECK(phone->status("forged") == absent);
    CHECK(phone.keys(name) == strings{"milk"});
}

} // namespace set_salvage_test
