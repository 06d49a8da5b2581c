// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../examples/nexmark/event_source.hpp"
#include "../replica/process.hpp"

#include <stream/detail/shared/live_key.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sqlite3.h>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::live {

using nexmark::wall_ms;
using replicas::require;

inline constexpr std::uint32_t partitions = 4;

struct job_options {
    std::string query;
    std::uint64_t events = 0;
    std::uint64_t density = 10'000;
    std::uint64_t rate = 0;
    std::uint64_t backlog = 0; ///< events that have arrived before the workers start
    std::size_t workers = 3;
    std::uint64_t emit_every = 500;
    std::uint64_t checkpoint_every = 10'000;
};

/// Processes of examples/nexmark on loopback, watched through their database, logs and folders.
class job {
public:
    /// The first event arrives when the workers have had time to meet.
    explicit job(const job_options& options)
        : options_(options), start_(wall_ms() + (options.workers > 1 ? 2000 : 0)) {
        if (options.backlog != 0) start_ -= options.backlog * 1000 / options.rate;
        const auto ports = replicas::free_ports(SOCK_DGRAM, options.workers);
        for (std::size_t i = 0; i < ports.size(); ++i) {
            std::vector<std::string> words{NEXMARK_PROGRAM, "--query", options.query};
            const auto add = [&](const char* name, const std::string& value) {
                words.insert(words.end(), {name, value});
            };
            add("--name", "w" + std::to_string(i));
            add("--listen", "127.0.0.1:" + std::to_string(ports[i]));
            for (const auto port : ports) add("--seed", "127.0.0.1:" + std::to_string(port));
            add("--expect", std::to_string(ports.size()));
            add("--copies", ports.size() > 1 ? "2" : "1");
            add("--data", all_.folder() / "data");
            add("--database", all_.folder() / "results.db");
            add("--log-format", "text");
            add("--partitions", std::to_string(partitions));
            add("--events", std::to_string(options.events));
            add("--density", std::to_string(options.density));
            add("--rate", std::to_string(options.rate));
            add("--start", std::to_string(start_));
            add("--emit-every", std::to_string(options.emit_every));
            add("--checkpoint-every", std::to_string(options.checkpoint_every));
            all_.start(words, all_.folder() / "log");
        }
        replicas::await("the database", [&] { return open(); });
    }

    replicas::processes& workers() { return all_; }
    std::uint64_t start() const { return start_; }
    /// When an event arrives, in milliseconds since 1970. Precondition: there is a rate.
    double arrival(std::uint64_t event) const {
        return static_cast<double>(start_) +
               1000 * static_cast<double>(event) / static_cast<double>(options_.rate);
    }

    /// For each partition, its first event that the sink does not have. A key is committed with
    /// the rows of the events before it.
    std::vector<std::uint64_t> next_events() const {
        std::vector<std::uint64_t> next;
        for (std::uint32_t p = 0; p < partitions; ++p) next.push_back(p);
        for_each_row("SELECT partition, last_key FROM joinery_steps WHERE partition >= 0",
                     [&](sqlite3_stmt* row) {
                         const auto p = static_cast<std::size_t>(::sqlite3_column_int(row, 0));
                         const auto* bytes =
                             static_cast<const std::byte*>(::sqlite3_column_blob(row, 1));
                         const auto size = static_cast<std::size_t>(::sqlite3_column_bytes(row, 1));
                         const auto key = stream::live_key::read({bytes, bytes + size});
                         require(key.has_value(), "a key cannot be read");
                         next.at(p) += key->at.offset * partitions;
                     });
        return next;
    }
    /// How many of the first events are all in the sink.
    std::uint64_t committed() const { return std::ranges::min(next_events()); }

    /// The query's table as nexmark::sequential has it.
    std::vector<std::string> rows() const {
        std::vector<std::string> all;
        for_each_row("SELECT * FROM " + options_.query, [&](sqlite3_stmt* row) {
            std::string& line = all.emplace_back();
            for (int i = 0; i < ::sqlite3_column_count(row); ++i) {
                if (i != 0) line += '|';
                line += reinterpret_cast<const char*>(::sqlite3_column_text(row, i));
            }
        });
        std::sort(all.begin(), all.end());
        return all;
    }

    bool has_logged(const std::string& event) const {
        std::ifstream log(all_.folder() / "log");
        for (std::string line; std::getline(log, line);)
            if (line.find(event) != std::string::npos) return true;
        return false;
    }

    /// The bytes of all files of the workers, which come and go meanwhile. The sink is not theirs.
    double disk() const {
        double sum = 0;
        std::error_code failed, gone;
        std::filesystem::recursive_directory_iterator at(all_.folder() / "data", failed), end;
        for (; !failed && at != end; at.increment(failed))
            if (const auto size = at->file_size(gone); !gone) sum += static_cast<double>(size);
        return sum;
    }

private:
    bool open() {
        sqlite3* opened = nullptr;
        const auto file = all_.folder() / "results.db";
        const int result = ::sqlite3_open_v2(file.c_str(), &opened, SQLITE_OPEN_READWRITE, nullptr);
        database_.reset(opened);
        ::sqlite3_busy_timeout(opened, 10'000);
        const auto sql = "SELECT 1 FROM joinery_steps, " + options_.query + " LIMIT 0";
        return result == SQLITE_OK &&
               ::sqlite3_exec(opened, sql.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK;
    }
    template <class F>
    void for_each_row(const std::string& sql, F f) const {
        sqlite3_stmt* prepared = nullptr;
        int result = ::sqlite3_prepare_v2(database_.get(), sql.c_str(), -1, &prepared, nullptr);
        const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> guard(prepared,
                                                                          ::sqlite3_finalize);
        if (result == SQLITE_OK)
            while ((result = ::sqlite3_step(prepared)) == SQLITE_ROW) f(prepared);
        require(result == SQLITE_DONE, ::sqlite3_errmsg(database_.get()));
    }

    job_options options_;
    std::uint64_t start_;
    replicas::processes all_;
    std::unique_ptr<sqlite3, int (*)(sqlite3*)> database_{nullptr, ::sqlite3_close};
};

/// Calls `done` every 5 ms until it holds.
template <class Predicate>
void watch(const std::string& what, Predicate done) {
    const auto end = wall_ms() + 120'000;
    while (!done()) {
        require(wall_ms() < end, "timeout: " + what);
        std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
}

} // namespace joinery::bench::live
