// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "port.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The entries that differ and are not fetched yet. A first upload finds all of them at once.
///
/// State      their ids, sorted and distinct, behind those that are finished.
/// Cost       8 bytes an id. add() sorts what it gets, and passes once over what is left.
class wanted_ids {
public:
    std::size_t size() const { return ids_.size() - finished_; }
    bool empty() const { return size() == 0; }
    /// The least ids, up to so many.
    id_span first(std::size_t count) const {
        return id_span(ids_).subspan(finished_, (std::min)(count, size()));
    }
    /// Precondition: it has so many.
    void finish_first(std::size_t count) { finished_ += count; }

    void add(std::vector<crdt::entry_id> found) {
        const id_span left = first(size());
        std::sort(found.begin(), found.end());
        std::vector<crdt::entry_id> all(left.size() + found.size());
        std::merge(left.begin(), left.end(), found.begin(), found.end(), all.begin());
        all.erase(std::unique(all.begin(), all.end()), all.end());
        ids_ = std::move(all);
        finished_ = 0;
    }

private:
    std::vector<crdt::entry_id> ids_;
    std::size_t finished_ = 0;
};

} // namespace joinery::gossip::detail
