// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../presence_view.hpp"
#include "change_queue.hpp"
#include "slot.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// A reader's view, and the watches of it. The view cannot follow the state alone: after a long
/// partition the other side's deletion arrives before the owner's rewrite.
///
/// State      for each live run, the write with the highest counter seen in each slot.
/// Invariant  an entry leaves only by a later write of its run, or with that run. After an
///            exception, the same call can be repeated.
template <class K, class V>
class presence_table {
public:
    using queue = change_queue<K, V>;

    const presence_view<K, V>& view() const { return view_; }

    /// `initial` starts the queue with a join for each entry.
    void listen(const std::shared_ptr<queue>& to, bool initial) {
        if (initial)
            for (const auto& each : view_) {
                to->make_room();
                to->push(std::make_shared<change>(change{each.key, each.owner, {}, each.value}), 0);
            }
        queues_.all.push_back(to);
    }

    /// Makes these the live runs. Adds all dots of a new one to `unread`.
    void set_runs(const std::map<crdt::replica_id, std::string>& live,
                  crdt::causal_context& unread) {
        for (auto at = view_.runs_.begin(); at != view_.runs_.end();) {
            live_run& run = at->second;
            if (!run.name.empty() && live.contains(at->first)) {
                ++at;
                continue;
            }
            run.name.clear(); // the next call finishes this after an exception
            while (!run.slot_of.empty()) hide(*at, run.slot_of.begin()->first);
            at = view_.runs_.erase(at);
        }
        for (const auto& [id, name] : live) {
            if (view_.runs_.contains(id)) continue;
            unread.merge(dots_up_to(id, last_slot_counter));
            view_.runs_.emplace(id, live_run{name});
        }
    }
    bool is_live(crdt::replica_id run) const { return view_.runs_.contains(run); }

    /// Takes a write, in any order.
    void learn(const crdt::dot& written, const slot_id& slot, const slot_content<K, V>& held) {
        const auto run = view_.runs_.find(written.replica);
        if (run == view_.runs_.end() || slot.first != written.replica) return;
        auto& [name, rows, slot_of] = run->second;
        auto& row = rows[slot.second];
        if (written.counter <= row.counter) return;
        const auto* entry = std::get_if<slot_entry<K, V>>(&held);
        // A key that was erased and put again can be in two slots, until the erase arrives.
        const auto other = entry != nullptr ? slot_of.find(entry->first) : slot_of.end();
        auto* former = other == slot_of.end() ? nullptr : &rows[other->second];
        if (former != nullptr && former->counter > written.counter) entry = nullptr;

        auto key = entry != nullptr ? std::optional<K>(entry->first) : std::nullopt;
        if (row.key && row.key != key) {
            hide(*run, *row.key);
            row.key.reset();
        }
        if (entry != nullptr) {
            show({*key, crdt::detail::value_of(entry->second), {name, run->first}}, slot_of,
                 slot.second);
            if (former != nullptr) former->key.reset();
        }
        row.key = std::move(key);
        row.counter = written.counter;
    }

private:
    using change = presence_change<K, V>;
    using place = typename presence_view<K, V>::place;
    using live_run = typename presence_view<K, V>::live_run;

    /// A copy of an engine has no watches.
    struct watches {
        watches() = default;
        watches(const watches&) {}
        watches(watches&&) noexcept = default;
        watches& operator=(watches other) noexcept {
            all = std::move(other.all);
            return *this;
        }
        ~watches() = default;

        std::vector<std::shared_ptr<queue>> all; ///< a watch may drop its own in another thread
    };

    void show(presence_entry<K, V> entry, std::map<K, std::uint64_t>& slot_of,
              std::uint64_t index) {
        const auto old = view_.entries_.find(entry);
        const bool is_new = old == view_.entries_.end();
        if (!is_new && old->value == entry.value) {
            slot_of[entry.key] = index;
            return;
        }
        // All that can fail comes before the first change.
        decltype(view_.entries_) made{entry};
        announce(entry, is_new ? nullptr : &old->value, &entry.value, [&] {
            slot_of[entry.key] = index;
            if (!is_new) view_.entries_.erase(old);
            view_.entries_.merge(made);
        });
    }
    void hide(std::pair<const crdt::replica_id, live_run>& run, const K& key) {
        const auto old = view_.entries_.find(place{key, run.first});
        announce(*old, &old->value, nullptr, [&] {
            view_.entries_.erase(old);
            run.second.slot_of.erase(run.second.slot_of.find(key));
        });
    }
    /// Calls apply(), and tells all watches if and only if that succeeds.
    template <class Apply>
    void announce(const presence_entry<K, V>& of, const V* before, const V* after, Apply apply) {
        std::erase_if(queues_.all, [](const auto& each) { return each.use_count() == 1; });
        if (queues_.all.empty()) return apply();
        const auto made = std::make_shared<change>(change{of.key, of.owner, {}, {}});
        if (before != nullptr) made->before = *before;
        if (after != nullptr) made->after = *after;
        const std::size_t bytes = sizeof(change) + wire::encoded_size(of);
        for (const auto& each : queues_.all) each->make_room();
        apply();
        for (const auto& each : queues_.all) each->push(made, bytes);
    }

    presence_view<K, V> view_;
    watches queues_;
};

} // namespace joinery::gossip::detail
