// SPDX-License-Identifier: Apache-2.0
// What a job needs over months: inputs that go, backups, few requests, and how it ends.
#include "../support/stored_cluster.hpp"

#include <extras/checkpoints_tool.hpp>

#include <sstream>

namespace long_runs_test {

using namespace stored_cluster;
using names = std::set<std::string>;

struct job : cluster {
    job() {
        before_submit = [](auto&, checkpointer::snapshot& state) {
            for (auto& [name, position] : state.inputs)
                if (name.starts_with("added")) position.has_ended = true;
        };
        start(2);
        commit(2);
    }
    void add(const std::string& name) {
        net.engine(0).add_input(name);
        run_until([&] { return head().latest().has_ended(name); });
    }
    names inputs() {
        names all;
        for (const auto& each : head().inputs) all.insert(each.first);
        return all;
    }
    int tool(std::vector<const char*> words) {
        words.insert(words.begin(), "tool");
        std::ostringstream out;
        return extras::checkpoints_tool(static_cast<int>(words.size()), words.data(), data, "job",
                                        {}, out, out);
    }
};

TEST_CASE_FIXTURE(job, "any member can forget an ended input without a rescale, but no open one") {
    for (const std::size_t caller : {0U, 1U}) {
        add("added");
        for (const worker& each : workers)
            if (each.restored.inputs.contains("added"))
                CHECK(each.restored.inputs.at("added").position.empty());
        const std::uint64_t generation = head().generation;
        net.engine(caller).forget_input("added");
        net.engine(caller).forget_input("a");
        commit(4);
        CHECK(inputs() == names{"a", "b"});
        CHECK(data.get(head_key).value->find("added") == std::string::npos);
        CHECK(head().generation == generation);
    }
    net.engine(0).forget_input("b");
    input_length = 0;
    run_until([&] { return last().has_finished; });
}

TEST_CASE_FIXTURE(job, "an input that is added again just after it was forgotten is not lost") {
    add("added");
    const std::size_t follower = head().members.back().name == "w0" ? 0 : 1;
    holds = [&](const request& r) { return serving == follower && r.key == head_key; };
    net.engine(follower).forget_input("added");
    run_until([&] { return !inputs().contains("added"); });
    net.engine(follower).add_input("added"); // its head still lists the name
    const std::uint64_t before = head().epoch;
    run_for(2s);
    holds = {};
    run_until([&] { return head().epoch > before; });
    CHECK(inputs().contains("added"));
}

TEST_CASE_FIXTURE(job,
                  "rollback and copy keep the inputs of head and checkpoint, unless told not to") {
    add("added early");
    admin.pin("old");
    net.engine(0).forget_input("added early");
    add("added late");
    REQUIRE(inputs() == names{"a", "b", "added late"});
    kill_all();
    names expected{"a", "b", "added early"};
    SUBCASE("both") {
        CHECK(tool({"copy", "old", "copy"}) + tool({"rollback", "old"}) == 0);
        expected.insert("added late");
    }
    SUBCASE("the checkpoint's") {
        CHECK(tool({"copy", "old", "copy", "--drop-later-inputs"}) == 0);
        CHECK(tool({"rollback", "--drop-later-inputs", "old"}) == 0);
    }
    CHECK(inputs() == expected);
    options.job = "copy";
    CHECK(inputs() == expected);
    check_restart();
    CHECK(last().restored.inputs.at("added early").has_ended);
}

TEST_CASE_FIXTURE(
    job, "after each restore of one backup, renumbering gives new generations and epochs") {
    const contents backup = contents_of(data);
    check_restart();
    for (int i = 0; i < 2; ++i) {
        const inner::head before = head();
        kill_all();
        reset_store(backup);
        REQUIRE(tool({"renumber"}) == 0);
        check_restart();
        CHECK(last().restored.watermark == 2);
        CHECK(last().restored.generation > before.generation);
        CHECK(last().restored.epoch > before.epoch);
    }
    commit(2);
    CHECK(unnamed() == 0);
    CHECK_THROWS_WITH(admin.renumber(1000), Contains("check this machine's clock"));
}

TEST_CASE_FIXTURE(job,
                  "members share a token that differs even if the generation's number returns") {
    CHECK(workers[0].restored.token == workers[1].restored.token);
    std::set<std::uint64_t> tokens{last().restored.token};
    for (const contents& backup : {contents_of(data), contents_of(data), contents()}) {
        kill_all();
        reset_store(backup);
        committed = 0;
        start();
        commit();
        CHECK(last().restored.generation <= 2);
        CHECK(tokens.insert(last().restored.token).second);
    }
}

TEST_CASE_FIXTURE(job, "`stopped` says whether the last epoch has committed") {
    bool is_refused = false;
    SUBCASE("it has") {}
    SUBCASE("the store is full") { is_refused = true; }
    store.before_write = [&](const auto&) {
        if (is_refused) throw std::runtime_error("disk full");
    };
    for (const std::size_t i : {0U, 1U}) net.engine(i).stop();
    run_until([&] { return workers[0].stopped && workers[1].stopped; });
    for (const worker& each : workers) {
        CHECK(each.stopped->error.empty());
        CHECK(each.stopped->has_uncommitted_work == is_refused);
    }
}

TEST_CASE_FIXTURE(job, "a restore says that the end has committed before") {
    CHECK(!last().restored.is_after_end);
    workers[0].confirms_commits = false;
    input_length = 0;
    run_until([&] { return head().kind == stream::epoch_kind::end; });
    run_for(2s);
    CHECK(!last().has_finished);
    net.stop(0);
    run_until([&] { return last().has_finished; });
    CHECK(last().restored.is_after_end);
}

TEST_CASE_FIXTURE(job, "within one timeout the status says why nothing commits") {
    CHECK(status().unready_cause.empty());
    const char* cause = "cannot be read: injected";
    SUBCASE("an outage") { data.inject(fault::unavailable, 1'000'000); }
    SUBCASE("a lost commit") {
        const contents standby = contents_of(data);
        commit();
        reset_store(standby);
        cause = "the store has lost epoch 3";
    }
    run_for(9s);
    CHECK(status().stall_cause.empty());
    run_for(2s);
    CHECK(doctest::String(status().stall_cause.c_str()) == Contains(cause));
    CHECK(status().unready_cause.empty() == (committed == 2));
}

TEST_CASE_FIXTURE(cluster, "members that seldom read the head still recover at once") {
    options.head_read_interval = 1min;
    start(2);
    commit();
    int reads = 0;
    store.before_get = [&](const std::string& key) { reads += key == head_key ? 1 : 0; };
    commit(20);
    CHECK(reads == 0);
    net.engine(1).fail(1, "a test");
    run_for(2s);
    CHECK(head().history.at(0).generation == 2);
}

} // namespace long_runs_test
