// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "broker.hpp"
#include "format.hpp"
#include "windows.hpp"

#include <extras/kafka/detail/kafka_handle.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <librdkafka/rdkafka.h>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::bench::consumers {

struct workload {
    std::int32_t partitions = 16;
    std::uint64_t keys = 0;        ///< the first records have each once, in order
    std::uint64_t active_keys = 0; ///< the others draw theirs evenly from so many
    bool uses_rocksdb = false;
    bool changes_keys = false; ///< a row's key is its serial number, and not its record's key
    /// If these are set, a record's timestamp follows its serial number, and the input knows the
    /// job-wide windows of that size.
    std::int64_t records_per_ms = 0, window_ms = 0;
};

inline std::size_t digest_of(std::string_view key, std::string_view value) {
    const std::hash<std::string_view> hash;
    return hash(key) * 31 + hash(value);
}

/// A topic of records, and the rows that a sequential program makes of them.
class input {
public:
    input(broker& server, const workload& given)
        : load(given),
          name(server.unused_name()),
          producer_(server.address(), {{"enable.idempotence", "true"}, {"linger.ms", linger_ms()}},
                    {}, [](rd_kafka_t*, const rd_kafka_message_t*, void*) {}),
          totals_(given.keys),
          rows_(static_cast<std::size_t>(given.partitions)) {
        server.make_topic(name, load.partitions);
        topic_ = producer_.topic(name);
        if (load.window_ms != 0) windows_.emplace(load.partitions, load.window_ms);
    }

    const workload load;
    const std::string name;

    std::uint64_t size() const { return size_; }
    /// For each partition the digests of its rows, in order.
    const std::vector<std::vector<std::size_t>>& rows() const { return rows_; }
    const std::vector<expected_windows::window>& windows() const {
        return windows_.value().closed();
    }

    void append(std::uint64_t count) {
        for (; count > 0; --count) send();
        flush();
    }
    /// The nth record is due n / rate seconds after `began`. It asks for the end every 2 ms.
    void append_at(double rate, double began, const std::function<bool()>& is_over) {
        for (const std::uint64_t first = size_; !is_over();) {
            const double due = (now() - began) * rate;
            while (static_cast<double>(size_ - first) <= due) send();
            rd_kafka_poll(producer_.get(), 0);
            std::this_thread::sleep_for(std::chrono::milliseconds(2));
        }
        flush();
    }

private:
    // librdkafka sends a request for each partition, so this makes 640 a second.
    std::string linger_ms() const { return std::to_string(1000 * load.partitions / 640); }
    std::int32_t partition_of(std::string_view key) const {
        return rd_kafka_msg_partitioner_murmur2(topic_.get(), key.data(), key.size(),
                                                load.partitions, nullptr, nullptr);
    }
    void flush() {
        require(rd_kafka_flush(producer_.get(), 60'000) == RD_KAFKA_RESP_ERR_NO_ERROR,
                "the broker does not take the records");
    }
    /// A time of 0 stands for the present.
    void produce(std::int32_t partition, std::string_view key, std::span<char> value,
                 std::int64_t time_ms) {
        while (true) {
            const rd_kafka_resp_err_t error = rd_kafka_producev(
                producer_.get(), RD_KAFKA_VTYPE_RKT, topic_.get(), RD_KAFKA_VTYPE_PARTITION,
                partition, RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_KEY,
                key.data(), key.size(), RD_KAFKA_VTYPE_VALUE, value.data(), value.size(),
                RD_KAFKA_VTYPE_TIMESTAMP, time_ms, RD_KAFKA_VTYPE_END);
            if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return;
            require(error == RD_KAFKA_RESP_ERR__QUEUE_FULL, "a record is refused");
            rd_kafka_poll(producer_.get(), 10);
        }
    }
    void send() {
        const std::uint64_t serial = size_++, amount = random_() % 1000;
        const std::uint64_t index = serial < load.keys ? serial : random_() % load.active_keys;
        const std::string key = key_of(index);
        const std::int32_t partition = partition_of(key);
        auto value = packed<4>({serial, amount, random_(), random_()});
        const std::int64_t time_ms =
            windows_ ? load.window_ms + static_cast<std::int64_t>(serial) / load.records_per_ms : 0;
        produce(partition, key, value, time_ms);
        if (windows_) windows_->add(serial, time_ms, partition, key, amount);

        auto& [count, sum] = totals_[index];
        count += 1;
        sum += amount;
        if (serial % records_per_row != 0) return;
        const auto row = packed<3>({serial, count, sum});
        const std::string_view bytes(row.data(), row.size());
        const std::string_view row_key = load.changes_keys ? serial_of(bytes) : key;
        rows_[static_cast<std::size_t>(partition_of(row_key))].push_back(digest_of(row_key, bytes));
    }

    extras::detail::kafka_handle producer_;
    extras::detail::kafka_topic topic_;
    std::mt19937_64 random_;
    std::uint64_t size_ = 0;
    std::vector<std::pair<std::uint64_t, std::uint64_t>> totals_; ///< by key
    std::vector<std::vector<std::size_t>> rows_;
    std::optional<expected_windows> windows_;
};

} // namespace joinery::bench::consumers
