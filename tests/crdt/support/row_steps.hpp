// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "random_steps_causal.hpp"

#include <crdt/ew_flag.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/row_map.hpp>
#include <crdt/tree.hpp>

#include <optional>
#include <string>

// Enrols maps of rows, and trees, in the laws.
namespace joinery::testing {

struct task {
    BOOST_HANA_DEFINE_STRUCT(task, (crdt::mv_register<std::string>, title),
                             (crdt::mv_register<std::string>, owner),
                             (crdt::or_set<std::string>, labels));
    bool operator==(const task&) const = default;
};
using tasks = crdt::row_map<std::string, task>;

template <>
struct random_step<tasks> {
    tasks operator()(tasks& all, crdt::replica_id self, rng& random) const {
        const auto key = random_value<std::string>(random);
        const auto step = [&]<class C>(C& field, crdt::replica_id id) {
            return random_step<C>{}(field, id, random);
        };
        switch (random.below(4)) {
            case 0: return all.erase(self, key);
            case 1: return all.update(self, key, &task::title, step);
            case 2: return all.update(self, key, &task::owner, step);
            default: return all.update(self, key, &task::labels, step);
        }
    }
};

template <>
struct random_step<crdt::tree<int>> {
    crdt::tree<int> operator()(crdt::tree<int>& all, crdt::replica_id self, rng& random) const {
        const auto node = static_cast<int>(random.below(5));
        const auto to = static_cast<int>(random.below(5));
        const auto stamp = all.max_stamp() + 1;
        if (random.chance(1, 10)) return all.erase(self, stamp, node);
        const auto path = all.path(to);
        const bool fits = !path.empty() && std::find(path.begin(), path.end(), node) == path.end();
        return all.move(self, stamp, node, fits ? std::optional(to) : std::nullopt);
    }
};

} // namespace joinery::testing
