// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/entries.hpp"
#include "../crdt/lattice.hpp"
#include "../gossip/feed.hpp"
#include "../gossip/watch_handle.hpp"
#include "detail/update_history.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::testing {

struct step_options {
    /// A reader must never see a part of an update. Gossip promises that only without repair.
    bool whole_updates = false;
};

/// Judges what readers see after each merge, against the updates that the writers made.
///
/// Value      the first violation: an entry (a key, an element, a register) is gone although
///            nothing removed it or what replaced it; a watch reports a removal that no merge made;
///            a rule of require() or of the options is broken.
/// Invariant  it only merges, compares and lists entries, so it shares no code that cuts deltas.
/// Cost       a step O(state + updates).
template <crdt::replicated State>
class step_oracle {
public:
    explicit step_oracle(const step_options& options = {}) : options_(options) {}
    step_oracle(const step_oracle&) = delete; // watches point to it
    step_oracle& operator=(const step_oracle&) = delete;

    /// Notes the delta of one update, before any reader sees it, and returns it.
    State record(State delta) {
        updates_.add(delta);
        return delta;
    }
    /// Takes back an update that a crash has undone, since its writer may use the dots again.
    void retract(const State& delta) { updates_.retract(delta); }
    /// Adds a rule of the application, which each state of each reader must keep.
    void require(std::string name, std::function<bool(const State&)> rule) {
        rules_.emplace_back(std::move(name), std::move(rule));
    }

    /// Judges the next state of a reader. One that has lost something, as in a crash, starts anew.
    void look(const std::string& reader, const State& now) {
        view& its = views_[reader];
        if (!holds() || its.last == now) return;
        ++steps_;
        for (const auto& note : its.watches) note(its.last, now);
        if (!crdt::leq(its.last, now)) its.last = State{};
        const State whole = updates_.advance(std::exchange(its.last, now), now);
        if (whole != now) {
            if (const auto lost = updates_.lost_entry(whole, now))
                fail(reader, "an entry that nothing removed is gone; " + updates_.writers(*lost));
            if (options_.whole_updates) fail(reader, "a part of an update is visible");
        }
        for (const auto& [name, rule] : rules_)
            if (!rule(now)) fail(reader, "\"" + name + "\" does not hold");
    }
    /// Looks at an engine or a replica after each merge since the last call, as far as its
    /// config.feed_bytes keeps them, and at its present state.
    template <class Member>
    void follow(const std::string& reader, const Member& member) {
        view& its = views_[reader];
        const auto step = [&](const State& delta) { look(reader, crdt::join(its.last, delta)); };
        const gossip::feed_cursor from = its.cursor;
        if (!member.for_each_change(its.cursor, step) || its.cursor != from)
            look(reader, member.state());
    }
    /// Also judges a watch of a set or a map, while the handle lives. Precondition: the member
    /// keeps its changes, and follow() comes before each poll_event().
    template <class Member, class Select>
    [[nodiscard]] gossip::watch_handle watch(const std::string& reader, Member& member,
                                             Select field) {
        using watched = std::remove_cvref_t<std::invoke_result_t<Select, const State&>>;
        using key = std::tuple_element_t<0, typename watched::schema_parameters>;
        follow(reader, member);
        const auto removed = std::make_shared<std::multiset<key>>();
        views_[reader].watches.push_back([removed, field](const State& before, const State& now) {
            std::invoke(field, before).for_each([&](const auto& each, const auto&...) {
                if (!std::invoke(field, now).contains(each)) removed->emplace(each);
            });
        });
        return member.watch(field, [this, reader, removed](const auto& change) {
            if (!change.after && removed->extract(change.key).empty())
                fail(reader, "a watch reports a removal that no merge made");
        });
    }

    bool holds() const { return failure_.empty(); }
    /// The reader, the step and the rule of the first violation.
    const std::string& failure() const { return failure_; }
    /// How many states were judged.
    std::uint64_t steps() const { return steps_; }

private:
    struct view {
        State last{};
        gossip::feed_cursor cursor;
        std::vector<std::function<void(const State&, const State&)>> watches;
    };

    void fail(const std::string& reader, const std::string& why) {
        if (holds()) failure_ = reader + ", step " + std::to_string(steps_) + ": " + why;
    }

    step_options options_;
    detail::update_history<State> updates_;
    std::vector<std::pair<std::string, std::function<bool(const State&)>>> rules_;
    std::map<std::string, view> views_;
    std::uint64_t steps_ = 0;
    std::string failure_;
};

} // namespace joinery::testing
