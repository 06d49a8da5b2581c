// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../worker_event.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

namespace joinery::stream::detail {

/// A worker's events until the program polls them. A full queue drops the oldest.
template <class Event = worker_event> // so that only a program with a worker compiles it
class basic_event_queue {
public:
    void push(worker_event_kind kind, std::optional<std::uint32_t> p = 0, std::string text = {},
              const std::optional<partition_failure>& evidence = {}) {
        if (events_.size() == capacity) events_.pop_front();
        events_.push_back({kind, p.value_or(0), std::move(text), evidence, {}, !p});
    }
    std::optional<Event> poll() {
        if (events_.empty()) return std::nullopt;
        Event next = std::move(events_.front());
        events_.pop_front();
        return next;
    }

private:
    static constexpr std::size_t capacity = 1024;

    std::deque<Event> events_;
};
using event_queue = basic_event_queue<>;

} // namespace joinery::stream::detail
