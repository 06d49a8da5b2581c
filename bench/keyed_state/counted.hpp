// SPDX-License-Identifier: Apache-2.0
#pragma once

// The rows that count bytes and requests.

#include "../rows.hpp"
#include "simulated.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

namespace joinery::bench::keyed {

inline const std::string written_row = ": objects' bytes written, over changed";
inline const std::string head_written_row = ": heads' bytes written, over changed";
inline const std::string largest_row = ": largest epoch, over the state";
inline const std::string requests_row = ": requests, each member and epoch";
inline const std::string head_row = ": largest head";
inline const std::string stored_row = ": most bytes stored, over live";
inline const std::string erased_row = ": stored over live, after erasing 90 %";
inline const std::string kept_row = ": kept groups that restores fetch";
inline const std::string death_read_row = ": a death, bytes read over moved";
inline const std::string death_gets_row = ": a death, a member's gets";
inline const std::string join_read_row = ": a join, bytes read over moved";
inline const std::string join_gets_row = ": a join, a member's gets";
inline const std::string few_groups_row = "whole groups, 1 % of the groups: written over changed";
inline const std::string few_keys_row = "whole groups, 1 % of the keys: written over changed";

/// One job, whose epochs each change the same share of the keys.
class counted_run {
public:
    counted_run(const key_space& space, std::uint32_t per_mille)
        : space_(space), warming_{per_mille, pattern::in_order}, changes_(space.keys) {
        for (key_id id = 0; id < space_.keys; ++id) {
            table_of(id).put(space_.group_of(id), space_.key_of(id), value_of(id));
            if ((id + 1) % (space_.keys / 10) == 0) job_.run_epoch();
        }
        while (job_.full_sweeps() < 2) change(warming_);
        std::printf("  two full sweeps by epoch %zu\n", static_cast<std::size_t>(job_.epoch()));
    }

    /// Counts until the changes add up to the state, which takes about one sweep.
    void epoch_rows(rows& table, pattern how) {
        const change_mix mix{warming_.per_mille, how};
        const std::uint32_t epochs = 1000 / mix.per_mille;
        counting_store::counts& counted = job_.store.counted = {};
        double largest = 0, stored = 0;
        for (std::uint32_t each = 0; each < epochs; ++each) {
            const double before = counted.object_bytes;
            change(mix);
            largest = std::max(largest, counted.object_bytes - before);
            stored = std::max(stored, job_.store.stored_bytes);
        }
        const double changed = entry_bytes * epochs * space_.changed_keys(mix);
        const std::string name = mix.name();
        table.figure(name + written_row, "x", counted.object_bytes / changed, {6, 4});
        table.plain(name + head_written_row, "x", counted.head_bytes / changed);
        table.figure(name + largest_row, "x", largest / state_bytes(), {0.1, 0.05});
        table.figure(name + requests_row, "",
                     counted.object_requests / epochs / simulated_job::first_members, {8, 5});
        table.figure(name + head_row, "kB", counted.largest_head / 1e3, {250, 100});
        table.figure(name + stored_row, "x", stored / state_bytes(), {2.5, 2});
    }

    /// A sixth member joins and is killed, and then one of the first five.
    void restore_rows(rows& table) {
        const auto join = job_.join(), back = job_.kill(simulated_job::first_members),
                   death = job_.kill(2);
        const double group_bytes = state_bytes() / space_.groups;
        const std::string name = warming_.share();
        table.figure(name + kept_row, "",
                     join.kept_groups_fetched + back.kept_groups_fetched +
                         death.kept_groups_fetched,
                     {0, 0});
        table.figure(name + death_read_row, "x", death.bytes / death.moved_groups / group_bytes,
                     {4, 2});
        table.figure(name + death_gets_row, "", death.most_gets, {200, 100});
        table.figure(name + join_read_row, "x", join.bytes / join.moved_groups / group_bytes,
                     {4, 2});
        table.figure(name + join_gets_row, "", join.most_gets, {600, 300});
    }

