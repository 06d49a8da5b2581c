// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_context.hpp"
#include "owned_message.hpp"
#include "source_port.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Reads one partition of a source, and on request a few records past the current one.
///
/// State      nothing, or copies of the current record and of those that follow it. What the
///            source has thrown after them is thrown again in its turn.
class lookahead {
    using time_point = consumer_context::clock::time_point;

public:
    static constexpr std::size_t max_following = 8;

    struct held_record {
        owned_message copy;
        std::string place;
        std::size_t source_headers = 0; ///< the last of its headers
        std::uint64_t log = 0;
        std::optional<stream::timestamp> time; ///< nothing if it has none, or is bad
        time_point arrival;
        std::optional<std::uint64_t> awaited_end; ///< the first that the source has told since
    };

    lookahead(const consumer_context& context, source_port& source, std::uint32_t partition)
        : context_(context), source_(source), partition_(partition) {}

    /// Moves on to the next record.
    std::optional<stream::message> poll() {
        if (count_ != 0) [[unlikely]] {
            first_ = place_of(1);
            if (--count_ != 0) return at(0).copy.get();
            if (failure_) std::rethrow_exception(std::exchange(failure_, nullptr));
        }
        return source_.poll(partition_);
    }
    /// For a source that is sought again.
    void clear() {
        count_ = 0;
        failure_ = nullptr;
    }

    // Of the current record.
    /// Null unless it is a copy.
    const held_record* held() const { return count_ != 0 ? &at(0) : nullptr; }
    std::uint64_t log() const { return count_ != 0 ? at(0).log : source_.log_of(partition_); }
    std::string place(const stream::message& current) const {
        return count_ != 0 ? at(0).place : source_.place(partition_, current.offset);
    }
    std::span<const stream::header> source_headers(const stream::message& current) const {
        return count_ != 0 ? current.headers.last(at(0).source_headers)
                           : source_.source_headers(partition_, current);
    }

    /// Lets the views of the current record outlast further reading.
    void hold(stream::message& current, stream::timestamp time) {
        if (count_ == 0) current = add(current, time).copy.get();
    }
    /// Returns false if there is room for more than the source has now. Precondition: hold().
    bool read_following(const auto& time_of) {
        while (count_ < capacity && !failure_) {
            std::optional<stream::message> record;
            try {
                record = source_.poll(partition_);
            } catch (...) {
                failure_ = std::current_exception();
                break;
            }
            if (!record) return false;
            add(*record, time_of(*record));
        }
        return true;
    }
    bool may_get_more() const {
        return !source_.ended(partition_) && !source_.is_unreachable(partition_);
    }
    /// The source has handed out all records before this offset. Precondition: hold().
    std::uint64_t polled_offset() const {
        return (std::max)(at(count_ - 1).copy.get().offset + 1, source_.polled_offset(partition_));
    }
    /// Whether the source is still to fetch a record that it had when the current one was read. So
    /// a producer that always has an open transaction delays a record by one transaction.
    bool is_source_behind() {
        const std::optional<std::uint64_t> end = source_.end_offset(partition_);
        for (std::size_t index = 0; index < count_; ++index)
            if (!at(index).awaited_end) at(index).awaited_end = end;
        const std::uint64_t polled = polled_offset();
        if (at(0).awaited_end && polled >= *at(0).awaited_end) return false;
        return source_.is_awaited(partition_, polled);
    }

    /// Whether the source has got past the record after the current one.
    bool is_ahead() const { return count_ > 1 || failure_; }
    /// Whether the copies are of one log, and their times never fall.
    bool is_sorted() const { return sorted_ >= count_; }
    void for_each_following(const auto& visit) const {
        for (std::size_t index = 1; index < count_; ++index) visit(at(index));
    }
    /// Whether the source has records of this log that it has not handed out.
    bool has_unread_records(std::uint64_t log) const {
        return std::ranges::any_of(source_.list_logs(partition_), [&](const auto& each) {
            return each.id == log && !each.is_caught_up;
        });
    }
    /// The source's logs. The copies count as unread, and the current one only if `is_unhandled`.
    std::vector<stream::log_status> list_logs(bool is_unhandled) const {
        std::vector<stream::log_status> all = source_.list_logs(partition_);
        for (std::size_t index = is_unhandled ? 0 : 1; index < count_; ++index)
            for (stream::log_status& each : all)
                if (each.id == at(index).log) each.is_caught_up = each.has_ended = false;
        return all;
    }

private:
    static constexpr std::size_t capacity = 1 + max_following;

    std::size_t place_of(std::size_t index) const {
        return first_ + index < capacity ? first_ + index : first_ + index - capacity;
    }
    held_record& at(std::size_t index) const { return (*ring_)[place_of(index)]; }
    held_record& add(const stream::message& record, std::optional<stream::timestamp> time) {
        if (!ring_) ring_ = std::make_unique<std::array<held_record, capacity>>();
        held_record& added = at(count_);
        added.copy.assign(record);
        added.place = source_.place(partition_, record.offset);
        added.source_headers = source_.source_headers(partition_, record).size();
        added.log = source_.log_of(partition_);
        added.time = time;
        added.awaited_end.reset();
        added.arrival = context_.now;
        const held_record* const last = count_ != 0 ? &at(count_ - 1) : nullptr;
        const bool is_in_order =
            last != nullptr && last->log == added.log && last->time && time >= last->time;
        sorted_ = is_in_order ? sorted_ + 1 : 1;
        ++count_;
        return added;
    }

    const consumer_context& context_;
    source_port& source_;
    std::uint32_t partition_;
    std::unique_ptr<std::array<held_record, capacity>> ring_;
    std::size_t first_ = 0, count_ = 0;
    std::size_t sorted_ = 0; ///< so many of the last copies are of one log, and in order
    std::exception_ptr failure_;
};

} // namespace joinery::extras::detail
