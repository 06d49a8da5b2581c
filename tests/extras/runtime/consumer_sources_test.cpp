// SPDX-License-Identifier: Apache-2.0
// Sources without stable_end, whose offset_at cannot search for any time.
#include "driver_job.hpp"

#include <functional>

namespace driver_test {
namespace {

using std::chrono::seconds;

/// A table of a database, which is fetched in batches. Row i has the time of second i after noon.
struct database_table {
    std::uint64_t rows = 10, fetched = 1000, next = 0;
    std::optional<std::uint64_t> open_from = {}; ///< the first row of an open transaction
    /// What its client does with a time before the search.
    std::function<timestamp(timestamp)> convert = std::identity();
    std::string value = {};

    static std::uint32_t partitions() { return 1; }
    static bool ended(std::uint32_t) { return false; }
    static void request_end(std::uint32_t) {}
    bool caught_up(std::uint32_t) const { return next >= rows; }
    std::optional<std::uint64_t> end_offset(std::uint32_t) const { return rows; }
    std::optional<std::uint64_t> poll_end(std::uint32_t) const { return rows; }
    std::uint64_t polled_offset(std::uint32_t) const { return next; }
    void seek(std::uint32_t, std::uint64_t offset) { next = offset; }
    std::optional<stream::message> poll_message(std::uint32_t) {
        if (next >= std::min(open_from.value_or(rows), fetched)) return std::nullopt;
        const std::uint64_t row = next++;
        value = std::to_string(row);
        return stream::message{row, value, "key", noon + seconds(row)};
    }
    std::uint64_t offset_at(std::uint32_t, timestamp time) const {
        const timestamp wanted = convert(time);
        std::uint64_t row = 0;
        while (row < open_from.value_or(rows) && noon + seconds(row) < wanted) ++row;
        return row;
    }
};

timestamp refuse_far_times(timestamp time) {
    if (time > noon + std::chrono::years(10))
        throw stream::source_failure("timestamp out of range");
    return time;
}
timestamp overflow_seconds(timestamp time) {
    return timestamp(seconds(static_cast<std::int32_t>(time.time_since_epoch() / 1s)));
}
/// Here end_of_time overflows to exactly 1970.
timestamp overflow_nanoseconds(timestamp time) {
    const auto count = static_cast<std::uint64_t>(time.time_since_epoch().count()) * 1'000'000;
    return timestamp(std::chrono::milliseconds(static_cast<std::int64_t>(count) / 1'000'000));
}

/// Emits the last price for each order.
struct priced_orders {
    database_table prices;
    std::string price;
    extras::consumer_driver<std::string> test;
    extras::test_topic& orders = test.topic(1);

    explicit priced_orders(database_table table) : prices(std::move(table)) {
        test.loop().read_everywhere("prices", prices,
                                    [this](const stream::message& row) { price = row.bytes; });
        test.loop().read("orders", orders, [this](const consumer_record& order) {
            test.output().emit(order.group, price);
        });
        test.set_clock(noon + 1h);
        test.commit();
    }
    void restore_and_order() {
        test.crash();
        orders.push(0, {.timestamp = noon + 30s});
        test.run();
    }
};

TEST_CASE("handlers wait for a broadcast topic whose source cannot search for the end of time") {
    for (const auto convert : {overflow_seconds, overflow_nanoseconds, refuse_far_times}) {
        for (const std::uint64_t read_rows : {0U, 12U}) {
            CAPTURE(read_rows);
            priced_orders job({.rows = read_rows, .convert = convert});
            job.prices.rows = 20;
            job.prices.fetched = read_rows;
            job.restore_and_order();
            job.prices.fetched = 20;
            job.test.commit();
            CHECK(job.test.rows() == lines{"19"});
            CHECK(!has_logged(job.test, "input_stopped"));
        }
    }
}

TEST_CASE("after a failed search for a broadcast topic's stable end, the worker asks again") {
    priced_orders job({.convert = refuse_far_times});
    job.prices.rows = 20;
    job.prices.open_from = 15;
    job.restore_and_order();
    CHECK(logged(job.test, "source_warning") ==
          "cannot find the end of the input prices/0: timestamp out of range\n");
    job.prices.convert = std::identity();
    job.test.advance_clock(10s);
    job.test.commit();
    CHECK(job.test.rows() == lines{"14"});
}

lines read_from(decltype(extras::topic_options::starts_at) start, database_table source) {
    extras::consumer_driver<std::string> test;
    const auto emit = [&](const consumer_record& row) {
        test.output().emit(row.group, std::string(row.bytes));
    };
    test.loop().read("rows", source, emit, {.starts_at = start});
    test.set_clock(noon + 1h);
    test.commit(); // of the start, which comes before any record
    test.commit();
    return test.rows();
}

TEST_CASE("an input starts at a time, although its source cannot search for the end of time") {
    for (const auto convert : {overflow_seconds, overflow_nanoseconds, refuse_far_times})
        CHECK(read_from(noon + 7s, {.convert = convert}) == lines{"7", "8", "9"});
}

TEST_CASE("a start at the end skips all old records, although the source overflows on far times") {
    for (const auto convert : {overflow_seconds, overflow_nanoseconds})
        CHECK(read_from(extras::topic_start::end, {.convert = convert}).empty());
}

TEST_CASE("a source that fails in the middle of a start is not taken for such a source") {
    const auto fail_after_first = [calls = 0](timestamp time) mutable {
        if (++calls > 1) throw stream::source_failure("the server is away");
        return time;
    };
    CHECK_THROWS_WITH(read_from(noon + 7s, {.convert = fail_after_first}), "the server is away");
}

} // namespace
} // namespace driver_test
