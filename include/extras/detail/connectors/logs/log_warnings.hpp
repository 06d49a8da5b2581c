// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/text.hpp"
#include "known_log.hpp"

#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// Deduplicates a partition's warnings and loss reports across scans.
class log_warnings {
public:
    /// Many at a time are joined, so that a worker's queue of events has room for all.
    void add(std::string_view text) {
        if (waiting_.size() == most) return;
        if (waiting_.size() > most_single && waiting_.back().size() < joined_size)
            waiting_.back().append("; ").append(printable(text));
        else
            waiting_.push_back(printable(text));
        if (waiting_.size() == most) waiting_.back() = "further warnings are dropped";
    }
    void once(known_log& log, std::string_view text) {
        if (log.warned.find(text) != log.warned.end()) return;
        log.warned.emplace(text);
        add(log.path + ": " + std::string(text));
    }
    /// Warns once, and again only after a scan without this warning.
    void lasting(const std::string& text) { lasting(text, text); }
    void lasting(const std::string& topic, const std::string& text) {
        if (present_.insert(topic).second && !previous_.contains(topic)) add(text);
    }
    void begin_scan() { previous_ = std::exchange(present_, {}); }
    /// The file will not come back.
    void confirm_loss(known_log& log) {
        if (!log.loss.empty() && losses_.size() < most)
            losses_.push_back(printable(std::exchange(log.loss, {})));
        if (losses_.size() == most) losses_.back() = "further files have vanished";
    }

    std::optional<std::string> poll() { return take(waiting_); }
    std::optional<std::string> poll_loss() { return take(losses_); }

private:
    static constexpr std::size_t most = 1000;
    static constexpr std::size_t most_single = 50;
    static constexpr std::size_t joined_size = 8192;

    static std::optional<std::string> take(std::deque<std::string>& from) {
        if (from.empty()) return std::nullopt;
        std::string next = std::move(from.front());
        from.pop_front();
        return next;
    }

    std::deque<std::string> waiting_;
    std::deque<std::string> losses_;
    std::set<std::string> present_;
    std::set<std::string> previous_;
};

} // namespace joinery::extras::detail
