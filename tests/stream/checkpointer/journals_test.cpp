// SPDX-License-Identifier: Apache-2.0
// Journals of a processor with tables of its own, tied inputs, and the features that they need.
#include "../support/stored_cluster.hpp"

#include <containers/hex.hpp>

namespace journals_test {

using namespace stored_cluster;

/// A journal's byte follows from its group and offset, so each fetch is checked.
struct journaled : cluster {
    std::size_t append_bytes = 20, kept_bytes = 100'000;

    journaled() {
        options.has_journals = true;
        options.interval = 50ms;
        before_submit = [this](checkpointer& its, checkpointer::snapshot& made) {
            for (auto& [group, journal] : workers[serving].restored.journals) {
                std::vector<std::byte> bytes;
                while (bytes.size() < append_bytes)
                    bytes.push_back(byte_of(group, journal.end + bytes.size()));
                const std::uint64_t begin =
                    journal.end - std::min<std::uint64_t>(journal.end - journal.begin, kept_bytes);
                made.journals[group] = journal.append(its.status().epoch + 1, bytes, begin);
            }
        };
    }
    static std::byte byte_of(std::uint32_t group, std::uint64_t offset) {
        return static_cast<std::byte>(wire::mix(group, offset));
    }
    checkpointer& newest() { return net.engine(net.size() - 1); }

