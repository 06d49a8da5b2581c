// SPDX-License-Identifier: Apache-2.0
// How a stored_document keeps its record and chooses its replica ids.
#include "../../extras/support/scratch.hpp"
#include "../support/stored_notes.hpp"

#include "../../support/disk.hpp"
#include <crdt/g_set.hpp>
#include <storage/file_backend.hpp>

#include <doctest/doctest.h>

#include <random>
#include <type_traits>

#ifdef __GLIBCXX__
// As on a processor whose RDSEED is faulty.
std::random_device::result_type std::random_device::_M_getval() { return 0; }
#endif

namespace stored_document_test {

using namespace stored_notes;
using doctest::Contains;
using storage::store_failure;
namespace testing = joinery::testing;

template <class Entropy>
constexpr bool is_entropy = std::is_constructible_v<document, memory_backend, Entropy>;
static_assert(is_entropy<std::random_device> && is_entropy<std::random_device&>);
static_assert(is_entropy<gossip::test_seed>);
static_assert(!is_entropy<std::uint64_t> && !is_entropy<int> && !is_entropy<std::mt19937_64&>);
static_assert(!std::is_copy_constructible_v<document>);

TEST_CASE("an update is one write, and is stored before a watch sees it (rules D1, D6)") {
    memory_place place;
    document doc = open(place);
    CHECK(place.records.empty());
    int calls = 0;
    const auto watch = doc.watch(&app::notes, [&](const auto& change) {
        memory_place copy = place;
        CHECK(open(copy).state().notes.contains(change.key));
        ++calls;
    });
    for (const char* key : {"a", "b", "c"}) put(doc, key);
    CHECK(calls == 3);
    CHECK(place.replaces == 1);
    CHECK(place.appends == 2);
    CHECK(open(place).fingerprint() == gossip::document<app>(doc.state()).fingerprint());
}

/// Has no gauge, so nothing tells whether a function has changed it.
struct high_score {
    std::uint8_t points = 0;

    bool merge(const high_score& other) {
        return std::exchange(points, std::max(points, other.points)) != points;
    }
    void write(wire::writer& w) const { w.u8(points); }
    void read(wire::reader& r) { points = r.u8(); }
    bool operator==(const high_score&) const = default;
};

TEST_CASE(
    "a function that throws after a change changes nothing, and costs the id (rules D1, D4)") {
    memory_place place;
    document doc = open(place);
    const crdt::replica_id first_id = id_of_an_update(doc);
    const memory_place before = place;
    const auto write_and_throw = [](app& state, crdt::replica_id id) -> app {
        state.marks.add(id, "made");
        throw planned_failure{};
    };
    CHECK_THROWS_AS(doc.update(write_and_throw), planned_failure);
    CHECK(doc.state().marks.empty());
    CHECK(place.records == before.records);
    CHECK(id_of_an_update(doc) != first_id);

    memory_place other;
    auto game = open<high_score>(other);
    const auto score_and_throw = [](high_score& best, crdt::replica_id) -> high_score {
        best.points = 7;
        throw planned_failure{};
    };
    CHECK_THROWS_AS(game.update(score_and_throw), planned_failure);
    CHECK(game.state().points == 0);
}

TEST_CASE("a function that returns a whole value for its delta loses no other key") {
    memory_place place;
    document doc = open(place);
    put(doc, "a");
    put(doc, "b");
    const auto return_whole_value = [](auto& note, auto id) {
        note.assign(id, "changed");
        return note;
    };
    doc.update(&app::notes,
               [&](note_map& notes, auto id) { return notes.update(id, "a", return_whole_value); });
    CHECK(open(place).state() == doc.state());
}

/// Writes any number, and reads only small ones.
struct digit {
    std::uint8_t value = 0;

