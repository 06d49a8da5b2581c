// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../crdt/detail/shared/text_replacement.hpp"
#include "../../text_change.hpp"
#include "mirror.hpp"

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <utility>

namespace joinery::gossip::detail {

/// Stands for the field in a watch of one text.
template <class Unit, class Content>
struct watched_text;

/// What one change of the state has done to a text.
template <class Content>
struct text_edit {
    /// The dots that the change may have touched; none if `part` is the whole text.
    std::optional<crdt::causal_context> dots;
    Content part;         ///< the elements of these dots after the change
    std::size_t size = 0; ///< the elements of the text after the change, if there are `dots`
    bool is_local = false;
    bool is_resync = false;
};

/// Turns the edits of a text into calls of a watch's callback.
///
/// State      the text as the callback last saw it; the edits to replay.
/// Invariant  after an exception, step() resumes without losing or repeating a call.
template <class Unit, class Content>
class mirror<watched_text<Unit, Content>> {
public:
    using callback = std::function<void(const text_change&)>;

    mirror(Content now, callback f, const watch_options& options)
        : callback_(std::move(f)), on_resync_(options.on_resync) {
        if (options.initial)
            edits_.push_back({.dots = {}, .part = std::move(now)});
        else
            text_ = std::move(now);
    }

    /// Whether letters outside of an edit's dots have gone, as when a user's type replaces the
    /// text. The next edit must then be the whole text.
    bool is_broken() const { return is_broken_; }
    /// Takes the edits, and leaves none. Precondition: step() has returned false.
    void load(containers::column<text_edit<Content>>& edits) noexcept {
        std::swap(edits_, edits);
        is_broken_ = false;
    }

    /// Makes at most one call. False if there was nothing left to do.
    bool step() {
        if (is_broken_ || next_ == edits_.size()) {
            edits_.clear();
            if (edits_.capacity() > max_spare) edits_ = {};
            next_ = 0;
            return false;
        }
        if (std::exchange(edits_[next_].is_resync, false) && on_resync_)
            on_resync_();
        else
            replay(edits_[next_]);
        return true;
    }

private:
    using replacement = crdt::detail::text_replacement<Content>;
    using changes = decltype(std::declval<replacement>().template changes<Unit>());
    static constexpr std::size_t max_spare = 16;

    void replay(const text_edit<Content>& edit) {
        replacement change(text_, edit.part, edit.dots ? &*edit.dots : nullptr);
        is_broken_ = edit.dots && change.next_size() != edit.size;
        if (is_broken_) return;
        // After a failure the text may be half changed, and the splices are already known.
        if (!changes_) changes_ = change.template changes<Unit>();
        std::move(change).apply_to(text_);
        if constexpr (requires { text_.spans(); })
            report(edit, changes_->spans(text_));
        else
            report(edit, {});
    }
    void report(const text_edit<Content>& edit, std::span<const crdt::text_span> spans) {
        const changes done = *std::exchange(changes_, std::nullopt);
        ++next_;
        if (done.splices().empty() && spans.empty()) return;
        callback_({.splices = done.splices(), .is_local = edit.is_local, .spans = spans});
    }

    callback callback_;
    std::function<void()> on_resync_;
    Content text_;
    containers::column<text_edit<Content>> edits_;
    std::size_t next_ = 0;
    std::optional<changes> changes_; ///< of the next edit
    bool is_broken_ = false;
};

} // namespace joinery::gossip::detail
