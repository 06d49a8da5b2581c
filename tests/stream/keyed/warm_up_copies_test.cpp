// SPDX-License-Identifier: Apache-2.0
// From where a keyed state continues its copies, and when it drops them.
#include <doctest/doctest.h>

#include "../support/journal_keeper.hpp"

#include <deque>
#include <string>

namespace warm_up_copies_test {

using namespace keyed_support;
namespace inner = stream::detail::checkpointing;

struct followed_job : journal_keeper, inner::copy_source {
    std::deque<inner::copy_event> events;
    inner::journal_offsets requested; ///< by the last catch-up or restore
    stream::keyed_state first{{.max_pending_bytes = 1000}}, second;
    stream::keyed_table<int, int> of_first = first.table<int, int>(1);
    stream::keyed_table<int, int> of_second = second.table<int, int>(1);

    inner::copy_source* source_of_copies() { return this; }
    static void fetch(std::uint64_t, const std::vector<std::uint32_t>&) { FAIL("a cold restore"); }
    std::uint64_t lineage_of(std::uint64_t) override { return 1; }
    void fetch_from(std::uint64_t, const inner::journal_offsets& offsets) override {
        requested = offsets;
        for (const auto& [group, from] : offsets) {
            const journal& stored = journals.at(group);
            const auto tail =
                stored.bytes.end() - static_cast<std::ptrdiff_t>(stored.about.end - from);
            events.emplace_back(stream::checkpoint_part{group, from, {tail, stored.bytes.end()}});
        }
    }
    bool can_poll_copy() const override { return !events.empty(); }
    std::optional<inner::copy_event> poll_copy() override {
        if (events.empty()) return std::nullopt;
        inner::copy_event next = std::move(events.front());
        events.pop_front();
        return next;
    }
    void fetch_copies(std::uint64_t number, const inner::journal_offsets& offsets) override {
        fetch_from(number, offsets);
    }

    void move_to(stream::keyed_state& state) {
        state.begin_warm_restore(*this, next_generation());
        while (const auto next = poll_copy()) state.load(std::get<stream::checkpoint_part>(*next));
    }
    /// Returns the number of calls that it took.
    int catch_up(stream::keyed_state& state, std::uint32_t group) {
        events.emplace_back(inner::catch_up{generation, 1, {{group, journals.at(group).about}}});
        int calls = 0;
        while (state.follow(*this)) ++calls;
        return calls;
    }
};

TEST_CASE_FIXTURE(followed_job, "a former owner continues from its last commit if it can") {
    move_to(first);
    for (int key = 0; key < 10; ++key) of_first.put(0, key, key);
    run_epoch(first);
    std::uint64_t expected = journals.at(0).about.end;
    move_to(second);
    of_second.erase(0, 3);

    SUBCASE("the journal has grown") {}
    SUBCASE("it is trimmed up to the copy") { second.repair({0}); }
    SUBCASE("it is trimmed past the copy") {
        run_epoch(second);
        expected = journals.at(0).about.end;
        second.repair({0});
    }
    SUBCASE("a catch-up has dropped the copy") {
        catch_up(first, 1);
        expected = 0;
    }
    run_epoch(second);
    move_to(first);
    CHECK(requested == inner::journal_offsets{{0, expected}});
    CHECK(!of_first.find(0, 3));
    CHECK(of_first.find(0, 4) == 4);
    CHECK(first.live_bytes() == second.live_bytes());
}

TEST_CASE_FIXTURE(followed_job, "a copy that has seen a part of a sweep continues after its trim") {
    move_to(first);
    for (int key = 0; key < 300; ++key) of_first.put(0, key, key);
    run_epoch(first);
    std::uint64_t followed = 0;
    while (journals.at(0).about.begin == 0) {
        catch_up(second, 0);
        followed = journals.at(0).about.end;
        first.repair({0});
        run_epoch(first);
    }
    REQUIRE(followed > journals.at(0).about.begin);
    move_to(second);
    CHECK(requested == inner::journal_offsets{{0, followed}});
}

TEST_CASE_FIXTURE(followed_job, "a copy is loaded in small steps, out of the tables' sight") {
    move_to(second);
    for (int key = 0; key < 1000; ++key) of_second.put(0, key, key);
    run_epoch(second);
    first.begin_warm_restore(*this, next_generation(), std::vector<std::uint32_t>{1});

    CHECK(catch_up(first, 0) > 15);
    CHECK(first.is_restored());
    CHECK(first.live_bytes() == 0);
    CHECK_THROWS_AS(of_first.find(0, 999), std::logic_error);
    move_to(first);
    CHECK(requested.empty());
    CHECK(of_first.find(0, 999) == 999);
}

TEST_CASE_FIXTURE(followed_job, "one call catches up with small appends") {
    move_to(first);
    of_first.put(0, 1, 1);
    run_epoch(first);
    CHECK(catch_up(second, 0) == 1);
}

} // namespace warm_up_copies_test
