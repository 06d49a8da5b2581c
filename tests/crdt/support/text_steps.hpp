// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <cstddef>
#include <string>
#include <vector>

#include <crdt/list.hpp>
#include <crdt/text.hpp>

#include "random_steps.hpp"

// Enrols sequences in the laws.
namespace joinery::testing {

template <>
struct random_step<crdt::text> {
    crdt::text operator()(crdt::text& s, crdt::replica_id self, rng& random) const {
        const auto size = s.size();
        if (size != 0 && random.chance(1, 40)) return s.clear(self);
        const auto at = place(size, random);
        if (size != 0 && random.chance(1, 3))
            return s.erase(self, at == size ? at - 1 : at,
                           at == size ? 1 : most(size - at, random));
        static const std::vector<std::string> pieces{"a", "b", "xy", "é", "🌍", "one", "two three"};
        if (random.chance(1, 30)) return s.insert(self, at, std::string(100, 'w'));
        return s.insert(self, at, pieces[static_cast<std::size_t>(random.below(pieces.size()))]);
    }

    static std::size_t place(std::size_t size, rng& random) {
        if (random.chance(1, 3)) return random.chance(1, 2) ? 0 : size;
        return static_cast<std::size_t>(random.below(size + 1));
    }
    static std::size_t most(std::size_t left, rng& random) {
        return 1 + static_cast<std::size_t>(random.below(left < 4 ? left : 4));
    }
};

template <class T>
struct random_step<crdt::list<T>> {
    crdt::list<T> operator()(crdt::list<T>& s, crdt::replica_id self, rng& random) const {
        const auto size = s.size();
        const auto at = random_step<crdt::text>::place(size, random);
        if (size != 0 && at != size && random.chance(1, 2)) return s.erase(self, at);
        if (random.chance(1, 2)) return s.insert(self, at, random_value<T>(random));
        return s.insert(self, at, {random_value<T>(random), random_value<T>(random)});
    }
};

} // namespace joinery::testing
