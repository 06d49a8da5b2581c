// SPDX-License-Identifier: Apache-2.0
// Runs the job from clicks-N.csv into totals.db, or with --kafka BROKER as kafka.hpp says. Start
// several, each with its own --port, and kill any; `scripts/demo --totals` does.
#include "job.hpp"
#include "kafka.hpp"

#include <joinery/extras/consumer.hpp>
#include <joinery/extras/csv.hpp>
#include <joinery/extras/kafka_partition.hpp>
#include <joinery/extras/sqlite/sqlite.hpp>
#include <joinery/extras/sqlite/sqlite_sink.hpp>
#include <joinery/extras/zlib/logs.hpp>

#include <httplib.h>
#include <iostream>

// Both routes read committed state. While the job starts or recovers, they answer 503.
void add_routes(httplib::Server& http, auto& loop, auto counts, std::uint32_t partitions) {
    // cpp-httplib would read a body of any size, even without a route for it.
    http.set_pre_routing_handler([](auto& request, auto& response) {
        using enum httplib::Server::HandlerResponse;
        if (request.method == "GET" || request.method == "HEAD") return Unhandled;
        response.status = 405;
        return Handled;
    });
    http.Get("/users/(.+)", [&loop, counts, partitions](auto& request, auto& response) {
        const std::string user = request.matches[1];
        auto count = loop.query(counts, extras::kafka_partition(user, partitions), user).get();
        if (count.owner) return response.set_redirect(count.owner->metadata + request.target);
        response.status = count.is_here ? 200 : 503;
        if (count.is_here) response.body = std::to_string(count.value.value_or(0)) + '\n';
    });
    http.Get("/total", [&loop](auto&, auto& response) {
        const std::optional<totals> all = loop.committed_total().value;
        response.status = all ? 200 : 503;
        if (all) response.body = std::to_string(std::uint64_t(all->clicks.value())) + '\n';
    });
}

void run(extras::host& host, auto& clicks, auto open_sink, auto write_row) {
    stream::keyed_state state;
    extras::threaded_outbox<minute_row> output(host, state, open_sink, write_row,
                                               {.shares_transactions = true});
    const extras::consumer_options timing{.delay = 5s, .idle = 10s};
    extras::aggregating_consumer<minute_row, totals> loop(host, state, output, timing);
    const auto counts = define_job(loop, state, output, clicks);

    httplib::Server http;
    add_routes(http, loop, counts, clicks.partitions());
    http.set_socket_options([yes = 1](int socket) { // by default, two workers could share a port
        ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });
    const auto port = static_cast<int>(host.number("port", 8080));
    if (!http.bind_to_port("127.0.0.1", port)) throw std::runtime_error("the port is in use");
    const std::jthread server([&](const std::stop_token& token) {
        const std::stop_callback on_exit(token, [&] { http.stop(); });
        http.listen_after_bind();
    });
    while (!http.is_running()) std::this_thread::yield(); // an earlier stop() would be ignored

    loop.start([] { return extras::sqlite("checkpoints.db"); },
               {.job = "totals", .metadata = "http://127.0.0.1:" + std::to_string(port)});
    while (loop.step(100ms)) {}
}

int main(int argc, char** argv) try {
    extras::host host(argc, argv, {.is_ephemeral = true});
    if (const auto broker = host.argument("kafka", ""); !broker.empty())
        return from_kafka(host, broker);

    extras::csv clicks(
        extras::logs({"clicks-0.csv", "clicks-1.csv", "clicks-2.csv", "clicks-3.csv"}));
    const auto open_sink = [] { return extras::sqlite_sink("totals.db"); };
    open_sink().execute("CREATE TABLE IF NOT EXISTS minutes (start, clicks, users, top_pages)");
    run(host, clicks, open_sink, [](auto& db, const minute_row& row) {
        db.insert("minutes", row.start, row.clicks, row.users, row.top_pages);
    });
} catch (const std::exception& failed) {
    std::cerr << failed.what() << '\n';
    return 1;
}
