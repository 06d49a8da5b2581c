// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/sequence/sequence.hpp"
#include "detail/sequence/text_difference.hpp"
#include "detail/sequence/text_reading.hpp"

#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// A change of a text at one place: so many code points are replaced by others.
struct splice {
    std::size_t offset = 0; ///< as `erased`, in code points unless a unit was asked for
    std::size_t erased = 0;
    std::string_view inserted = {}; ///< valid during the call that gets it
};

/// A text, to be read; what stands for a text in a map of texts.
class text_content : public detail::sequence_store<detail::characters>,
                     public detail::text_reading<text_content> {
public:
    const text_content& content() const { return *this; }
};

namespace detail {
/// Converts the offset and the length of a change of a text from code points to another unit.
template <text_unit Unit>
void count_in(const text_content& text, auto& change) {
    const std::size_t from = text.offset<Unit>(change.offset);
    if (change.erased != 0) change.erased = text.offset<Unit>(change.offset + change.erased) - from;
    change.offset = from;
}
} // namespace detail

/// Text that many edit at the same time: no passage is torn, nothing erased is kept.
///
/// State      dot -> place and code point for what is not erased, and the context of all dots seen.
/// Join       as for every causal type; of two contents under one dot the greater wins, and the dot
///            is reported.
/// Value      the code points by their places, in UTF-8. Offsets count code points, or utf16 units,
///            or bytes, as their type says; an editor's cursor is an anchor.
/// Invariant  a place never changes and refers to no other element, so deltas come in any order.
/// Cost       insert, erase, offsets and merge of a delta O(log n); encode and decode O(n).
/// Source     Weidner and Kleppmann 2023, arXiv 2305.00583 (Fugue); places as values.
class text : public detail::sequence<text, text_content>, public detail::text_reading<text> {
    using core = detail::sequence<text, text_content>;

public:
    static constexpr std::string_view schema_name = "text";

    /// Puts `added` behind as many code points as `at` says; returns the delta. Throws
    /// out_of_range, invalid_utf8, counter_exhausted, no_place_left.
    text insert(replica_id self, std::size_t at, std::string_view added) {
        if (!detail::characters::valid(added)) throw invalid_utf8();
        // Always from a copy: `added` may be a part of this text.
        if (added.size() != 1)
            return core::insert_at(self, at, std::string(added), detail::characters::count(added));
        const char typed = added[0];
        return core::insert_at(self, at, {&typed, 1}, 1);
    }
    /// The same behind as many UTF-16 units or bytes. Throws inside_character, too.
    template <text_unit Unit>
    text insert(replica_id self, Unit at, std::string_view added) {
        return insert(self, this->offset(at), added);
    }

    using core::erase;
    /// Takes out n code points behind as many as `at` says. Throws out_of_range.
    text erase(replica_id self, std::size_t at, std::size_t n) {
        return core::erase_at(self, at, n);
    }
    /// The same in UTF-16 units or bytes. Throws inside_character, too.
    template <text_unit Unit>
    text erase(replica_id self, Unit at, Unit n) {
        const auto from = this->offset(at);
        if (n.value > this->template size<Unit>() - at.value) throw out_of_range();
        return erase(self, from, this->offset(Unit{at.value + n.value}) - from);
    }

    /// Makes the text equal to a whole new one by a small delta: the lines and words that both have
    /// in common stay, and a changed word is replaced whole. O(n log n). Throws invalid_utf8.
    text assign(replica_id self, std::string_view whole) {
        if (!detail::characters::valid(whole)) throw invalid_utf8();
        const std::string wanted(whole); // it may be a part of this text
        std::vector<text> deltas;
        // From the end, so that the offsets before stay right.
        for (const auto& edit : detail::text_difference(value(), wanted)) {
            deltas.push_back(erase(self, edit.offset, edit.erased));
            deltas.back().extend_delta(insert(self, edit.offset, edit.inserted));
        }
        // In pairs: one by one, each edit would move all intervals of the growing context.
        for (std::size_t step = 1; step < deltas.size(); step *= 2)
            for (std::size_t i = 0; i + step < deltas.size(); i += 2 * step)
                deltas[i].extend_delta(std::exchange(deltas[i + step], {}));
        return deltas.empty() ? text{} : std::move(deltas.front());
    }

    using core::merge;
    /// merge(delta), and then calls f(splice) for each change of the text, in order: each offset
    /// holds once the splices before are done. `offset` and `erased` count in the unit of the
    /// editor's buffer: `merge<bytes>(delta, f)` for a std::string.
    template <text_unit Unit, std::invocable<const splice&> F>
    bool merge(const text& delta, F f) {
        const auto report = [&](const auto& each) {
            const splice converted{each.offset, each.erased, each.inserted};
            f(converted);
        };
        // Splices go from the end to the start, so each one also holds in the text before them all.
        return core::merge_with_changes(
            delta, report, [&](auto& each) { detail::count_in<Unit>(content(), each); });
    }

    const text_content& content() const { return core::live(); }
};

} // namespace joinery::crdt
