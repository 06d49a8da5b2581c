// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "database.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace processor {

struct row {
    std::string word;
    std::uint64_t count = 0; ///< since the word's previous row
    std::uint64_t total = 0;
};

/// Names a key group's output: its epoch, and the generation, which tells the attempts apart.
using transaction_id = std::pair<std::uint64_t, std::uint64_t>;

/// Two-phase commit into SQLite: rows wait in `staging` until their epoch is committed, and then
/// move to `counts`. Call prepare, commit and abort_older inside a batch.
class sink {
public:
    explicit sink(const std::string& file) : database_(file) {
        batch([&] {
            database_.run("CREATE TABLE IF NOT EXISTS counts (epoch, word, count, total)");
            database_.run("CREATE TABLE IF NOT EXISTS staging "
                          "(key_group, generation, epoch, word, count, total)");
            database_.run("CREATE INDEX IF NOT EXISTS staging_id "
                          "ON staging (key_group, generation, epoch)");
        });
    }

    /// What `body` does is atomic, and durable on return.
    void batch(auto body) { database_.atomically(body); }

    void prepare(std::uint32_t group, transaction_id id, const std::vector<row>& rows) {
        const auto [epoch, generation] = id;
        for (const row& each : rows)
            database_.run("INSERT INTO staging VALUES (?, ?, ?, ?, ?, ?)", group, generation, epoch,
                          each.word, each.count, each.total);
    }

    /// Idempotent: a second call finds nothing to move.
    void commit(std::uint32_t group, transaction_id id) {
        const auto [epoch, generation] = id;
        database_.run("INSERT INTO counts SELECT epoch, word, count, total FROM staging "
                      "WHERE key_group = ? AND generation = ? AND epoch = ?",
                      group, generation, epoch);
        database_.run("DELETE FROM staging WHERE key_group = ? AND generation = ? AND epoch = ?",
                      group, generation, epoch);
    }

    /// Spares other groups, whose owners may have yet to commit, and newer generations, which may
    /// have replaced this worker without its knowledge.
    void abort_older(std::uint32_t group, std::uint64_t generation) {
        database_.run("DELETE FROM staging WHERE key_group = ? AND generation < ?", group,
                      generation);
    }

private:
    database database_;
};

} // namespace processor
