// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "input.hpp"

#include <extras/kafka/detail/kafka_handle.hpp>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::consumers {

/// A new topic for a job's rows, and a read_committed consumer that notes when it sees each.
class output {
public:
    output(const broker& server, const std::string& name, std::int32_t partitions)
        : consumer_(server.address(), {{"isolation.level", "read_committed"},
                                       {"queued.min.messages", "10000000"},
                                       {"queued.max.messages.kbytes", "2000000"}}),
          queue_(rd_kafka_queue_new(consumer_.get())),
          partitions_(partitions),
          rows_(static_cast<std::size_t>(partitions)) {
        server.make_topic(name, partitions);
        topic_ = consumer_.topic(name);
        for (std::int32_t p = 0; p < partitions; ++p)
            rd_kafka_consume_start_queue(topic_.get(), p, 0, queue_.get());
        thread_ = std::thread([this] {
            while (!is_stopping_) rd_kafka_consume_callback_queue(queue_.get(), 100, note, this);
        });
    }
    ~output() {
        is_stopping_ = true;
        thread_.join();
        for (std::int32_t p = 0; p < partitions_; ++p) rd_kafka_consume_stop(topic_.get(), p);
    }

    std::uint64_t size() const { return size_; }

    /// Whether each partition has just the rows that it should, in their order. Rows that come from
    /// several partitions have none.
    bool equals(const input& records) {
        const std::lock_guard held(guard_);
        if (records.load.changes_keys)
            for (auto& each : rows_) std::ranges::sort(each, {}, &sighting::serial);
        return std::ranges::equal(rows_, records.rows(), [](const auto& seen, const auto& wanted) {
            return std::ranges::equal(seen, wanted, {}, &sighting::digest);
        });
    }
    /// Whether the first partition has just these values, in their order and without keys.
    bool equals(const std::vector<std::string>& values) const {
        const std::lock_guard held(guard_);
        return std::ranges::equal(rows_.front(), values, {}, &sighting::digest,
                                  [](const std::string& value) { return digest_of({}, value); });
    }
    /// When the last partition has shown a row of that record or a later one.
    std::optional<double> time_past(std::uint64_t serial) const {
        const std::lock_guard held(guard_);
        double latest = 0;
        for (const std::vector<sighting>& each : rows_) {
            const auto found = std::ranges::lower_bound(each, serial, {}, &sighting::serial);
            if (found == each.end()) return std::nullopt;
            latest = (std::max)(latest, found->time);
        }
        return latest;
    }
    /// For each partition, when its rows were seen.
    std::vector<std::vector<double>> times() const {
        const std::lock_guard held(guard_);
        std::vector<std::vector<double>> all;
        for (const std::vector<sighting>& partition : rows_) {
            all.emplace_back();
            for (const sighting& each : partition) all.back().push_back(each.time);
        }
        return all;
    }
    /// Calls f(serial, time) for each row.
    void for_each(auto f) const {
        const std::lock_guard held(guard_);
        for (const std::vector<sighting>& partition : rows_)
            for (const sighting& each : partition) f(each.serial, each.time);
    }

private:
    struct sighting {
        std::uint64_t serial;
        std::size_t digest;
        double time;
    };

    static void note(rd_kafka_message_t* message, void* opaque) {
        if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) return;
        auto& self = *static_cast<output*>(opaque);
        const auto key = extras::detail::kafka_bytes(message->key, message->key_len);
        const auto value = extras::detail::kafka_bytes(message->payload, message->len);
        const std::lock_guard held(self.guard_);
        self.rows_[static_cast<std::size_t>(message->partition)].push_back(
            {number_at(value, 0), digest_of(key, value), now()});
        ++self.size_;
    }

    extras::detail::kafka_handle consumer_;
    extras::detail::kafka_topic topic_;
    extras::detail::kafka_owned<rd_kafka_queue_t, rd_kafka_queue_destroy> queue_;
    std::int32_t partitions_;
    mutable std::mutex guard_;
    std::vector<std::vector<sighting>> rows_; ///< by partition
    std::atomic<std::uint64_t> size_ = 0;
    std::atomic<bool> is_stopping_ = false;
    std::thread thread_;
};

} // namespace joinery::bench::consumers
