// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cancellations.hpp"
#include "indexed_state.hpp"
#include "state_port.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Joins whole updates into items.
///
/// An item is closed before it outgrows a datagram. Updates that often replace each other travel
/// in fewer bytes as one blob, so now and then a trial joins the items of a batch and compares.
///
/// State      the closed items; the join of the updates since; the outcome of the last trial.
/// Invariant  only an update above a blob is split, and its cancellations are then in no item.
/// Cost       O(|δ| log item) an update, amortised.
template <crdt::replicated State>
class item_packer {
public:
    using source = indexed_state<State>;

    explicit item_packer(state_port::sizes limits = {}) : limits_(limits) {}

    std::size_t closed_bytes() const { return closed_bytes_; }

    /// See update_batch::add.
    void add(const source& from, const State& update, std::size_t bytes) {
        if (open_bytes_ != 0 && open_bytes_ + bytes + framing > room()) {
            auto item = from.encode(open_);
            open_bytes_ = item.size();
            if (open_bytes_ + bytes + framing > room() / 4 * 3)
                make_room(from, std::move(item), bytes + framing);
        }
        if (open_bytes_ == 0)
            open_ = update;
        else
            crdt::merge(open_, update);
        open_bytes_ += std::max<std::size_t>(bytes, 1);
        mode_bytes_ += bytes;
    }

    /// See state_port::cut_updates.
    void cut(const source& from, state_port::pieces each) {
        if (open_bytes_ == 0 && items_.empty()) return;
        if (items_.empty() && open_bytes_ + framing <= limits_.datagram) {
            each(from.encode(open_, true)); // the usual batch, which needs no trial
            forget_open();
        } else {
            if (open_bytes_ != 0) close(from, from.encode(open_));
            if (mode_ == mode::trial) end_trial(from);
        }
        if (mode_bytes_ >= next_trial_) begin(mode::trial, 0);
        for (const auto& item : items_) each(item);
        items_.clear();
        closed_bytes_ = 0;
    }

private:
    enum class mode : unsigned char { trial, datagrams, blobs };

    static constexpr std::size_t framing = 40; ///< of an item: ids of fields, a replica's number
    static constexpr std::size_t max_joined = std::size_t{256} << 10U; ///< a short turn to merge
    static constexpr std::size_t least_saved = 2; ///< datagrams; a blob costs a round trip more

    std::size_t blob_room() const { return (std::min)(limits_.blob / 2, max_joined); }
    std::size_t room() const { return mode_ == mode::blobs ? blob_room() : limits_.datagram; }

    bool fits_blob(std::size_t bytes) const { return closed_bytes_ + bytes <= blob_room(); }

    /// `item` encodes the open updates, here and below.
    void make_room(const source& from, std::vector<std::byte> item, std::size_t wanted) {
        if (mode_ != mode::trial || fits_blob(item.size())) return close(from, std::move(item));
        State joined = end_trial(from);
        if (mode_ != mode::blobs || !fits_blob(item.size() + wanted))
            return close(from, std::move(item));
        // The join stays open, since later updates will replace its own.
        crdt::merge(joined, open_);
        open_ = std::move(joined);
        open_bytes_ = std::exchange(closed_bytes_, 0) + item.size();
        items_.clear();
    }
    void close(const source& from, std::vector<std::byte> item) {
        if (mode_ == mode::trial && !fits_blob(item.size())) end_trial(from);
        if (mode_ == mode::trial) crdt::merge(trial_, open_);
        if (item.size() <= limits_.blob) {
            push(std::move(item));
        } else {
            const State cancelled = detail::cancellations(open_);
            from.for_each_part(crdt::difference(open_, cancelled), limits_.datagram,
                               [&](bytes_view part) { push({part.begin(), part.end()}); });
            if (!crdt::is_bottom(cancelled)) push({});
        }
        forget_open();
    }
    void push(std::vector<std::byte> item) {
        closed_bytes_ += item.size();
        items_.push_back(std::move(item));
    }
    void forget_open() {
        open_ = State{};
        open_bytes_ = 0;
    }

    /// Replaces the closed items by their join if that saves a third. Returns that join.
    State end_trial(const source& from) {
        bool pays = false;
        if (items_.size() > 1) {
            auto joined = from.encode(trial_);
            const std::size_t saved = closed_bytes_ - (std::min)(joined.size(), closed_bytes_);
            pays = saved >= (std::max)(closed_bytes_ / 3, least_saved * limits_.datagram);
            if (pays) {
                closed_bytes_ = joined.size();
                items_.resize(1);
                items_.front() = std::move(joined);
            }
        }
        // The first batch of a burst is short, and says little about the next.
        const bool is_second_failure = std::exchange(has_failed_, !pays);
        const bool is_telling = is_second_failure && closed_bytes_ > limits_.datagram;
        // A trial joins each update twice, so its outcome stands for many times its length.
        if (pays)
            begin(mode::blobs, 32 * mode_bytes_);
        else
            begin(mode::datagrams, is_telling ? 8 * mode_bytes_ : 0);
        return std::exchange(trial_, State{});
    }
    void begin(mode next, std::size_t length) {
        mode_ = next;
        mode_bytes_ = 0;
        next_trial_ = length;
    }

    state_port::sizes limits_;
    std::vector<std::vector<std::byte>> items_;
    std::size_t closed_bytes_ = 0;
    State open_{};
    std::size_t open_bytes_ = 0; ///< an upper bound; 0 without open updates

    mode mode_ = mode::trial;
    bool has_failed_ = false;    ///< the last trial
    State trial_{};              ///< during a trial, the join of the closed items
    std::size_t mode_bytes_ = 0; ///< of the updates since the mode began
    std::size_t next_trial_ = 0; ///< after so many of them
};

} // namespace joinery::gossip::detail
