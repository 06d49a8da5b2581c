// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"
#include "job.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <sqlite3.h>
#include <string>
#include <vector>

namespace joinery::bench::checkpoints {

inline const std::string overhead_row = ": the example with epochs, over none";
inline const std::string records_row = ": the example's records a second";

/// Five processes of examples/processor, with more input than they can finish.
class example_job {
public:
    static constexpr std::uint64_t vocabulary = 10'000;

    struct commit {
        std::uint64_t generation, epoch, words, distinct, rows;
        std::uint64_t seen = ns_of();
    };

    example_job(const database& store, const std::vector<std::string>& flags) {
        write_input();
        const auto addresses = free_addresses(SOCK_DGRAM, worker_count);
        for (const std::string& each : addresses) {
            std::vector<std::string> words{program("example")};
            const auto add = [&](const std::string& flag, const std::string& value) {
                words.insert(words.end(), {flag, value});
            };
            add("--name", 'w' + std::to_string(workers_.size()));
            add("--listen", each);
            add("--seed", addresses.front());
            add("--data", workers_.folder());
            add("--input", workers_.folder() / "input");
            add("--output", sink_);
            add("--store", store.url());
            words.insert(words.end(), flags.begin(), flags.end());
            workers_.start(words, workers_.folder() / "log");
        }
        for (std::size_t each = 0; each < worker_count; ++each)
            require(field(next_line(each, "restored"), "members") == worker_count,
                    "the example began without a worker");
    }

    void kill(std::size_t worker) const { workers_.kill(worker); }
    /// Waits until this worker has committed its output of that epoch and generation, or later ones.
    commit await(std::size_t worker, std::uint64_t generation, std::uint64_t epoch) {
        for (;;) {
            const std::string line = next_line(worker, "committed");
            const commit it{field(line, "generation"), field(line, "epoch"), field(line, "words"),
                            field(line, "distinct"), field(line, "rows")};
            if (it.generation >= generation && it.epoch >= epoch) return it;
        }
    }
    /// The sink has the rows of that commit, and no word's count is missing or repeated.
    void verify(const commit& at) const {
        require(at.rows != 0, "the example has no output");
        const std::string rows = "FROM counts WHERE epoch <= " + std::to_string(at.epoch);
        replicas::await("the sink", [&] { return ask("SELECT count(*) " + rows) == at.rows; });
        require(ask("SELECT count(*) FROM (SELECT 1 " + rows +
                    " GROUP BY word HAVING sum(count) != max(total))") == 0,
                "the example's output is wrong");
    }

private:
    // 100 names of one file of 4 million random words, for each worker.
    void write_input() const {
        std::string text;
        for (std::uint64_t at = 0; at < 4'000'000; ++at) {
            for (const char digit : std::to_string(vocabulary + wire::mix(at) % vocabulary))
                text += static_cast<char>(digit - '0' + 'a');
            text += ' ';
        }
        const auto folder = workers_.folder() / "input";
        std::filesystem::create_directory(folder);
        std::ofstream(folder / "0") << text;
        for (std::size_t name = 1; name < 100 * worker_count; ++name)
            std::filesystem::create_hard_link(folder / "0", folder / std::to_string(name));
    }
    std::string next_line(std::size_t worker, const char* prefix) {
        for (;;)
            if (std::string line = workers_[worker].line(); line.starts_with(prefix)) return line;
    }
    static std::uint64_t field(const std::string& line, const std::string& name) {
        return std::stoull(line.substr(line.find(name + '=')).substr(name.size() + 1));
    }
    std::uint64_t ask(const std::string& sql) const {
        const auto take = [](void* into, int, char** values, char**) {
            *static_cast<std::uint64_t*>(into) = std::stoull(values[0]);
            return 0;
        };
        std::uint64_t answer = 0;
        ::sqlite3* link = nullptr;
        ::sqlite3_open(sink_.c_str(), &link);
        ::sqlite3_busy_timeout(link, 10'000);
        const int result = ::sqlite3_exec(link, sql.c_str(), take, &answer, nullptr);
        ::sqlite3_close(link);
        require(result == SQLITE_OK, "the example's sink cannot be read");
        return answer;
    }

    replicas::processes workers_;
    std::string sink_ = workers_.folder() / "counts.db";
};

/// Words a second, from the first commit, which has no state yet, to the last. A run without epochs
/// needs that one too: only a commit tells that the words have left the shuffle and are counted.
inline double example_rate(const std::string& kind, bool has_epochs) {
    constexpr std::uint64_t seconds = 6;
    const database store(kind);
    example_job run(store, {"--min-members", std::to_string(worker_count), "--join-delay-ms", "100",
                            "--interval-ms", std::to_string(has_epochs ? 1000 : 1000 * seconds)});
    const auto first = run.await(0, 1, 1);
    const auto last = run.await(0, 1, first.epoch + (has_epochs ? seconds : 1));
    require(last.generation == 1 && last.distinct == example_job::vocabulary,
            "the example has not run undisturbed");
    run.verify(last);
    return static_cast<double>(last.words - first.words) / seconds_between(first.seen, last.seen);
}

inline void example_rows(rows& table, const std::string& kind) {
    std::vector<double> with, without;
    for (int round = 0; round < 3; ++round) {
        with.push_back(example_rate(kind, true));
        without.push_back(example_rate(kind, false));
    }
    const std::vector<double> ratios = over(with, without);
    table.figure(kind + overhead_row, "x", median(ratios), {0.9, 0.98}, better::more,
                 spread(ratios));
    table.plain(kind + records_row, "M/s", median(with) / 1e6, better::more);
}

} // namespace joinery::bench::checkpoints
