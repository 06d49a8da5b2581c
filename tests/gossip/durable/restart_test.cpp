// SPDX-License-Identifier: Apache-2.0
// What a replica makes of its disk when it starts: the table in docs/extras/replica.md#recovery.
#include "../support/members.hpp"
#include "../support/replica_store.hpp"

#include "../../support/disk.hpp"
#include <crdt/or_set.hpp>
#include <gossip/detail/shared/log_file.hpp>
#include <gossip/replica.hpp>
#include <storage/file_backend.hpp>
#include <testing/network.hpp>
#include <wire/error.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace restart_test {

using namespace gossip_test;

namespace {

namespace crdt = joinery::crdt;

using notes = crdt::or_set<std::string>;
using replica = gossip::replica<notes>;
using records = std::vector<gossip::stored_record>;

gossip::identity identity_of(const std::string& name, std::uint64_t start, records stored) {
    gossip::identity who;
    who.name = who.address = name;
    who.seeds = {"anna", "bert", "carl"};
    gossip::random bytes(start * 1000 + static_cast<unsigned char>(name[0]));
    for (auto& each : who.entropy) each = static_cast<std::byte>(bytes.next());
    who.started_ms = 1'700'000'000'000 + start;
    who.stored = std::move(stored);
    return who;
}
std::vector<std::byte> bytes_of_hex(const std::string& hex) {
    std::vector<std::byte> bytes;
    for (std::size_t at = 0; at < hex.size(); at += 2)
        bytes.push_back(static_cast<std::byte>(std::stoi(hex.substr(at, 2), nullptr, 16)));
    return bytes;
}
// The id that it resumes once all members have answered.
crdt::replica_id id_of(const replica& started) { return joinery_stored_id_of(started); }

void write(replica& to, const std::string& text) {
    to.update([&](notes& all, crdt::replica_id self) { return all.add(self, text); });
}

// What a replica has left on its disk that has written three notes.
records left_by(const std::string& name, crdt::replica_id* id = nullptr) {
    simulated_store store;
    gossip::random chance(1);
    replica at(identity_of(name, 1, {}));
    store.sync(at, chance);
    for (const char* each : {"a", "b", "c"}) write(at, each);
    store.sync(at, chance);
    if (id != nullptr) *id = at.self();
    REQUIRE(store.lose("replica-joining")); // as if it had caught up
    records all = store.records();
    REQUIRE(all.size() == 2);
    if (all[0].name != "replica") std::swap(all[0], all[1]); // the log is the second
    return all;
}
std::string why(replica& of) {
    std::string text;
    for (const auto& each : take_events(of))
        if (each.kind == event_kind::new_incarnation) text = each.names.at(0);
    return text;
}

// One run of a replica whose files are on a simulated disk.
struct process {
    joinery::storage::basic_file_backend<testing::disk_files> files;
    replica at;

    process(testing::disk& disk, std::uint64_t start)
        : files("/data", 1 << 20, disk.files()), at(identity_of("anna", start, files.read_all())) {}
    bool stores(const std::string& text) {
        write(at, text);
        bool is_stored = true;
        while (const auto request = at.poll_store()) {
            const auto result = files.perform({&*request, 1}).at(0);
            joinery::storage::tell(at, result);
            is_stored = is_stored && result.ok();
        }
        return is_stored;
    }
};

// A network of replicas, each with a disk that syncs at once.
struct office {
    testing::network<replica> net{1};
    std::vector<simulated_store> stores;
    gossip::random chance{1};

    explicit office(const std::vector<std::string>& names) : stores(names.size()) {
        for (const auto& each : names) net.add(each, replica(identity_of(each, 1, {})));
    }
    void run(std::chrono::milliseconds length) {
        for (auto passed = 0ms; passed < length; passed += 10ms) {
            for (std::size_t i = 0; i < stores.size(); ++i) {
                stores[i].clock_ns += 10'000'000;
                if (net.running(i)) stores[i].sync(net.engine(i), chance);
            }
            net.run_for(10ms);
        }
    }
    bool has(std::size_t node, const std::string& text) {
        return std::as_const(net).engine(node).state().contains(text);
    }
};

} // namespace

