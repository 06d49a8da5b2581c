// SPDX-License-Identifier: Apache-2.0
#pragma once

// Optional: gossip.hpp does not include this.

#include "../crdt/mv_register.hpp"
#include "../crdt/or_map.hpp"
#include "detail/presence/presence_keeper.hpp"
#include "detail/presence/presence_watch.hpp"
#include "detail/presence/slot.hpp"
#include "presence_view.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::gossip {

/// A field for entries that belong to a running member: who is in a room, which node serves what.
/// It has no mutators. Use put, erase, present and watch of the engine or replica:
///
///     engine.put(&chat::online, "lobby", "ada");
///     for (const auto& each : engine.present(&chat::online).list("lobby")) greet(each.value);
///
/// State      (run, index) -> a slot, which holds a key and its value, the run's name, or nothing.
/// Join       as for every causal type.
/// Invariant  only its run writes a slot, and an erase is a write: a missing slot means nothing.
/// Cost       a run has as many slots as it ever held entries at once; a deleted one leaves about
///            12 bytes.
/// Source     Phoenix.Tracker and chitchat, on the ORMap of Almeida et al. 2018.
template <class K, class V>
class presence : public crdt::detail::causal<presence<K, V>, detail::slot_store<K, V>> {
    using core = crdt::detail::causal<presence, detail::slot_store<K, V>>;
    using content = detail::slot_content<K, V>;

public:
    static constexpr std::string_view schema_name = "presence";
    using schema_parameters = std::tuple<K, V>;
    using key_type = K;
    using mapped_type = V;
    using entry = presence_entry<K, V>;
    using change = presence_change<K, V>;

    /// What is stored, by run, also of dead members: for tools. Programs read engine.present().
    std::vector<entry> value() const {
        std::vector<entry> all;
        for (const auto& [slot, values] : this->live().entries())
            for (const auto& [written, held] : values.payloads())
                if (const auto* pair = std::get_if<detail::slot_entry<K, V>>(&held))
                    all.push_back({pair->first,
                                   crdt::detail::value_of(pair->second),
                                   {std::string(name_of(slot.first)), slot.first}});
        return all;
    }

private:
    friend detail::presence_keeper<presence>;

    using core::live;

    /// Null unless the slot holds exactly one value.
    const content* at(const detail::slot_id& slot) const {
        const auto* values = live().below(slot);
        if (values == nullptr || values->dot_count() != 1) return nullptr;
        return &values->payloads().begin()->second;
    }
    std::string_view name_of(crdt::replica_id run) const {
        const auto* name = std::get_if<std::string>(at({run, 0}));
        return name == nullptr ? std::string_view() : *name;
    }
    /// Whether a run has left more than one interval of the context.
    bool has_remains_of(crdt::replica_id run) const {
        const auto all = detail::dots_up_to(run, this->context().last(run));
        bool has = !all.leq(this->context());
        live().for_each_in(all, [&](const crdt::dot&, const auto&) { has = true; });
        return has;
    }

    /// Cancels `gone`, and writes each slot with a dot of `run` behind those.
    presence write_slots(crdt::replica_id run,
                         std::span<const std::pair<std::uint64_t, content>> all,
                         const crdt::causal_context& gone) {
        presence delta;
        crdt::causal_context& claimed = core::claims(delta) = gone;
        crdt::dot next{run, (std::max)(this->context().last(run), gone.last(run))};
        for (const auto& [index, held] : all) {
            const detail::slot_id slot{run, index};
            if (const auto* replaced = live().below(slot))
                for (const auto& each : replaced->payloads()) claimed.add(each.first);
            ++next.counter;
            claimed.add(next);
            live(delta).put(next, {&slot, {&held}});
        }
        return this->applied(std::move(delta));
    }
};

} // namespace joinery::gossip
