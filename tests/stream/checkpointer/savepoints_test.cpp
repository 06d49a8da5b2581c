// SPDX-License-Identifier: Apache-2.0
// stream::checkpoint_store and its tool, beside a running job.
#include "../support/stored_cluster.hpp"

#include <extras/checkpoints_tool.hpp>

#include <sstream>

namespace savepoints_test {

using namespace stored_cluster;
using epochs = std::vector<std::uint64_t>;

/// At epoch 5, with epoch 2 pinned as "old".
struct pinned : cluster {
    pinned() {
        options.object_bytes = 50;
        start(2);
        commit(2);
        admin.pin("old");
        commit(3);
    }
    hooked_store line{data}; ///< the operator's connection
    stream::checkpoint_store remote{line, "job"};
    const std::string old_object = "checkpoints/job/objects/1-2-0-0";
    int writes = 0;
};

TEST_CASE_FIXTURE(pinned, "a savepoint outlives retention until its last name is unpinned") {
    CHECK(kept_epochs() == epochs{5, 4, 2});
    CHECK(admin.pin("twin", "old") == 2);
    CHECK(admin.pin("twin", "2") == 2);
    CHECK(admin.unpin("old"));
    commit();
    CHECK(admin.verify("twin").empty());
    CHECK(net.engine(0).status().savepoints.at("twin") == 2);
    CHECK(admin.unpin("twin"));
    commit();
    CHECK(kept_epochs() == epochs{7, 6});
    CHECK(unnamed() == 0);
    CHECK(head().generation == 1);
}

TEST_CASE_FIXTURE(pinned, "a refused operation says why and changes nothing") {
    const contents before = contents_of(data);
    CHECK_THROWS_WITH(admin.pin("old"), "old already pins epoch 2");
    CHECK_THROWS_WITH(admin.pin("new", "3"), "the job has no checkpoint '3'");
    CHECK_THROWS_WITH(admin.roll_back(""), "the job has no checkpoint ''");
    CHECK_THROWS_WITH(admin.copy("old", data, "job"), Contains("needs the name of a new job"));
    CHECK_THROWS_WITH(stream::checkpoint_store(data, "jo").pin("x"), Contains("no such job"));
    for (const char* name : {"", "2", "latest", "a b"}) {
        CHECK_THROWS_AS(admin.pin(name), std::invalid_argument);
        CHECK_FALSE(admin.unpin(name));
    }
    CHECK(contents_of(data) == before);
}

TEST_CASE_FIXTURE(pinned, "savepoints cannot make the head too large to commit") {
    auto can = testing::memory_store::everything;
    can.max_value = data.get(head_key).value->size() * 3 / 2;
    testing::memory_store small(1, can);
    small.put(head_key, *data.get(head_key).value);
    stream::checkpoint_store its(small, "job");
    CHECK_THROWS_WITH(its.pin("more"), Contains("too large for another savepoint"));
    CHECK(its.unpin("old"));
}

TEST_CASE_FIXTURE(pinned, "a change that races with commits takes none of them back") {
    line.before_write = [&](const auto&) {
        if (++writes == 1) commit(2);
    };
    SUBCASE("the latest") { CHECK(remote.pin("new") == 7); }
    SUBCASE("dropped") { CHECK_THROWS_WITH(remote.roll_back("5"), Contains("no checkpoint '5'")); }
    CHECK(kept_epochs() == epochs{7, 6, 2});
}

TEST_CASE("a change with an unknown outcome applies once, although the job moves on") {
    for (const fault lost : {fault::lost_request, fault::lost_reply}) {
        pinned job;
        job.line.before_write = [&](const auto&) {
            if (++job.writes == 1) job.data.inject(lost);
            if (job.writes == 2) job.commit();
        };
        CHECK(job.remote.pin("new") == (lost == fault::lost_reply ? 5 : 6));
        job.writes = 0;
        CHECK(job.remote.unpin("new"));
        job.writes = 0;
        CHECK(job.remote.roll_back("old") == 2);
        job.commit();
        CHECK(job.head().generation == 3);
    }
}

TEST_CASE_FIXTURE(pinned, "a retry does not undo another operator's change") {
    SUBCASE("unpin") {
        line.before_write = [&](const auto&) {
            if (admin.unpin("old")) admin.pin("old");
        };
        CHECK(remote.unpin("old"));
        CHECK(admin.list().front().savepoints.contains("old"));
    }
    SUBCASE("rollback") {
        line.before_write = [&](const auto&) { admin.roll_back("4"); };
        CHECK_THROWS_WITH(remote.roll_back("old"), Contains("to another epoch meanwhile"));
        CHECK(kept_epochs().front() == 4);
    }
}

TEST_CASE_FIXTURE(pinned, "an outage tells whether the change may have been applied") {
    data.inject(fault::unavailable, 3);
    CHECK_THROWS_WITH_AS(admin.pin("new"), "checkpoints/job/head cannot be read: injected",
                         storage::store_unavailable);
    line.before_write = [&](const auto&) { data.inject(fault::lost_reply); };
    CHECK_THROWS_WITH(remote.pin("new"), Contains("may have been applied"));
}

TEST_CASE_FIXTURE(pinned, "a damaged checkpoint is named, and neither rolled back to nor copied") {
    data.put(old_object, flipped(*data.get(old_object).value));
    data.erase("checkpoints/job/objects/1-2-1-0");
    CHECK(admin.verify("old") ==
          std::vector<std::string>{old_object + " is damaged",
                                   "checkpoints/job/objects/1-2-1-0 is missing"});
    CHECK(admin.verify().empty());
    const contents before = contents_of(data);
    CHECK_THROWS_WITH(admin.roll_back("old"), Contains("1-2-0-0 is damaged"));
    CHECK_THROWS_WITH(admin.copy("old", data, "new"), Contains("1-2-0-0 is damaged"));
    CHECK(contents_of(data) == before);
}

TEST_CASE_FIXTURE(pinned, "a checkpoint that is dropped while it is read is not called damaged") {
    line.before_get = [&](const std::string& key) {
        if (key.ends_with("-0-0")) commit(2);
    };
    CHECK_THROWS_WITH(remote.verify(), Contains("has dropped epoch 5"));
    CHECK_THROWS_WITH(remote.copy("latest", data, "new"), Contains("has dropped epoch 7"));
}

TEST_CASE_FIXTURE(pinned, "a rollback fences the open epoch, and epochs go on rising") {
    holds = [](const request& r) { return r.what == request::kind::put && r.key == head_key; };
    run_for(1500ms);
    REQUIRE(workers[0].held.size() + workers[1].held.size() == 1);
    admin.roll_back("old");
    holds = {};
    commit();
    for (const worker& each : workers) {
        CHECK(each.restored.epoch == 5);
        CHECK(each.restored.watermark == 2);
    }
    commit(2);
    CHECK(kept_epochs() == epochs{8, 7, 2});
    CHECK(unnamed() == 0);
}

TEST_CASE_FIXTURE(pinned, "a finished job runs again after a rollback, or as a copy") {
    input_length = 6;
    run_until([&] { return last().has_finished; });
    kill_all();
    SUBCASE("rollback") { admin.roll_back("old"); }
    SUBCASE("copy") { admin.copy("old", data, options.job = "job2"); }
    start();
    run_until([&] { return last().has_finished; });
    CHECK(last().restored.watermark == 2);
    CHECK(committed == 7 + 5);
}

TEST_CASE_FIXTURE(pinned, "a copy that is interrupted at any write resumes there") {
    const auto all = static_cast<int>(head().latest().objects.size()) + 1;
    for (int cut = 0; cut < all; ++cut) {
        cluster other;
        writes = 0;
        other.store.before_write = [&](const auto&) {
            if (writes++ >= cut) other.data.inject(fault::lost_request);
        };
        CHECK_THROWS_AS(admin.copy("old", other.store, "job"), storage::store_unavailable);
        other.start();
        if (cut != 0) other.run_for(3s);
        CHECK_FALSE(other.data.get(head_key).value);

        writes = 0;
        other.store.before_write = [&](const auto&) {
            if (++writes % 2 == 1) other.data.inject(fault::lost_reply);
        };
        CHECK(admin.copy("old", other.store, "job") == 2);
        CHECK(writes == 2 * (all - cut));
        other.store.before_write = {};
        other.commit();
        CHECK(other.last().restored.watermark == 2);
        CHECK(admin.copy("old", other.store, "job") == 2);
        CHECK(other.kept_epochs() == epochs{6, 2});
    }
}

TEST_CASE_FIXTURE(pinned, "a copy overwrites nothing, and gets no head unless it reads back") {
    testing::memory_store other;
    SUBCASE("another job's object") { other.put("checkpoints/job/objects/7-7-0-0", "theirs"); }
    SUBCASE("other bytes") { other.put(old_object, "theirs"); }
    const std::string key = contents_of(other).begin()->first;
    CHECK_THROWS_WITH(admin.copy("old", other, "job"), Contains(key.c_str()));
    CHECK(other.get(key).value == "theirs");
    CHECK_FALSE(other.get(head_key).value);
}

TEST_CASE_FIXTURE(pinned, "the tool prints each command's result, and its status tells the cause") {
    testing::memory_store other;
    const auto open = [&](const std::string& name) {
        return name == "other" ? std::make_unique<hooked_store>(other) : nullptr;
    };
    const auto tool = [&](std::vector<const char*> words) -> doctest::String {
        words.insert(words.begin(), "tool");
        std::ostringstream out, err;
        const int code = extras::checkpoints_tool(static_cast<int>(words.size()), words.data(),
                                                  data, "job", open, out, err);
        CHECK((code == 0 ? err : out).str().empty());
        return (std::to_string(code) + ' ' + out.str() + err.str()).c_str();
    };
    for (const std::size_t i : {0U, 1U}) net.engine(i).observe_wall(86'400'000);
    commit();
    CHECK(tool({"pin", "a"}) == "0 pinned epoch 6\n");
    CHECK(tool({"pin", "b", "6"}) == "0 pinned epoch 6\n");
    CHECK(tool({"list"}) ==
          Contains("\n6\t1\t228\t1970-01-02T00:00:00.000Z\ta,b\n5\t1\t228\t-\t-"));
    CHECK(tool({"show"}) == Contains("\nepoch 7: not committed, timeout "));
    CHECK(tool({"unpin", "b"}) == "0 ");
    CHECK(tool({"unpin", "b"}) == "1 the job has no savepoint 'b'\n");
    CHECK(tool({"verify"}) == "0 intact\n");
    CHECK(tool({"copy", "a", "new"}) == "0 copied epoch 6\n");
    CHECK(tool({"copy", "old", "new", "other"}) == "0 copied epoch 2\n");
    CHECK(tool({"copy", "old", "new", "none"}) == "2 this tool cannot open STORE\n");
    CHECK(tool({"rollback", "old"}) == "0 rolled back to epoch 2\n");
    CHECK(tool({"help"}) == Contains("0 Commands"));
    CHECK(tool({}) == Contains("2 Commands"));
    CHECK(tool({"rollback"}) == Contains("2 Commands"));
    CHECK(tool({"pin", "--help"}) == Contains("2 Commands"));
    data.erase(old_object);
    CHECK(tool({"verify", "2"}) == "1 checkpoints/job/objects/1-2-0-0 is missing\n");
    data.inject(fault::unavailable, 3);
    CHECK(tool({"list"}) == "3 checkpoints/job/head cannot be read: injected\n");
}

} // namespace savepoints_test
