// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"
#include "../../progress.hpp"
#include "../../step.hpp"
#include "bases.hpp"
#include "cut.hpp"
#include "ledger.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace joinery::stream::detail {

// Where a Partition, a stream::partition, can begin with what is here.

/// The state at a cut, if all that it takes is here.
template <class Partition>
std::optional<typename Partition::beginning> restored(const auto& book, const track& which,
                                                      const stable_cut& at) {
    const auto chain = book.shelf().chain(which, at.offset);
    if (chain.empty() || chain.back()->root() != at.root) return std::nullopt;
    typename Partition::beginning made;
    if (!read_totals(chain.front()->image(), made.state)) return std::nullopt;
    for (std::size_t i = 1; i < chain.size(); ++i) {
        typename Partition::totals change{};
        if (!read_totals(chain[i]->increment(), change)) return std::nullopt;
        crdt::merge(made.state, change);
    }
    const cut_head& head = chain.back()->head();
    made.at = head.at;
    made.root = at.root;
    made.skipped = head.skipped;
    made.whole = head.whole;
    made.grown = head.grown;
    const auto* end = book.state().ends.find(which);
    made.closed = end != nullptr && *end->value() == at.offset;
    made.first = false;
    return made;
}

/// The start of the line that this process counts.
template <class Partition>
std::optional<typename Partition::beginning> line_start(const auto& book, const bases& from,
                                                        std::uint32_t p) {
    const step_key base = from.start_of(book, p);
    if (base.at.offset == 0) return typename Partition::beginning{};
    auto made = restored<Partition>(book, {base.line, p}, {base.at.offset, base.root});
    if (!made) return std::nullopt;
    made->first = true;
    made->closed = false;
    return made;
}

/// The newest stable state, if it is here with the steps before it that are not put out yet.
template <class Partition>
std::optional<typename Partition::beginning> stable_start(const auto& book, const bases& from,
                                                          std::uint32_t p) {
    const track which{book.word().line, p};
    const stable_cut stable = book.state().stable(which);
    if (stable.offset == 0) return line_start<Partition>(book, from, p);
    const std::uint64_t put = (std::max)(book.state().put(which), from.start_of(book, p).at.offset);
    if (stable.offset > put && book.shelf().between(which, put, stable).empty()) return {};
    return restored<Partition>(book, which, stable);
}

/// An older state from which the same comes out again.
template <class Partition>
std::optional<typename Partition::beginning> older_start(const auto& book, const bases& from,
                                                         std::uint32_t p) {
    const track which{book.word().line, p};
    if (const cut* older = book.shelf().newest_whole(which, book.base_of(which)))
        if (auto made = restored<Partition>(book, which, {older->offset(), older->root()}))
            return made;
    return line_start<Partition>(book, from, p);
}

} // namespace joinery::stream::detail
