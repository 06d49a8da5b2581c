// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cancellations.hpp"
#include "indexed_state.hpp"
#include "state_port.hpp"

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

namespace joinery::gossip::detail {

/// Cuts a repair's answer between entries.
///
/// Invariant  a dot that the asker holds is cancelled in the part that has the live dots of its
///            entry. If that would exceed a blob, those dots are the guard of the cancellation.
/// Cost       O(|answer| log entries), after one look-up in the state.
template <crdt::replicated State>
struct whole_entries {
    using entries = std::span<const state_port::held_entry>;

    const indexed_state<State>& local;
    state_port::sizes limits;
    function_ref<bool(bytes_view, State&)> decode;
    function_ref<void(bytes_view part, bytes_view guard)> give;

    /// Returns how many entries of the state it looked at.
    std::size_t answer(const State& state, entries asked) const {
        budget work;
        for (const auto& each : asked) work.asked += each.dots.size();
        return answer(state, asked, work);
    }

private:
    static constexpr std::size_t max_groups = 16; ///< each may walk the whole answer

    /// In bytes of dots. A dot lies under one entry, so each level of groups cuts it once. An ask
    /// that lists the same dots under many entries gets only some of them answered.
    struct budget {
        static constexpr std::size_t max_levels = 32;
        std::size_t asked = 0, largest = 0, spent = 0;

        void spend(std::size_t bytes) {
            largest = (std::max)(largest, bytes);
            spent += bytes;
        }
        bool is_left() const { return spent / max_levels <= asked + largest; }
    };

    /// `from` is the state, or an answer that covers these entries.
    std::size_t answer(const State& from, entries asked, budget& work) const {
        std::vector<crdt::entry_id> ids;
        State held{};
        for (const auto& each : asked) {
            ids.push_back(each.id);
            if (State dots{}; decode(each.dots, dots)) crdt::merge(held, dots);
        }
        const auto located = local.locate(ids);
        State found = crdt::answer(from, located.ids(), held, local.path());
        if (!crdt::is_bottom(found)) cut(found, asked, work);
        return located.looks();
    }

    void cut(State& found, entries asked, budget& work) const {
        const std::size_t bytes = wire::encoded_size(found);
        if (bytes <= limits.datagram)
            if (const auto part = local.encode(found); part.size() <= limits.datagram)
                return give(part, {});
        const auto give_live = [&](bytes_view part) { give(part, {}); };
        State cancelled = detail::cancellations(found);
        if (crdt::is_bottom(cancelled))
            return local.for_each_part(found, limits.datagram, give_live);
        work.spend(wire::encoded_size(cancelled));
        if (asked.size() > 1) {
            const std::size_t parts = 2 + bytes / limits.datagram * 9 / 8;
            const std::size_t groups = parts > max_groups ? 1 + parts / max_groups : parts;
            // No initializer_list: clang cannot instantiate one under -fpch-codegen.
            std::size_t left = (std::min)((std::min)(groups, max_groups), asked.size());
            while (left > 0 && work.is_left()) {
                const std::size_t count = asked.size() / left--;
                answer(found, asked.first(count), work);
                asked = asked.subspan(count);
            }
            return;
        }
        if (const auto part = local.encode(found); part.size() <= limits.blob)
            return give(part, {});
        const State live = crdt::difference(found, cancelled);
        local.for_each_part(live, limits.datagram, give_live);
        give(local.encode(cancelled), wire::encode_nested(crdt::context(live)));
    }
};

} // namespace joinery::gossip::detail
