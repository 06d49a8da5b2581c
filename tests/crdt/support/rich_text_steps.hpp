// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "text_steps.hpp"

#include <crdt/or_map.hpp>
#include <crdt/rich_text.hpp>
#include <crdt/row_map.hpp>

#include <array>
#include <cstddef>
#include <string>

// Enrols rich texts in the laws: alone, in a map and in a row.
namespace joinery::testing {

template <>
struct random_step<crdt::rich_text> {
    crdt::rich_text operator()(crdt::rich_text& text, crdt::replica_id self, rng& random) const {
        // Histories are short, so the first letters get a second edit. Deltas joined are a delta.
        if (!text.empty()) return edit(text, self, random);
        crdt::rich_text delta = text.insert(self, 0, any(letters, random));
        delta.merge(edit(text, self, random));
        return delta;
    }

private:
    static crdt::rich_text edit(crdt::rich_text& text, crdt::replica_id self, rng& random) {
        const std::size_t size = text.size();
        if (random.chance(1, 3))
            return text.insert(self, random_step<crdt::text>::place(size, random),
                               any(letters, random));
        if (random.chance(1, 40)) return text.clear(self);

        const std::size_t at = wire::as_size(random.below(size));
        const std::size_t n = 1 + wire::as_size(random.below(size - at));
        if (random.chance(1, 4)) return text.erase(self, at, n);
        const std::string name = any(names, random);
        if (random.chance(1, 3)) return text.unmark(self, at, n, name);
        const std::string value = any(values, random);
        const auto end = random.chance(1, 3) ? crdt::mark_end::stays : crdt::mark_end::grows;
        return text.mark(self, at, n, name, value, end);
    }

    static constexpr std::array letters{"a", "xy", "é", "🌍", "\n", "two three"};
    static constexpr std::array names{"bold", "link"};
    static constexpr std::array values{"", "red", "a value that does not fit into a string itself"};

    static std::string any(const auto& choices, rng& random) {
        return choices[wire::as_size(random.below(choices.size()))];
    }
};

using rich_texts = crdt::or_map<std::string, crdt::rich_text>;

struct rich_card {
    BOOST_HANA_DEFINE_STRUCT(rich_card, (crdt::rich_text, description));
    bool operator==(const rich_card&) const = default;
};
using rich_cards = crdt::row_map<std::string, rich_card>;

// With two keys, so that a text gets enough steps to have marks.
template <>
struct random_step<rich_texts> {
    rich_texts operator()(rich_texts& all, crdt::replica_id self, rng& random) const {
        const std::string key = random.chance(2, 3) ? "7" : "8";
        if (random.chance(1, 16)) return all.erase(self, key);
        return all.update(self, key, [&](crdt::rich_text& text, crdt::replica_id id) {
            return random_step<crdt::rich_text>{}(text, id, random);
        });
    }
};

template <>
struct random_step<rich_cards> {
    rich_cards operator()(rich_cards& all, crdt::replica_id self, rng& random) const {
        const std::string key = random.chance(2, 3) ? "7" : "8";
        if (random.chance(1, 16)) return all.erase(self, key);
        return all.update(self, key, &rich_card::description,
                          [&](crdt::rich_text& text, crdt::replica_id id) {
                              return random_step<crdt::rich_text>{}(text, id, random);
                          });
    }
};

} // namespace joinery::testing
