// SPDX-License-Identifier: Apache-2.0
// The check of the objects before a last epoch, and the wait for their repair.
#include "../support/stored_cluster.hpp"

#include <array>

namespace last_epoch_test {

using namespace stored_cluster;

bool is_listing(const request& r) {
    return r.what == request::kind::list && r.lane == request::purpose::state;
}

/// No group changes after the first epoch, each has objects of its own, and no scrubber reads them.
struct idle_job : cluster {
    idle_job() {
        periods = {1000, 1000, 1000, 1000};
        options.object_bytes = 40;
        options.verify_interval = 1h;
        repairs = true;
    }
    void run_two_members() {
        start(2);
        commit(3);
        REQUIRE(head().members.size() == 2);
    }
    std::size_t worker_of(std::size_t member) {
        return std::stoul(head().members.at(member).name.substr(1));
    }
    std::uint32_t group_of(std::size_t member) {
        return workers[worker_of(member)].restored.groups.begin()->first;
    }
    /// Returns how long that took.
    gossip::duration stop(std::size_t member) {
        const gossip::time_point began = net.now();
        const std::size_t leaver = worker_of(member);
        net.engine(leaver).stop();
        run_until([&] { return workers[leaver].stopped.has_value(); });
        CHECK(!workers[leaver].stopped->has_uncommitted_work);
        return net.now() - began;
    }
    bool has_logged(const char* text) const { return log.find(text) != std::string::npos; }
    void check_whole() {
        REQUIRE(admin.verify().empty());
        check_restart();
    }
};

TEST_CASE_FIXTURE(idle_job, "an object that was lost unnoticed is repaired before a last epoch") {
    run_two_members();
    for (const std::size_t member : {0U, 1U}) data.erase(key_of(group_of(member)));
    SUBCASE("a worker joins") { start(); }
    SUBCASE("an input is added") { net.engine(0).add_input("added"); }
    SUBCASE("a member leaves") { net.engine(worker_of(1)).stop(); }
    SUBCASE("the leader leaves") { net.engine(worker_of(0)).stop(); }
    SUBCASE("all stop") {
        for (const std::size_t each : {0U, 1U}) net.engine(each).stop();
    }
    run_until([&] { return head().awaits_rescale() || head().generation > 1; });
    CHECK(!has_logged("not known to exist"));
    check_whole();
}

TEST_CASE_FIXTURE(idle_job, "a check of many objects finds the last one missing") {
    options.object_bytes = 1;
    start();
    commit(2);
    REQUIRE(head().latest().objects.size() > 128);
    data.erase(inner::job_keys("job").of_object(head().latest().objects.rbegin()->first));
    stop(0);
    CHECK(admin.verify().empty());
}

TEST_CASE_FIXTURE(idle_job, "a check reads no object, and adds no epoch to a planned change") {
    options.interval = 50ms;
    run_two_members();
    int listings = 0, reads = 0;
    holds = [&](const request& r) {
        listings += is_listing(r) ? 1 : 0;
        reads += is_transfer(r) && r.what == request::kind::get ? 1 : 0;
        return false;
    };
    const std::uint64_t before = head().epoch;
    for (const std::size_t each : {0U, 1U}) net.engine(each).stop();
    run_until([&] { return head().awaits_rescale(); });
    CHECK(listings == 2);
    CHECK(reads == 0);
    CHECK(head().epoch <= before + 2); // the open epoch, and the last
}

TEST_CASE_FIXTURE(idle_job, "a listing that fails gives a warning, and delays no planned change") {
    run_two_members();
    store.before_write = [](const storage::write& w) {
        if (w.action == storage::action::check)
            throw storage::store_error(storage::store_error::cause::denied, "no such right");
    };
    CHECK(stop(1) < 1s);
    CHECK(has_logged("objects are not known to exist: no such right"));
    check_whole();
}

TEST_CASE_FIXTURE(idle_job, "a listing is retried through a brief failure, but not for ever") {
    run_two_members();
    gossip::time_point recovers = net.now() + 2s;
    SUBCASE("brief") { data.erase(key_of(group_of(1))); }
    SUBCASE("lasting") { recovers += 1h; }
    store.before_write = [&](const storage::write& w) {
        if (w.action == storage::action::check && net.now() < recovers)
            throw std::runtime_error("the connection is reset");
    };
    CHECK(stop(1) < 6s);
    CHECK(has_logged("not known to exist") == (net.now() < recovers));
    check_whole();
}

TEST_CASE_FIXTURE(idle_job, "if a listing meets a corrupt object, as on S3, all are read") {
    run_two_members();
    data.put(key_of(group_of(1)), "");
    store.before_write = [&, owner = worker_of(1)](const storage::write& w) {
        if (w.action == storage::action::check && serving == owner && !w.key.ends_with("probe"))
            throw storage::store_error(storage::store_error::cause::corrupt, "an object is empty");
    };
    stop(1);
    check_whole();
}

TEST_CASE_FIXTURE(idle_job, "a program that answers a listing with a scan gets a warning") {
    run_two_members();
    holds = [&](const request& r) {
        if (!is_listing(r)) return false;
        if (r.cursor == "answered") return true;
        request answer = r;
        const storage::scan_result page = data.scan(r.key, r.cursor);
        for (const storage::entry& each : page.entries) answer.keys.push_back(each.key);
        answer.result = page;
        const_cast<request&>(r).cursor = "answered";
        net.engine(serving).answered(std::move(answer));
        return true;
    };
    CHECK(stop(1) < 1s);
    CHECK(has_logged("answers requests without checkpoint_request::perform"));
}

TEST_CASE_FIXTURE(idle_job, "while a listing hangs epochs commit, and after 10 s the last one") {
    run_two_members();
    holds = is_listing;
    const std::uint64_t before = committed;
    CHECK(stop(1) < 12s);
    CHECK(committed >= before + 9);
    CHECK(has_logged("objects are not known to exist: the store does not answer"));
    check_whole();
}

TEST_CASE_FIXTURE(idle_job, "an object that a stale listing omits is read, and is not lost") {
    run_two_members();
    const std::string omitted = key_of(group_of(1));
    bool is_read = false;
    holds = [&](const request& r) {
        if (is_listing(r)) std::erase(const_cast<request&>(r).keys, omitted);
        is_read = is_read || r.key == omitted;
        return false;
    };
    net.engine(worker_of(1)).stop();
    run_until([&] { return head().awaits_rescale(); });
    CHECK(is_read);
    CHECK(!has_logged("is missing"));
    CHECK(key_of(group_of(1)) == omitted);
}

TEST_CASE_FIXTURE(idle_job, "a read that hangs in a check delays a last epoch by 20 s at most") {
    run_two_members();
    const std::string lost = key_of(group_of(1));
    data.erase(lost);
    holds = [&](const request& r) { return r.key == lost; };
    CHECK(stop(1) < 22s);
    CHECK(has_logged("the check takes too long"));
}

TEST_CASE_FIXTURE(idle_job, "a store that takes a check for an erase loses no object") {
    run_two_members();
    store.before_write = [](const storage::write& w) {
        if (w.action == storage::action::check)
            const_cast<storage::write&>(w) = {.key = w.key, .action = storage::action::erase};
    };
    CHECK(stop(1) < 1s);
    CHECK(has_logged("this store ignores the expectation of a check"));
    check_whole();
}

TEST_CASE_FIXTURE(idle_job, "a stop during an outage checks the objects once the store is back") {
    run_two_members();
    const std::size_t leaver = worker_of(1);
    data.erase(key_of(group_of(1)));
    data.inject(fault::unavailable, 1'000'000);
    run_for(2s);
    net.engine(leaver).stop();
    run_for(30s);
    data.inject(fault::unavailable, 0);
    run_until([&] { return workers[leaver].stopped.has_value(); });
    check_whole();
}

TEST_CASE_FIXTURE(idle_job, "a store that loses each repair does not keep a worker from stopping") {
    start();
    commit(3);
    holds = [&](const request& r) {
        if (is_listing(r)) data.erase(key_of(0));
        return false;
    };
    CHECK(stop(0) < 30s);
}

/// A processor that repairs one journal at a time, with a part of it in each epoch.
struct journaled_job : idle_job {
    static constexpr std::size_t state_bytes = 4000;
    std::size_t repair_bytes = 100; ///< in each epoch
    bool finishes_repairs = true;
    std::optional<std::uint64_t> repair_begin;

