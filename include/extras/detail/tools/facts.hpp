// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/causal_counter.hpp"
#include "../../../crdt/dw_flag.hpp"
#include "../../../crdt/g_counter.hpp"
#include "../../../crdt/lww_map.hpp"
#include "../../../crdt/or_map.hpp"
#include "../../../crdt/version_vector.hpp"
#include "job_head.hpp"
#include "terms.hpp"
#include "tool.hpp"

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras::detail {

/// One thing that a state records: a write, a removal, or a replica's share of a count.
struct fact {
    std::string path;
    std::string value;
    std::optional<crdt::replica_id> writer = {};
    crdt::stamp_t stamp = 0;
    std::uint64_t first_dot = 0;
    std::uint64_t last_dot = 0; ///< only a removal has a range

    friend auto operator<=>(const fact&, const fact&) = default;
};

/// The members behind replica ids, as far as the inputs tell: an id is a hash.
struct writer_names {
    std::map<crdt::replica_id, std::string> known;

    std::string of(crdt::replica_id id) const {
        const auto at = known.find(id);
        return at == known.end() ? to_string(id) : safe_line(at->second);
    }
    std::string line(const fact& each) const {
        std::string made = each.path + ": " + each.value;
        if (each.writer) made += (each.last_dot != 0 ? " by " : ", by ") + of(*each.writer);
        if (each.stamp != 0) made += ", stamp " + std::to_string(each.stamp);
        if (const auto date = date_of(each.stamp >> 16U); !date.empty()) made += " (" + date + ")";
        if (each.writer && each.first_dot != 0)
            made += ", dot " + to_string(crdt::dot{*each.writer, each.first_dot});
        if (each.last_dot > each.first_dot) made += " to " + std::to_string(each.last_dot);
        return made;
    }
};

/// Takes a lattice apart. A type that it does not know gives the lines of `show`.
///
/// Invariant  every value but the least one gives a fact.
class fact_finder {
public:
    writer_names& names; ///< gains the owners of presence entries
    std::vector<fact> found = {};

    template <class T>
    void add(const std::string& path, const T& x) {
        if (crdt::is_bottom(x)) return;
        const std::size_t before = found.size();
        take_apart(path, x);
        if (found.size() == before)
            found.push_back(
                {path, "bookkeeping without a value, hash " +
                           containers::to_hex(wire::content_hash64(wire::encode_nested(x)))});
    }

private:
    template <class Key>
    static std::string below(const std::string& path, const Key& key) {
        const std::string name = in_terms(key);
        return (path.empty() ? path : path + ".") +
               std::string(name[0] == '"' ? inside(name) : name);
    }

    template <class T>
    void take_apart(const std::string& path, const T& x) {
        if constexpr (wire::reflected<T>) {
            wire::for_each_field<T>([&]<class Field>(Field) {
                add(below(path, std::string(Field::name())), Field::get(x));
            });
        } else if constexpr (crdt::detail::causal_type<T>) {
            add_dots(path, x);
        } else if constexpr (requires { x.registers(); }) {
            add_events(path, x);
        } else if constexpr (requires { typename T::parent_type; }) {
            using parent = typename T::parent_type;
            add(path, recoded<crdt::lww_map<typename parent::value_type, parent>>(x));
        } else if constexpr (requires { x.for_each_written([](const auto&) {}); }) {
            x.for_each_written(
                [&](const auto& key) { add_written(below(path, own(key)), x, key); });
            if constexpr (requires { x.horizon(); })
                if (x.horizon() != 0) found.push_back({path, "horizon " + time_of(x.horizon())});
        } else if constexpr (requires { x.writer(), x.stamp(), x.value(); }) {
            found.push_back({path, in_terms(x.value()), x.writer(), x.stamp()});
        } else if constexpr (requires { slots_of(x); }) {
            add_slots(path, slots_of(x));
        } else if constexpr (requires {
                                 typename T::fields_of;
                                 x.entries();
                             }) {
            for (const auto& [key, value] : x.entries()) add(below(path, key), value);
            if constexpr (requires { x.floor(), x.emitted(); }) {
                if (x.floor()) found.push_back({path, "floor " + in_terms(x.floor())});
                if (x.emitted()) found.push_back({path, "emitted " + in_terms(x.emitted())});
            }
        } else if constexpr (std::same_as<T, crdt::version_vector>) {
            x.for_each([&](auto id, auto count) { found.push_back({path, in_terms(count), id}); });
        } else {
            for_each_value(path, in_terms(x), [&](const std::string& at, std::string_view value) {
                found.push_back({at, std::string(value)});
            });
        }
    }

    static std::string time_of(std::uint64_t ms) {
        return date_of(ms).empty() ? std::to_string(ms) + " ms" : date_of(ms);
    }

    template <class Map, class Key>
    void add_written(const std::string& path, const Map& map, const Key& key) {
        if constexpr (requires { map.writer(key); }) {
            const auto value = map.find(key);
            const char* const gone = requires { map.horizon(); } ? "erased or expired" : "erased";
            found.push_back(
                {path, value ? in_terms(own(*value)) : gone, map.writer(key), map.stamp(key)});
        } else {
            found.push_back({path, map.contains(key) ? "present" : "removed"});
        }
    }
    template <class T>
    static const T& own(const T& value) {
        return value;
    }
    static std::string own(std::string_view text) { return std::string(text); }

    template <class Self, class Slots>
    static const Slots& slots_of(const crdt::detail::slot_lattice<Self, Slots>& counter) {
        struct opened : crdt::detail::slot_lattice<Self, Slots> {
            static auto member() { return &opened::slots_; }
        };
        return counter.*opened::member();
    }
    template <class Slots>
    void add_slots(const std::string& path, const Slots& slots) {
        if constexpr (requires { slots.entries(); }) {
            for (const auto& [id, slot] : slots.entries())
                found.push_back(
                    {path,
                     "write " + std::to_string(slot.version()) + " " + in_terms(slot.sketch()),
                     id});
        } else {
            for (const auto& slot : slots.all()) {
                if constexpr (requires { slot.at.writer; }) {
                    const std::string to =
                        slot.at.diagonal() ? "" : " between it and " + to_string(slot.at.other);
                    found.push_back({path, count_of(slot.count) + to, slot.at.writer});
                } else {
                    found.push_back({path, count_of(slot.count), slot.replica});
                }
            }
        }
    }
    static std::string count_of(std::uint64_t count) { return "+" + std::to_string(count); }
    static std::string count_of(const auto& pair) {
        return count_of(pair.up) + " -" + std::to_string(pair.down);
    }

    template <class Causal>
    void add_dots(const std::string& path, const Causal& x) {
        crdt::causal_context live;
        crdt::detail::causal_access::live(x).for_each([&](const crdt::dot& d, const auto& view) {
            live.add(d);
            fact made{path, "present", d.replica, 0, d.counter};
            if constexpr (Causal::schema_name == "presence")
                describe_slot(*view.below.payload, made);
            else
                describe(view, made);
            found.push_back(std::move(made));
        });
        add_removed(path, x.context().difference(live));
    }
    template <class Log>
    void add_events(const std::string& path, const Log& log) {
        crdt::causal_context live;
        log.for_each([&](const auto& event) {
            live.add(event.id);
            found.push_back({path, (event.removal ? "removal of " : "") + in_terms(event.payload),
                             event.id.replica, event.stamp, event.id.counter});
        });
        add_removed(path, log.context().difference(live));
        add(path, log.registers());
    }
    /// A removal leaves only the dots of what it took: neither their keys, nor who removed them.
    void add_removed(const std::string& path, const crdt::causal_context& gone) {
        for (const auto& each : gone.intervals())
            found.push_back(
                {path, "the removal of what was written", each.replica, 0, each.first, each.last});
    }

    /// A slot of a gossip::presence, which only its run writes.
    template <class Entry>
    void describe_slot(const std::variant<std::monostate, std::string, Entry>& held, fact& to) {
        if (const auto* entry = std::get_if<Entry>(&held)) {
            to.path = below(to.path, entry->first);
            to.value = in_terms(crdt::detail::value_of(entry->second));
        } else if (const auto* name = std::get_if<std::string>(&held)) {
            if (to.writer) names.known.emplace(*to.writer, *name);
            to.value = "a run of " + in_terms(*name);
        } else {
            to.value = "an erased entry";
        }
    }
    template <class View>
    static void describe(const View& view, fact& to) {
        if constexpr (requires { view.below.place; }) {
            if constexpr (std::is_pointer_v<decltype(view.below.value)>)
                to.value = in_terms(crdt::detail::value_of(*view.below.value));
            else if constexpr (requires { view.below.value.end; })
                to.value = letter_or_bracket(view.below.value);
            else
                to.value = in_terms(character(view.below.value));
        } else if constexpr (requires { view.key; }) {
            to.path = below(to.path, *view.key);
            describe(view.below, to);
        } else {
            using payload = std::remove_cvref_t<decltype(*view.payload)>;
            if constexpr (std::same_as<payload, crdt::detail::mark>) {
                to.value = view.payload->present ? "present" : "removed";
            } else if constexpr (requires {
                                     view.payload->max_stamp(), view.payload->confidence;
                                 }) {
                to.value = in_terms(view.payload->value) + " with confidence " +
                           in_terms(view.payload->confidence);
                to.stamp = view.payload->stamp;
            } else if constexpr (requires { view.payload->at_top().is_existence(); }) {
                describe_placement(*view.payload, to);
            } else if constexpr (std::same_as<payload, crdt::detail::amount>) {
                to.value = in_terms(view.payload->value);
            } else if constexpr (!std::same_as<payload, crdt::no_payload>) {
                to.value = in_terms(crdt::detail::value_of(*view.payload));
            }
        }
    }
    /// A dot of an ordered_tree. One without a place says that its node is present.
    template <class Placement>
    static void describe_placement(const Placement& place, fact& to) {
        if (place.is_existence()) return;
        to.value = place.parent ? "below " + in_terms(*place.parent) : "at the top";
        to.value += ", position " + containers::to_hex(place.position);
        to.value += ", turn " + std::to_string(place.turn);
    }
    /// An element of a rich_text.
    template <class Element>
    static std::string letter_or_bracket(const Element& element) {
        if (element.end == nullptr) return in_terms(character(element.letter));
        if (!element.end->opens()) return "the end of a range";
        const auto& [name, value, grows] = *element.end->style;
        const std::string turn = ", turn " + std::to_string(element.end->turn);
        if (name.empty()) return "a clock" + turn;
        const std::string what = value ? "mark " + in_terms(name) + " = " + in_terms(*value)
                                       : "unmark " + in_terms(name);
        return what + (grows ? "" : ", stays") + turn;
    }
    static std::string character(char32_t code) {
        rapidjson::StringBuffer text;
        rapidjson::UTF8<>::Encode(text, code);
        return {text.GetString(), text.GetSize()};
    }
};

template <class State>
std::vector<fact> facts_of(const State& state, writer_names& names) {
    fact_finder finder{names};
    finder.add("", state);
    return std::move(finder.found);
}

} // namespace joinery::extras::detail
