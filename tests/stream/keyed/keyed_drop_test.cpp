// SPDX-License-Identifier: Apache-2.0
#include "../support/journal_keeper.hpp"

#include <boost/hana/define_struct.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace keyed_drop_test {

using namespace keyed_support;
using doctest::Contains;
using stream::keyed_state;
namespace keyed = stream::detail::keyed;

struct session {
    BOOST_HANA_DEFINE_STRUCT(session, (int, clicks));
};

/// Notes where the scans of table 1 in group 0 begin. A store on disk walks over tombstones.
class watched_store final : public keyed::local_store {
public:
    explicit watched_store(std::vector<std::string>& starts) : starts_(starts) {}

    std::optional<std::string_view> get(std::uint32_t group, std::string_view key) override {
        return inner_.get(group, key);
    }
    void scan(std::uint32_t group, std::string_view from, std::string_view to,
              keyed::visitor visit) override {
        if (group == 0 && to == "\2") starts_.emplace_back(from);
        inner_.scan(group, from, to, visit);
    }
    void apply(std::uint32_t group, std::span<const keyed::record> records) override {
        inner_.apply(group, records);
    }
    void clear(std::uint32_t group) override { inner_.clear(group); }
    void stage(std::uint32_t group, std::uint64_t offset, std::string_view bytes) override {
        inner_.stage(group, offset, bytes);
    }
    void read_staged(std::uint32_t group, std::uint64_t offset, std::span<char> into) override {
        inner_.read_staged(group, offset, into);
    }
    void drop_staged(std::uint32_t group) override { inner_.drop_staged(group); }

private:
    std::vector<std::string>& starts_;
    keyed::block_store inner_;
};

