// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "object_io.hpp"
#include "packer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Joins the last extents of a journal with its next append, so that the head stays small.
///
/// Invariant  the journal keeps its extents until all of them are read. If one is lost, it keeps
///            them for good, and the append becomes an extent of its own.
/// Cost       each fold makes a byte's extent twelve times as large, so it is folded a few times.
class fold {
public:
    static constexpr std::size_t factor = 12;

    /// How many extents to join with an append: the longest tail that stays within `max_size`, and
    /// in which no extent has more than a twelfth.
    static std::size_t tail_of(const std::vector<extent>& extents, std::size_t size,
                               std::size_t max_size, const lost_objects& lost) {
        std::size_t largest = size, count = 0, longest = 0;
        for (auto each = extents.rbegin(); each != extents.rend(); ++each) {
            size += each->size;
            if (size > max_size || lost.contains(each->object)) break;
            largest = std::max<std::size_t>(largest, each->size);
            ++count;
            if (largest * factor <= size) longest = count;
        }
        return longest;
    }

    /// The extents before the tail stay in their places.
    fold(std::vector<extent>& extents, std::size_t tail, byte_string append)
        : extents_(extents),
          first_(extents.size() - tail),
          unread_(tail),
          append_(std::move(append)) {
        extents.emplace_back();
    }

    std::span<const extent> tail() const {
        return std::span(extents_).first(extents_.size() - 1).subspan(first_);
    }
    std::size_t tail_bytes() const {
        std::size_t sum = 0;
        for (const extent& each : tail()) sum += each.size;
        return sum;
    }

    /// Takes each object of the tail once; null if it is lost. After the last it adds its result.
    void on_object(const object_name& name, const std::string* value, packer& to) {
        joined_.reserve(tail_bytes() + append_.size());
        joined_.resize(tail_bytes());
        std::size_t offset = 0;
        for (const extent& each : tail()) {
            if (each.object == name && value != nullptr)
                std::ranges::copy(bytes_of(*value).subspan(each.offset, each.size),
                                  &joined_[offset]);
            if (each.object == name) --unread_;
            offset += each.size;
        }
        is_cancelled_ = is_cancelled_ || value == nullptr;
        if (unread_ != 0) return;
        if (is_cancelled_) return to.add(std::move(append_), extents_.back());
        joined_.insert(joined_.end(), append_.begin(), append_.end());
        extents_.resize(first_ + 1);
        to.add(std::move(joined_), extents_.back());
    }

private:
    std::vector<extent>& extents_;
    std::size_t first_;  ///< of the tail
    std::size_t unread_; ///< extents
    byte_string append_, joined_;
    bool is_cancelled_ = false;
};

} // namespace joinery::stream::detail::checkpointing
