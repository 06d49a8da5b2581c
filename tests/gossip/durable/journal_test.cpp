// SPDX-License-Identifier: Apache-2.0
// The writes of a replica: which come when, and what is stored after each.
#include <gossip/detail/durable/journal.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace journal_test {

namespace gossip = joinery::gossip;
using gossip::log_entry;
using gossip::log_file;
using gossip::store_request;
using gossip::detail::journal;
using act = store_request::kind;

namespace {

const std::vector<std::byte> body(10, std::byte{1});

void add(journal& to, int entries = 1) {
    for (int each = 0; each < entries; ++each) to.add(log_entry::update, body);
}
std::string name_of(std::uint64_t log) { return log_file(log).name(); }

// The next write, which has to be this one; its id.
std::uint64_t next(journal& of, act what, const std::string& name) {
    const auto made = of.poll();
    REQUIRE(made);
    CHECK(made->what == what);
    CHECK(made->name == name);
    CHECK((made->what == act::append) == !made->bytes.empty());
    return made->id;
}
std::uint64_t snapshot(journal& of, std::uint64_t log) {
    REQUIRE(of.wants_snapshot());
    CHECK(of.log().name() == name_of(log));
    const auto made = of.snapshot(body);
    CHECK(made.what == act::replace);
    CHECK(made.name == "replica");
    CHECK(made.bytes == body);
    CHECK(!of.wants_snapshot());
    return made.id;
}

// One that has written its first snapshot and log, as a new replica does.
journal begun(std::uint64_t log = 5, std::uint64_t log_born = 100, std::uint64_t born = 200) {
    journal at;
    at.renew(log);
    at.done(next(at, act::replace, name_of(log)), log_born);
    at.done(snapshot(at, log), born);
    return at;
}

} // namespace

TEST_CASE("a log is there before a snapshot names it, and entries follow that") {
    journal at;
    CHECK(!at.poll());
    CHECK(!at.wants_snapshot());
    at.renew(5);
    CHECK(at.saves());
    CHECK(at.entries() == 1);
    CHECK(!at.wants_snapshot());
    const auto log = next(at, act::replace, name_of(5));
    CHECK(!at.poll()); // one write of it at a time
    CHECK(!at.wants_snapshot());
    at.done(log, 100);
    const auto whole = snapshot(at, 5);
    add(at, 2);
    CHECK(at.stored() == 0);
    CHECK(!at.poll()); // without its snapshot the log would look like damage
    at.done(whole, 200);
    CHECK(at.stored() == 1);
    at.done(next(at, act::append, name_of(5)), 100);
    CHECK(at.stored() == 3);
    CHECK(!at.saves());
    CHECK(!at.needs_renewal());
    CHECK(!at.poll());
    add(at);
    CHECK(at.entries() == 4);
    const auto entry = next(at, act::append, name_of(5));
    add(at); // waits for the one before
    CHECK(!at.poll());
    CHECK(at.stored() == 3);
    at.done(entry, 100);
    CHECK(at.stored() == 4);
    at.done(next(at, act::append, name_of(5)), 100);
    CHECK(at.stored() == 5);
    CHECK(at.log_bytes() > 4 * body.size());
    CHECK(at.log_bytes() < 4 * (body.size() + 20));
}

TEST_CASE("while a snapshot is under way entries go to both logs, since either may count") {
    journal at = begun();
    add(at);
    at.done(next(at, act::append, name_of(5)), 100);
    at.save(6);
    at.save(7); // is under way
    at.done(next(at, act::replace, name_of(6)), 300);
    const auto whole = snapshot(at, 6);
    CHECK(at.stored() == 2);
    add(at);
    const auto old = next(at, act::append, name_of(5));
    const auto fresh = next(at, act::append, name_of(6));
    at.done(fresh, 300);
    CHECK(at.stored() == 2);
    at.done(old, 100);
    CHECK(at.stored() == 3);
    at.done(whole, 400);
    CHECK(!at.saves());
    const auto gone = next(at, act::erase, name_of(5));
    at.done(gone, 0);
    CHECK(!at.poll());
    add(at);
    at.done(next(at, act::append, name_of(6)), 300);
    CHECK(at.stored() == 4);
}

TEST_CASE("what has failed is written again after a pause") {
    journal at = begun();
    add(at);
    const auto first = at.poll();
    REQUIRE(first);
    at.failed(first->id);
    CHECK(at.paused());
    add(at);
    CHECK(!at.poll());
    at.tick();
    CHECK(!at.paused());
    auto again = at.poll();
    REQUIRE(again);
    CHECK(again->bytes == first->bytes); // the same, since it may be there
    CHECK(again->id != first->id);
    at.done(again->id, 100);
    CHECK(at.stored() == 2);
    at.done(next(at, act::append, name_of(5)), 100);
    CHECK(at.stored() == 3);

    at.save(6);
    at.failed(next(at, act::replace, name_of(6)));
    at.tick();
    at.done(next(at, act::replace, name_of(6)), 300);
    at.failed(snapshot(at, 6));
    CHECK(!at.wants_snapshot());
    at.tick();
    CHECK(at.saves());
    at.done(snapshot(at, 6), 400);
    next(at, act::erase, name_of(5));
}

TEST_CASE("a snapshot that is not younger than its log is written once more") {
    // Otherwise a copy that is made later could have the birth of the log itself.
    for (const std::uint64_t born : {0U, 99U, 100U, 101U}) {
        CAPTURE(born);
        journal at = begun(5, 100, born);
        CHECK(!at.wants_snapshot());
        at.tick();
        CHECK(at.wants_snapshot() == (born == 99 || born == 100));
        if (!at.wants_snapshot()) continue;
        at.done(snapshot(at, 5), 300);
        at.tick();
        CHECK(!at.wants_snapshot());
        CHECK(!at.poll()); // the log goes on
    }
    journal unknown = begun(5, 0, 100);
    unknown.tick();
    CHECK(!unknown.wants_snapshot());
}

TEST_CASE("after a restart the log goes on, and those that no snapshot names are erased") {
    journal at;
    at.resume(log_file(5));
    at.erase({name_of(3), name_of(4)});
    CHECK(!at.needs_renewal());
    CHECK(!at.wants_snapshot());
    add(at);
    at.done(next(at, act::append, name_of(5)), 100);
    CHECK(at.stored() == 1);
    next(at, act::erase, name_of(4));
    next(at, act::erase, name_of(3));
    CHECK(!at.poll());
}

TEST_CASE("logs that may be needed are erased once there is a new snapshot") {
    journal at;
    at.erase_later({name_of(3)});
    at.renew(5);
    at.done(next(at, act::replace, name_of(5)), 100);
    CHECK(!at.poll());
    at.done(snapshot(at, 5), 200);
    next(at, act::erase, name_of(3));
    CHECK(!at.poll());
}

TEST_CASE("a log with a damaged end, or without an entry, is replaced by a snapshot") {
    log_file damaged(5);
    damaged.closed = true;
    journal at;
    at.resume(std::move(damaged));
    CHECK(at.needs_renewal());
    journal lost = begun();
    lost.lose();
    CHECK(lost.entries() == 2);
    for (journal* each : {&at, &lost}) {
        CHECK(each->needs_renewal());
        each->renew(6);
        CHECK(!each->needs_renewal());
        add(*each); // not to the old log
        const auto stored = each->stored();
        each->done(next(*each, act::replace, name_of(6)), 300);
        CHECK(!each->poll());
        CHECK(each->stored() == stored);
        each->done(snapshot(*each, 6), 400);
        CHECK(each->stored() == each->entries());
    }
}

} // namespace journal_test
