// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/block_signals.hpp"
#include "kafka_client.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Finds out what fetches do not show: whether the topic is compacted, has got more partitions or
/// cannot be reached, and where its partitions end. A thread asks once a second. It also keeps the
/// warnings of the readers.
///
/// State      for each partition that is read its newest warnings, since when it is out of reach,
///            and its high watermark with the time of the question.
/// Invariant  an outage is reported once, after it has lasted for `patience`.
class kafka_watch {
    using clock = std::chrono::steady_clock;

public:
    /// Throws a source_failure if no broker answers in time, or there is no such topic.
    kafka_watch(kafka_client& client, std::chrono::milliseconds patience)
        : client_(client), patience_(patience) {
        const auto first = first_layout();
        partitions_.resize(first.partitions.size());
        most_partitions_ = warned_of_ = partitions_.size();
        const auto policy = client_.handle().ask_policy(client_.name(), first.broker, patience_);
        if (!policy.error.empty())
            warn(0, "cannot tell whether the topic " + client_.name() +
                        " is compacted, so compaction would go unnoticed: " + policy.error);
        learn(policy);
        thread_ = std::thread([this] { run(); });
    }
    kafka_watch(const kafka_watch&) = delete;
    kafka_watch& operator=(const kafka_watch&) = delete;
    ~kafka_watch() {
        {
            const std::lock_guard held(guard_);
            is_closing_ = true;
        }
        closing_.notify_one();
        thread_.join();
    }

    std::size_t partitions() {
        const std::lock_guard held(guard_);
        return partitions_.size();
    }
    /// Takes in the partitions that were added, and never warns of any again. Returns the count.
    std::size_t grow() {
        const std::lock_guard held(guard_);
        is_growing_ = true;
        partitions_.resize(most_partitions_);
        return partitions_.size();
    }
    /// Whether the leader has lately said that the partition ends at `offset`. Leaders are asked
    /// from the first call on.
    bool ends_at(std::size_t p, std::uint64_t offset) {
        const std::lock_guard held(guard_);
        wants_ends_ = true;
        const watched& each = partitions_.at(p);
        return each.end == offset && clock::now() - each.asked <= freshness;
    }
    std::chrono::milliseconds patience() const { return patience_; }
    /// Whether the topic has had a cleanup.policy with "compact" since this object was made.
    bool is_compacted() const { return is_compacted_; }

    void warn(std::size_t p, std::string text) {
        const std::lock_guard held(guard_);
        if (p < partitions_.size()) partitions_[p].warn(std::move(text));
    }
    std::optional<std::string> poll_warning(std::size_t p) {
        const std::lock_guard held(guard_);
        auto& warnings = partitions_.at(p).warnings;
        if (warnings.empty()) return p == 0 ? warning_of_growth() : std::nullopt;
        std::string next = std::move(warnings.front());
        warnings.pop_front();
        return next;
    }

private:
    static constexpr std::size_t most_warnings = 16;
    static constexpr std::chrono::milliseconds interval{1000};
    static constexpr std::chrono::milliseconds timeout{2000};
    static constexpr std::chrono::milliseconds freshness{2000};

    struct watched {
        std::deque<std::string> warnings;
        std::optional<clock::time_point> failing_since;
        bool is_reported = false;
        std::optional<std::uint64_t> end;
        clock::time_point asked;

        void warn(std::string text) {
            if (warnings.size() == most_warnings) warnings.pop_front();
            warnings.push_back(std::move(text));
        }
    };

    std::optional<std::string> warning_of_growth() {
        if (is_growing_ || std::exchange(warned_of_, most_partitions_) == most_partitions_)
            return std::nullopt;
        return "the topic " + client_.name() + " now has " + std::to_string(most_partitions_) +
               " partitions, of which only the first " + std::to_string(partitions_.size()) +
               " are read";
    }

