// SPDX-License-Identifier: Apache-2.0
// Which documents of a set are open, their replica ids, and what becomes of old handles.
#include "../support/set_records.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <string>
#include <vector>

namespace set_cache_test {

using namespace linked_sets;
using enum document_status;

constexpr std::size_t always_open = 16;
const gossip::set_options no_cache{.cache_bytes = 0};

bool is_open(node& at, std::string_view name) { return at.inside().cache().find(name) != nullptr; }
/// Closes all documents that are not in use.
void open_others(node& at) {
    for (std::size_t i = 0; i < 2 * always_open; ++i) at->open("other-" + std::to_string(i));
}
/// Returns the replica id that it has used.
crdt::replica_id write_into(const note_set::handle& document) {
    crdt::replica_id used;
    document->update(&note::body, [&](crdt::text& body, auto id) {
        return body.insert(used = id, body.size(), "x");
    });
    return used;
}

TEST_CASE("set: the least recently used documents close first (rule S2)") {
    node phone(1, {.cache_bytes = 20 * (std::size_t{16} << 10U)});
    for (int i = 0; i < 20; ++i) phone.put(std::to_string(i), "milk");
    CHECK(phone.inside().cache().size() == 20);
    phone->open("0");
    phone->open("new");
    CHECK(is_open(phone, "0"));
    CHECK_FALSE(is_open(phone, "1"));
    CHECK(phone->status("1") == unsent);

    phone.put("new", "large", std::string(40'000, 'x'));
    phone->flush();
    CHECK(phone.inside().cache().size() == 18);
    CHECK(phone.keys("1") == strings{"milk"});
}

TEST_CASE("set: a handle or a watch keeps its document open (rule S2)") {
    node phone(1, no_cache);
    note_set::handle held = phone->open("held");
    int calls = 0;
    std::optional watch = phone->open("watched")->watch(&note::fields, [&](auto&&) { ++calls; });
    open_others(phone);
    CHECK(phone->open("held") == held);
    phone.put("watched", "milk");
    CHECK(calls == 1);

    held.reset();
    watch.reset();
    open_others(phone);
    CHECK_FALSE(is_open(phone, "held"));
    CHECK_FALSE(is_open(phone, "watched"));
    CHECK(phone.inside().cache().size() == always_open);
}

TEST_CASE("set: beside thousands of handles, unused documents still close (rule S2)") {
    node phone(1, no_cache);
    std::vector<note_set::handle> held;
    for (int i = 0; i < 2000; ++i) held.push_back(phone->open("held-" + std::to_string(i)));
    for (int i = 0; i < 1000; ++i) phone->open("passing-" + std::to_string(i));
    CHECK(phone.inside().cache().size() <= held.size() + held.size() / 4);
    CHECK(phone->open("held-0") == held.front());

    held.clear();
    phone->flush();
    CHECK(phone.inside().cache().size() == always_open);
}

TEST_CASE("set: a start after a crash opens few of the documents that were closed (rule S3)") {
    node phone(1, no_cache);
    std::vector<note_set::handle> held;
    write_into(phone->open("first"));
    for (int i = 0; i < 400; ++i) { // the held ones let the unwritten rows grow by two at a time
        write_into(phone->open("closed-" + std::to_string(i)));
        if (i > 100) write_into(held.emplace_back(phone->open("held-" + std::to_string(i))));
    }
    held.clear();
    phone->flush();
    phone.crash();
    phone.options = {.cache_bytes = std::size_t{1} << 30U};
    phone.start();
    CHECK(phone->names().size() == 700);
    CHECK(phone.inside().cache().size() <= 256 + always_open);
}

TEST_CASE("set: a closed document keeps its replica id while its record stays (rule S6)") {
    node phone(1, no_cache);
    const crdt::replica_id first = write_into(phone->open("a"));
    const std::string record = record_of(phone, "a");
    const bytes older = records_of(phone).at(record);
    CHECK(write_into(phone->open("b")) != first);
    open_others(phone);
    REQUIRE_FALSE(is_open(phone, "a"));
    CHECK(write_into(phone->open("a")) == first);
    open_others(phone);

    SUBCASE("a restored record") { write_record(phone, record, older); }
    SUBCASE("a forget") { phone->forget("a"); }
    SUBCASE("a restart") { phone.restart(); }
    SUBCASE("a failed write") {
        write_into(phone->open("a")); // the first would fail in a compaction, before it uses a dot
        phone.disk.faults.sync_errors = 1000;
        CHECK_THROWS_AS(write_into(phone->open("a")), storage::store_failure);
        phone.disk.faults = {};
    }
    phone->open("a"); // the row is right again, and the id must not return with that
    open_others(phone);
    CHECK(write_into(phone->open("a")) != first);
}

TEST_CASE("set: an old handle can be read, and refuses writes (rule S7)") {
    node phone(1);
    const note milk = phone.put("a", "milk");
    const note tea = phone.put("b", "tea");
    const note_set::handle old = phone->open("a");
    const auto check_refuses = [&]<class Failure>(const Failure& expected) {
        const record_map before = records_of(phone);
        CHECK_THROWS_WITH_AS(write_into(old), doctest::Contains(expected.what()), Failure);
        CHECK_THROWS_AS(old->merge(tea), Failure);
        CHECK(old->state() == milk);
        CHECK(records_of(phone) == before);
    };
    const gossip::document_erased as_erased("was erased");

    SUBCASE("after an erasure") {
        phone->erase("a");
        check_refuses(as_erased);
        CHECK(phone.state("a") == note{});
        CHECK_THROWS_AS(write_into(phone->open("a")), gossip::document_erased);
        phone.restart();
        CHECK(phone->status("a") == erased);
        check_refuses(as_erased);
    }
    SUBCASE("after a forget") {
        phone->forget("a");
        CHECK(phone->status("a") == absent);
        phone.put("a", "rice");
        check_refuses(gossip::document_erased("was forgotten"));
        CHECK(phone.keys("a") == strings{"rice"});
    }
    SUBCASE("after the set's end") {
        phone.restart();
        check_refuses(storage::store_failure("set is closed"));
        CHECK(phone.state("a") == milk);
    }
}

TEST_CASE("set: a forget takes back an erasure only while it is unsent") {
    node phone(1), server(2);
    const auto sync = [&] {
        connection line(phone, server);
        rest(line);
    };
    for (const char* name : {"taken back", "confirmed", "by the server"}) phone.put(name, "milk");
    phone->erase("confirmed");
    sync();
    phone->erase("taken back");
    server->erase("by the server");
    for (const char* name : {"taken back", "confirmed"}) phone->forget(name);
    server->forget("by the server");
    phone.restart();
    CHECK(phone->unsent().empty());
    CHECK(phone->status("taken back") == absent);
    CHECK(phone->status("confirmed") == erased);

    sync();
    CHECK(phone.keys("taken back") == strings{"milk"});
    CHECK(phone->status("by the server") == erased);
}

TEST_CASE("set: a watch may erase its document, or end the set") {
    node phone(1);
    const note_set::handle document = phone->open("a");
    bool ends_set = false;
    SUBCASE("erase") {}
    SUBCASE("end") { ends_set = true; }
    const auto watch = document->watch(
        &note::fields, [&](auto&&) { ends_set ? phone.set.reset() : phone->erase("a"); });
    phone.put("a", "milk");
    CHECK_THROWS_AS(write_into(document), storage::store_failure);
    phone.restart();
    CHECK(phone->status("a") == (ends_set ? unsent : erased));
}

} // namespace set_cache_test
