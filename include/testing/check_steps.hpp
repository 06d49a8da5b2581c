// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/entries.hpp"
#include "../crdt/lattice.hpp"
#include "../wire/hash.hpp"
#include "detail/update_history.hpp"
#include "entry_laws.hpp"
#include "laws.hpp"
#include "random_history.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::testing {

namespace detail {

/// One message of a repair: some entries, each of them whole; under equal entries, the context.
template <class T>
void repair_step(T& asker, const T& source, rng& random) {
    if (entry_laws<T>::live(asker) == entry_laws<T>::live(source)) {
        crdt::absorb(asker, crdt::context(source));
        return;
    }
    auto all = entries_of(asker);
    all.merge(entries_of(source));
    std::erase_if(all, [&](crdt::entry_id) { return random.chance(1, 2); });
    const crdt::id_set ids({all.begin(), all.end()});
    crdt::merge(asker, crdt::answer(source, ids, crdt::held(asker, ids)));
}

/// Plays one history on the replicas; false if one of them loses an entry without a remove.
template <class T>
bool keeps_entries(std::array<T, 3>& replicas, const mutator<T>& step, rng& random) {
    update_history<T> updates;
    std::vector<T> deltas;
    std::array<crdt::replica_id, 3> ids{{{1}, {2}, {3}}};
    const auto any = [&](const auto& of) { return wire::as_size(random.below(of.size())); };
    for (auto left = 10 + random.below(40); left > 0; --left) {
        const std::size_t at = any(replicas);
        T& state = replicas[at];
        const auto what = random.below(20);
        if (what < 9 || deltas.empty()) {
            updates.add(deltas.emplace_back(step(state, ids[at], random)));
        } else if (what < 14) {
            crdt::merge(state, deltas[any(deltas)]);
        } else if (what < 19) {
            const T before = state;
            repair_step(state, replicas[any(replicas)], random);
            if (updates.lost_entry(updates.advance(before, state), state)) return false;
        } else { // the writer dies, and a new one takes its place
            state = T{};
            ids[at].value += ids.size();
        }
    }
    return true;
}

} // namespace detail

/// Checks the law "no_removal_without_a_remove" of step_oracle on `options.cases` random histories
/// of T, in which deltas are lost and reordered, repairs break off, and writers die.
template <crdt::replicated T>
law_result check_steps(const law_options& options, const mutator<T>& step) {
    const auto forced = options.heed_environment ? detail::environment_seed() : std::nullopt;
    const char* const law = "no_removal_without_a_remove";
    law_result result{detail::type_name<T>(), forced ? 1 : options.cases, 0, 0, {law}, {}};
    for (std::uint64_t i = 0; i < result.cases && result.failures.empty(); ++i) {
        const std::uint64_t seed = forced.value_or(wire::mix(options.seed, i));
        rng random(seed);
        std::array<T, 3> replicas{};
        if (!detail::keeps_entries(replicas, step, random)) result.failures.push_back({law, seed});
        const auto& [a, b, c] = replicas;
        result.unequal += a != b ? 1U : 0U;
        result.concurrent += crdt::leq(a, b) || crdt::leq(b, a) ? 0U : 1U;
    }
    return result;
}

/// The same, with the step that `random_step<T>` gives.
template <crdt::replicated T>
law_result check_steps(const law_options& options = {}) {
    return check_steps<T>(options, random_step<T>{});
}

} // namespace joinery::testing
