// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "accounts.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace shard_tests {

/// The three owners of the space "anna" in placement order, and the other members.
struct shop : bank {
    explicit shop(std::size_t members = 5) : bank(members, {.shards = 1}) {
        REQUIRE(settle());
        owner = owners(0);
        other = all_but(owner);
    }

    template <class Command>
    shards::token done(std::size_t via, const Command& command,
                       const shards::write_options& how = {}) {
        const auto result = write(via, "anna", command, how);
        REQUIRE(result.outcome == shards::outcome::done);
        return result.token;
    }
    /// The items and the cents, or why the read was refused.
    std::string cart(std::size_t via, const shards::token& after = {}) {
        const auto found = read(via, "anna", {.after = after});
        if (!found.value) return std::string(name_of(found.reason));
        std::string text;
        for (const std::string& item : found.value->items) text += item + " ";
        return text + std::to_string(static_cast<std::uint64_t>(found.value->count.value()));
    }

    /// Calls f while the first owner does not push to these members.
    template <class F>
    void without(const std::vector<std::size_t>& away, F f) {
        const auto sees = [&](std::size_t who) {
            return (*this)[owner[0]].status().members[who].reachable;
        };
        net.partition({away});
        done(owner[0], set_title{"to find them gone"}, {.copies = 1});
        REQUIRE(net.run_until([&] { return std::ranges::none_of(away, sees); },
                              std::chrono::seconds(5)));
        f();
        net.heal();
        REQUIRE(net.run_until([&] { return std::ranges::all_of(away, sees); },
                              std::chrono::seconds(5), std::chrono::milliseconds(1)));
    }
    /// The first owner misses that write, and stays cut off from the other owners.
    void add_milk_behind_first_owner(std::size_t via) {
        net.partition({{owner[0]}});
        net.run_for(std::chrono::milliseconds(300));
        done(via, add_item{"milk", 119});
        net.heal();
        for (const std::size_t each : {owner[1], owner[2]}) net.cut(each, owner[0]);
    }

    std::vector<std::size_t> owner, other;
};

} // namespace shard_tests
