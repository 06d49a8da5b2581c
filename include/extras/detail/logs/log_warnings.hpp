// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../text.hpp"
#include "known_log.hpp"

#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// The warnings of a partition that looks at the same files again and again.
class log_warnings {
public:
    void add(std::string_view text) {
        if (waiting_.size() < most) waiting_.push_back(printable(text));
        if (waiting_.size() == most) waiting_.back() = "further warnings are dropped";
    }
    void once(known_log& log, std::string_view text) {
        if (log.warned.find(text) != log.warned.end()) return;
        log.warned.emplace(text);
        add(log.path + ": " + std::string(text));
    }
    /// Once for as long as it comes in each scan.
    void lasting(const std::string& text) {
        if (present_.insert(text).second && !previous_.contains(text)) add(text);
    }
    void begin_scan() { previous_ = std::exchange(present_, {}); }

    std::optional<std::string> poll() {
        if (waiting_.empty()) return std::nullopt;
        std::string next = std::move(waiting_.front());
        waiting_.pop_front();
        return next;
    }

private:
    static constexpr std::size_t most = 1000;

    std::deque<std::string> waiting_;
    std::set<std::string> present_;
    std::set<std::string> previous_;
};

} // namespace joinery::extras::detail
