// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/live_source.hpp"
#include "../../stream/message.hpp"
#include "../../stream/source.hpp"
#include "../detail/system/wakeup.hpp"
#include "detail/kafka_client.hpp"
#include "detail/kafka_fetcher.hpp"
#include "detail/kafka_reader.hpp"
#include "detail/kafka_verifier.hpp"
#include "detail/kafka_watch.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <librdkafka/rdkafka.h>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

// Needs librdkafka, 2.0 or newer (Debian: librdkafka-dev), and the library rdkafka.

namespace joinery::extras {

struct kafka_source_options {
    /// Nobody writes to the topic any more: a partition ends at its high watermark.
    bool complete = false;
    /// With brokers that do not answer: how long the constructor waits, and when it warns.
    std::chrono::milliseconds patience{10'000};
    /// Settings of librdkafka by name, such as {"security.protocol", "ssl"}.
    std::vector<std::pair<std::string, std::string>> settings = {};
    /// Called for each client before `settings` apply: for callbacks, such as that for tokens.
    std::function<void(rd_kafka_conf_t*)> configure = {};
    /// Bytes of messages that are fetched before they are polled, for all partitions together.
    std::size_t read_ahead = 32U << 20U;
    /// If false, a kafka_source drops the headers of messages, so dead letters lack them too. That
    /// saves CPU time: librdkafka allocates a buffer to parse them, even if there are none.
    bool reads_headers = true;
};

/// A topic of Kafka as the input of a job. It joins no consumer group and commits nothing.
///
/// State      a client and a thread that fetch; a client and a thread that ask about the topic
///            once a second; a client that fetches single records again, to notice a recreated
///            topic; a reader for each partition.
/// Value      a record is the value of a message; poll_message adds key, timestamp and headers.
/// Cost       `read_ahead` and one queue of the client, whatever the number of partitions. A seek
///            first waits for the answer that a broker holds back while there is nothing new:
///            100 ms at most (fetch.wait.max.ms).
/// Messages must stay until all partitions are past them: wide enough retention, and
/// compaction only of what no worker will read again.
/// What was acknowledged must not be lost: acks=all, and no unclean leader election.
class kafka_source {
public:
    static constexpr bool has_stable_metadata = true;

    /// Throws a source_failure if there is no such topic, or a setting or the login is wrong. If no
    /// broker answers it goes on trying, see refresh().
    kafka_source(const std::string& brokers, std::string topic,
                 const kafka_source_options& options = {})
        : complete_(options.complete),
          client_(std::make_unique<detail::kafka_client>(brokers, std::move(topic),
                                                         options.settings, options.configure)),
          watch_(std::make_unique<detail::kafka_watch>(*client_, options.patience)),
          fetcher_(std::make_unique<detail::kafka_fetcher>(*client_, *watch_, options.read_ahead,
                                                           options.reads_headers)) {
        add_readers();
    }
    kafka_source(kafka_source&&) = default;
    kafka_source& operator=(kafka_source&&) = delete;

    /// If no broker has answered the constructor, this and reading throw a source_failure, so that
    /// nobody takes the topic for empty. After refresh() it is 0 instead, until one answers.
    std::uint32_t partitions() const {
        if (readers_.empty()) watch_->require_count();
        return static_cast<std::uint32_t>(readers_.size());
    }
    /// Makes partitions() follow the topic, at most a second or two behind it. No other thread may
    /// use the source meanwhile. Does not wait. Throws as the constructor does, for a late answer.
    void refresh() {
        watch_->grow();
        add_readers();
    }

