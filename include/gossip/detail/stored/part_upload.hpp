// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../sync/port.hpp"

#include <cstddef>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// Sends a delta whose entries need no order (D11) in the parts of crdt::split. That is far cheaper
/// than an entry_upload, which has to index the delta.
class part_upload {
public:
    /// Nothing if the delta takes anything away, changes a tree, or has a part above a message.
    static std::optional<part_upload> of(const sync_part& delta, const sync_sizes& sizes) {
        if (!sizes.allows_pieces()) return std::nullopt;
        if (delta.removes() || !delta.tree_edits().empty() || !delta.tombstone_ids().empty())
            return std::nullopt;
        part_upload upload;
        bool fits = true;
        delta.split(sizes.piece_bytes(), [&](sync_part::pointer part) {
            if (!fits) return;
            upload.parts_.push_back(part->encode());
            fits = upload.parts_.back().size() <= sizes.piece_bytes();
        });
        if (!fits) return std::nullopt;
        return upload;
    }

    /// The delta of the next message; nothing at the end.
    std::optional<sync_blob> next() {
        if (sent_ == parts_.size()) return std::nullopt;
        return std::move(parts_[sent_++]);
    }

private:
    containers::column<sync_blob> parts_;
    std::size_t sent_ = 0;
};

} // namespace joinery::gossip::detail