    journaled_job() {
        options.has_journals = true;
        options.object_bytes = state_bytes;
        before_submit = [this](checkpointer& its, checkpointer::snapshot& snapshot) {
            for (auto& [group, journal] : last().restored.journals)
                snapshot.journals[group] = append(its.status().epoch + 1, group, journal);
        };
        start();
        commit(3);
        const inner::stored_journal journal = head().latest().journals.at(0);
        data.erase(inner::job_keys("job").of_object(journal.extents.at(0).object));
    }
    stream::checkpoint_append append(std::uint64_t epoch, std::uint32_t group,
                                     stream::checkpoint_journal& journal) {
        if (epoch == 1) return journal.append(epoch, std::vector<std::byte>(state_bytes));
        if (last().damaged.empty() || last().damaged.front() != group)
            return journal.append(epoch, {});
        if (!repair_begin) repair_begin = journal.end;
        if (finishes_repairs && journal.end - *repair_begin >= state_bytes)
            return journal.append(epoch, {}, std::exchange(repair_begin, std::nullopt));
        return journal.append(epoch, std::vector<std::byte>(repair_bytes));
    }
};

TEST_CASE_FIXTURE(journaled_job, "a last epoch waits for a repair that takes several timeouts") {
    SUBCASE("of the only loss") {}
    SUBCASE("and for that of an object which is lost meanwhile") {
        net.engine(0).stop();
        run_for(20s);
        const inner::stored_journal journal = head().latest().journals.at(2);
        data.erase(inner::job_keys("job").of_object(journal.extents.at(0).object));
    }
    CHECK(stop(0) > 3 * options.epoch_timeout.value());
    CHECK(admin.verify().empty());
}

TEST_CASE_FIXTURE(journaled_job,
                  "appends that repair nothing delay a last epoch only for a while") {
    finishes_repairs = false;
    SUBCASE("small ones by a timeout") { repair_bytes = 1; }
    SUBCASE("large ones until they exceed any repair") { repair_bytes = state_bytes; }
    CHECK(stop(0) < 2 * options.epoch_timeout.value());
    CHECK(has_logged("is missing"));
}

} // namespace last_epoch_test
