// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/causal_context.hpp>
#include <crdt/detail/causal/causal.hpp>
#include <crdt/struct.hpp>

#include <cstddef>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

namespace gossip_test {

namespace crdt = joinery::crdt;

// The dots under one causal context, without their payloads.
struct field_dots {
    crdt::causal_context seen;
    std::map<crdt::dot, crdt::entry_id> live;
    std::map<crdt::entry_id, std::size_t> entries; // how many live dots each has

    void add(const crdt::dot& dot, crdt::entry_id entry) {
        live.emplace(dot, entry);
        ++entries[entry];
    }
    template <class F>
    void for_each_live_in(const crdt::causal_context& dots, F f) const {
        for (const auto& run : dots.intervals()) {
            const auto end = live.upper_bound({run.replica, run.last});
            for (auto each = live.lower_bound({run.replica, run.first}); each != end; ++each)
                f(each->first);
        }
    }
    bool operator==(const field_dots&) const = default;
};

// All causal parts of a state or a delta, by a path such as "/rooms/x1".
using state_dots = std::map<std::string, field_dots>;

template <class State>
void collect_dots(const State& state, const std::string& path, state_dots& result) {
    if constexpr (joinery::wire::reflected<State>) {
        joinery::wire::for_each_field<State>([&]<class Field>(Field) {
            collect_dots(Field::get(state), path + "/" + Field::name(), result);
        });
    } else if constexpr (crdt::detail::causal_type<State>) {
        if (state.context().empty()) return;
        field_dots& field = result[path];
        field.seen = state.context();
        crdt::detail::causal_access::live(state).for_each([&](const auto& dot, const auto& view) {
            field.add(dot, crdt::detail::entry_of(0, view));
        });
    } else if constexpr (requires { typename State::fields_of; }) {
        const std::string prefix = path + "/";
        for (const auto& [key, value] : state) collect_dots(value, prefix + key, result);
    }
}

template <class State>
state_dots dots_of(const State& state) {
    state_dots result;
    collect_dots(state, "", result);
    return result;
}

// A broken rule. It ends the schedule.
struct violation : std::runtime_error {
    using std::runtime_error::runtime_error;
};

// Judges members whose states are never equal, because the writers do not stop. A merge costs only
// the size of its delta, where testing::step_oracle goes through the whole history.
//
// It judges dots, not keys: a member that has missed an overwrite may get the older value after
// the key's removal.
class dot_oracle {
public:
    // Notes the delta of one update, before any member merges it.
    void record(const state_dots& delta) {
        for (const auto& [path, field] : delta) {
            history& writes = histories_[path];
            for (const auto& [dot, entry] : field.live) writes[dot].entry = entry;
            for_each_dot(field.seen, [&, &change = field](const crdt::dot& dot) {
                if (!change.live.contains(dot)) record_cancellation(writes, dot, change);
            });
        }
    }

    // Follows one merge. An entry may vanish only if each of its dots led to a remove.
    void merge(const std::string& member, const state_dots& delta) {
        for (const auto& [path, field] : delta) merge_field(member, path, field);
    }
    // Follows a member to its present state, which must include all that it has merged.
    void look(const std::string& member, const state_dots& state) {
        merge(member, state);
        if (views_[member] != state)
            throw violation(member + " has lost a dot, or shows one whose removal it has merged");
    }
    // The member has crashed, and may have lost what it merged last.
    void forget(const std::string& member) { views_.erase(member); }

    const state_dots& view(const std::string& member) { return views_[member]; }

    // Whether to count the cancellation of a dot that a member never held, which no read shows.
    enum class scope : std::uint8_t { all, visible };
    // Names something that the member lacks of `source`, or returns "". It needs all cancellations
    // of the source, and each live dot that no write has cancelled since.
    std::string missing(const std::string& member, const state_dots& source,
                        scope asked = scope::all) {
        const state_dots& own = views_[member];
        const field_dots none;
        for (const auto& [path, field] : source) {
            const std::string found =
                missing_in_field(own.contains(path) ? own.at(path) : none, field, path, asked);
            if (!found.empty()) return member + found;
        }
        return "";
    }

private:
    struct write {
        crdt::entry_id entry = 0;
        std::vector<crdt::dot> replaced;
        bool is_cancelled = false;
        bool led_to_remove = false; // a remove has named it, or a dot that replaced it
    };
    using history = std::map<crdt::dot, write>;

    template <class F>
    static void for_each_dot(const crdt::causal_context& dots, F f) {
        for (const auto& run : dots.intervals())
            for (crdt::dot dot{run.replica, run.first}; dot.counter <= run.last; ++dot.counter)
                f(dot);
    }
    static std::string name_of(const std::string& path, const crdt::dot& dot) {
        return crdt::to_string(dot) + " of " + path;
    }

    static void record_cancellation(history& writes, const crdt::dot& dot,
                                    const field_dots& delta) {
        write& cancelled = writes[dot];
        cancelled.is_cancelled = true;
        if (!delta.entries.contains(cancelled.entry)) return record_removal(writes, dot);
        for (const auto& [added, entry] : delta.live)
            if (entry == cancelled.entry) writes[added].replaced.push_back(dot);
    }
    static void record_removal(history& writes, const crdt::dot& named) {
        for (std::vector<crdt::dot> pending{named}; !pending.empty();) {
            write& next = writes[pending.back()];
            pending.pop_back();
            if (next.led_to_remove) continue;
            next.led_to_remove = true;
            pending.insert(pending.end(), next.replaced.begin(), next.replaced.end());
        }
    }

    void merge_field(const std::string& member, const std::string& path, const field_dots& delta) {
        field_dots& own = views_[member][path];
        std::map<crdt::dot, crdt::entry_id> cancelled;
        own.for_each_live_in(delta.seen, [&](const crdt::dot& dot) {
            if (!delta.live.contains(dot)) cancelled.emplace(dot, own.live.at(dot));
        });
        for (const auto& [dot, entry] : delta.live)
            if (!own.seen.contains(dot)) own.add(dot, entry);
        own.seen.merge(delta.seen);
        for (const auto& [dot, entry] : cancelled) {
            own.live.erase(dot);
            if (--own.entries[entry] == 0) own.entries.erase(entry);
        }
        for (const auto& [dot, entry] : cancelled)
            if (!own.entries.contains(entry) && !histories_[path][dot].led_to_remove)
                throw violation(member + " has lost without a remove the key of " +
                                name_of(path, dot));
    }

    std::string missing_in_field(const field_dots& own, const field_dots& source,
                                 const std::string& path, scope asked) {
        std::string found;
        const auto note = [&](const char* fault, const crdt::dot& dot) {
            if (found.empty()) found = fault + name_of(path, dot);
        };
        own.for_each_live_in(source.seen, [&](const crdt::dot& dot) {
            if (!source.live.contains(dot)) note(" shows the cancelled dot ", dot);
        });
        history& writes = histories_[path];
        for_each_dot(source.seen.difference(own.seen), [&](const crdt::dot& dot) {
            if (!found.empty() || (asked == scope::visible && !source.live.contains(dot))) return;
            const write& unseen = writes[dot];
            if (!source.live.contains(dot))
                note(" lacks the cancellation of ", dot);
            else if (!unseen.is_cancelled)
                note(" lacks the live dot ", dot);
            else if (!unseen.led_to_remove && !own.entries.contains(unseen.entry))
                note(" lacks the key of ", dot);
        });
        return found;
    }

    std::map<std::string, history> histories_; // by path
    std::map<std::string, state_dots> views_;  // by member
};

} // namespace gossip_test