    void write(wire::writer& w) const { w.u8(value); }
    void read(wire::reader& r) {
        value = r.u8();
        if (value > 9) r.fail(wire::errc::bad_value);
    }
    auto operator<=>(const digit&) const = default;
};

TEST_CASE("a delta that cannot be read back is refused, and the record still opens") {
    using digits = crdt::g_set<digit>;
    memory_place place;
    auto doc = open<digits>(place);
    const auto add = [&](std::uint8_t value) {
        doc.update([&](digits& all, auto id) { return all.add(id, {value}); });
    };
    add(1);
    CHECK_THROWS_AS(add(10), wire::decode_error);
    CHECK_THROWS_AS(doc.merge(digits().add({1}, {10})), wire::decode_error);
    CHECK(doc.state().size() == 1);
    CHECK(open<digits>(place).state() == doc.state());
}

TEST_CASE("a full disk fails each call by name, changes nothing, and passes (rules D2, D4)") {
    testing::disk disk(1);
    const auto open_on_disk = [&] {
        return document(storage::basic_file_backend("/doc", 1 << 20, disk.files()), next_seed());
    };
    document doc = open_on_disk();
    const crdt::replica_id first_id = id_of_an_update(doc);
    const app before = doc.state();
    int calls = 0;
    const auto watch = doc.watch(&app::notes, [&](const auto&) { ++calls; });
    gossip::document<app> other;
    const bytes request = other.message(other.update({1}, &app::notes, writing("other", "text")));

    disk.faults.max_bytes = 0;
    const Contains cause("No space left");
    CHECK_THROWS_WITH_AS(put(doc, "lost"), cause, store_failure);
    CHECK_THROWS_WITH_AS(doc.answer(request), cause, store_failure);
    CHECK_THROWS_WITH_AS(doc.merge(other.state()), cause, store_failure);
    CHECK_THROWS_WITH_AS(sync_with(doc, other), cause, store_failure);
    CHECK(doc.state() == before);
    CHECK(doc.has_unsent());

    disk.faults = {};
    CHECK(id_of_an_update(doc) != first_id);
    CHECK(calls == 0);
    CHECK(sync_with(doc, other).status == sync_status::done);
    disk.cut_power();
    CHECK(open_on_disk().state() == other.state());
}

TEST_CASE("a second window on a folder is refused, and a later one goes on (rule D3)") {
    const extras_test::scratch folder;
    const auto open_window = [&] { return document(storage::file_backend{folder.path()}); };
    {
        document first = open_window();
        CHECK_THROWS_WITH_AS(open_window(), Contains("another process"), storage::store_in_use);
        put(first, "a");
    }
    CHECK(open_window().state().notes.contains("a"));
}

TEST_CASE("a store without locks, another hash key and another type are refused (rule D3)") {
    struct unlocked : memory_backend {
        static bool is_locked() { return false; }
    };
    memory_place place;
    CHECK_THROWS_WITH_AS(document(unlocked{{&place}}, next_seed()), Contains("locks"),
                         store_failure);

    document doc = open(place);
    put(doc, "a");
    const memory_place before = place;
    CHECK_THROWS_WITH_AS(open(place, {.hash_key = "bert"}), Contains("hash_key"), store_failure);
    CHECK_THROWS_AS(open<mark_set>(place), wire::decode_error);
    CHECK(place.records == before.records);
}

TEST_CASE("each start draws its id from the system, and none from a random device (rule D4)") {
    memory_place place;
    const auto id_of_a_start = [&](const auto&... arguments) {
        document doc(memory_backend{&place}, arguments...);
        return id_of_an_update(doc);
    };
    CHECK(id_of_a_start() != id_of_a_start());
    CHECK(id_of_a_start(options) != id_of_a_start(options));
    CHECK(id_of_a_start(gossip::test_seed{1}) == id_of_a_start(gossip::test_seed{1}));

    std::random_device device;
    document first(memory_backend{&place}, device);
    document second(memory_backend{&place}, device);
    CHECK(id_of_an_update(first) != id_of_an_update(second));
}

TEST_CASE("an id is kept only by the record that has its last update (rules D4, D5)") {
    memory_place place;
    memory_place cache;
    const auto start_and_update = [&] {
        document doc = open_with_cache(place, cache);
        return id_of_an_update(doc);
    };
    const crdt::replica_id id = start_and_update();
    const memory_place backup = place;
    CHECK(start_and_update() == id);
    CHECK(cache.replaces == 2);

    SUBCASE("an update without effect keeps it") {
        open_with_cache(place, cache).update([](app&, auto) { return app{}; });
        CHECK(start_and_update() == id);
    }
    SUBCASE("a compaction keeps it") {
        document doc = open_with_cache(place, cache);
        force_compaction(doc, place);
        CHECK(start_and_update() == id);
    }
    SUBCASE("a restored backup does not") {
        place = backup;
        CHECK(start_and_update() != id);
    }
    SUBCASE("a start without the cache does not") {
        document doc = open(place);
        CHECK(id_of_an_update(doc) != id);
    }
}

TEST_CASE("a cache that is restored together with its document keeps no id (rule D5)") {
    testing::disk disk(1);
    auto files = disk.files();
    const auto start_and_update = [&] {
        document doc(storage::basic_file_backend("/doc", 1 << 20, files), next_seed(), options,
                     storage::basic_file_backend("/cache", 1 << 20, files));
        return id_of_an_update(doc);
    };
    const crdt::replica_id id = start_and_update();
    REQUIRE(start_and_update() == id);
    {
        storage::basic_file_backend cache("/cache", 1 << 20, files);
        const storage::store_request copy{1, storage::store_request::kind::replace, "replica-id",
                                          cache.read_all().at(0).bytes};
        REQUIRE(cache.perform({&copy, 1}).at(0).ok());
    }
    CHECK(start_and_update() != id);
}

TEST_CASE("a failing cache costs one id, and no start or update (rule D15)") {
    struct unreadable : memory_backend {
        static std::vector<storage::stored_record> read_all() { throw store_failure("gone"); }
    };
    memory_place place;
    memory_place cache;
    document doc(memory_backend{&place}, next_seed(), options, unreadable{{&cache}});
    id_of_an_update(doc);

    doc = open_with_cache(place, cache);
    const crdt::replica_id cached = id_of_an_update(doc);
    cache.fails = true;
    const crdt::replica_id next = id_of_an_update(doc);
    CHECK(next != cached);
    CHECK(id_of_an_update(doc) == next);
    CHECK(open(place).state().clicks.value() == 4);
}

TEST_CASE("an id whose numbers a peer has used up is replaced") {
    memory_place place;
    document doc = open(place);
    const crdt::replica_id id = id_of_an_update(doc);
    app hostile;
    hostile.clicks.increment(id, INT64_MAX);
    doc.merge(hostile);
    CHECK(id_of_an_update(doc) != id);
    CHECK(open(place).state() == doc.state());
}

TEST_CASE("the record of a server that writes for ever stops growing (rule D7)") {
    memory_place place;
    gossip::detail::document_setup setup(next_seed());
    setup.min_log = setup.max_outbox = 4000;
    document server(memory_backend{&place}, setup);
    std::size_t longest = 0;
    for (int i = 0; i < 1000; ++i) {
        put(server, "notice " + std::to_string(i));
        note_map elsewhere = server.state().notes;
        app removal;
        removal.notes = elsewhere.erase({1}, "notice " + std::to_string(i));
        server.answer(server.message(removal));
        longest = std::max(longest, place.records.at("document").size());
    }
    CHECK(longest < 16'000);
    CHECK(place.replaces < 40);
    CHECK(open(place).state() == server.state());
}

TEST_CASE("a record that reaches its backend's limit is compacted before it has doubled") {
    testing::disk disk(1);
    const auto open_on_disk = [&] {
        return document(storage::basic_file_backend("/doc", 200'000, disk.files()), next_seed());
    };
    document doc = open_on_disk();
    gossip::document<app> peer;
    const auto merge_note = [&](const std::string& key, std::size_t size) {
        doc.merge(peer.update({1}, &app::notes, writing(key, std::string(size, 'x'))));
    };
    merge_note("large", 150'000);
    int failures = 0;
    for (int i = 0; i < 30; ++i) {
        try {
            merge_note("overwritten", 5000);
        } catch (const store_failure&) {
            ++failures;
        }
    }
    CHECK(failures <= 4);
    for (int i = 0; i < 30; ++i) {
        doc = open_on_disk();
        CHECK_NOTHROW(merge_note("overwritten", 5000));
    }
}

TEST_CASE("a watch may destroy its document") {
    memory_place place;
    std::optional<document> doc = open(place);
    const auto watch = doc->watch(&app::notes, [&](const auto&) { doc.reset(); });
    put(*doc, "a");
    CHECK(open(place).state().notes.contains("a"));
}

TEST_CASE("an older program keeps the fields of a newer one, also when it compacts (rule D7)") {
    memory_place place;
    gossip::document<app> server({}, options);
    {
        document newer = open(place);
        add_new_mark(newer, "sent");
        sync_with(newer, server);
        add_new_mark(newer, "unsent");
    }
    auto older = open<old_app>(place);
    force_compaction(older, place);
    CHECK(open(place).state().new_marks.size() == 2);

    sync_with(older, server);
    CHECK(server.state().new_marks.contains("unsent"));
    CHECK_FALSE(older.has_unsent());
    gossip::document<old_app> peer;
    for (const std::size_t before = place.replaces; place.replaces == before;)
        older.merge(peer.update({1}, &old_app::notes, writing("merged", std::string(4000, 'x'))));
    CHECK(open(place).state().new_marks.size() == 2);
}

TEST_CASE("sessions and watches move with a document, and fail once it is destroyed") {
    memory_place place;
    gossip::document<app> server;
    server.update({1}, &app::notes, writing("remote", "text"));
    document doc = open(place);
    int calls = 0;
    const auto watch = doc.watch(&app::notes, [&](const auto&) { ++calls; });
    document::session session = doc.sync();
    std::optional<document> moved(std::move(doc));
    while (const auto request = session.request()) session.receive(server.answer(*request));
    CHECK(session.status() == sync_status::done);
    CHECK(calls == 1);

    session = moved->sync();
    const bytes reply = server.answer(*session.request());
    moved.reset();
    CHECK_FALSE(session.receive(reply));
    CHECK(session.status() == sync_status::failed);
}

} // namespace stored_document_test