    std::string reason(rd_kafka_resp_err_t error) const {
        return rd_kafka_err2str(error) +
               (connection_error_.empty() ? "" : " (" + connection_error_ + ")");
    }
    kafka_handle::layout ask_layout(std::chrono::milliseconds within) {
        auto found = client_.handle().ask_layout(client_.topic(), within);
        if (auto said = client_.handle().take_connection_error(); !said.empty())
            connection_error_ = std::move(said);
        if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR) connection_error_.clear();
        return found;
    }

    // A new topic may not have its leaders yet.
    kafka_handle::layout first_layout() {
        const auto until = clock::now() + patience_;
        for (;;) {
            auto found = ask_layout(patience_);
            if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR) return found;
            if (kafka_is_final(found.error) || clock::now() >= until)
                client_.fail(reason(found.error));
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
        }
    }

    // Waits for the next round. False if there is none.
    bool wait_until(clock::time_point then) {
        std::unique_lock held(guard_);
        return !closing_.wait_until(held, then, [this] { return is_closing_; });
    }
    void run() {
        block_signals();
        for (auto began = clock::now(); wait_until(began + interval);) {
            began = clock::now();
            const auto found = ask_layout(timeout);
            learn(found);
            if (found.error != RD_KAFKA_RESP_ERR_NO_ERROR) continue;
            if (wants_ends_) ask_ends(found);
            const kafka_handle& asked = probe_ ? *probe_ : client_.handle();
            if (!is_compacted_) learn(asked.ask_policy(client_.name(), found.broker, timeout));
        }
    }

    void ask_ends(const kafka_handle::layout& layout) {
        try {
            if (!probe_) probe_ = client_.make_probe();
        } catch (const std::invalid_argument& refused) {
            return warn(0, client_.describe(refused.what()));
        }
        std::vector<std::int32_t> led; // one without a leader would fail the whole question
        for (std::size_t p = 0; p < layout.partitions.size(); ++p)
            if (layout.partitions[p] == RD_KAFKA_RESP_ERR_NO_ERROR)
                led.push_back(static_cast<std::int32_t>(p));
        const auto asked = clock::now();
        const auto ends = probe_->ask_offsets(client_.name(), led, RD_KAFKA_OFFSET_END, timeout);
        probe_->take_connection_error(); // its queue must not grow
        if (ends.error != RD_KAFKA_RESP_ERR_NO_ERROR) return;
        const std::lock_guard held(guard_);
        for (std::size_t i = 0; i < led.size(); ++i) {
            const auto p = static_cast<std::size_t>(led[i]);
            if (p >= partitions_.size()) break;
            partitions_[p].end = static_cast<std::uint64_t>(ends.of[i]);
            partitions_[p].asked = asked;
        }
    }

    void learn(const kafka_handle::policy& found) {
        if (found.compacts && !is_compacted_.exchange(true))
            warn(0, "the topic " + client_.name() +
                        " is compacted: every gap between offsets counts as lost records, except "
                        "in a live job, which reads what compaction has left");
    }
    void learn(const kafka_handle::layout& found) {
        const std::lock_guard held(guard_);
        most_partitions_ = (std::max)(most_partitions_, found.partitions.size());
        const auto now = clock::now();
        for (std::size_t p = 0; p < partitions_.size(); ++p) {
            watched& each = partitions_[p];
            const auto error = p < found.partitions.size() ? found.partitions[p] : found.error;
            if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
                each.failing_since.reset();
                each.is_reported = false;
            } else if (!each.failing_since) {
                each.failing_since = now;
            } else if (now - *each.failing_since >= patience_ && !each.is_reported) {
                each.is_reported = true;
                each.warn(client_.describe(reason(error)) + "; retrying");
            }
        }
    }

    kafka_client& client_;
    std::chrono::milliseconds patience_;
    std::string connection_error_;
    std::unique_ptr<kafka_handle> probe_;
    std::atomic<bool> is_compacted_ = false;
    std::atomic<bool> wants_ends_ = false;
    std::mutex guard_; ///< of all that follows
    std::condition_variable closing_;
    bool is_closing_ = false;
    bool is_growing_ = false;
    std::size_t most_partitions_ = 0;
    std::size_t warned_of_ = 0; ///< a count of partitions
    std::vector<watched> partitions_;
    std::thread thread_;
};

} // namespace joinery::extras::detail