    void seek(std::uint32_t p, std::uint64_t offset) {
        auto& reader = readers_.at(checked(p));
        std::vector<detail::kafka_verifier::digest> digests;
        if (reader) digests = reader->digests_for_retry(offset);
        reader.emplace(*client_, *watch_, *fetcher_, p, offset, complete_, std::move(digests));
    }
    /// Throws records_lost for what retention, deletion or compaction has removed. Throws a
    /// source_failure, until the next seek, if the partition is gone or fails in a way that no
    /// retry fixes; that is an input_changed if it was truncated or made anew.
    std::optional<stream::record> poll(std::uint32_t p) {
        const bool is_compacted = watch_->is_compacted();
        if (is_compacted) watch_->warn_of_gaps();
        const auto next = readers_.at(checked(p))->poll(is_compacted);
        return next ? std::optional(stream::record{next->offset, next->bytes}) : std::nullopt;
    }
    /// The same for a live job, except that what compaction has removed is no loss.
    std::optional<stream::message> poll_message(std::uint32_t p) {
        return readers_.at(checked(p))->poll(false);
    }
    /// Whether all records are handed out, no transaction is open, and the leader has confirmed
    /// that within the last two seconds.
    bool caught_up(std::uint32_t p) const { return readers_.at(checked(p))->caught_up(); }
    bool ended(std::uint32_t p) const { return readers_.at(checked(p))->ended(); }
    /// From the topic's id. 0 before librdkafka 2.3, and with brokers that have no ids.
    std::uint64_t generation(std::uint32_t) const { return watch_->topic_id(); }
    /// Whether the topic is known not to be compacted.
    bool keeps_records(std::uint32_t) const { return watch_->keeps_records(); }
    /// Whether the leader has not answered, or fetches have failed, for `patience`.
    bool is_unreachable(std::uint32_t p) const {
        return readers_.empty() || watch_->status_of(p).is_unreachable ||
               readers_.at(checked(p))->is_stalled();
    }

    /// Fetch errors, outages and open transactions. Those about the whole topic come with
    /// partition 0: compaction once poll() is used, and added partitions unless refresh() takes
    /// them in.
    std::optional<std::string> poll_warning(std::uint32_t p) { return watch_->poll_warning(p); }
    /// The high watermark; nothing while the leader does not answer.
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const {
        return readers_.at(checked(p))->end_offset();
    }

    /// All records before this offset are handed out. It passes transaction markers and aborted
    /// records as far as they are fetched, also while a later transaction is open. Does not wait.
    std::uint64_t polled_offset(std::uint32_t p) const {
        return readers_.at(checked(p))->next_offset();
    }
    /// Asks the leader for the high watermark, which poll_end() then gives. Does not wait.
    void request_end(std::uint32_t p) { watch_->request_end(checked(p)); }
    /// The high watermark at some time after the last request_end(p); nothing until the leader has
    /// answered. Does not wait.
    std::optional<std::uint64_t> poll_end(std::uint32_t p) { return watch_->poll_end(checked(p)); }
    /// The last stable offset, which passes no open transaction. Waits as offset_at does.
    std::uint64_t stable_end(std::uint32_t p) { return offset_at(p, stream::end_of_time); }
    /// The offset of the first record with this timestamp or a later one, or else stable_end(p).
    /// Waits up to `patience`, and throws a source_failure if the leader has not told.
    std::uint64_t offset_at(std::uint32_t p, stream::timestamp time) {
        return client_->ask_offset_at(static_cast<std::int32_t>(checked(p)), time,
                                      watch_->patience());
    }

private:
    friend detail::source_wakeup<kafka_source>;

    std::uint32_t checked(std::uint32_t p) const {
        if (readers_.empty()) watch_->require_count();
        return p;
    }
    void add_readers() {
        for (const auto count = watch_->partitions(); readers_.size() < count;) {
            readers_.emplace_back();
            seek(partitions() - 1, 0);
        }
    }

    bool complete_;
    std::unique_ptr<detail::kafka_client> client_;
    std::unique_ptr<detail::kafka_watch> watch_;
    std::unique_ptr<detail::kafka_fetcher> fetcher_;
    std::deque<std::optional<detail::kafka_reader>> readers_; ///< none is empty
};

template <>
struct detail::source_wakeup<kafka_source> {
    static bool connect(kafka_source& source, const std::shared_ptr<wakeup>& readers) {
        source.fetcher_->set_wakeup(readers);
        return true;
    }
};

static_assert(stream::source<kafka_source> && stream::live_source<kafka_source>);

} // namespace joinery::extras
