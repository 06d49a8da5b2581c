// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/detail/shared/text_path.hpp"
#include "backlog.hpp"
#include "text_mirror.hpp"

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::gossip::detail {

/// A watch outlives the characters that a key may point to.
template <class Step>
using kept_step =
    std::conditional_t<std::is_convertible_v<Step, std::string_view>, std::string, Step>;

/// What text_at returns.
template <class Unit, class... Steps>
struct text_selector {
    std::tuple<Steps...> steps;

    template <class State>
    auto locate(const State& state) const {
        return std::apply(
            [&](const auto&... each) { return crdt::detail::locate_text(state, each...); }, steps);
    }
};

/// The edits of one text that a watch has yet to see. A delta tells only which dots may have
/// changed. Their letters come from the state, so the watch repeats no rule of the merge.
///
/// Invariant  the edits after the first take at most `room` bytes, and none follows a gap.
template <class State, class Unit, class... Steps>
class backlog<State, text_selector<Unit, Steps...>> : public watcher<State> {
    using located = decltype(std::declval<text_selector<Unit, Steps...>>().locate(
        std::declval<const State&>()));
    using content = std::remove_cvref_t<decltype(*located().content)>;

public:
    using field = watched_text<Unit, content>;

    backlog(text_selector<Unit, Steps...> select, std::size_t room)
        : select_(std::move(select)), room_(room) {}

    /// The mirror for a watch that begins now.
    std::shared_ptr<mirror<field>> begin(watch_list<State>&, const State& now,
                                         typename mirror<field>::callback f,
                                         const watch_options& options) {
        const content& text = text_of(now);
        size_ = text.dot_count();
        return std::make_shared<mirror<field>>(text, std::move(f), options);
    }
    bool has_news() const { return has_gap_ || !edits_.empty(); }

    void record(const state_change<State>* change) noexcept override {
        if (change == nullptr) has_gap_ = true;
        if (has_gap_) return;
        try {
            add(*change);
        } catch (...) { // out of memory
            drop();
        }
    }
    /// False if there is nothing new. Precondition: the mirror has nothing left to do.
    bool move_to(mirror<field>& to, const State& now) {
        if (to.is_broken()) drop();
        if (!has_news()) return false;
        if (has_gap_) {
            const content& text = text_of(now);
            edits_.push_back({.dots = {}, .part = text, .is_resync = true});
            size_ = text.dot_count();
        }
        to.load(edits_);
        bytes_ = 0;
        has_gap_ = false;
        return true;
    }

private:
    /// Estimates of the memory of an edit, and of an interval of its dots with a run of letters.
    static constexpr std::size_t edit_bytes = sizeof(text_edit<content>), interval_bytes = 64;

    const content& text_of(const State& state) const {
        const content* const found = select_.locate(state).content;
        return found != nullptr ? *found : nothing_;
    }

    void add(const state_change<State>& change) {
        const content& text = text_of(change.after);
        text_edit<content> edit{
            .dots = {}, .part = {}, .is_local = change.origin == change_origin::local};
        if (size_ == 0 || text.dot_count() == 0) { // a row shows or hides all its letters at once
            edit.part = text;
        } else if (const crdt::causal_context* const dots = select_.locate(change.delta).context) {
            edit.part = crdt::detail::part_of(text, *dots);
            if (edit.part.dot_count() != 0 || text.dot_count() != size_) edit.dots = *dots;
        }
        if (edit.part.dot_count() == 0 && text.dot_count() == size_) return;
        size_ = edit.size = text.dot_count();
        if (!edits_.empty())
            bytes_ += edit_bytes + crdt::detail::bytes_of_text(edit.part) +
                      (edit.dots ? edit.dots->interval_count() * interval_bytes : 0);
        if (bytes_ > room_) return drop();
        edits_.push_back(std::move(edit));
    }
    void drop() {
        edits_ = {};
        has_gap_ = true;
    }

    text_selector<Unit, Steps...> select_;
    std::size_t room_;
    content nothing_;
    containers::column<text_edit<content>> edits_;
    std::size_t bytes_ = 0;
    std::size_t size_ = 0; ///< the elements of the text after the last edit
    bool has_gap_ = false;
};

} // namespace joinery::gossip::detail
