// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include <crdt/undo_history.hpp>

#include "peritext_judge.hpp"

namespace three_writers {

using namespace peritext_judge;

struct plan {
    habits style = {};
    int steps = 200;
    bool sends_deltas = true; ///< else only whole states travel, so edits arrive in causal order
    bool undoes = true;       ///< else the result is also compared with Peritext
};

/// A history of three users whose deltas are lost, repeated, reordered and split.
template <class State>
class history {
public:
    history(const plan& how, rng& random) : plan_(how), random_(random) {
        for (std::size_t i = 0; i < users_.size(); ++i) {
            users_[i].id = {i + 1};
            users_[i].hands = typist(how.style);
        }
    }

    void play(verdicts& counted) {
        for (int step = 0; step < plan_.steps; ++step) {
            user& actor = users_[index_below(users_.size(), random_)];
            if (random_.chance(1, 60)) restart(actor);
            act(actor);
            peaks_.note(text_of(actor.state));
        }
        converge();
        if (!plan_.undoes) judge_.check(text_of(users_[0].state), users_[0].shown, counted);
    }

    const stored_ranges::peaks& peaks() const { return peaks_; }

private:
    struct user {
        replica_id id;
        typist hands;
        State state = shared_start<State>();
        page shown; ///< follows what merges report
        crdt::undo_history<State> undo;
        std::optional<page> before_edit; ///< if the last event was a step of one edit
        edit_set seen;
    };
    struct message {
        buffer bytes;
        edit_set edits; ///< those that it holds in full
    };

    void act(user& actor) {
        const auto choice = random_.below(20);
        if (choice < (plan_.sends_deltas ? 1U : 5U))
            receive_state(actor);
        else if (choice < 10 && plan_.sends_deltas)
            receive_delta(actor);
        else if (choice < 17 || !plan_.undoes)
            edit_once(actor);
        else
            revert(actor, choice < 19);
    }

    /// The next step meets a text that has no index yet.
    static void restart(user& actor) {
        actor.state = through_bytes(actor.state);
        actor.undo.clear();
        actor.before_edit.reset();
    }

    void edit_once(user& actor) {
        const edit change = actor.hands.next(actor.shown.size(), random_);
        const snapshot before(text_of(actor.state));
        const auto update = update_of<State>(change, actor.shown, random_);
        const bool extends = random_.chance(1, 5);
        const State delta = (extends ? actor.undo.extend(update)
                                     : actor.undo.record(update))(actor.state, actor.id);
        if (extends)
            actor.before_edit.reset();
        else if (!crdt::is_bottom(delta))
            actor.before_edit = actor.shown;

        const rich_text_content& text = text_of(actor.state);
        const page old = std::exchange(actor.shown, page_of(text));
        expect(change.leads_from_to(old, actor.shown), "an edit differs from the plain editor's");
        const snapshot after(text);
        check_values(after, actor.shown);
        check_edit(change, before, after);
        check_part(text, actor.shown, random_);

        edit_set edits;
        if (!plan_.undoes)
            edits.set(judge_.add(change, actor.seen, before, after, text, actor.shown));
        actor.seen |= edits;
        send(delta, edits);
    }

    void revert(user& actor, bool is_undo) {
        send(is_undo ? actor.undo.undo()(actor.state, actor.id)
                     : actor.undo.redo()(actor.state, actor.id),
             {});
        actor.shown = page_of(text_of(actor.state));
        check_values(snapshot(text_of(actor.state)), actor.shown);
        const std::optional<page> wanted = std::exchange(actor.before_edit, std::nullopt);
        if (is_undo && wanted) expect(actor.shown == *wanted, "an undo at once is not exact");
    }

    void send(const State& delta, const edit_set& edits) {
        if (!random_.chance(1, 6)) return sent_.push_back({wire::encode(delta), edits});
        crdt::split(delta, 100,
                    [&](const State& part) { sent_.push_back({wire::encode(part), {}}); });
    }

    /// Takes one of the latest deltas, or sometimes an old one.
    void receive_delta(user& actor) {
        if (sent_.empty()) return;
        const std::size_t latest = random_.chance(1, 10) ? sent_.size() : 8;
        const std::size_t age = index_below(std::min(sent_.size(), latest), random_);
        receive(actor, sent_[sent_.size() - 1 - age]);
    }
    void receive_state(user& actor) {
        const user& other = users_[index_below(users_.size(), random_)];
        receive(actor, {wire::encode(other.state), other.seen});
    }
    void receive(user& actor, const message& arrived) {
        merge_and_follow(actor.state, arrived.bytes, actor.shown);
        actor.seen |= arrived.edits;
        actor.before_edit.reset();
        const rich_text_content& text = text_of(actor.state);
        expect(text.spans() == spans_of<crdt::code_points>(actor.shown, 0, actor.shown.size()),
               "an editor that follows the changes shows another text");
        check_values(snapshot(text), actor.shown);
    }

    /// A new user gets each delta once, in any order. Then all get that state.
    void converge() {
        for (std::size_t i = sent_.size(); i > 1; --i)
            std::swap(sent_[i - 1], sent_[index_below(i, random_)]);
        State all = shared_start<State>();
        for (const message& each : sent_) crdt::merge(all, wire::decode<State>(each.bytes));
        const message whole{wire::encode(all), {}};
        for (user& each : users_) {
            check_places(text_of(each.state));
            const State copy = through_bytes(each.state);
            expect(text_of(copy).spans() == text_of(each.state).spans(),
                   "a decoded copy has other spans");
            receive(each, whole);
            expect(each.state == all && wire::encode(each.state) == whole.bytes,
                   "the users do not converge");
            expect(each.shown == page_of(text_of(all)), "equal states have other spans");
        }
    }

    plan plan_;
    rng& random_;
    std::array<user, 3> users_;
    std::vector<message> sent_;
    judge judge_;
    stored_ranges::peaks peaks_;
};

} // namespace three_writers
