// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "../../../wire/mac.hpp"
#include "messages.hpp"
#include "setup.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// The messages that a link has yet to send, and the credit of both sides (rule S15).
///
/// State      the queue; the bytes that the peer has not credited, and the probes among them.
/// Invariant  a message begins to leave only while less than a window is not credited. A credit
///            repeats the random token of a probe, so only a peer that reads can give one.
/// Source     the flow control of HTTP/2; the PATH_CHALLENGE of QUIC.
class link_output {
public:
    /// Makes a message that has waited elsewhere; null if there is none.
    using late_source = containers::function_ref<message::pointer()>;

    link_output(const set_setup& setup, std::uint64_t secret)
        : window_(setup.window), max_queue_(setup.max_queue), tokens_(secret, 0) {}

    bool empty() const { return queue_.empty(); }
    std::size_t change_bytes() const { return change_bytes_; }
    bool has_room_for(const message& change) const {
        return change_bytes_ + change.size() <= max_queue_;
    }
    /// Whether further replies would have to wait for credit.
    bool is_backed_up() const { return uncredited_ + other_bytes_ >= window_; }

    void add(message::pointer next) {
        queue_.push_back(std::move(next));
        bytes_like(*queue_.back()) += queue_.back()->size();
    }
    /// Throws link_failure.
    void on_credit(std::uint32_t token) {
        const auto last = std::ranges::find(probes_, token, &probe::token);
        expect(last != probes_.end());
        for (const probe& each : std::span(probes_.begin(), last + 1)) uncredited_ -= each.bytes;
        probes_.erase(probes_.begin(), last + 1);
    }
    /// The link has handled all of the peer's messages up to this probe.
    void owe(std::uint32_t token) { owed_ = token; }

    /// All that may leave now. The queue and the late messages take turns.
    std::vector<std::byte> take(late_source late) {
        wire::writer w;
        while (uncredited_ < window_) {
            message::pointer next = is_late_turn_ ? late() : pop();
            if (!next) next = is_late_turn_ ? pop() : late();
            if (!next) break;
            is_late_turn_ = !is_late_turn_;
            write(*next, w);
        }
        if (const auto token = std::exchange(owed_, std::nullopt))
            message::with(message_kind::credit, {}, *token)->write(w, count_++);
        return w.take();
    }
    /// The last message of a link, which needs no credit.
    std::vector<std::byte> take_close() {
        wire::writer w;
        message::of(message_kind::close, {})->write(w, count_++);
        return w.take();
    }
    void clear() noexcept { queue_.clear(); }

private:
    static constexpr std::size_t probe_interval = std::size_t{16} << 10U;

    struct probe {
        std::uint32_t token;
        std::size_t bytes; ///< since the one before
    };

    void write(const message& next, wire::writer& w) {
        const std::size_t before = w.size();
        next.write(w, count_++);
        uncredited_ += w.size() - before;
        unprobed_ += w.size() - before;
        if (unprobed_ < (std::min)(window_, probe_interval)) return;
        const auto token = static_cast<std::uint32_t>(tokens_(++probe_count_, {}).lo);
        probes_.push_back({token, std::exchange(unprobed_, 0)});
        message::with(message_kind::probe, {}, token)->write(w, count_++);
    }

    std::size_t& bytes_like(const message& one) {
        return one.kind() == message_kind::change ? change_bytes_ : other_bytes_;
    }
    message::pointer pop() {
        if (queue_.empty()) return nullptr;
        message::pointer first = std::move(queue_.front());
        queue_.pop_front();
        bytes_like(*first) -= first->size();
        return first;
    }

    std::size_t window_;
    std::size_t max_queue_;
    std::list<message::pointer> queue_;
    std::size_t change_bytes_ = 0; ///< in the queue
    std::size_t other_bytes_ = 0;
    std::size_t uncredited_ = 0;
    std::size_t unprobed_ = 0;
    wire::mac tokens_;
    std::uint64_t probe_count_ = 0;
    std::vector<probe> probes_; ///< that have had no credit
    std::optional<std::uint32_t> owed_;
    std::uint32_t count_ = 0;
    bool is_late_turn_ = false; ///< not at first, since the hello is in the queue
};

} // namespace joinery::gossip::detail::sets