/// A slice has 1000 bytes.
constexpr stream::keyed_state_options small{.max_pending_bytes = 16'000};

/// Table 1 is an expiring table with many entries in both groups, and table 2 has one entry.
struct filled : journal_keeper {
    static constexpr int entries = 200;
    static constexpr std::uint64_t marker_bytes = 6;

    filled() {
        keyed_state state;
        restore(state);
        state.table<int, int>(2).put(0, 1, 7);
        run_epoch(state);
        other_bytes = state.live_bytes();
        const auto sessions = state.expiring_table<int, session>(1);
        for (int key = 0; key < entries; ++key)
            for (const std::uint32_t group : {0U, 1U}) sessions.update(group, key, {}).clicks = 1;
        run_epoch(state);
    }

    /// Returns the number of epochs.
    int finish_drop(keyed_state& state) {
        int epochs = 0;
        for (; !state.is_dropped(1); ++epochs) {
            REQUIRE(epochs < 100);
            run_epoch(state);
        }
        return epochs;
    }
    void check_is_gone() {
        keyed_state state;
        restore(state);
        CHECK(state.is_dropped(1));
        CHECK(state.live_bytes() == other_bytes + 2 * marker_bytes);
        CHECK(state.table<int, int>(2).find(0, 1) == 7);
        const auto reused = state.expiring_table<std::string, int>(1);
        CHECK_FALSE(reused.next_due(0, stream::end_of_time));
    }

    std::uint64_t other_bytes = 0;
};

TEST_CASE_FIXTURE(filled, "a drop erases a table, its timers and its type in slices") {
    keyed_state state(small);
    SUBCASE("before the restore") {
        state.drop_table(1);
        restore(state);
    }
    SUBCASE("after the restore") {
        restore(state);
        CHECK_FALSE(state.is_dropped(1));
        state.drop_table(1);
    }
    std::uint64_t left = state.live_bytes();
    for (int epochs = 0; !state.is_dropped(1); ++epochs) {
        REQUIRE(epochs < 100);
        run_epoch(state);
        CHECK(left - state.live_bytes() < 1000);
        left = state.live_bytes();
    }
    check_is_gone();
}

TEST_CASE_FIXTURE(filled, "each slice of a drop begins where the last one has ended") {
    std::vector<std::string> starts;
    keyed_state state(std::make_unique<watched_store>(starts), small);
    restore(state);
    for (int epochs = 0; epochs < 20; ++epochs) {
        state.drop_table(1); // a repeated call changes nothing
        run_epoch(state);
    }
    CHECK(starts.size() > 5);
    CHECK(std::ranges::adjacent_find(starts, std::greater_equal()) == starts.end());
}

TEST_CASE_FIXTURE(filled, "the journals shrink after a drop, and then rest") {
    keyed_state state(small);
    state.drop_table(1);
    restore(state);
    finish_drop(state);
    for (int left = 50; left > 0; --left) run_epoch(state);
    CHECK(size() < 200);
    CHECK(run_epoch(state) == 0);
}

TEST_CASE_FIXTURE(filled, "an open table is not dropped, nor one opened while it is dropped") {
    keyed_state state(small), older;
    state.table<int, int>(2);
    CHECK_THROWS_WITH_AS(state.drop_table(2), Contains("table 2 is open"), std::logic_error);
    CHECK_THROWS_AS(state.drop_table(1, 0), std::invalid_argument);
    CHECK_THROWS_AS(state.drop_table(101), std::invalid_argument);
    state.drop_table(1);
    const auto open = [&] { state.table<int, int>(1); };
    CHECK_THROWS_WITH_AS(open(), Contains("table 1 is being dropped"), stream::keyed_state_error);
    restore(state);
    run_epoch(state);
    CHECK_THROWS_WITH(open(), Contains("is being dropped"));

    older.expiring_table<int, session>(1);
    journal_keeper copy = *this;
    CHECK_THROWS_WITH_AS(copy.restore(older), Contains("table 1 of key group 0 is being dropped"),
                         stream::keyed_state_error);
    finish_drop(state);
    open();
    CHECK_FALSE(state.is_dropped(1));
}

TEST_CASE_FIXTURE(filled, "a drop is done only once it has committed") {
    keyed_state state;
    state.drop_table(1);
    restore(state);
    std::ignore = state.seal(epoch + 1);
    CHECK_FALSE(state.is_dropped(1));
    CHECK_THROWS_WITH((state.table<int, int>(1)), Contains("is being dropped"));
    restore(state);
    CHECK(finish_drop(state) == 1);
    check_is_gone();
}

TEST_CASE_FIXTURE(filled, "a successor finishes a drop without being told") {
    keyed_state first(small), second(small);
    first.drop_table(1);
    restore(first);
    run_epoch(first);
    restore(second);
    finish_drop(second);
    check_is_gone();
}

TEST_CASE_FIXTURE(filled, "a drop reaches the groups of a later restore") {
    keyed_state state;
    state.drop_table(1);
    const auto absent = journals.extract(1);
    restore(state);
    finish_drop(state);
    journals[1] = absent.mapped();
    restore(state);
    CHECK_FALSE(state.is_dropped(1));
    finish_drop(state);
    check_is_gone();
}

TEST_CASE_FIXTURE(filled,
                  "a drop spares the next table with that id, unless its number is higher") {
    keyed_state dropping, reusing;
    dropping.drop_table(1);
    restore(dropping);
    finish_drop(dropping);
    restore(reusing);
    const auto reused = reusing.table<int, int>(1);
    reused.put(0, 1, 9);
    run_epoch(reusing);

    restore(dropping);
    run_epoch(dropping);
    CHECK_FALSE(dropping.is_dropped(1));
    restore(reusing);
    CHECK(reused.find(0, 1) == 9);

    restore(dropping);
    dropping.drop_table(1, 2);
    finish_drop(dropping);
    check_is_gone();
}

TEST_CASE_FIXTURE(filled, "an erased value stays in the journal until its group is rewritten") {
    keyed_state state;
    const auto table = state.table<int, std::string>(3);
    restore(state);
    table.put(0, 1, "secret");
    run_epoch(state);
    table.erase(0, 1);
    const auto has_secret = [&] {
        return keyed::text_of(journals.at(0).bytes).find("secret") != std::string_view::npos;
    };
    for (int left = 20; left > 0; --left) run_epoch(state);
    CHECK(has_secret());
    state.repair({0});
    run_epoch(state);
    CHECK_FALSE(has_secret());
}

} // namespace keyed_drop_test