TEST_CASE("a replica that finds its files as they were keeps its id on the disk") {
    crdt::replica_id id;
    const records stored = left_by("anna", &id);
    replica again(identity_of("anna", 2, stored));
    CHECK(id_of(again) == id);
    CHECK(again.state().size() == 3);
    CHECK(why(again).empty());
    auto unknown = stored;
    for (auto& each : unknown) each.born = 0;
    CHECK(id_of(replica(identity_of("anna", 2, unknown))) == id); // a disk without births
    replica fresh(identity_of("anna", 2, {}));
    CHECK(why(fresh).empty()); // it is new, and that is no news
}

TEST_CASE("what is wrong with the files is told, and what can be read stays") {
    struct example {
        std::string reason;
        std::function<void(records&)> happened;
        std::size_t left;
    };
    const std::vector<example> all{
        {"a copy", [](records& of) { of[1].born += 1; }, 3},
        {"no snapshot", [](records& of) { of.erase(of.begin()); }, 3},
        {"snapshot is damaged", [](records& of) { of[0].bytes[30] ^= std::byte{1}; }, 3},
        {"snapshot is damaged", [](records& of) { of[0].bytes.resize(10); }, 3},
        {"log is missing", [](records& of) { of.pop_back(); }, 0},
        {"those of bert", [](records& of) { of = left_by("bert"); }, 3},
    };
    for (const example& each : all) {
        CAPTURE(each.reason);
        crdt::replica_id id;
        records stored = left_by("anna", &id);
        each.happened(stored);
        replica again(identity_of("anna", 2, stored));
        CHECK(why(again).find(each.reason) != std::string::npos);
        CHECK(id_of(again) != id);
        CHECK(again.state().size() == each.left);
        // The next start finds all of that in order.
        simulated_store store;
        gossip::random chance(1);
        for (auto& file : stored) store.disk[file.name] = {file.bytes, file.born};
        store.sync(again, chance);
        replica third(identity_of("anna", 3, store.records()));
        CHECK(why(third).empty());
        CHECK(id_of(third) == id_of(again));
        CHECK(third.state().size() == each.left);
        CHECK(store.lose("replica-joining") == (each.left == 0));
        CHECK(store.disk.size() == 2); // the logs of before are gone
    }
}

TEST_CASE("a record that cannot be read stays, and counts once it can be read") {
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
        CAPTURE(seed);
        simulated_store store;
        gossip::random chance(seed);
        for (const auto& file : left_by("anna")) store.disk[file.name] = {file.bytes, file.born};
        for (std::uint64_t start = 2; start < 6; ++start) {
            records found = store.records();
            auto& failing = found[chance.below(found.size())];
            failing = {failing.name, {}, 0, false};
            replica at(identity_of("anna", start, found));
            CHECK(why(at).find(failing.name + " cannot be read") != std::string::npos);
            write(at, "into the snapshot " + std::to_string(start));
            store.sync(at, chance);
            write(at, "into the log " + std::to_string(start));
            store.sync(at, chance);
        }
        replica healed(identity_of("anna", 6, store.records()));
        CHECK(healed.state().size() == 3 + 4 * 2);
        store.sync(healed, chance);
        CHECK(store.disk.size() == 2);
        replica next(identity_of("anna", 7, store.records()));
        CHECK(id_of(next) == id_of(healed));
        CHECK(next.state() == healed.state());
    }
}

