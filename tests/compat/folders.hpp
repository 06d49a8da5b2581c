// SPDX-License-Identifier: Apache-2.0
#pragma once

// The replica, the job and the locks whose folders write_folders.hpp stores and folders_test.cpp
// opens. Types and names never change, since stored data has them.

#include <coordination.hpp>
#include <crdt.hpp>
#include <crdt/list.hpp>
#include <crdt/text.hpp>
#include <extras/advance.hpp>
#include <extras/file_sink.hpp>
#include <extras/files.hpp>
#include <extras/host.hpp>
#include <extras/sqlite/sqlite_lock_store.hpp>
#include <extras/sqlite/sqlite_sink.hpp>
#include <gossip/replica.hpp>
#include <stream/worker.hpp>

#include <cstdint>
#include <filesystem>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>

namespace compat {

namespace coordination = joinery::coordination;
namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
using std::filesystem::path;

struct desk {
    BOOST_HANA_DEFINE_STRUCT(desk, (crdt::text, notes), (crdt::list<std::string>, tasks),
                             (crdt::g_counter, visits));
    static constexpr std::string_view schema_name = "desk";
    friend bool operator==(const desk&, const desk&) = default;
};

/// A process that is alone on the loopback.
inline extras::host_settings alone_in(const path& data) {
    extras::host_settings settings;
    settings.name = "ann";
    settings.listen = "127.0.0.1:0";
    settings.data = data;
    settings.takes_signals = false;
    return settings;
}

/// Counts equal lines.
struct tally {
    using batch = std::map<std::string, std::uint64_t>;
    using totals = crdt::g_map<std::string, crdt::g_counter>;

    void process(batch& lines, std::string_view line) const { ++lines[std::string(line)]; }
    totals fold(const batch& lines, crdt::replica_id partition, const totals& before) const {
        return before.delta_of(
            lines, [&](crdt::g_counter& count, auto n) { return count.increment(partition, n); });
    }
};
using step = stream::step<tally::totals>;

/// The input is one partition of 100 lines, "a\n" and "b\n" in turn.
inline constexpr std::uint64_t input_bytes = 200;
inline stream::worker_options job_options() {
    return {.copies = 1, .cut_every = 10, .gather = true};
}

inline std::string lines_of(const tally::totals& counts) {
    std::string all;
    for (const auto& [line, count] : counts.entries())
        all += line + ' ' + crdt::to_string(count.value()) + '\n';
    return all;
}

/// Both sinks only append, so that a step that is written twice shows.
struct sinks {
    explicit sinks(const path& job) : files(job / "out"), rows((job / "out.db").string()) {
        run("CREATE TABLE IF NOT EXISTS steps (lines TEXT)");
    }
    void to_files(const step& next) { files.write(next, lines_of); }
    void to_rows(const step& next) {
        rows.write(next, [&](sqlite3*, const tally::totals& changes) {
            run("INSERT INTO steps VALUES ('" + lines_of(changes) + "')");
        });
    }
    /// The first column of all rows of the result, joined.
    std::string run(const std::string& sql) {
        std::string all;
        const auto add = [](void* to, int, char** columns, char**) {
            *static_cast<std::string*>(to) += columns[0];
            return 0;
        };
        if (sqlite3_exec(rows.connection(), sql.c_str(), add, &all, nullptr) != SQLITE_OK)
            throw std::runtime_error(sqlite3_errmsg(rows.connection()));
        return all;
    }

    extras::file_sink files;
    extras::sqlite_sink rows;
};

} // namespace compat
