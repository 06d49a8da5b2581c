// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <vector>

#include <crdt/undo_history.hpp>

#include "range_rules.hpp"

namespace one_writer {

using namespace range_rules;

/// A history without concurrency, in which the plain editor knows each state beforehand.
template <class State>
class history {
public:
    /// Without undo, three ids take turns.
    history(const habits& style, bool undoes, rng& random)
        : typist_(style), undoes_(undoes), random_(random) {}

    void play(int steps) {
        for (int step = 0; step < steps; ++step) {
            const replica_id self{undoes_ ? 1 : 1 + random_.below(3)};
            const auto choice = undoes_ ? random_.below(10) : 0;
            if (!shown().empty() && step > steps * 2 / 3 && random_.chance(1, 30))
                clear(self);
            else if (choice < 6)
                edit_once(self);
            else if (choice < 9)
                undo(self);
            else
                redo(self);
            check();
        }
        check_places(text_of(state_));
    }

    const stored_ranges::peaks& peaks() const { return peaks_; }

private:
    const page& shown() const { return pages_[now_]; }

    void edit_once(replica_id self) {
        const edit change = typist_.next(shown().size(), random_);
        const snapshot before(text_of(state_));
        const auto update = update_of<State>(change, shown(), random_);
        const bool extends = random_.chance(1, 4) && can_extend_with(change);
        const State delta = (extends ? undo_.extend(update) : undo_.record(update))(state_, self);
        const page result = page_of(text_of(state_));
        expect(change.leads_from_to(shown(), result), "an edit differs from the plain editor's");
        check_edit(change, before, snapshot(text_of(state_)));
        if (extends && !crdt::is_bottom(delta)) --now_;
        add_step(delta, result);
    }
    /// An undo would skip a step that has taken itself back.
    bool can_extend_with(const edit& change) const {
        if (!is_step_open_) return false;
        page result = shown();
        change.apply_to(result);
        return result != pages_[now_ - 1];
    }
    void clear(replica_id self) {
        const auto update = [](State& state, replica_id id) { return clear_text(state, id); };
        add_step(undo_.record(update)(state_, self), {});
    }
    void add_step(const State& delta, const page& result) {
        send(delta);
        is_step_open_ = !crdt::is_bottom(delta);
        if (!is_step_open_) return;
        pages_.resize(++now_);
        pages_.push_back(result);
    }
    void undo(replica_id self) {
        send(undo_.undo()(state_, self));
        is_step_open_ = false;
        if (now_ > 0) --now_;
        expect(page_of(text_of(state_)) == shown(), "an undo is not exact");
    }
    void redo(replica_id self) {
        send(undo_.redo()(state_, self));
        is_step_open_ = false;
        if (now_ + 1 < pages_.size()) ++now_;
        expect(page_of(text_of(state_)) == shown(), "a redo is not exact");
    }

    void send(const State& delta) { merge_and_follow(reader_, wire::encode(delta), readers_page_); }

    void check() {
        const rich_text_content& text = text_of(state_);
        const snapshot stored(text);
        check_values(stored, shown());
        check_no_history(stored, shown());
        check_part(text, shown(), random_);
        expect(reader_ == state_, "the deltas do not add up to the state");
        expect(readers_page_ == shown(), "an editor that follows the changes shows another text");
        peaks_.note(text);
    }

    typist typist_;
    bool undoes_;
    rng& random_;
    State state_, reader_; ///< the reader gets each delta at once
    page readers_page_;
    crdt::undo_history<State> undo_{1000};
    std::vector<page> pages_{page{}}; ///< before the first step of undo, and after each
    std::size_t now_ = 0;
    bool is_step_open_ = false; ///< whether the last call was an edit that changed something
    stored_ranges::peaks peaks_;
};

} // namespace one_writer
