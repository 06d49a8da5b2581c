// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "kafka_client.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Finds out what fetches do not show: whether the topic is compacted, has got more partitions, or
/// cannot be reached. A thread asks once a second. It also keeps the warnings of the readers.
///
/// State      for each partition its newest warnings, and since when it is out of reach.
/// Invariant  an outage is reported once, after it has lasted for `patience`.
class kafka_watch {
    using clock = std::chrono::steady_clock;

public:
    /// Throws a source_failure if no broker answers in time, or there is no such topic.
    kafka_watch(kafka_client& client, std::chrono::milliseconds patience)
        : client_(client), patience_(patience) {
        const auto first = first_layout();
        partitions_.resize(first.partitions.size());
        most_partitions_ = partitions_.size();
        const auto policy = client_.ask_policy(first.broker, patience_);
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

    std::size_t partitions() const { return partitions_.size(); }
    std::chrono::milliseconds patience() const { return patience_; }
    /// Whether the topic has had a cleanup.policy with "compact" since this object was made.
    bool is_compacted() const { return is_compacted_; }

    void warn(std::size_t p, std::string text) {
        const std::lock_guard held(guard_);
        if (p >= partitions_.size()) return;
        auto& warnings = partitions_[p].warnings;
        if (warnings.size() == most_warnings) warnings.pop_front();
        warnings.push_back(std::move(text));
    }
    std::optional<std::string> poll_warning(std::size_t p) {
        const std::lock_guard held(guard_);
        auto& warnings = partitions_.at(p).warnings;
        if (warnings.empty()) return std::nullopt;
        std::string next = std::move(warnings.front());
        warnings.pop_front();
        return next;
    }

private:
    static constexpr std::size_t most_warnings = 16;
    static constexpr std::chrono::milliseconds interval{1000};
    static constexpr std::chrono::milliseconds timeout{2000};

    struct watched {
        std::deque<std::string> warnings;
        std::optional<clock::time_point> failing_since;
        bool is_reported = false;
    };

    std::string reason(rd_kafka_resp_err_t error) const {
        return rd_kafka_err2str(error) +
               (connection_error_.empty() ? "" : " (" + connection_error_ + ")");
    }
    kafka_client::layout ask_layout(std::chrono::milliseconds within) {
        auto found = client_.ask_layout(within);
        if (auto said = client_.take_connection_error(); !said.empty())
            connection_error_ = std::move(said);
        if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR) connection_error_.clear();
        return found;
    }

    // A new topic may not have its leaders yet.
    kafka_client::layout first_layout() {
        const auto until = clock::now() + patience_;
        for (;;) {
            auto found = ask_layout(patience_);
            if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR) return found;
            if (kafka_is_final(found.error) || clock::now() >= until)
                client_.fail(reason(found.error));
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
        }
    }

    void run() {
        for (;;) {
            {
                std::unique_lock held(guard_);
                if (closing_.wait_for(held, interval, [this] { return is_closing_; })) return;
            }
            const auto found = ask_layout(timeout);
            learn(found);
            if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR && !is_compacted_)
                learn(client_.ask_policy(found.broker, timeout));
        }
    }

    void learn(const kafka_client::policy& found) {
        if (found.compacts && !is_compacted_.exchange(true))
            warn(0, "the topic " + client_.name() +
                        " is compacted: every gap between offsets counts as lost records");
    }
    void learn(const kafka_client::layout& found) {
        if (found.partitions.size() > most_partitions_) {
            most_partitions_ = found.partitions.size();
            warn(0, "the topic " + client_.name() + " now has " + std::to_string(most_partitions_) +
                        " partitions, of which only the first " +
                        std::to_string(partitions_.size()) + " are read");
        }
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
                warn(p, client_.describe(reason(error)) + "; retrying");
            }
        }
    }

    kafka_client& client_;
    std::chrono::milliseconds patience_;
    std::string connection_error_;
    std::size_t most_partitions_ = 0;
    std::atomic<bool> is_compacted_ = false;
    std::mutex guard_; ///< of the warnings and is_closing_
    std::condition_variable closing_;
    bool is_closing_ = false;
    std::vector<watched> partitions_;
    std::thread thread_;
};

} // namespace joinery::extras::detail
