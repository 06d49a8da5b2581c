// SPDX-License-Identifier: Apache-2.0
// The job of examples/10_word_count.cpp, from NATS into SQLite. Each partition is a stream.
//
//     nats_word_count fill URL PARTITIONS <LINES    each line is a partition and a message
//     nats_word_count --url URL --partitions N --output DATABASE --cut-every N, and a host's
//     options
#define main main_of_the_example
#include "../../../examples/10_word_count.cpp"
#undef main

#define DOCTEST_CONFIG_IMPLEMENT
#include "../nats/nats_server.hpp"

#include <extras/nats/nats_source.hpp>
#include <extras/sqlite/sqlite_sink.hpp>

#include <cstdint>
#include <iostream>
#include <sqlite3.h>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace {

std::string stream_of(std::uint64_t partition) { return "words-" + std::to_string(partition); }

int fill(const std::string& url, std::uint64_t partitions) {
    doctest::Context context;
    context.setAsDefaultForAssertsOutOfTestCases();
    extras_test::nats_publisher to(url);
    for (std::uint64_t p = 0; p < partitions; ++p) to.make(stream_of(p));
    std::uint64_t partition = 0;
    std::string message;
    while (std::cin >> partition && std::getline(std::cin >> std::ws, message))
        to.publish(stream_of(partition) + ".line", message);
    for (std::uint64_t p = 0; p < partitions; ++p) to.seal(stream_of(p));
    return 0;
}

void insert(sqlite3* into, std::uint32_t partition, const word_count::totals& changes) {
    for (const auto& [word, count] : changes.entries()) {
        sqlite3_stmt* row = nullptr;
        sqlite3_prepare_v2(into, "INSERT INTO words VALUES (?, ?, ?)", -1, &row, nullptr);
        sqlite3_bind_int64(row, 1, partition);
        sqlite3_bind_text(row, 2, word.c_str(), -1, SQLITE_TRANSIENT);
        sqlite3_bind_int64(row, 3, static_cast<std::int64_t>(count.value()));
        const int result = sqlite3_step(row);
        sqlite3_finalize(row);
        if (result != SQLITE_DONE) throw std::runtime_error(sqlite3_errmsg(into));
    }
}

} // namespace

int main(int argc, char** argv) {
    if (argc == 4 && std::string_view(argv[1]) == "fill")
        return fill(argv[2], std::stoull(argv[3]));
    extras::host host(argc, argv);
    std::vector<extras::nats_partition> streams(std::stoull(host.argument("partitions")));
    for (std::size_t p = 0; p < streams.size(); ++p) streams[p].stream = stream_of(p);
    extras::nats_source source(host.argument("url"), streams);
    extras::sqlite_sink sink(host.argument("output"));
    sqlite3_exec(sink.connection(),
                 "CREATE TABLE IF NOT EXISTS words (partition INTEGER, word TEXT, number INTEGER)",
                 nullptr, nullptr, nullptr);
    const auto cut_every = std::stoull(host.argument("cut-every"));
    stream::worker<word_count> worker(host.identity(), {.copies = 2, .cut_every = cut_every});
    const auto write = [&](const auto& step) {
        sink.write(step, [&](sqlite3* into, const auto& changes) {
            insert(into, step.key.partition, changes);
        });
    };
    return host.run(worker, source, write) ? 0 : 1;
}
