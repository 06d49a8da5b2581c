// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/live_source.hpp"
#include "../../stream/message.hpp"
#include "../../stream/source.hpp"
#include "detail/kafka_client.hpp"
#include "detail/kafka_reader.hpp"
#include "detail/kafka_watch.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <librdkafka/rdkafka.h>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// Needs librdkafka, 2.0 or newer (Debian: librdkafka-dev), and the library rdkafka.

namespace joinery::extras {

struct kafka_source_options {
    /// Nobody writes to the topic any more: a partition ends at its high watermark.
    bool complete = false;
    /// With brokers that do not answer: at the start before it throws, later before it warns.
    std::chrono::milliseconds patience{10'000};
    /// Settings of librdkafka by name, such as {"security.protocol", "ssl"}.
    std::vector<std::pair<std::string, std::string>> settings = {};
};

/// A topic of Kafka as the input of a job. It joins no consumer group and commits nothing.
///
/// State      a client; a thread that asks about the topic once a second; a reader for each
///            partition.
/// Value      a record is the value of a message; poll_message adds key, timestamp and headers.
///            Kafka does not tell when a topic was made: the generation is 0.
/// Cost       a message is received once and not copied; the client reads ahead up to 64 MiB for a
///            partition (queued.max.messages.kbytes). A seek first waits for the answer that a
///            broker holds back while there is nothing new: half a second at most
///            (fetch.wait.max.ms).
/// Messages must stay until all partitions are past them: wide enough retention, and
/// compaction only of what no worker will read again.
/// What was acknowledged must not be lost: acks=all, and no unclean leader election.
class kafka_source {
public:
    /// Throws a source_failure if no broker answers, there is no such topic, or a setting is wrong.
    kafka_source(const std::string& brokers, std::string topic,
                 const kafka_source_options& options = {})
        : complete_(options.complete),
          client_(
              std::make_unique<detail::kafka_client>(brokers, std::move(topic), options.settings)),
          watch_(std::make_unique<detail::kafka_watch>(*client_, options.patience)),
          readers_(watch_->partitions()) {
        for (std::uint32_t p = 0; p < partitions(); ++p) seek(p, 0);
    }
    kafka_source(kafka_source&&) = default;
    kafka_source& operator=(kafka_source&&) = delete;

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(readers_.size()); }
    /// Makes partitions() follow the topic, at most a second or two behind it. Only a live job
    /// calls this; no other thread may use the source meanwhile. Does not wait.
    void refresh() {
        for (const auto count = watch_->grow(); readers_.size() < count;) {
            readers_.emplace_back();
            seek(partitions() - 1, 0);
        }
    }

    void seek(std::uint32_t p, std::uint64_t offset) {
        readers_.at(p).emplace(*client_, *watch_, p, offset, complete_);
    }
    /// Throws records_lost for what retention, deletion or compaction has removed. Throws a
    /// source_failure, until the next seek, if the partition ends before the offset that is to be
    /// read, is gone, or fails in a way that no retry fixes.
    std::optional<stream::record> poll(std::uint32_t p) { return readers_.at(p)->poll(); }
    /// The same for a live job, except that what compaction has removed is no loss.
    std::optional<stream::message> poll_message(std::uint32_t p) {
        return readers_.at(p)->poll_message();
    }
    /// Whether all records are handed out, no transaction is open, and the leader has confirmed
    /// that within the last two seconds. The first call opens a second connection for this.
    bool caught_up(std::uint32_t p) const { return readers_.at(p)->caught_up(); }
    bool ended(std::uint32_t p) const { return readers_.at(p)->ended(); }
    std::uint64_t generation(std::uint32_t) const { return 0; }

    /// Fetch errors, outages and open transactions. Those about the whole topic come with
    /// partition 0: compaction, and added partitions unless refresh() takes them in.
    std::optional<std::string> poll_warning(std::uint32_t p) { return watch_->poll_warning(p); }
    /// The high watermark as of the last fetch.
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const {
        return readers_.at(p)->end_offset();
    }

private:
    bool complete_;
    std::unique_ptr<detail::kafka_client> client_;
    std::unique_ptr<detail::kafka_watch> watch_;
    std::deque<std::optional<detail::kafka_reader>> readers_; ///< none is empty
};

static_assert(stream::source<kafka_source> && stream::live_source<kafka_source>);

} // namespace joinery::extras
