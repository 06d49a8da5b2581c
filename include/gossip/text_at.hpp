// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/watch/text_backlog.hpp"
#include "text_change.hpp"

#include <utility>

namespace joinery::gossip {

/// Selects one text or rich_text for `watch`, whose callback then gets a text_change. The steps
/// lead from the state to the text: a pointer to a member for a struct, a key for an or_map or a
/// g_map, and both for a row_map.
///
///     doc.watch(gossip::text_at<crdt::bytes>(&board::cards, "7", &card::title), on_change);
///
/// The splices count in `Unit`. A text whose key or row is absent counts as empty.
///
/// Cost       O(log n) for each run of letters that a change inserts or erases. The watch keeps a
///            copy of the text.
template <crdt::text_unit Unit, class... Steps>
auto text_at(Steps... steps) {
    return detail::text_selector<Unit, detail::kept_step<Steps>...>{
        {detail::kept_step<Steps>(std::move(steps))...}};
}

} // namespace joinery::gossip
