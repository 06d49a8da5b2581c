// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/message.hpp"
#include "../stream/timestamp.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras {

/// A record that a test writes. Handlers read its headers as they read the fields of a format.
struct test_record {
    std::string key = {};
    std::string bytes = {};
    std::optional<stream::timestamp> timestamp = {};
    std::vector<std::pair<std::string, std::string>> headers = {};
    bool has_null_value = false; ///< a tombstone
};

namespace detail {
/// What a test has written to one topic.
struct test_log {
    std::vector<std::deque<test_record>> partitions;
    std::optional<stream::timestamp> latest = {}; ///< of all timestamps
    bool is_complete = false;
    std::uint64_t polled = 0; ///< counts the records that readers have got
};
} // namespace detail

/// A topic in memory, which consumer_driver::topic makes, and a stream::live_source. Copies have
/// the same records, so a format such as extras::csv may wrap one.
class test_topic {
public:
    static constexpr bool has_stable_metadata = true;

    explicit test_topic(std::shared_ptr<detail::test_log> log)
        : log_(std::move(log)), readers_(log_->partitions.size()) {}

    /// Throws std::invalid_argument for a partition that it lacks, and after the driver's end().
    void push(std::uint32_t partition, test_record record) {
        if (partition >= partitions())
            throw std::invalid_argument("test_topic: it has no partition " +
                                        std::to_string(partition));
        if (log_->is_complete) throw std::invalid_argument("test_topic: push comes before end");
        log_->latest = (std::max)(log_->latest, record.timestamp);
        log_->partitions[partition].push_back(std::move(record));
    }

    // For the consumer.
    std::uint32_t partitions() const { return static_cast<std::uint32_t>(readers_.size()); }
    void seek(std::uint32_t p, std::uint64_t offset) { readers_.at(p).offset = offset; }
    std::optional<stream::message> poll_message(std::uint32_t p) {
        if (caught_up(p)) return std::nullopt;
        ++log_->polled;
        reader& from = readers_[p];
        const test_record& record = log_->partitions[p][from.offset];
        from.headers.clear();
        for (const auto& [name, value] : record.headers) from.headers.push_back({name, value});
        return stream::message{.offset = from.offset++,
                               .bytes = record.bytes,
                               .key = record.key,
                               .timestamp = record.timestamp,
                               .headers = from.headers,
                               .has_null_value = record.has_null_value};
    }
    bool caught_up(std::uint32_t p) const { return readers_.at(p).offset >= end_offset(p); }
    bool ended(std::uint32_t p) const { return log_->is_complete && caught_up(p); }
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const {
        return log_->partitions.at(p).size();
    }
    std::uint64_t polled_offset(std::uint32_t p) const { return readers_.at(p).offset; }
    void request_end(std::uint32_t) const {}
    std::optional<std::uint64_t> poll_end(std::uint32_t p) const { return end_offset(p); }
    std::uint64_t offset_at(std::uint32_t p, stream::timestamp time) const {
        const auto& records = log_->partitions.at(p);
        const auto is_due = [&](const test_record& each) { return each.timestamp >= time; };
        return static_cast<std::uint64_t>(std::ranges::find_if(records, is_due) - records.begin());
    }

private:
    struct reader {
        std::uint64_t offset = 0;
        std::vector<stream::header> headers; ///< of the last record
    };

    std::shared_ptr<detail::test_log> log_;
    std::vector<reader> readers_;
};

} // namespace joinery::extras