TEST_CASE("a log with a torn end keeps what is before it, and a later program's entry is refused") {
    crdt::replica_id id;
    records stored = left_by("anna", &id);
    stored[1].bytes.resize(stored[1].bytes.size() - 3);
    replica torn(identity_of("anna", 2, stored));
    CHECK(id_of(torn) == id);
    CHECK(torn.state().size() == 2);
    stored = left_by("anna");
    gossip::log_file log(gossip::log_file::number_of(stored[1].name));
    REQUIRE(log.read(stored[1].bytes, [](auto, auto) {}));
    log.there = true;
    log.add(static_cast<gossip::log_entry>(9), {}, 1);
    const auto more = log.write(1);
    stored[1].bytes.insert(stored[1].bytes.end(), more.begin(), more.end());
    CHECK_THROWS_AS(replica(identity_of("anna", 2, stored)), joinery::wire::decode_error);
}

TEST_CASE("the files of 0.9 with the withheld updates of three runs open whole") {
    const auto snapshot = bytes_of_hex(
        "4a4e02c21f0f6004616e6e61f6b36c0384cbbca925d6c1005af9f3625924e8852366a08a00366e0100000000"
        "0000dc974ee2f62dc62ca597ae21a5707931");
    const auto log = bytes_of_hex(
        "3501024885ac0f1f0153969fec9a8951fa0100000153969fec9a8951fa010001010572756e2031fca87a500a"
        "0153969fec9a8951fa0122089447aa367edf1b0253969fec9a8951fa25d6c1005af9f362b4bde982d095ffbc"
        "3101e65cd2a54ff148c34601024885ac0f1f0153969fec9a8951fa0101000153969fec9a8951fa0100010205"
        "72756e2032fca87a501b02077053e3fb89742c53969fec9a8951fab4bde982d095ffbc31027cb6a8ebea439c"
        "291b0253969fec9a8951fa25d6c1005af9f362f2aa8b83d095ffbc31029f917ddbbb28f33b4601024885ac0f"
        "1f0153969fec9a8951fa0102000153969fec9a8951fa010001030572756e2033fca87a501b02077053e3fb89"
        "742c53969fec9a8951faf2aa8b83d095ffbc310326d7454441d5ad231b0253969fec9a8951fa1f4539015af9"
        "f362f3ae9785d095ffbc310358da7622ba68cda04601024885ac0f1f0153969fec9a8951fa0103000153969f"
        "ec9a8951fa010001040572756e2034fca87a501b02077053e3fb89742c53969fec9a8951faf3ae9785d095ff"
        "bc31042a8d584847a24b3a");
    office at({"anna", "bert", "carl"});
    at.stores[0].disk = {{"replica", {snapshot, 0}}, {"replica-log-8aa0662385e82459", {log, 0}}};
    at.net.restart(0, replica(identity_of("anna", 5, at.stores[0].records())));
    at.run(5s);
    write(at.net.engine(0), "run 5");
    at.run(1s);
    for (int run = 1; run <= 5; ++run) CHECK(at.has(2, "run " + std::to_string(run)));
    CHECK(at.net.engine(0).self().value == 18037349281083397715U);
    CHECK(why(at.net.engine(0)).empty());
}

TEST_CASE("a change that the delta lacks is on the disk, and in the feed") {
    simulated_store store;
    gossip::random chance(1);
    const auto who = identity_of("anna", 1, {});
    auto settings = gossip::config_of(who);
    settings.feed_bytes = 1000;
    replica at(who, settings);
    store.sync(at, chance);
    gossip::feed_cursor cursor;
    at.changes_since(cursor);
    bool throws = false;
    const auto forget = [&](notes& all, crdt::replica_id self) {
        all.add(self, "forgotten");
        return throws ? throw std::runtime_error("afterwards") : notes{};
    };
    SUBCASE("the function returns too little") { at.update(forget); }
    SUBCASE("it throws") {
        throws = true;
        CHECK_THROWS_AS(at.update(forget), std::runtime_error);
    }
    store.sync(at, chance);
    CHECK(replica(identity_of("anna", 2, store.records())).state().contains("forgotten"));
    const auto news = at.changes_since(cursor);
    CHECK((!news.lost && news.delta.contains("forgotten")));
}

