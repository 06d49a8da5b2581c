// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/eventually.hpp"
#include "../support/scratch.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/struct.hpp>
#include <extras/shared_replica.hpp>
#include <gossip/presence.hpp>
#include <gossip/text_at.hpp>
#include <storage/file_backend.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace shared_replica_test {
namespace {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using gossip::by;
using namespace std::chrono_literals;
using extras_test::eventually;

struct uploads {
    BOOST_HANA_DEFINE_STRUCT(uploads, (crdt::g_counter, total));
    int here = 0;
    static constexpr bool has_local_members = true;
    bool operator==(const uploads& other) const { return total == other.total; }
};
struct service {
    BOOST_HANA_DEFINE_STRUCT(service, (crdt::g_counter, hits),
                             (crdt::lww_register<std::uint64_t>, latest),
                             (crdt::lww_map<int, int>, counts),
                             (crdt::lww_register<std::string>, motto), (uploads, files),
                             (crdt::text, draft));
    bool operator==(const service&) const = default;
};
using shared_replica = extras::shared_replica<service>;
using change = std::function<service(service&, crdt::replica_id)>; // one instantiation for all

constexpr auto ample = 60s;

extras::update_handle hit(shared_replica& shared, std::uint64_t times = 1) {
    return shared.update(&service::hits, [times](crdt::g_counter& hits, crdt::replica_id me) {
        return hits.increment(me, times);
    });
}
std::uint64_t hits_in(const service& s) { return static_cast<std::uint64_t>(s.hits.value()); }
void bump(shared_replica& shared, int key) {
    shared.update(&service::counts, [&](auto& counts, crdt::replica_id me) {
        const int* old = counts.find(key);
        return counts.put(me, shared.next_stamp(), key, old == nullptr ? 1 : *old + 1);
    });
}
void in_threads(int count, const std::function<void()>& f) {
    std::vector<std::future<void>> all(static_cast<std::size_t>(count));
    for (auto& each : all) each = std::async(std::launch::async, f);
    for (auto& each : all) each.get();
}

/// Folders on a real disk that can be stalled or broken, and the log of the processes on it.
struct machine {
    struct disk {
        storage::file_backend files;
        machine* of;
        std::vector<storage::stored_record> read_all() { return files.read_all(); }
        std::vector<storage::store_result> perform(std::span<const storage::store_request> writes) {
            eventually([&] { return !of->is_stalled; });
            if (of->is_broken) throw storage::store_failure("no space left");
            if (of->is_fenced) throw storage::store_fenced("another has the name");
            ++of->batches;
            return files.perform(writes);
        }
    };

    extras::host_settings settings(const std::string& name, std::size_t expect = 1) const {
        extras::host_settings made;
        made.name = name;
        made.listen = "127.0.0.1:0";
        made.data = place.path();
        made.expect = expect;
        made.linger = 0ms;
        return made;
    }
    extras::host_settings beside(const shared_replica& seed, const std::string& name) const {
        auto made = settings(name, 2);
        made.seeds = {seed.address()};
        return made;
    }
    extras::host_parts parts() {
        extras::host_parts made;
        made.backend = disk{storage::file_backend(place.path() / "watched"), this};
        made.logger = [this](const extras::log_record& line) {
            const std::lock_guard held(guard);
            log += std::string(line.message) + "\n";
        };
        return made;
    }
    bool has_logged(const std::string& text) {
        const std::lock_guard held(guard);
        return log.find(text) != std::string::npos;
    }

