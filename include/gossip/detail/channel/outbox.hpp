// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/detail/shared/varint.hpp"
#include "../../../wire/reader.hpp"
#include "../../channel_options.hpp"
#include "packet.hpp"
#include "range_set.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

using shared_bytes = std::shared_ptr<const std::vector<std::byte>>;

/// The sending end of a lane: a stream of messages, each behind its length.
///
/// State      the bytes that are not acknowledged, in blocks; which of them are to be sent.
/// Invariant  acknowledged <= sent <= the receiver's limit.
/// Cost       small messages share a block; a shared body is not copied before it is sent.
template <class = void>
class outbox {
public:
    std::uint64_t waiting() const { return end_ - acknowledged_; }
    std::uint64_t acknowledged() const { return acknowledged_; }
    std::uint64_t sent() const { return sent_; }
    bool has_next() const { return !lost_.empty() || sent_ < (std::min)(end_, limit_); }
    bool lacks_credit() const { return sent_ < end_ && sent_ >= limit_; }
    /// How often the first byte that is not acknowledged was sent again.
    std::uint64_t retries() const { return retries_; }

    /// Adds one message. If memory runs out, nothing has changed.
    void add(std::span<const std::byte> head, shared_bytes&& body) {
        const std::size_t size = head.size() + (body ? body->size() : 0);
        std::array<std::byte, wire::max_varint> length{};
        const auto prefix = std::span(length).first(wire::store_varint(length.data(), size));
        if (blocks_.empty() || blocks_.back().body || blocks_.back().own.size() >= block_bytes)
            blocks_.push_back({end_, {}, {}});
        std::vector<std::byte>& own = blocks_.back().own;
        if (const std::size_t needed = own.size() + prefix.size() + head.size();
            needed > own.capacity())
            own.reserve((std::max)(needed, 2 * own.size()));
        own.insert(own.end(), prefix.begin(), prefix.end());
        own.insert(own.end(), head.begin(), head.end());
        blocks_.back().body = std::move(body);
        end_ += prefix.size() + size;
    }

    /// Where the next bytes to be sent begin: lost ones go first.
    std::uint64_t next_offset() const { return lost_.empty() ? sent_ : lost_[0].begin; }
    /// Copies as many of them as fit, and returns how many.
    std::size_t take_next(std::span<std::byte> into) {
        const std::uint64_t begin = next_offset();
        const std::uint64_t end = lost_.empty() ? (std::min)(end_, limit_) : lost_[0].end;
        into = into.first(wire::as_size(std::min<std::uint64_t>(end - begin, into.size())));
        copy(begin, into);
        if (begin == acknowledged_ && !lost_.empty()) ++retries_;
        lost_.erase_below(begin + into.size());
        sent_ = (std::max)(sent_, begin + into.size());
        return into.size();
    }
    void send_again(number_range bytes) {
        lost_.add({(std::max)(bytes.begin, acknowledged_), bytes.end});
    }

    /// Precondition: no more was received than sent.
    void take(const acknowledgement::progress& said) {
        limit_ = (std::max)(limit_, said.received + said.credit);
        if (said.received > acknowledged_) retries_ = 0;
        acknowledged_ = (std::max)(acknowledged_, said.received);
        lost_.erase_below(acknowledged_);
        while (blocks_.size() > 1 && blocks_[1].begin <= acknowledged_) blocks_.pop_front();
        if (blocks_.empty() || waiting() != 0) return;
        block& last = blocks_.back(); // the next message uses its memory
        if (last.own.capacity() > block_bytes) return blocks_.clear();
        last.begin = end_;
        last.own.clear();
        last.body.reset();
    }

private:
    static constexpr std::size_t block_bytes = std::size_t{32} << 10U;
    struct block {
        std::uint64_t begin = 0;
        std::vector<std::byte> own;
        shared_bytes body; ///< follows the own bytes
    };

    void copy(std::uint64_t offset, std::span<std::byte> into) const {
        auto next = std::partition_point(blocks_.begin(), blocks_.end(),
                                         [&](const block& each) { return each.begin <= offset; });
        while (!into.empty()) {
            while (next != blocks_.end() && next->begin <= offset) ++next;
            const block& from = *(next - 1);
            const std::size_t at = wire::as_size(offset - from.begin);
            const auto rest = at < from.own.size()
                                  ? std::span(from.own).subspan(at)
                                  : std::span(*from.body).subspan(at - from.own.size());
            const std::size_t size = (std::min)(rest.size(), into.size());
            std::copy_n(rest.begin(), size, into.begin());
            into = into.subspan(size);
            offset += size;
        }
    }

    std::deque<block> blocks_;
    range_set<> lost_;
    std::uint64_t acknowledged_ = 0;
    std::uint64_t sent_ = 0;
    std::uint64_t end_ = 0;
    std::uint64_t retries_ = 0;
    std::uint64_t limit_ = channel_options::max_small; ///< every receiver's least window
};

} // namespace joinery::gossip::detail
