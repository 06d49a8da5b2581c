// SPDX-License-Identifier: Apache-2.0
#pragma once

// The rows of one member's CPU time and memory.

#include "../rows.hpp"
#include "contenders.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <malloc.h>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::keyed {

inline const std::string peak_row = "the memory store's peak, over live bytes";
inline const std::string pause_row = "the pause for whole groups";
inline const std::string load_row = "load rate on RocksDB, over batched puts";
inline const std::string seal_row = ": seal, over that pause";
inline const std::string memory_commit_row = ": commit or rollback in memory, over it";
inline const std::string rocksdb_commit_row = ": commit or rollback on RocksDB, over it";
inline const std::string memory_rate_row = ": update rate in memory, over a bare map";
inline const std::string rocksdb_rate_row = ": update rate on RocksDB, over bare calls";

/// Call it before keep_memory().
inline void peak_rows(rows& table) {
    ::malloc_trim(0);
    std::ofstream("/proc/self/clear_refs") << 5; // resets the peak
    const std::uint64_t before = memory_bytes("VmRSS:");
    keyed_member member;
    member.fill();
    member.warm_up(pattern::in_order);
    const auto grown = static_cast<double>(memory_bytes("VmHWM:") - before);
    table.figure(peak_row, "x", grown / entry_bytes / member_space.keys, {2, 1.5});
}

/// The nanoseconds of all threads for f(), and for the flushes and compactions that follow it.
double process_ns(auto f) {
    const auto now = [] { return static_cast<double>(replicas::ns_of(CLOCK_PROCESS_CPUTIME_ID)); };
    const double began = now();
    f();
    for (double last = began; now() - last > 1e6;) {
        last = now();
        std::this_thread::sleep_for(100ms);
    }
    return now() - began;
}

/// Four contenders with the same keys, which take turns at the same changes.
class timed_run {
public:
    explicit timed_run(rows& table) : table_(table) {
        memory_.journals.keeps_bytes = true;
        memory_.fill();
        memory_.warm_up(pattern::in_order);
        memory_.warm_up(pattern::uniform); // the order of the journals matters to a load
        memory_.journals.keeps_bytes = false;

        const double loading =
            process_ns([&] { rocksdb_.emplace(files_.folder() / "keyed", memory_.journals); });
        const double putting =
            process_ns([&] { bare_rocksdb_.emplace(files_.folder() / "bare", memory_.journals); });
        bare_rocksdb_->compact();
        const double megabytes = entry_bytes * member_space.keys / 1e6;
        std::printf("  a load %.3g MB/s, batched puts %.3g MB/s\n", megabytes / loading * 1e9,
                    megabytes / putting * 1e9);
        table.figure(load_row, "x", putting / loading, {3, 6}, better::more);

        pause_ns_ = median({maps_.pause(), maps_.pause(), maps_.pause()});
        table.plain(pause_row, "ms", pause_ns_ / 1e6);
    }

    void mix_rows(const change_mix& mix) {
        times memory{"in memory"}, rocksdb{"on RocksDB"};
        timing maps{"a bare map", {}}, bare{"bare RocksDB", {}};
        for (int round = 0; round < long_round_count; ++round) {
            std::vector<key_ids> epochs(mix.per_mille == 1 ? 40 : 10);
            for (key_ids& each : epochs) each = member_space.changes(mix, ++drawn_);
            maps.rounds.push_back(update_ns(epochs, [&](const key_ids& it) { maps_.update(it); }));
            play(memory_, epochs, memory);
            bare.rounds.push_back(
                update_ns(epochs, [&](const key_ids& it) { bare_rocksdb_->update(it); }));
            play(*rocksdb_, epochs, rocksdb);
            for (const key_id id : epochs.back())
                require(memory_.find(id) == rocksdb_->find(id), "the two states differ");
        }
        const std::string name = mix.name();
        table_.figure(name + seal_row, "x",
                      std::max(median(memory.seals), median(rocksdb.seals)) / pause_ns_,
                      {0.02, 0.01});
        table_.figure(name + memory_commit_row, "x", memory.stall_ns() / pause_ns_, {0.15, 0.05});
        table_.figure(name + rocksdb_commit_row, "x", rocksdb.stall_ns() / pause_ns_, {0.5, 0.2});
        const bool is_usual = mix.name() == change_mix().name();
        table_.faster(name + memory_rate_row, maps, memory.updates,
                      is_usual ? aim{0.33, 0.6} : aim{0.12, 0.3});
        table_.faster(name + rocksdb_rate_row, bare, rocksdb.updates, {0.8, 1.2});
    }

private:
    struct times {
        explicit times(const std::string& name) : updates{name, {}} {}

        timing updates; ///< with seals, commits and sweeps
        std::vector<double> seals, commits, rollbacks;

        double stall_ns() const { return std::max(median(commits), median(rollbacks)); }
    };

    static double update_ns(const std::vector<key_ids>& epochs, auto play_epoch) {
        std::size_t updates = 0;
        for (const key_ids& each : epochs) updates += each.size();
        return process_ns([&] { std::ranges::for_each(epochs, play_epoch); }) /
               static_cast<double>(updates);
    }
    static void play(keyed_member& member, const std::vector<key_ids>& epochs, times& into) {
        into.updates.rounds.push_back(update_ns(epochs, [&](std::span<const key_id> ids) {
            member.update(ids);
            into.seals.push_back(member.seal());
            into.commits.push_back(member.commit());
        }));
        // The worst case: a whole epoch to apply, and another to forget.
        process_ns([&] {
            member.update(epochs[0]);
            member.seal();
            member.update(epochs[1]);
            into.rollbacks.push_back(member.roll_back());
        });
    }

    rows& table_;
    replicas::processes files_;
    bare_maps maps_;
    keyed_member memory_;
    std::optional<keyed_member> rocksdb_;
    std::optional<bare_rocksdb> bare_rocksdb_;
    double pause_ns_ = 0;
    std::uint64_t drawn_ = 1000; ///< an epoch after those that have warmed up
};

inline void timed_rows(rows& table) {
    std::optional<timed_run> run;
    const auto start = [&](rows& into) {
        if (!run) run.emplace(into);
    };
    table.section({load_row, pause_row}, start);
    for (const std::uint32_t per_mille : {10U, 1U}) {
        for (const pattern how : {pattern::uniform, pattern::zipf}) {
            const change_mix mix{per_mille, how};
            const std::string name = mix.name();
            table.section({name + seal_row, name + memory_commit_row, name + rocksdb_commit_row,
                           name + memory_rate_row, name + rocksdb_rate_row},
                          [&](rows& into) {
                              start(into);
                              run->mix_rows(mix);
                          });
        }
    }
}

} // namespace joinery::bench::keyed