    /// The keys go at the rate of the changes, and then the job idles.
    void erase_rows(rows& table) {
        constexpr int idle_epochs = 60;
        std::uint32_t erased = 0;
        for (key_id id = 0; id < space_.keys; ++id) {
            if (id % 10 == 0) continue;
            require(table_of(id).erase(space_.group_of(id), space_.key_of(id)), "a key is lost");
            if (++erased % space_.changed_keys(warming_) == 0) job_.run_epoch();
        }
        for (int each = 0; each < idle_epochs; ++each) job_.run_epoch();
        for (key_id id = 0; id < space_.keys; id += 10)
            require(table_of(id).find(space_.group_of(id), space_.key_of(id)) ==
                        value_of(id, changes_[id]),
                    "a value is wrong");
        table.figure(warming_.share() + erased_row, "x",
                     job_.store.stored_bytes / (state_bytes() / 10), {2.5, 2});
    }

private:
    double state_bytes() const { return entry_bytes * space_.keys; }
    const stream::keyed_table<std::string, small_value>& table_of(key_id id) const {
        return job_.table_of(space_.group_of(id));
    }
    void change(const change_mix& mix) {
        for (const key_id id : space_.changes(mix, job_.epoch())) {
            ++table_of(id).update(space_.group_of(id), space_.key_of(id))[0];
            ++changes_[id];
        }
        job_.run_epoch();
    }

    key_space space_;
    change_mix warming_;
    std::vector<std::uint32_t> changes_; ///< by key
    simulated_job job_{space_.groups, true};
};

inline void counted_rows(rows& table, std::uint32_t per_mille) {
    const std::string share = change_mix{per_mille}.share(),
                      uniform = change_mix{per_mille, pattern::uniform}.name(),
                      zipf = change_mix{per_mille, pattern::zipf}.name();
    table.section({uniform + written_row, uniform + head_written_row, uniform + largest_row,
                   uniform + requests_row, uniform + head_row, uniform + stored_row,
                   zipf + written_row, zipf + head_written_row, zipf + largest_row,
                   zipf + requests_row, zipf + head_row, zipf + stored_row, share + kept_row,
                   share + death_read_row, share + death_gets_row, share + join_read_row,
                   share + join_gets_row, share + erased_row},
                  [&](rows& into) {
                      counted_run run({}, per_mille);
                      run.epoch_rows(into, pattern::uniform);
                      run.epoch_rows(into, pattern::zipf);
                      run.restore_rows(into);
                      run.erase_rows(into);
                  });
}

/// Without journals, each group with a changed key is submitted whole.
inline void whole_group_rows(rows& table) {
    const key_space space{.keys = 1U << 20U, .groups = 1024};
    const auto group_bytes = static_cast<std::size_t>(entry_bytes) * space.keys / space.groups;
    simulated_job job(space.groups, false);
    const auto written_by = [&](int epochs, auto changed_groups) {
        job.store.counted = {};
        for (int each = 0; each < epochs; ++each) {
            for (const std::uint32_t group : changed_groups())
                job.whole_groups[group] = group_bytes;
            job.run_epoch();
        }
        return job.store.counted.object_bytes / epochs;
    };
    const auto groups_of_changed_keys = [&] {
        std::vector<std::uint32_t> groups;
        for (const key_id id : space.changes({}, job.epoch())) groups.push_back(space.group_of(id));
        return groups;
    };
    const key_space of_groups{.keys = space.groups};
    const auto few_groups = [&] { return of_groups.changes({}, job.epoch()); };

    const double with_keys = written_by(5, groups_of_changed_keys);
    written_by(200, few_groups); // until compaction is steady
    table.plain(few_groups_row, "x",
                written_by(200, few_groups) / static_cast<double>(group_bytes) /
                    of_groups.changed_keys({}));
    table.plain(few_keys_row, "x", with_keys / entry_bytes / space.changed_keys({}));
}

} // namespace joinery::bench::keyed
