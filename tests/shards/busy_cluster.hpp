// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/support/dot_oracle.hpp"
#include "board.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace shard_tests {

/// Four members that get writes whenever time passes. The oracle sees each copy after each step.
class busy_cluster {
    using ms = std::chrono::milliseconds;

public:
    static constexpr std::uint32_t shard_count = 3;
    static constexpr std::size_t space_count = 4;

    /// What one member had of one space.
    struct snapshot {
        std::string space;
        gossip_test::state_dots dots;
    };

    board_cluster nodes;
    std::size_t copies = 0; ///< that a write waits for
    std::uint64_t failed_writes = 0;

    /// Each space gets a value of `ballast` bytes.
    busy_cluster(std::uint64_t seed, std::size_t ballast, bool hands_on_ids)
        : nodes(4, {.shards = shard_count, .least_log = 65'536}, seed, {}, hands_on_ids),
          random_(seed),
          ballast_(ballast) {
        board_edit::run = [this](auto& change, std::uint64_t number) { run(change, number); };
        nodes.net.observe([this](std::size_t i, auto& machine) { observe(i, machine.node); });
    }
    busy_cluster(const busy_cluster&) = delete;
    busy_cluster& operator=(const busy_cluster&) = delete;

    std::vector<std::size_t> running() const {
        std::vector<std::size_t> result;
        for (std::size_t i = 0; i < nodes.size(); ++i)
            if (nodes.net.running(i)) result.push_back(i);
        return result;
    }
    void pass(ms length) {
        for (; length > ms(0); length -= step) {
            const std::vector<std::size_t> routers = running();
            const std::uint64_t number = random_.next();
            const auto count = [this](const shards::write_result& result) {
                failed_writes += result.outcome == shards::outcome::done ? 0 : 1;
            };
            nodes[routers[random_.below(routers.size())]].write(
                space_of(number), board_edit{number}, {.copies = copies}, count);
            nodes.net.run_for(step);
        }
    }

    std::vector<snapshot> snapshots(const std::vector<std::size_t>& members) {
        std::vector<snapshot> result;
        for (const std::size_t i : members)
            for (std::uint32_t shard = 0; shard < shard_count; ++shard)
                nodes[i].for_each_space(shard, [&](std::string_view space, const board* state) {
                    result.push_back({std::string(space), dots_of(space, *state)});
                });
        return result;
    }
    /// See dot_oracle::missing.
    std::string missing(std::size_t i, const snapshot& source) {
        if (!nodes[i].status(nodes[i].shard_of(source.space)).held)
            return board_cluster::name(i) + " has no copy of " + source.space;
        return oracle_.missing(copy_name(i, source.space), source.dots);
    }

private:
    static constexpr ms step{40};

    struct last_look {
        std::uint64_t writes = 0;
        std::uint64_t handoffs = 0;
    };

    /// The first space gets more than half of the writes.
    static std::string space_of(std::uint64_t number) {
        return "s" + std::to_string(number % 2 == 0 ? 0 : number / 2 % space_count);
    }
    static std::string copy_name(std::size_t i, std::string_view space) {
        return (board_cluster::name(i) + "/").append(space);
    }
    static gossip_test::state_dots dots_of(std::string_view space, const board& state) {
        gossip_test::state_dots result;
        gossip_test::collect_dots(state, std::string(space), result);
        return result;
    }

    /// Each command adds a dot to `values`. Three keys in four are never removed.
    void run(joinery::gossip::changes<board>& change, std::uint64_t number) {
        joinery::gossip::random random(number);
        change(&board::values, [&](board::registers& values, auto self) {
            const bool is_first = values.empty();
            const std::string key = is_first ? "ballast" : std::to_string(random.below(16));
            const std::string text(is_first ? ballast_ : 50, '.');
            return values.update(self, key,
                                 [&](auto& value, auto me) { return value.assign(me, text); });
        });
        change(&board::values, [&](board::registers& values, auto self) {
            return values.erase(self, std::to_string(4 * random.below(40)));
        });
        change(&board::jobs, [&](board::set& jobs, auto self) {
            const std::string job = std::to_string(random.below(30));
            return jobs.contains(job) ? jobs.remove(self, job) : jobs.add(self, job);
        });
#ifdef JOINERY_STEPS_OF_OTHER_TYPES
        const auto any_step = [&](auto& state, auto self) {
            return step_states::random_step_of_field(state, self, random);
        };
        if (random.chance(1, 8)) change(&board::nested, any_step);
        if (random.chance(1, 2)) change(&board::others, any_step);
#endif
        oracle_.record(dots_of(space_of(number), change.delta()));
    }

    void observe(std::size_t i, shards::node<board, board_edit>& node) {
        const auto look = [&](std::string_view space, const board* state) {
            const std::string name = copy_name(i, space);
            last_look& last = looks_[name];
            if (last.writes == state->values.context().tally()) return;
            const std::uint64_t handoffs = node.status().counters.handoffs;
            if (last.handoffs != handoffs) oracle_.forget(name); // it may be a new copy
            last = {state->values.context().tally(), handoffs};
            oracle_.look(name, dots_of(space, *state));
        };
        for (std::uint32_t shard = 0; shard < shard_count; ++shard)
            node.for_each_space(shard, look);
    }

    joinery::gossip::random random_;
    std::size_t ballast_;
    gossip_test::dot_oracle oracle_;
    std::map<std::string, last_look> looks_; ///< by copy
};

} // namespace shard_tests
