// SPDX-License-Identifier: Apache-2.0
// A program delivers rows that a program with other fields has emitted.
#include "../support/journal_keeper.hpp"
#include "../support/stored_outbox.hpp"

#include <stream/outbox.hpp>

#include <boost/hana/define_struct.hpp>
#include <cereal/types/chrono.hpp>
#include <cereal/types/deque.hpp>
#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace outbox_schema_test {

using namespace keyed_support;
using doctest::Contains;

struct item {
    BOOST_HANA_DEFINE_STRUCT(item, (int, count), (int, price));
    bool operator==(const item&) const = default;
};
struct longer_item {
    BOOST_HANA_DEFINE_STRUCT(longer_item, (int, count), (int, price), (int, tax));
    bool operator==(const longer_item&) const = default;
};
struct renamed_item {
    BOOST_HANA_DEFINE_STRUCT(renamed_item, (int, count), (int, cost), (int, tax));
    bool operator==(const renamed_item&) const = default;
};
template <class Item>
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (Item, first), (std::optional<Item>, gift),
                             (std::vector<Item>, rest), (stream::timestamp, time));
};
/// Cereal encodes a deque, so the outbox cannot see the fields in it.
template <class Item, class QueuedItem>
struct backlog {
    BOOST_HANA_DEFINE_STRUCT(backlog, (Item, first), (std::deque<QueuedItem>, rest));
};
template <class Item>
struct tree {
    BOOST_HANA_DEFINE_STRUCT(tree, (Item, value), (std::vector<tree>, children));
    bool operator==(const tree&) const = default;
};

/// A program with its own type of row, which has restored key group 0 and read the sink's key.
template <class Row>
struct program {
    explicit program(journal_keeper& job, const stream::sink_key& key = {}) {
        const restore_event event = job.next_generation();
        job.restore(state, event);
        output.restore(event, std::vector<std::uint32_t>{0});
        output.answered(output.poll_step().value(), key);
    }

    void commit(journal_keeper& job, const Row& row) {
        output.emit(0, row);
        job.run_epoch(state);
        output.commit(job.epoch);
    }
    std::vector<Row> deliver() {
        const auto step = output.poll_step().value();
        output.answered(step, step.to);
        return step.outputs;
    }

    stream::keyed_state state;
    stream::outbox<Row> output{state};
};
/// What a program with the type `Older` delivers of a row that another has emitted.
template <class Older, class Newer>
Older handed_over(const Newer& row, bool expects_warning = true) {
    journal_keeper job;
    program<Newer>(job).commit(job, row);
    program<Older> older(job);
    Older delivered = older.deliver().at(0);
    CHECK(older.output.poll_skipped_fields().has_value() == expects_warning);
    return delivered;
}

TEST_CASE("an older program delivers rows that have gained a field") {
    const longer_item longer{1, 0, 3}; // the price of 0 is not in the row's bytes
    const item known{1, 0};
    CHECK(handed_over<item>(longer) == known);
    CHECK(handed_over<item>(longer_item{1, 0, 0}, false) == known);
    CHECK(handed_over<longer_item>(known, false).count == 1);

    const stream::timestamp time(std::chrono::seconds(5));
    const auto found =
        handed_over<order<item>>(order<longer_item>{{0, 0, 3}, longer, {longer, longer}, time});
    CHECK(found.first == item{});
    CHECK(found.gift == known);
    CHECK(found.rest == std::vector{known, known});
    CHECK(found.time == time);
    CHECK(handed_over<backlog<item, item>>(backlog<longer_item, item>{longer, {known}}).first ==
          known);
}

TEST_CASE("a renamed field is never delivered as its default") {
    const renamed_item renamed{1, 2, 3};
    const auto refuses = []<class Older>(const Older&, const auto& row) {
        CHECK_THROWS_WITH_AS(handed_over<Older>(row), Contains("this program cannot read"),
                             stream::keyed_state_error);
    };
    refuses(item{}, renamed);
    refuses(longer_item{}, renamed);
    refuses(order<item>{}, order<renamed_item>{renamed, {}, {}, {}});
    refuses(order<item>{}, order<renamed_item>{{}, renamed, {}, {}});
    refuses(order<item>{}, order<renamed_item>{{}, {}, {renamed}, {}});
    refuses(backlog<item, item>{}, backlog<longer_item, renamed_item>{{}, {renamed}});
    refuses(tree<item>{}, tree<longer_item>{{1, 2, 3}, {}}); // its fields cannot all be listed
    CHECK(handed_over<item>(renamed_item{1, 0, 0}, false) == item{1, 0});
}

TEST_CASE("a row is never delivered in another unit of time") {
    using std::chrono::milliseconds;
    using std::chrono::seconds;
    CHECK_THROWS_WITH_AS(handed_over<tree<milliseconds>>(tree<seconds>{seconds(90), {}}),
                         Contains("the field \"value\" is stored as"), stream::keyed_state_error);
    CHECK_THROWS_WITH_AS(handed_over<milliseconds>(seconds(90)), Contains("the value is stored as"),
                         stream::keyed_state_error);
    CHECK(handed_over<tree<milliseconds>>(tree<seconds>{}, false) == tree<milliseconds>{});
}

TEST_CASE("each chunk is read by the fields of the program that has emitted it") {
    journal_keeper job;
    program<longer_item>(job).commit(job, {1, 2, 3});
    SUBCASE("the warning comes once, also for rows that a rollback has moved") {
        program<item>(job).commit(job, {4, 5});
        program<item> older(job, stream::detail::outboxes::key_after({}, job.epoch, {}));
        CHECK(older.output.poll_warning());
        older.commit(job, {6, 7});
        CHECK(older.deliver() == std::vector<item>{{1, 2}, {4, 5}, {6, 7}});
        CHECK(older.output.poll_skipped_fields());
        CHECK_FALSE(older.output.poll_skipped_fields());
        CHECK_FALSE(older.output.poll_warning());
        job.run_epoch(older.state);
        CHECK(stored_outbox::size_of(stored_outbox(job).tables.chunk_types) == 0);
    }
    SUBCASE("a later chunk has a renamed field") {
        program<renamed_item>(job).commit(job, {1, 2, 3});
        CHECK_THROWS_AS(program<item>(job).deliver(), stream::keyed_state_error);
    }
    SUBCASE("an older release has not stored the fields") {
        stored_outbox older(job);
        REQUIRE(older.tables.chunk_types.erase(0, {1, 0}));
        job.run_epoch(older.state);
        CHECK_THROWS_AS(program<item>(job).deliver(), stream::keyed_state_error);
        CHECK(program<longer_item>(job).deliver().at(0).tax == 3);
    }
}

} // namespace outbox_schema_test