    extras_test::scratch place;
    std::atomic<bool> is_stalled = false;
    std::atomic<bool> is_broken = false;
    std::atomic<bool> is_fenced = false;
    std::atomic<int> batches = 0;
    std::mutex guard;
    std::string log;
};

TEST_CASE_FIXTURE(machine, "updates on a copy count beside readers, and lost stamps are logged") {
    shared_replica shared(settings("anna"), parts());
    in_threads(4, [&] {
        for (int each = 0; each < 50; ++each) {
            shared.update(&service::hits, [](auto hits, auto me) { return hits.increment(me); });
            shared.read(hits_in);
        }
    });
    REQUIRE(shared.read(hits_in) == 200);
    bump(shared, 1);
    shared.update(&service::counts, [&](auto& counts, auto me) {
        return counts.put(me, shared.next_stamp() >> 16U, 1, 0);
    });
    CHECK(eventually([&] { return has_logged("take stamps from next_stamp()"); }));
}

TEST_CASE_FIXTURE(machine, "a write takes effect although another has come after its stamp") {
    shared_replica shared(settings("anna"));
    const auto stamp = shared.next_stamp();
    bump(shared, 1);
    shared.update(change([&](service& state, crdt::replica_id me) {
        service delta;
        delta.counts = state.counts.put(me, stamp, 1, 7);
        return delta;
    }));
    CHECK(shared.read([](const service& state) { return *state.counts.find(1); }) == 7);
}

TEST_CASE_FIXTURE(machine, "a merged delta waits for the disk, also if the state had it already") {
    shared_replica shared(settings("anna"), parts());
    service device;
    device.hits.increment({7}, 5);
    REQUIRE(shared.merge_local(device).wait(by::here, ample));
    is_stalled = true;
    const auto again = shared.merge_local(device);
    CHECK_FALSE(again.wait(by::here, 20ms));
    is_stalled = false;
    CHECK(again.wait(by::here, ample));
    CHECK(shared.read(hits_in) == 5);
}

TEST_CASE("undoing an oversized update keeps the local members of the state") {
    gossip::identity who;
    who.name = "anna";
    who.expect = 3;
    gossip::config small = gossip::config_of(who);
    small.max_blob = 4000;
    gossip::replica<service> replica(who, small);
    const auto upload = [&](std::size_t bytes) {
        replica.update([&](service& state, crdt::replica_id me) {
            service delta;
            ++state.files.here;
            delta.files.total = state.files.total.increment(me);
            delta.motto = state.motto.assign(me, bytes, std::string(bytes, 'x'));
            return delta;
        });
    };
    upload(10);
    CHECK_THROWS_AS(upload(5000), gossip::value_too_large);
    CHECK(replica.state().files.total.value() == 1);
    CHECK(replica.state().files.here == 2);
}

constexpr const char* hand_over_warning = "stops before another member has confirmed";

TEST_CASE_FIXTURE(machine, "a replica that stops first gives a peer all of its state") {
    shared_replica anna(settings("anna", 2));
    {
        shared_replica bert(beside(anna, "bert"), parts());
        REQUIRE(hit(bert).wait(by::another, ample));
        bert.update(change([](service& state, crdt::replica_id me) {
            service delta; // too large for a goodbye to push it
            delta.motto = state.motto.assign(me, 1, std::string(500'000, 'x'));
            return delta;
        }));
    }
    CHECK(anna.read([](const service& state) { return state.motto.value() != nullptr; }));
    CHECK(has_logged("anna has all of its state"));
    CHECK_FALSE(has_logged(hand_over_warning));
}

TEST_CASE_FIXTURE(machine, "a replica warns if no peer takes its state in time") {
    shared_replica anna(settings("anna", 2));
    auto hasty = beside(anna, "bert");
    hasty.farewell = 400ms;
    std::optional<shared_replica> bert(std::in_place, hasty, parts());
    REQUIRE(hit(*bert).wait(by::another, ample));
    anna.read([&](const service&) { // a reader keeps the peer from receiving
        std::thread([&] {
            hit(*bert);
            bert.reset();
        }).join();
    });
    CHECK(has_logged(hand_over_warning));
    CHECK_FALSE(has_logged("left before anybody had"));
}

TEST_CASE_FIXTURE(machine, "a replica without peers stops at once, and warns if it expects some") {
    for (const std::size_t expect : {1U, 2U}) {
        auto patient = settings("anna", expect);
        patient.farewell = 2 * ample;
        const auto began = std::chrono::steady_clock::now();
        shared_replica(patient, parts()).stop();
        CHECK(std::chrono::steady_clock::now() - began < ample / 2);
        CHECK(has_logged(hand_over_warning) == (expect == 2));
    }
}

TEST_CASE_FIXTURE(machine, "replicas that all stop do not wait for each other") {
    auto first = settings("anna", 2);
    first.farewell = 2 * ample;
    std::optional<shared_replica> anna(std::in_place, first, parts());
    auto second = beside(*anna, "bert");
    second.farewell = first.farewell;
    std::optional<shared_replica> bert(std::in_place, second);
    REQUIRE(hit(*anna).wait(by::another, ample));
    const auto began = std::chrono::steady_clock::now();
    anna->stop();
    bert.reset();
    anna.reset();
    CHECK(std::chrono::steady_clock::now() - began < ample / 2);
    CHECK_FALSE(has_logged(hand_over_warning));
}

TEST_CASE_FIXTURE(machine, "a clean stop leaves no log that looks truncated") {
    {
        shared_replica anna(settings("anna"));
        REQUIRE(hit(anna).wait(by::here, ample));
    }
    for (const auto& record : storage::file_backend(place.path() / "anna").read_all())
        CHECK_MESSAGE(!record.bytes.empty(), record.name);
    CHECK(shared_replica(settings("anna")).read(hits_in) == 1);
}

TEST_CASE_FIXTURE(machine, "a stamp in the future refuses writes over it, and holds up no others") {
    shared_replica anna(settings("anna", 2));
    shared_replica bert(beside(anna, "bert"));
    REQUIRE(bert.wait_until_caught_up(ample)); // until then it would accept the stamp
    REQUIRE(hit(anna).wait(by::majority_stored, ample));
    const auto assign = [&](std::uint64_t ahead_ms, bool counts = false) {
        return anna.update(change([&](service& state, crdt::replica_id me) {
            service delta;
            delta.latest = state.latest.assign(me, anna.next_stamp() + (ahead_ms << 16U), 1);
            if (counts) delta.hits = state.hits.increment(me);
            return delta;
        }));
    };
    const auto early = assign(3'600'000);
    REQUIRE_THROWS_AS(assign(0), extras::update_refused);
    REQUIRE_THROWS_AS(assign(0, true), gossip::write_overruled); // a retry would count twice
    auto waiter =
        std::async(std::launch::async, [&] { return early.wait(by::majority, 2 * ample); });
    CHECK(eventually([&] { return bert.statistics().refused_clock > 0; }));
    CHECK(hit(anna).wait(by::majority, ample));
    anna.stop();
    CHECK(!waiter.get());
}

TEST_CASE_FIXTURE(machine, "an oversized update is undone while other threads read and write") {
    const auto small = [](gossip::config& its) { its.max_blob = 50'000; };
    for (const bool is_folder : {true, false}) {
        shared_replica anna(settings("anna", 2), is_folder ? extras::host_parts{} : parts(),
                            {.configure = small});
        const auto assign = [&](std::size_t size) {
            return anna.update(change([&](service& state, crdt::replica_id me) {
                service delta;
                delta.motto = state.motto.assign(me, anna.next_stamp(), std::string(size, 'x'));
                delta.hits = state.hits.increment(me);
                return delta;
            }));
        };
        in_threads(3, [&] {
            for (int n = 0; n < 20; ++n) {
                const auto kept = assign(40'000);
                CHECK_THROWS_AS(assign(60'000), gossip::value_too_large);
                CHECK(anna.read(hits_in) > 0);
                CHECK(kept.wait(by::here, ample));
            }
        });
        CHECK(anna.read(hits_in) == 60);
    }
}

TEST_CASE_FIXTURE(machine, "a dead voter can be removed while another thread reads") {
    const auto quick = [](gossip::config& its) { its.interval = 50ms; };
    shared_replica anna(settings("anna", 0), {}, {.configure = quick});
    shared_replica bert(beside(anna, "bert"), parts());
    REQUIRE(hit(bert).wait(by::majority_stored, ample));
    CHECK_FALSE(anna.remove("nobody"));
    is_fenced = true; // its loop ends without a goodbye
    const auto update = hit(anna);
    CHECK_FALSE(update.wait(by::majority_stored, 50ms));
    REQUIRE(eventually([&] { return anna.absent_voters() == std::vector<std::string>{"bert"}; }));
    auto hits = std::async(std::launch::async, [&] { return anna.read(hits_in); });
    CHECK(eventually([&] { return anna.remove("bert"); }));
    CHECK(update.wait(by::majority_stored, ample));
    CHECK(hits.get() == 2);
}

TEST_CASE_FIXTURE(machine, "threads update, read their own writes and wait for peers") {
    shared_replica anna(settings("anna", 2));
    shared_replica bert(beside(anna, "bert"));
    REQUIRE(bert.wait_until_caught_up(ample));
    in_threads(4, [&] {
        for (const by whom : {by::here, by::another, by::majority, by::majority_stored})
            for (int n = 0; n < 5; ++n) {
                const auto before = anna.read(hits_in);
                const auto update = hit(anna);
                CHECK(anna.read(hits_in) > before);
                CHECK(update.wait(whom, ample));
                CHECK(update.acknowledged(whom));
                CHECK(update.acknowledged(by::here));
            }
    });
    CHECK(bert.read(hits_in) == 80);
    CHECK(anna.statistics().updates == 80);
    REQUIRE(anna.members().size() == 1);
    CHECK(anna.members().front().name == "bert");

    const auto polled = hit(bert);
    CHECK(eventually([&] { return polled.acknowledged(by::majority_stored); }));
}

TEST_CASE_FIXTURE(machine, "an update wakes the loop, and does not wait for its timer") {
    extras::shared_replica_options options;
    options.configure = [](gossip::config& config) { config.interval = 10s; };
    shared_replica shared(settings("anna"), parts(), options);
    REQUIRE(hit(shared).wait(by::here, ample));
    // The loop's timer needs a fifth of a second each time, however fast the machine is.
    auto fastest = std::chrono::steady_clock::duration::max();
    for (int n = 0; n < 200 && fastest > 100ms; ++n) {
        std::this_thread::sleep_for(5ms);
        const auto begin = std::chrono::steady_clock::now();
        REQUIRE(hit(shared).wait(by::here, ample));
        if (n > 2) fastest = (std::min)(fastest, std::chrono::steady_clock::now() - begin);
    }
    CHECK(fastest <= 100ms);
}

TEST_CASE_FIXTURE(machine, "while the disk stalls, reads go on and updates gather for one sync") {
    shared_replica shared(settings("anna"), parts());
    REQUIRE(hit(shared).wait(by::here, ample));
    is_stalled = true;
    const int before = batches;
    in_threads(4, [&] {
        for (int n = 0; n < 64; ++n) CHECK(!hit(shared).acknowledged(by::here));
    });
    CHECK(shared.read(hits_in) == 257);
    const auto idle = hit(shared, 0); // stands for the updates before it
    CHECK(!idle.wait(by::here, 10ms));
    is_stalled = false;
    CHECK(idle.wait(by::here, std::chrono::seconds::max()));
    CHECK(batches - before <= 8);
}

TEST_CASE_FIXTURE(machine, "updates that outrun a broken disk are refused until it works again") {
    shared_replica shared(settings("anna"), parts(), {.max_unstored = 3, .update_timeout = 20ms});
    REQUIRE(hit(shared).wait(by::here, ample));
    is_broken = true;
    hit(shared);
    hit(shared);
    const auto last = hit(shared);
    CHECK_THROWS_AS(hit(shared), extras::update_refused);
    CHECK(shared.read(hits_in) == 4);
    is_broken = false;
    CHECK(last.wait(by::here, ample));
    CHECK(hit(shared).wait(by::here, ample));
}

TEST_CASE_FIXTURE(machine, "an update that changes nothing waits for one whose function threw") {
    shared_replica shared(settings("anna"), parts());
    REQUIRE(hit(shared).wait(by::here, ample));
    is_stalled = true;
    const change throws = [](service& s, crdt::replica_id me) -> service {
        s.hits.increment(me);
        throw std::runtime_error("after the change");
    };
    CHECK_THROWS_AS(shared.update(throws), std::runtime_error);
    REQUIRE(shared.read(hits_in) == 2);
    const auto again = hit(shared, 0);
    CHECK(!again.acknowledged(by::here));
    is_stalled = false;
    CHECK(again.wait(by::here, ample));
}

TEST_CASE_FIXTURE(machine, "updates that outrun a slow disk wait for it") {
    shared_replica shared(settings("anna"), parts(), {.max_unstored = 2, .update_timeout = ample});
    in_threads(4, [&] {
        for (int n = 0; n < 5; ++n) hit(shared);
    });
    CHECK(shared.read(hits_in) == 20);
    CHECK(batches >= 9);
}

TEST_CASE_FIXTURE(machine, "readers that overlap all the time keep no writer out") {
    shared_replica shared(settings("anna"));
    std::atomic<int> threads = 0;
    in_threads(5, [&] {
        if (threads++ == 0) {
            for (int n = 0; n < 20; ++n) CHECK(hit(shared).wait(by::here, ample));
            return;
        }
        const auto slowly = [](const service& s) {
            const auto first = hits_in(s);
            std::this_thread::sleep_for(1ms);
            return first == hits_in(s) ? first : 1000;
        };
        const auto deadline = std::chrono::steady_clock::now() + ample;
        std::uint64_t seen = 0;
        while (seen < 20 && std::chrono::steady_clock::now() < deadline) seen = shared.read(slowly);
        CHECK(seen == 20);
    });
}

TEST_CASE_FIXTURE(machine, "under the lock, stamps and reads work and what would deadlock throws") {
    shared_replica shared(settings("anna"));
    const auto assign = [&](std::uint64_t value) {
        shared.update(change([&](service& s, crdt::replica_id me) {
            CHECK(shared.read(hits_in) == 0);
            CHECK_THROWS_AS(hit(shared), std::logic_error);
            return service{{}, s.latest.assign(me, shared.next_stamp(), value), {}, {}, {}, {}};
        }));
    };
    for (std::uint64_t value = 9; value > 0; --value) assign(value);
    CHECK(shared.read([](const service& s) { return *s.latest.value(); }) == 1);

    const auto update = hit(shared);
    shared.read([&](const service&) {
        CHECK(shared.read(hits_in) == 1);
        CHECK_THROWS_AS(hit(shared), std::logic_error);
        CHECK_THROWS_AS(shared.members(), std::logic_error);
        CHECK_THROWS_AS(update.wait(by::majority, 1s), std::logic_error);
    });
    const change throws = [](service&, crdt::replica_id) -> service { throw std::range_error(""); };
    CHECK_THROWS_AS(shared.update(throws), std::range_error);
    CHECK(hit(shared).wait(by::here, ample));
}

TEST_CASE_FIXTURE(machine, "on_change gets each delta in order, and may read, update and throw") {
    std::vector<std::uint64_t> seen;
    service joined;
    {
        shared_replica anna(settings("anna", 3), parts());
        shared_replica bert(beside(anna, "bert"));
        anna.on_change([&](const service& delta) {
            CHECK(anna.read([&](const service& s) { return crdt::leq(delta, s); }));
            crdt::merge(joined, delta);
            seen.push_back(hits_in(joined));
            if (seen.back() == 150) CHECK(hit(anna).wait(by::here, ample));
            if (seen.back() == 7) throw std::runtime_error("seven");
        });
        for (int n = 0; n < 50; ++n) hit(anna);
        hit(bert, 100);
        CHECK(eventually([&] { return bert.read(hits_in) == 151; }));
    }
    REQUIRE(seen.size() == 52);
    for (std::size_t n = 0; n < 50; ++n) CHECK(seen[n] == n + 1);
    CHECK(seen.back() == 151);
    CHECK(has_logged("on_change_failed: seven"));
}

TEST_CASE_FIXTURE(machine, "a callback that lags stops nobody, and then gets the whole state") {
    std::atomic<bool> may_go = false;
    std::atomic<int> calls = 0;
    std::atomic<std::uint64_t> slow = 0;
    std::atomic<std::uint64_t> quick = 0;
    shared_replica shared(settings("anna"), {}, {.max_backlog = 1000});
    shared.on_change([&](const service& delta) {
        ++calls;
        eventually([&] { return may_go.load(); });
        slow = hits_in(delta);
    });
    shared.on_change([&](const service& delta) { quick = hits_in(delta); });
    hit(shared);
    REQUIRE(eventually([&] { return calls == 1; }));
    for (int n = 0; n < 98; ++n) hit(shared);
    CHECK(hit(shared).wait(by::here, ample));
    CHECK(eventually([&] { return quick == 100; }));
    may_go = true;
    CHECK(eventually([&] { return slow == 100; }));
    CHECK(calls == 2);
}

TEST_CASE_FIXTURE(machine, "watches that begin and end among writers miss and repeat nothing") {
    shared_replica anna(settings("anna", 2));
    shared_replica bert(beside(anna, "bert"));
    std::atomic<int> wrong = 0;
    std::atomic<int> remote = 0;
    const auto at_bert = bert.watch(&service::counts, [&](const auto& made) {
        if (remote.exchange(*made.after) != made.before.value_or(0)) ++wrong;
    });
    in_threads(4, [&] {
        for (int round = 0; round < 5; ++round) {
            std::atomic<int> last = 0;
            const auto follow = [&](const auto& made) {
                if (last != made.before.value_or(0) || (last != 0 && made.after != last + 1))
                    ++wrong;
                last = *made.after;
            };
            const auto watch = anna.watch(&service::counts, follow, {.initial = true});
            for (int n = 0; n < 10; ++n) bump(anna, 1);
            const int now = anna.read([](const service& s) { return *s.counts.find(1); });
            if (!eventually([&] { return last >= now; })) ++wrong;
        }
    });
    CHECK(eventually([&] { return remote == 200; }));
    CHECK(wrong == 0);
}

TEST_CASE_FIXTURE(machine,
                  "watches of a text follow threads that type into it, here and at a peer") {
    struct editor {
        std::string buffer;
        std::atomic<std::size_t> local_letters = 0;
        std::atomic<std::size_t> letters = 0;

        void operator()(const gossip::text_change& edit) {
            for (const crdt::splice& s : edit.splices)
                buffer.replace(s.offset, s.erased, s.inserted);
            if (edit.is_local) local_letters += buffer.size() - letters;
            letters = buffer.size();
        }
    };
    shared_replica anna(settings("anna", 2));
    shared_replica bert(beside(anna, "bert"));
    REQUIRE(anna.wait_until_caught_up(ample));
    const auto draft = gossip::text_at<crdt::bytes>(&service::draft);
    editor at_anna, at_bert;
    const std::array watches{anna.watch(draft, std::ref(at_anna)),
                             bert.watch(draft, std::ref(at_bert))};
    const change type = [](service& all, crdt::replica_id me) {
        service delta;
        delta.draft =
            all.draft.insert(me, all.draft.size() / 2, std::to_string(all.draft.size() % 10));
        return delta;
    };
    in_threads(4, [&] {
        for (int n = 0; n < 50; ++n) anna.update(type);
    });
    REQUIRE(eventually([&] { return at_anna.letters == 200 && at_bert.letters == 200; }));
    CHECK(at_anna.buffer == anna.read([](const service& s) { return s.draft.value(); }));
    CHECK(at_bert.buffer == at_anna.buffer);
    CHECK(at_anna.local_letters == 200);
    CHECK(at_bert.local_letters == 0);
}

TEST_CASE_FIXTURE(machine, "threads put and read presence, and a watch hears the owner leave") {
    using online = gossip::presence<int, int>;
    const std::identity field;
    extras::shared_replica<online> anna(settings("anna", 2));
    auto second = settings("bert", 2);
    second.seeds = {anna.address()};
    std::optional<extras::shared_replica<online>> bert(std::in_place, second);
    std::atomic<int> heard = 0;
    const auto watch = anna.watch(field, [&](const online::change& made) {
        heard += (made.after ? 1 : 0) - (made.before ? 1 : 0);
    });
    std::atomic<int> keys = 0;
    std::atomic<int> wrong = 0;
    in_threads(4, [&] {
        for (int n = 0; n < 10; ++n) {
            const int key = ++keys;
            const auto brief = anna.watch(field, [](const online::change&) {}, {.initial = true});
            bert->put(field, key, n);
            if (!bert->present(field, [&](const auto& view) { return view.contains(key); }))
                ++wrong;
            anna.present(field, [](const auto& view) { return view.list_of("bert"); });
            if (n == 0) bert->erase(field, key);
        }
    });
    CHECK(wrong == 0);
    CHECK(eventually([&] { return heard == 36; }));
    bert.reset();
    CHECK(eventually([&] { return heard == 0; }));
}

TEST_CASE_FIXTURE(machine, "a watch that lags blocks no update, resyncs, and drains at the end") {
    std::atomic<bool> is_held = false;
    std::vector<int> seen;
    gossip::watch_handle watch;
    {
        shared_replica shared(settings("anna"));
        const auto note = [&](const auto& made) {
            seen.push_back(*made.after);
            is_held = !made.before;
            eventually([&] { return !is_held; });
        };
        watch = shared.watch(&service::counts, note,
                             {.max_backlog = 200, .on_resync = [&] { seen.push_back(0); }});
        bump(shared, 1);
        REQUIRE(eventually([&] { return is_held.load(); }));
        for (int n = 0; n < 99; ++n) bump(shared, 1);
        is_held = false;
    }
    CHECK(seen == std::vector{1, 0, 100});
    CHECK_FALSE(watch.is_active());
}

TEST_CASE_FIXTURE(machine, "a watch may throw, update and cancel; cancelling waits for its call") {
    shared_replica shared(settings("anna"), parts());
    auto captured = std::make_shared<int>();
    std::atomic<int> last = 0;
    gossip::watch_handle watch;
    watch = shared.watch(&service::counts, [&, captured](const auto& made) {
        bump(shared, 1);
        if (made.after == 3) watch = {};
        last = *made.after;
        throw std::runtime_error("again");
    });
    bump(shared, 1);
    REQUIRE(eventually([&] { return captured.use_count() == 1; }));
    CHECK(last == 3);
    CHECK(has_logged("watch_failed: again"));

    const auto slow = [&](const auto&) {
        last = -1;
        std::this_thread::sleep_for(50ms);
        hit(shared);
        last = -2;
    };
    watch = shared.watch(&service::counts, slow, {.initial = true});
    REQUIRE(eventually([&] { return last < 0; }));
    shared.read([&](const service&) { watch.cancel(); }); // waiting here would deadlock
    watch.cancel();
    CHECK(last == -2);
}

TEST_CASE_FIXTURE(machine, "destruction stores, leaves and ends the waits; handles outlive it") {
    shared_replica anna(settings("anna", 3));
    auto lonely = beside(anna, "bert");
    lonely.expect = 5;
    std::optional<shared_replica> bert(std::in_place, lonely);
    REQUIRE(hit(*bert).wait(by::another, ample));
    const auto last = hit(*bert);
    auto waiter = std::async(std::launch::async, [&] { return last.wait(by::majority, 1h); });
    bert.reset();
    CHECK(!waiter.get());
    CHECK(last.wait(by::here, 0s));
    CHECK(!last.wait(by::majority, 1h));
    CHECK(extras::update_handle().wait(by::majority, 0s));
    CHECK(eventually([&] { return anna.members().at(0).status == gossip::member_status::left; }));

    shared_replica again(settings("bert", 3));
    CHECK(again.read(hits_in) == 2);
    CHECK(!again.wait_until_caught_up(10ms));
}

TEST_CASE_FIXTURE(machine, "after SIGTERM the replica serves until the program stops it") {
    const std::string data = place.path().string();
    const std::array argv{"service", "--listen", "127.0.0.1:0", "--data", data.c_str()};
    shared_replica shared(static_cast<int>(argv.size()), argv.data());
    CHECK(shared.wait_for_signal(1ms) == 0);
    REQUIRE(std::raise(SIGTERM) == 0);
    CHECK(shared.wait_for_signal() == SIGTERM);
    CHECK(hit(shared).wait(by::here, ample));
    shared.stop();
    CHECK(eventually([&] {
        try {
            hit(shared, 0);
            return false;
        } catch (const extras::update_refused&) {
            return true;
        }
    }));
    CHECK(shared.read(hits_in) == 1);
}

TEST_CASE_FIXTURE(machine, "SIGTERM ends the wait for peers that never come") {
    const std::string data = place.path().string();
    const std::array argv{"service",  "--listen", "127.0.0.1:0", "--data", data.c_str(),
                          "--expect", "3"};
    const shared_replica shared(static_cast<int>(argv.size()), argv.data());
    REQUIRE(std::raise(SIGTERM) == 0);
    const auto began = std::chrono::steady_clock::now();
    CHECK_FALSE(shared.wait_until_caught_up(ample));
    CHECK(std::chrono::steady_clock::now() - began < ample);
    CHECK_FALSE(shared.wait_until_caught_up());
}

TEST_CASE_FIXTURE(machine, "an exception in the loop reaches those who wait and who update") {
    extras::host host(settings("anna", 5), parts());
    shared_replica anna(host);
    const auto stored = hit(anna);
    REQUIRE(stored.wait(by::here, ample));
    auto waiter = std::async(std::launch::async, [&] { return stored.wait(by::majority, 1h); });
    is_fenced = true;
    CHECK_THROWS_AS(hit(anna).wait(by::here, ample), storage::store_fenced);
    CHECK_THROWS_AS(anna.wait_for_signal(), storage::store_fenced);
    CHECK_THROWS_AS(waiter.get(), storage::store_fenced);
    CHECK_THROWS_AS(anna.wait_until_caught_up(1h), storage::store_fenced);
    CHECK_THROWS_AS(hit(anna), storage::store_fenced);
    CHECK(stored.wait(by::here, 0s));
    CHECK(anna.read(hits_in) >= 1);
    CHECK(has_logged("another has the name"));
}

} // namespace
} // namespace shared_replica_test
