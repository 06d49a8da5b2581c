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

/// Has a consumer's positions, which the test sets, and no workers.
struct stopped_consumer : cluster {
    stopped_consumer() {
        start();
        commit(2);
        kill_all();
        edit([](inner::head& next) {
            next.features = {inner::journals_feature, inner::ties_feature};
            next.inputs = {{"clicks/0", 0}, {"clicks/1", 0}, {"clicks/2", 0}, {"file", 0}};
            next.ties = {{"clicks/0", 0}, {"clicks/1", 1}, {"clicks/2", 2}, {"file", 0}};
            next.checkpoints.front().content.inputs = {
                {"clicks/0", {"offset=17 last=16 digest=99 generation=5 rules=2", false}},
                {"clicks/1", {"offset=4 last=3 digest=98 generation=5 rules=2", false}}};
        });
    }
    void edit(const std::function<void(inner::head&)>& change) {
        inner::stored_job(data, "job").change([&](inner::head& next) {
            change(next);
            return true;
        });
    }
    doctest::String seek(std::vector<const char*> words) {
        words.insert(words.begin(), {"tool", "seek"});
        std::ostringstream out;
        const int code = extras::checkpoints_tool(static_cast<int>(words.size()), words.data(),
                                                  store, "job", {}, out, out);
        return (std::to_string(code) + ' ' + out.str()).c_str();
    }
    std::string position(const std::string& input) {
        return head().latest().inputs.at(input).first;
    }
};

TEST_CASE_FIXTURE(stopped_consumer, "a seek fences the members, and alters no other checkpoint") {
    admin.pin("before");
    CHECK(seek({"clicks/0", "18"}) ==
          "0 clicks/0 continues at offset 18, in epoch 3; offset 17 is skipped\n");
    CHECK(position("clicks/0") == "offset=18 last=18 digest=0 generation=5 rules=2");
    CHECK(head().generation == 2);
    CHECK(head().members.empty());
    CHECK(seek({"clicks/1", "9"}) == Contains("; offsets 4 to 8 are skipped"));
    CHECK(position("clicks/0").starts_with("offset=18 "));
    CHECK(kept_epochs() == epochs{4, 2, 1});
    admin.pin("after");
    CHECK(seek({"clicks/1", "9"}) == "0 clicks/1 continues at offset 9, in epoch 5\n");
    CHECK(kept_epochs() == epochs{5, 4, 2, 1});
    CHECK(admin.verify().empty());
    admin.roll_back("before");
    CHECK(position("clicks/0") == "offset=17 last=16 digest=99 generation=5 rules=2");
}

TEST_CASE_FIXTURE(stopped_consumer, "a seek to offset 0 accepts a topic that was made anew") {
    CHECK(seek({"clicks/0", "3", "--backwards"}) == Contains("offsets 3 to 16 are handled again"));
    CHECK(position("clicks/0") == "offset=3 last=3 digest=0 generation=5 rules=2");
    CHECK(seek({"--backwards", "clicks/0", "0"}) == Contains("0 clicks/0 continues at offset 0"));
    CHECK(position("clicks/0") == "offset=0 last=0 digest=0 generation=0 rules=2");
}

TEST_CASE_FIXTURE(stopped_consumer, "a seek can forget the topic's id at any offset") {
    CHECK(seek({"clicks/0", "17", "--forget-topic-id"}) ==
          "0 clicks/0 continues at offset 17, in epoch 3; the topic's id is forgotten\n");
    CHECK(position("clicks/0") == "offset=17 last=17 digest=0 generation=0 rules=2");
    CHECK(seek({"--forget-topic-id", "clicks/0", "3"}) == Contains("1 clicks/0 is at offset 17"));
    CHECK(seek({"--forget-topic-id", "clicks/0", "3", "--backwards"}) == Contains("offset 3,"));
}

TEST_CASE_FIXTURE(stopped_consumer, "a seek gives a new partition the rules of its job") {
    CHECK(seek({"clicks/2", "1"}) == Contains("offset 0 is skipped"));
    CHECK(position("clicks/2") == "offset=1 last=1 digest=0 generation=0 rules=2");
}

TEST_CASE_FIXTURE(stopped_consumer, "after seeks, a job that has never committed is still new") {
    edit([](inner::head& next) {
        next.checkpoints.clear();
        next.history.clear();
        next.epoch = 0;
    });
    for (const char* input : {"clicks/0", "clicks/1"})
        CHECK(seek({input, "1"}) == Contains("in epoch 0; offset 0 is skipped"));
    CHECK(kept_epochs() == epochs{0});
    CHECK(position("clicks/0") == "offset=1 last=1 digest=0 generation=0 rules=4");
    CHECK(!head().latest().inputs.contains("clicks/2"));
}

TEST_CASE_FIXTURE(stopped_consumer, "a seek whose reply is lost applies once") {
    int writes = 0;
    store.before_write = [&](const auto&) {
        if (writes++ == 0) data.inject(fault::lost_reply);
    };
    CHECK(seek({"clicks/0", "18"}) == Contains("in epoch 3; offset 17 is skipped"));
    CHECK(head().generation == 2);
}

TEST_CASE_FIXTURE(stopped_consumer, "a seek that is refused says why, and writes nothing") {
    const auto refuses = [&](const char* message, const char* input, const char* offset = "20") {
        const contents before = contents_of(data);
        CHECK(seek({input, offset}) == Contains(message));
        CHECK(contents_of(data) == before);
    };
    for (const char* offset : {"", "x", "1x", "+1", "9223372036854775808", "18446744073709551616"})
        refuses("2 an offset is a number", "clicks/0", offset);
    refuses("2 Commands", "clicks/0", "-1");
    refuses("1 clicks/0 is at offset 17 already; with --backwards", "clicks/0", "16");
    refuses("1 the job has no input 'clicks', but clicks/0, clicks/1, clicks/2, file", "clicks");
    refuses("1 file is no consumer's input", "file");
    edit([](inner::head& next) {
        next.checkpoints.front().content.inputs.at("clicks/0").second = true;
        next.checkpoints.front().content.inputs.at("clicks/1").first = "byte 12";
    });
    refuses("1 clicks/0 has ended", "clicks/0");
    refuses("another program or a later release has written the position", "clicks/1");
    edit([](inner::head& next) { next.is_finished = true; });
    refuses("1 the job has finished", "clicks/0");
}

} // namespace savepoints_test