TEST_CASE("a disk that is full is told of once, and so is its end") {
    simulated_store store;
    gossip::random chance(1);
    replica at(identity_of("anna", 1, {}));
    store.sync(at, chance);
    store.full = true;
    gossip::time_point now{1h};
    for (int each = 0; each < 20; ++each) {
        write(at, std::to_string(each));
        at.tick(now += 1s);
        store.sync(at, chance);
    }
    auto told = take_events(at);
    CHECK(count_of(told, event_kind::store_full) == 1);
    CHECK(count_of(told, event_kind::store_ready) == 0);
    CHECK(count_of(told, event_kind::new_incarnation) == 0);
    store.full = false;
    for (int each = 0; each < 3; ++each) {
        at.tick(now += 1s);
        store.sync(at, chance);
    }
    told = take_events(at);
    CHECK(count_of(told, event_kind::store_full) == 0);
    CHECK(count_of(told, event_kind::store_ready) == 1);
    CHECK(replica(identity_of("anna", 2, store.records())).state().size() == 20);
}

TEST_CASE("a long log is replaced by a snapshot, which has all that was received too") {
    office at({"anna", "bert"});
    at.run(3s);
    const auto log_of = [&](std::size_t node) {
        std::string name;
        for (const auto& [each, file] : at.stores[node].disk)
            if (each.starts_with("replica-log-")) name = each;
        return name;
    };
    const std::string first = log_of(0), other = log_of(1);
    const auto fill = [&](int kilobytes) {
        for (int each = 0; each < kilobytes; ++each) {
            write(at.net.engine(0), std::string(1000, 'x') + std::to_string(each));
            at.run(10ms);
        }
        at.run(2s);
    };
    fill(50);
    CHECK(log_of(0) == first);
    CHECK(log_of(1) == other);
    CHECK(at.stores[1].disk.at("replica").bytes.size() < 1000);
    fill(20); // beyond 64 KiB
    CHECK(log_of(0) != first);
    CHECK(log_of(1) != other);
    for (const std::size_t node : {0U, 1U}) {
        CHECK(at.stores[node].disk.size() == 4); // with replica-members and replica-joining
        CHECK(at.stores[node].disk.at("replica").bytes.size() > 50'000);
    }
    const auto now_it_is = log_of(0);
    fill(40); // as long as the last snapshot first
    CHECK(log_of(0) == now_it_is);
}

TEST_CASE("who leaves saves what it has received") {
    office at({"anna", "bert"});
    at.run(3s);
    write(at.net.engine(0), "milk");
    at.run(1s);
    REQUIRE(at.has(1, "milk"));
    const auto start = [&](std::size_t node, const std::string& name) {
        return replica(identity_of(name, 2, at.stores[node].records()));
    };
    at.net.engine(1).leave();
    at.run(1s);
    at.stores[1].lose("replica-log-"); // the snapshot has it
    CHECK(start(1, "bert").state().contains("milk"));
}

TEST_CASE("what a replica writes alone over restarts arrives, and it resumes its id") {
    office at({"anna", "bert", "carl"});
    at.run(3s);
    at.net.stop(1);
    at.net.stop(2);
    const auto id = std::as_const(at.net).engine(0).self();
    for (std::uint64_t life = 2; life < 5; ++life) {
        at.net.restart(0, replica(identity_of("anna", life, at.stores[0].records())));
        write(at.net.engine(0), "note " + std::to_string(life));
        at.run(3s);
    }
    at.net.restart(1, replica(identity_of("bert", 9, at.stores[1].records())));
    at.run(5s);
    for (const char* each : {"note 2", "note 3", "note 4"}) CHECK(at.has(1, each));
    CHECK(std::as_const(at.net).engine(0).self() != id); // carl may know more
    at.net.restart(2, replica(identity_of("carl", 9, at.stores[2].records())));
    at.run(5s);
    CHECK(std::as_const(at.net).engine(0).self() == id);
    CHECK(count_of(take_events(at.net.engine(0)), event_kind::new_incarnation) == 0);
}

TEST_CASE("a disk that was set back shows when others know more, and nothing written is lost") {
    office at({"anna", "bert"});
    at.run(3s);
    write(at.net.engine(0), "before");
    at.run(1s);
    const auto old = at.stores[0];
    for (const char* each : {"x", "y"}) write(at.net.engine(0), each);
    at.run(1s);
    const auto id = std::as_const(at.net).engine(0).self();
    at.stores[0] = old;
    at.net.restart(0, replica(identity_of("anna", 2, old.records())));
    write(at.net.engine(0), "since the start");
    at.run(5s);
    const auto told = take_events(at.net.engine(0));
    REQUIRE(count_of(told, event_kind::new_incarnation) == 1);
    for (const auto& each : told)
        if (each.kind == event_kind::new_incarnation) {
            CHECK(each.amount == 3);
            CHECK(each.names.at(0) == "others know 3 updates, the disk had 1");
        }
    CHECK(std::as_const(at.net).engine(0).self() != id);
    for (const std::size_t node : {0U, 1U}) {
        CHECK(std::as_const(at.net).engine(node).state().size() == 4);
        CHECK(at.has(node, "since the start"));
    }
    CHECK(at.net.engine(0).members().size() == 1);
}

TEST_CASE("without a number of processes a majority is one of all that were ever met") {
    office at({"anna", "bert", "carl"});
    at.run(3s);
    CHECK(std::as_const(at.net).engine(0).members().size() == 2);
    const auto ticket = at.net.engine(0).update(
        [](notes& all, crdt::replica_id self) { return all.add(self, "milk"); });
    const auto by_majority = [&](gossip::ticket of) {
        at.run(100ms);
        at.net.engine(0).acknowledged(of, gossip::by::majority); // others are asked from now on
        at.run(2s);
        return at.net.engine(0).acknowledged(of, gossip::by::majority);
    };
    CHECK(by_majority(ticket));
    at.net.stop(1);
    at.net.stop(2);
    at.run(60s); // they are dead, and count all the same
    const auto alone = at.net.engine(0).update(
        [](notes& all, crdt::replica_id self) { return all.add(self, "bread"); });
    CHECK(!by_majority(alone));
    CHECK(at.net.engine(0).acknowledged(alone, gossip::by::here));
}

TEST_CASE("a log with any changed byte gives a new id, and is never erased") {
    crdt::replica_id id;
    const records whole = left_by("anna", &id);
    for (std::size_t at = 0; at < whole[1].bytes.size(); at += 7) {
        CAPTURE(at);
        simulated_store store;
        gossip::random chance(1);
        for (const auto& file : whole) store.disk[file.name] = {file.bytes, file.born};
        store.disk.at(whole[1].name).bytes[at] ^= std::byte{0x40};
        replica again(identity_of("anna", 2, store.records()));
        REQUIRE(why(again).starts_with(whole[1].name + " is damaged at byte"));
        CHECK(id_of(again) != id);
        write(again, "d");
        store.sync(again, chance);
        replica third(identity_of("anna", 3, store.records()));
        store.sync(third, chance);
        CHECK(id_of(third) == id_of(again));
        CHECK(third.state() == again.state());
        CHECK(store.disk.contains(whole[1].name));
        CHECK(count_of(take_events(third), event_kind::store_damaged) == 1);
    }
}

TEST_CASE("A stored update survives a power failure after an earlier run has failed to sync") {
    for (std::uint64_t seed = 0; seed < 70; ++seed) {
        CAPTURE(seed);
        testing::disk disk(seed);
        {
            process first(disk, 1);
            REQUIRE(first.stores("before"));
            disk.faults.sync_errors = 1000;
            disk.stop_after(1 + seed % 7);
            REQUIRE_FALSE(first.stores("in doubt"));
        }
        disk.faults = {};
        disk.kill(1);
        REQUIRE(process(disk, 2).stores("after"));
        disk.cut_power();
        const process last(disk, 3);
        CHECK(last.at.state().contains("before"));
        CHECK(last.at.state().contains("after"));
    }
}

} // namespace restart_test
