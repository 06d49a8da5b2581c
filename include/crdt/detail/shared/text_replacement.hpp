// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../text.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// Splices, with the letters that they insert.
class text_splices {
public:
    explicit text_splices(sequence_changes<characters> changes) : changes_(std::move(changes)) {
        for (const auto& each : changes_) all_.push_back({each.offset, each.erased, each.inserted});
    }
    text_splices(text_splices&&) noexcept = default;
    text_splices& operator=(text_splices&&) noexcept = default;
    ~text_splices() = default;

    std::span<const splice> splices() const { return all_; }

private:
    sequence_changes<characters> changes_;
    std::vector<splice> all_; ///< they point into changes_, whose elements a move leaves in place
};

/// What it will do to a text if some of its letters leave, and some of another state arrive.
template <text_unit Unit>
text_splices changes_of(const text_content& text, const dot_blocks& leaving,
                        const text_content& other, const dot_blocks& arriving) {
    sequence_changes<characters> changes(text, leaving, other, arriving);
    for (auto& each : changes) count_in<Unit>(text, each);
    return text_splices(std::move(changes));
}

/// What it takes to replace some letters of a text by a part of another state of that text.
/// `Content` is that of a text or of a rich text.
///
/// Cost       O(log n) for each block and run of those letters and of the part.
template <class Content>
class text_replacement {
public:
    /// `replaced` are the dots that `part` stands for; null for all. Both texts must outlive this.
    text_replacement(const Content& text, const Content& part, const causal_context* replaced)
        : text_(text), part_(part) {
        dot_blocks shared;
        part.for_blocks([&](const dot& name, std::uint64_t dots) {
            const std::uint64_t held = dots & text.alive_in(name);
            shared.add(name, held);
            arriving_.add(name, dots & ~held);
        });
        const auto note_leaving = [&](const dot& name, std::uint64_t dots) {
            leaving_.add(name, dots & ~shared.in(name));
        };
        if (replaced != nullptr)
            text.for_blocks_in(*replaced, note_leaving);
        else if (shared.count() != text.dot_count())
            text.for_blocks(note_leaving);
        if (shared.empty()) return;
        const dot_blocks differing = conflicts(text, part, shared).all();
        leaving_.merge(differing);
        arriving_.merge(differing);
    }

    /// The number of elements that the text will have.
    std::size_t next_size() const {
        return text_.dot_count() - leaving_.count() + arriving_.count();
    }
    template <text_unit Unit>
    auto changes() const {
        return changes_of<Unit>(text_, leaving_, part_, arriving_);
    }
    /// Changes the text that this was constructed with. If memory runs out, a part is done, and a
    /// new text_replacement does the rest.
    void apply_to(Content& text) && {
        if (!leaving_.empty()) text.remove(text.prepare_removal(std::move(leaving_)));
        if (!arriving_.empty()) text.add(part_, arriving_);
    }

private:
    const Content& text_;
    const Content& part_;
    dot_blocks leaving_;
    dot_blocks arriving_;
};

} // namespace joinery::crdt::detail
