// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/runtime/consumer/source_port.hpp"
#include "../kafka_source.hpp"
#include "kafka_pushed_reader.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A stream::live_source like kafka_source, whose messages the program polls from its own client.
/// It lacks has_stable_metadata, so a position has the digest of any other pushed source.
///
/// State      a reader for each partition that was sought in this generation.
class kafka_pushed_topic {
public:
    kafka_pushed_topic(kafka_user_client client, std::uint32_t partitions,
                       const std::string& brokers, const kafka_source_options& options)
        : context_(std::move(client), brokers, options.settings, options.configure,
                   options.patience),
          read_ahead_(options.read_ahead),
          client_partitions_(partitions) {
        context_.is_complete = options.complete;
    }

    void push(const rd_kafka_message_t& message, bool is_left_out) {
        const auto found = readers_.find(static_cast<std::uint32_t>(message.partition));
        if (found != readers_.end()) found->second.push(message, is_left_out);
    }
    /// Stops all readers, and divides the read-ahead among so many new ones.
    void reassign(std::size_t count) {
        for (auto& [partition, reader] : readers_) reader.close();
        // A reader that has failed stays, for the digests of its retry.
        std::erase_if(readers_, [](const auto& each) { return !each.second.has_failed(); });
        // Each reader has two batches.
        context_.max_batch_bytes =
            (std::max)(min_batch_bytes, read_ahead_ / 2 / (std::max)(count, std::size_t{1}));
    }
    void seek(std::uint32_t p, std::uint64_t offset, std::optional<std::uint64_t> last = {}) {
        std::vector<kafka_verifier::digest> digests;
        if (const auto former = readers_.find(p); former != readers_.end()) {
            digests = former->second.digests_for_retry(offset);
            former->second.close();
            readers_.erase(former);
        }
        readers_.try_emplace(p, context_, p, offset, last, std::move(digests));
    }

    /// Those that both clients know.
    std::uint32_t partitions() const { return partitions_; }
    void refresh() {
        context_.watch.grow();
        const auto count = static_cast<std::uint32_t>(context_.watch.partitions());
        if (count > client_partitions_)
            client_partitions_ = (std::max)(client_partitions_, context_.user.ask_partitions(1000));
        partitions_ = (std::min)(count, client_partitions_);
    }

    // These are as in kafka_source.
    std::optional<stream::message> poll_message(std::uint32_t p) { return readers_.at(p).poll(); }
    bool caught_up(std::uint32_t p) const { return readers_.at(p).caught_up(); }
    bool ended(std::uint32_t p) const { return readers_.at(p).ended(); }
    std::uint64_t generation(std::uint32_t /*p*/) const { return context_.watch.topic_id(); }
    bool keeps_records(std::uint32_t /*p*/) const { return context_.watch.keeps_records(); }
    bool is_unreachable(std::uint32_t p) { return context_.watch.status_of(p).is_unreachable; }
    std::optional<std::string> poll_warning(std::uint32_t p) {
        return context_.watch.poll_warning(p);
    }
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const {
        return readers_.at(p).end_offset();
    }
    std::uint64_t polled_offset(std::uint32_t p) const { return readers_.at(p).next_offset(); }
    void request_end(std::uint32_t p) { context_.watch.request_end(p); }
    std::optional<std::uint64_t> poll_end(std::uint32_t p) { return context_.watch.poll_end(p); }
    std::uint64_t offset_at(std::uint32_t p, stream::timestamp time) const {
        return context_.side.ask_offset_at(static_cast<std::int32_t>(p), time,
                                           context_.watch.patience());
    }
    std::uint64_t stable_end(std::uint32_t p) const { return offset_at(p, stream::end_of_time); }

private:
    /// A full batch makes the client drop what it has fetched ahead.
    static constexpr std::size_t min_batch_bytes = std::size_t{512} << 10U;

    kafka_pushed_context context_;
    std::size_t read_ahead_;
    std::uint32_t client_partitions_; ///< the program's client cannot fetch any others
    std::uint32_t partitions_ = 0;
    std::map<std::uint32_t, kafka_pushed_reader> readers_;
};

/// What a consumer does differently with a kafka_pushed_topic than with other live sources.
class kafka_pushed_port final : public source_ref<kafka_pushed_topic> {
public:
    explicit kafka_pushed_port(kafka_pushed_topic& topic) : source_ref(topic), topic_(topic) {}

    void assign(const std::map<std::uint32_t, read_position>& positions) override {
        topic_.reassign(positions.size());
    }
    /// The program's client starts at the exact offset, so it sees no record twice.
    bool seek(std::uint32_t p, const read_position& position,
              std::span<const stream::bookmark> /*files*/) override {
        topic_.seek(p, position.offset,
                    position.has_last() ? std::optional(position.last) : std::nullopt);
        first_needed_[p] = position.first_needed().value_or(0);
        return position.has_last();
    }
    /// The checkpoint passes records that are left out, even if the partition is never caught up.
    std::optional<std::uint64_t> polled_until(std::uint32_t p) override {
        const std::uint64_t offset = topic_.polled_offset(p);
        const bool has_advanced = offset > first_needed_[p];
        return has_advanced || topic_.caught_up(p) ? std::optional(offset) : std::nullopt;
    }

private:
    kafka_pushed_topic& topic_;
    /// As of the seek. A partition without a handled record is read from its beginning again.
    std::map<std::uint32_t, std::uint64_t> first_needed_;
};

} // namespace joinery::extras::detail