    /// Replaces all workers by one that has polled its restore, and has asked for all journals.
    std::uint64_t begin_fetch() {
        kill_all();
        start();
        last().confirms_restores = false;
        run_until([&] { return last().restored.generation != 0; });
        newest().fetch(last().restored.generation, {0, 1, 2, 3});
        return last().restored.generation;
    }
    void check_parts(std::uint64_t generation) {
        std::set<std::pair<std::uint32_t, std::uint64_t>> seen;
        run_until([&] {
            while (const auto part = newest().poll_part(generation)) {
                std::uint64_t offset = part->offset;
                for (const std::byte each : part->bytes)
                    if (each != byte_of(part->group, offset) ||
                        !seen.emplace(part->group, offset++).second)
                        FAIL("a byte is wrong, or comes twice");
            }
            return !newest().is_fetching(generation);
        });
        std::uint64_t all = 0;
        for (const auto& each : last().restored.journals)
            all += each.second.end - each.second.begin;
        CHECK(all != 0);
        CHECK(seen.size() == all);
        CHECK(status().restored_bytes == all);
        newest().confirm_restore(generation);
        last().confirms_restores = true;
    }
    void check_journals() { check_parts(begin_fetch()); }
};

TEST_CASE_FIXTURE(journaled, "folds keep a journal's extents few, without reading the store") {
    start(2);
    commit();
    int reads = 0;
    store.before_get = [&](const std::string& key) {
        reads += key.find("/objects/") != key.npos ? 1 : 0;
    };
    commit(60);
    CHECK(head().latest().journals.at(0).extents.size() < 20);
    CHECK(reads < 10); // those of the scrubber
    check_journals();
}

TEST_CASE_FIXTURE(journaled, "trimmed bytes leave the store") {
    options.object_bytes = 200;
    kept_bytes = 90;
    start();
    commit(40);
    CHECK(objects().size() < 20);
    check_journals();
}

TEST_CASE_FIXTURE(journaled, "a lost object cancels its fold, and its groups are named") {
    start();
    commit(5);
    const std::string key =
        inner::job_keys("job").of_object(head().latest().journals.at(0).extents.at(1).object);
    check_journals(); // the new worker has no cache
    const std::string value = data.get(key).value.value();
    data.erase(key);
    commit(20);
    CHECK(last().damaged.size() == 4);
    CHECK(admin.verify().size() == 1);
    data.put(key, value);
    check_journals();
}

TEST_CASE_FIXTURE(
    journaled, "a fetch reads each object once, waits for the processor, and shows its progress") {
    options.object_bytes = 64;
    options.verify_interval = 1h;
    start();
    commit(20);
    const std::uint64_t generation = begin_fetch();
    std::multiset<std::string> read;
    store.before_get = [&](const std::string& key) {
        if (key.find("/objects/") != key.npos) read.insert(key);
    };
    run_for(6s);
    CHECK(read.size() == 8);
    CHECK(status().restored_bytes < status().restore_bytes);
    CHECK(log.find("the restore of 4 key groups has read 0 of 0 MB (0 %)") != log.npos);
    CHECK_THROWS_WITH(newest().fetch(generation, {4}), Contains("no journal of key group 4"));
    check_parts(generation);
    for (const std::string& each : read) CHECK(read.count(each) == 1);
    commit();
    CHECK_THROWS_WITH(newest().fetch(generation, {0}), Contains("before its first submit"));
}

TEST_CASE_FIXTURE(journaled, "savepoints, rollbacks and copies have the journals") {
    kept_bytes = 100;
    start(2);
    commit(3);
    admin.pin("early");
    const std::uint64_t end = head().latest().journals.at(0).end();
    commit(20);
    kill_all();
    SUBCASE("rollback") { admin.roll_back("early"); }
    SUBCASE("copy") {
        admin.copy("early", data, options.job = "copy");
        committed = 0;
    }
    check_journals();
    CHECK(last().restored.journals.at(0).end == end);
}

TEST_CASE_FIXTURE(journaled, "the room for a savepoint counts the journals' part of the head") {
    struct small_store : storage::key_value_wrapper {
        small_store(key_value& behind, std::size_t most)
            : key_value_wrapper(behind), max_value(most) {}
        storage::capabilities capabilities() const override {
            return {.max_key = 200, .max_value = max_value, .keeps_acknowledged = true};
        }
        std::size_t max_value;
    };
    start();
    commit(5);
    small_store small(data, 2 * data.get(head_key).value->size() - 100);
    CHECK_THROWS_WITH(stream::checkpoint_store(small, "job").pin("name"), Contains("too large"));
}

TEST_CASE_FIXTURE(journaled, "a snapshot that does not continue each journal is refused") {
    start();
    commit(2);
    before_submit = [append = before_submit](checkpointer& its, checkpointer::snapshot& made) {
        append(its, made);
        const auto refuses = [&](const char* why, auto spoil) {
            checkpointer::snapshot wrong = made;
            spoil(wrong.journals);
            CHECK_THROWS_WITH(its.submit(its.status().generation, its.status().epoch + 1, wrong),
                              Contains(why));
        };
        refuses("lacks the journal of key group 1", [](auto& all) { all.erase(1); });
        refuses("not this member's", [](auto& all) { all[9] = {}; });
        refuses("does not continue", [](auto& all) { --all[0].previous.epoch; });
        refuses("does not continue", [](auto& all) { ++all[0].token; });
        refuses("trims", [](auto& all) { all[0].begin = 1000; });
    };
    commit();
}

TEST_CASE_FIXTURE(journaled,
                  "a generation has a second more for each 5 MB that a member must fetch") {
    start(2);
    commit();
    inner::head former = head(), next = former;
    former.checkpoints.front().content.journals.at(0).extents.front().size += 10'000'000;
    next.checkpoints = former.checkpoints;
    CHECK(inner::largest_fetch(former, next) == 0);
    inner::begin_generation(next, {former.members.at(1 - former.owners[0])}, "a test");
    CHECK(inner::largest_fetch(former, next) / 1'000'000 == 10);

    append_bytes = 10'000;
    commit();
    kill_all();
    start();
    last().polls = false;
    run_until([&] { return head().members.size() == 1; });
    CHECK(head().timeout_ms > 10'005);
}

TEST_CASE_FIXTURE(
    journaled,
    "journals are adopted after a stop, for good, and a copy of an older savepoint lacks them") {
    options.has_journals = false;
    start();
    commit(2);
    admin.pin("before");
    const std::string old_frame = data.get(head_key).value->substr(0, 7);

    options.has_journals = true;
    start();
    run_until([&] { return last().stopped.has_value(); });
    CHECK(last().stopped->error.ends_with("to adopt that, stop all workers first"));
    CHECK(head().features.empty());
    check_restart();
    CHECK_FALSE(data.get(head_key).value->starts_with(old_frame));

    options.has_journals = false;
    start();
    run_until([&] { return last().stopped.has_value(); });
    CHECK(last().stopped->error.ends_with("it needs the option has_journals"));
    admin.copy("before", data, "back");
    CHECK(data.get("checkpoints/back/head").value->starts_with(old_frame));
}

TEST_CASE_FIXTURE(journaled, "a head with an unknown feature is named, and never changed") {
    start();
    commit();
    inner::head later = head();
    later.features.insert("time_travel");
    data.put(head_key, inner::encode_head(later));
    CHECK_THROWS_WITH(admin.pin("name"), Contains("needs the feature 'time_travel'"));
    run_for(30s);
    CHECK(data.get(head_key).value == inner::encode_head(later));
}

TEST_CASE("the features of a head keep their bytes") {
    inner::head at;
    at.sequence = at.generation = at.epoch = 1;
    at.owners = {inner::nobody};
    at.features = {"has_journals", "tied_inputs"};
    at.ties["in"] = 0;
    inner::manifest& content = at.checkpoints.emplace_back().content;
    content.objects[{1, 1, 0, 0}] = {9, {}};
    content.groups[0] = {};
    content.journals[0] = {{0x0102, 1}, 300, {{{1, 1, 0, 0}, 2, 7}}};
    const std::string bytes = inner::encode_head(at);
    const std::string hex = containers::to_hex(bytes.substr(0, bytes.size() - 16));
    CHECK(hex.starts_with("4a4e02ca1be5f0"
                          "02"
                          "0c6861735f6a6f75726e616c73"
                          "0b746965645f696e70757473"));
    CHECK(hex.ends_with("01"
                        "0201000000000000"
                        "01"
                        "ac02"
                        "01"
                        "000207"
                        "01"
                        "02696e00"));
    CHECK(inner::encode_head(inner::decode_head(bytes)) == bytes);
}

struct tied : cluster {
    tied() {
        options.inputs = {"free"};
        options.key_groups = 12;
        periods.assign(12, 1);
        for (const std::string topic : {"a", "b"})
            for (const std::uint32_t group : {0U, 1U, 2U})
                options.tied_inputs[topic + std::to_string(group)] = group;
    }
    void check_owners() {
        const inner::head at = head();
        std::map<std::uint32_t, std::set<std::uint32_t>> groups; // by member
        for (const auto& [name, group] : at.ties) {
            CHECK(at.inputs.at(name) == at.owners[group]);
            groups[at.owners[group]].insert(group);
        }
        CHECK(groups.size() == at.members.size());
    }
};

TEST_CASE_FIXTURE(tied, "tied inputs follow their groups, which are spread evenly") {
    start(3);
    commit(2);
    check_owners();
    CHECK(last().restored.input_groups.size() == 2);
    net.engine(2).add_tied_input("added", 7);
    CHECK_THROWS_WITH(net.engine(2).add_tied_input("a0", 1), Contains("another key group"));
    CHECK_THROWS_WITH(net.engine(2).add_tied_input("c", 12), Contains("no such key group"));
    run_until([&] { return head().latest().inputs.contains("added"); });
    CHECK(head().ties.at("added") == 7);
    check_owners();
    net.stop(0);
    run_until([&] { return head().members.size() == 2; });
    check_owners();
}

TEST_CASE_FIXTURE(tied, "a worker with other ties is stopped") {
    start();
    commit();
    std::string error;
    SUBCASE("another group") {
        options.tied_inputs["b1"] = 2;
        error = "it ties the input b1 to key group 1, and this worker to key group 2";
    }
    SUBCASE("a further tie") {
        options.tied_inputs["free"] = 2;
        error = "it ties the input free to no key group, and this worker to key group 2";
    }
    SUBCASE("none") {
        options.tied_inputs.clear();
        error = "it needs the option tied_inputs";
    }
    start();
    run_until([&] { return last().stopped.has_value(); });
    CHECK(last().stopped->error.ends_with(error));
    commit();
}

} // namespace journals_test
