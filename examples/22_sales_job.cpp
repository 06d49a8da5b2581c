// SPDX-License-Identifier: Apache-2.0
// A live job that follows orders.csv and writes the sales of each product and minute to SQLite.
// docs/extras/first-job.md runs it.
#include <joinery/extras/csv.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/extras/sqlite/sqlite_sink.hpp>
#include <joinery/extras/zlib/logs.hpp>
#include <joinery/stream/aggregate.hpp>

#include <chrono>
#include <iostream>
#include <string>

using namespace joinery;
using namespace std::chrono_literals;

struct sales {
    BOOST_HANA_DEFINE_STRUCT(sales, (stream::count, orders), (stream::sum, cents));
};

int main(int argc, char** argv) try {
    extras::host host(argc, argv, "Sums orders.csv by product and minute into sales.db.");
    extras::csv source(extras::logs({"orders.csv*"})); // the * matches rotated files too
    extras::sqlite_sink sink("sales.db");
    sink.execute("CREATE TABLE IF NOT EXISTS sales (minute, product, orders, cents)");

    const auto add_order = [](const stream::message& order, auto& out) {
        out.add(order.text("product"), order.time("at"), {1, order.number("cents")});
    };
    auto job = stream::aggregate<std::string, sales>({.size = 1min, .delay = 5s}, add_order);

    stream::worker worker(host.identity(), {.copies = 1, .skip_bad = true}, job);
    host.run(worker, source, sink, [](auto& db, const auto& window) {
        for (const auto& [product, row] : window.rows)
            db.insert("sales", window.start, product, row.orders.value(), row.cents.value());
    });
    return host.ended_by() == extras::run_end::failure ? 1 : 0;
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
