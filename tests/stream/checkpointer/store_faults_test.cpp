// SPDX-License-Identifier: Apache-2.0
// A checkpointer whose store fails or loses data says so, and loses nothing more.
#include "../support/stored_cluster.hpp"

namespace store_faults_test {

using namespace stored_cluster;
using cause = storage::store_error::cause;

struct running : cluster {
    running() {
        start();
        commit(3);
    }
    void check_stalled(const char* message, gossip::duration time = 8s) {
        const contents before = objects();
        run_for(time);
        CHECK(problems() == Contains(message));
        CHECK(doctest::String(log.c_str()) == Contains(message));
        CHECK(committed == 3);
        CHECK(std::ranges::includes(objects(), before));
    }
    void check_recovery() {
        commit(2);
        CHECK(problems() == "");
        check_restart();
    }
};

TEST_CASE_FIXTURE(running, "an outage longer than all timeouts costs no generation") {
    data.inject(fault::unavailable, 1'000'000);
    run_for(40s);
    CHECK(problems() == Contains("checkpoints/job/head cannot be read: injected"));
    CHECK(committed == 3);
    CHECK(status().failed_requests < 200);
    CHECK(std::ranges::count(log, '\n') < 10);
    data.inject(fault::unavailable, 0);
    commit();
    CHECK(head().generation == 1);
    check_recovery();
}

TEST_CASE_FIXTURE(running, "a slow store is reported while an object is in transfer") {
    holds = is_transfer;
    check_stalled("the store is slow: checkpoints/job/objects/1-4-0-0");
    holds = {};
    check_recovery();
}

TEST_CASE_FIXTURE(cluster, "a transfer that has timed out gets more time") {
    options.epoch_timeout = options.verify_interval = 1min;
    start();
    commit();
    std::optional<gossip::time_point> sent;
    bool times_out = false;
    holds = [&](const request& r) { // an object takes 8 s
        if (!is_transfer(r)) return times_out = false;
        sent = sent.value_or(net.now());
        if (net.now() - *sent < std::min<gossip::duration>(r.timeout, 8s)) return true;
        sent.reset();
        times_out = r.timeout < 8s;
        return false;
    };
    store.before_write = [&](const storage::write&) {
        if (times_out) throw std::runtime_error("timeout");
    };
    run_for(15s);
    CHECK(committed == 2);
}

TEST_CASE_FIXTURE(running, "a generation's quick first epoch does not undo a longer timeout") {
    std::map<std::string, gossip::time_point> sent;
    holds = [&](const request& r) {
        return r.lane == request::purpose::state && head().has_committed() &&
               net.now() < sent.try_emplace(r.key, net.now()).first->second + 15s;
    };
    commit(3);
    CHECK(head().generation == 2);
}

TEST_CASE_FIXTURE(running, "transfers get more time with the job's timeout, and scans enough") {
    holds = [](const request& r) { return r.lane != request::purpose::head; };
    run_until([&] { return status().generation == 2; });
    run_for(1s);
    std::map<request::kind, gossip::duration> timeouts;
    for (const request& each : last().held)
        if (each.generation != 1) timeouts[each.what] = each.timeout;
    CHECK(timeouts[request::kind::get] == 2 * storage::default_timeout);
    CHECK(timeouts[request::kind::list] >= inner::timeout_for(4 * options.object_bytes));
}

TEST_CASE_FIXTURE(running, "a full store is reported, and commits resume when it has room") {
    std::string refused;
    SUBCASE("an object") { refused = "checkpoints/job/objects/1-4-0-0"; }
    SUBCASE("the head") { refused = head_key; }
    store.before_write = [&](const storage::write& w) {
        if (w.key == refused) throw std::runtime_error("disk full");
    };
    check_stalled((refused + " cannot be written: disk full").c_str());
    refused.clear();
    commit();
    CHECK(admin.verify("4").empty());
    check_recovery();
}

TEST_CASE("a store that may lose acknowledged writes is refused") {
    cluster job;
    auto can = testing::memory_store::everything;
    can.keeps_acknowledged = false;
    job.data = testing::memory_store(1, can);
    job.start();
    job.run_for(4s);
    CHECK(job.problems() == Contains("may lose acknowledged writes"));
    CHECK_THROWS_WITH(job.admin.list(), Contains("may lose acknowledged writes"));
    CHECK(contents_of(job.data).empty());
}

TEST_CASE_FIXTURE(running, "a lost object stops a restore until it is put back") {
    const std::string key = key_of(0), value = *data.get(key).value;
    std::string state = "damaged";
    SUBCASE("a flipped bit") { data.put(key, flipped(value)); }
    SUBCASE("cut short") { data.put(key, value.substr(0, 10)); }
    SUBCASE("found by the store") {
        store.before_get = [&](const std::string& asked) {
            if (asked == key) throw storage::store_error(cause::corrupt, "a wrong checksum");
        };
        CHECK(stream::checkpoint_store(store, "job").verify().size() == 1);
    }
    SUBCASE("missing") {
        data.erase(key);
        state = "missing";
    }
    kill_all();
    start();
    check_stalled((key + " of the latest checkpoint is " + state).c_str(), 45s);
    CHECK(last().restored.generation == 0);
    store.before_get = {};
    data.put(key, value);
    check_recovery();
}

TEST_CASE_FIXTURE(running, "only the operator goes back behind a damaged checkpoint") {
    data.erase(key_of(0));
    kill_all();
    start(2);
    check_stalled("of the latest checkpoint is missing", 60s);
    admin.roll_back("2");
    commit();
    CHECK(last().restored.watermark == 2);
    check_recovery();
}

TEST_CASE_FIXTURE(running, "an object that a newer generation has erased is not called missing") {
    kill_all();
    start();
    holds = is_transfer;
    run_until([&] { return !last().held.empty(); });
    const std::string key = key_of(0);
    admin.roll_back("2");
    data.erase(key);
    holds = {};
    commit();
    CHECK(log.find("missing") == std::string::npos);
}

TEST_CASE_FIXTURE(running, "a wait for the head does not count as a slow transfer") {
    kill_all();
    data.erase(key_of(0));
    start();
    run_until([&] { return status().phase == stream::checkpointer_phase::downloading; });
    holds = [](const request& r) { return r.key == head_key; };
    run_for(6s);
    holds = [](const request& r) { return r.key != head_key; };
    run_for(3s);
    CHECK(log.find("in transfer") == std::string::npos);
}

TEST_CASE_FIXTURE(cluster, "groups that compaction finds lost are named until they are submitted") {
    periods = {1, 1, 1, 1000};
    start();
    commit();
    const std::string key = key_of(3);
    SUBCASE("damaged") { data.put(key, flipped(*data.get(key).value)); }
    SUBCASE("missing") { data.erase(key); }
    commit(3);
    CHECK(problems() == Contains((key + " of the latest checkpoint is").c_str()));
    CHECK(last().damaged == std::vector<std::uint32_t>{3});
    CHECK(admin.verify().size() == 1);
    repairs = true;
    commit(2);
    CHECK(last().damaged.empty());
    CHECK(problems() == "");
    check_restart();
}

TEST_CASE_FIXTURE(running, "a damaged or missing head is not replaced, even by a new worker") {
    const std::string value = *data.get(head_key).value;
    const char* message = "head is damaged";
    SUBCASE("a flipped bit") { data.put(head_key, flipped(value)); }
    SUBCASE("empty") { data.put(head_key, ""); }
    SUBCASE("missing") {
        data.erase(head_key);
        message = "head has vanished";
    }
    const storage::get_result broken = data.get(head_key);
    check_stalled(message, 15s);
    start();
    check_stalled(broken.value ? message : "head is missing, but the job has objects", 15s);
    CHECK_THROWS_WITH(admin.roll_back("2"), Contains(head_key));
    CHECK(data.get(head_key).version == broken.version);
    data.put(head_key, value);
    check_recovery();
}

TEST_CASE_FIXTURE(running, "workers do not follow an older head, or that of another job") {
    const inner::head good = head();
    inner::head other = good;
    SUBCASE("older") { --other.sequence; }
    SUBCASE("another job") { ++other.job_id; }
    SUBCASE("other members") { other.members[0].id = checkpointer::id_of(0); }
    const storage::version put = data.put(head_key, inner::encode_head(other)).version;
    check_stalled("head has gone back or was replaced", 15s);
    CHECK(data.get(head_key).version == put);
    data.put(head_key, inner::encode_head(good));
    check_recovery();
}

TEST_CASE_FIXTURE(running, "a head that calls a checkpoint's objects garbage is refused") {
    inner::head wrong = head();
    SUBCASE("garbage") { wrong.garbage.insert(wrong.latest().objects.begin()->first); }
    SUBCASE("abandoned") { wrong.abandoned.emplace_back(1, 3); }
    SUBCASE("of the open epoch") { wrong.epoch = 2; }
    kill_all();
    data.put(head_key, inner::encode_head(wrong));
    start();
    check_stalled("head has a format that this release cannot read", 15s);
}

TEST_CASE_FIXTURE(cluster, "the first member says whose share it refuses, and why") {
    periods = {1000, 1000, 1000, 1000};
    start();
    commit(3);
    inner::head other = head();
    const char* why = "";
    SUBCASE("an object") {
        for (auto& each : other.checkpoints.front().content.objects) ++each.second.root.lo;
        why = "it names an object that the head does not keep";
    }
    SUBCASE("an input") {
        other.inputs.erase("a");
        why = "it has other inputs than the head assigns";
    }
    ++other.sequence;
    data.put(head_key, inner::encode_head(other));
    run_for(3s);
    CHECK(problems() == Contains((" from w0 is refused: " + std::string(why)).c_str()));
}

} // namespace store_faults_test
