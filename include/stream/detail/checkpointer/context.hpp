// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core.hpp"
#include "input_changes.hpp"
#include "layout.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstdint>
#include <deque>
#include <exception>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

using gossip::duration;
using gossip::time_point;
using request = stream::checkpoint_request;

inline constexpr time_point never = (time_point::max)(), at_once = (time_point::min)();

inline std::uint64_t ms_of(duration time) {
    return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}

template <class T>
std::optional<T> pop_front(std::deque<T>& queue) {
    if (queue.empty()) return std::nullopt;
    std::optional<T> first = std::move(queue.front());
    queue.pop_front();
    return first;
}

/// The first few names, for a message.
inline std::string listed(const std::vector<std::string>& names) {
    constexpr std::size_t most = 8;
    std::string text;
    for (std::size_t i = 0; i < (std::min)(names.size(), most); ++i)
        text += (i == 0 ? "" : ", ") + names[i];
    return names.size() > most ? text + " and more" : text;
}

/// What all parts of a checkpointer share: the settings, the time and the log.
struct context {
    struct problem {
        std::string message;
        time_point next_log = at_once;
    };

    checkpointer_options options;
    summary_codec codec;
    job_keys keys{options.job};
    input_changes inputs{options};
    time_point now = at_once;
    std::uint64_t wall_ms = 0;
    std::uint64_t head_reads = 0; ///< and writes, if they succeeded
    std::uint64_t roll_calls = 0;
    bool is_stopping = false;
    std::deque<request> requests = {};
    std::deque<checkpointer_log_entry> entries = {};
    std::map<std::string, problem> problems = {};

    duration read_period() const {
        return std::min<duration>(options.head_timeout / 10, std::chrono::seconds(1));
    }
    /// A job with a long interval may have long epochs, unless it has chosen its epoch_timeout.
    duration least_timeout() const {
        if (options.epoch_timeout) return *options.epoch_timeout;
        return std::clamp<duration>(2 * options.interval, epoch_timeout_of(options),
                                    std::chrono::milliseconds(max_wait_ms));
    }
    time_point retry_time() const { return now + read_period() / 2; }

    /// Why the program cannot decode the summary; empty if it can.
    std::string fault_of(const summary_bytes& summary) const try {
        const summary_bytes* const one = &summary;
        codec.merge({&one, 1});
        return {};
    } catch (const std::exception& failed) {
        return std::string("the summary has another type: ") + failed.what();
    }

    void log(bool is_problem, std::string event, std::string message) {
        if (entries.size() == 256) entries.pop_front();
        entries.push_back({is_problem, std::move(event), std::move(message)});
    }
    /// The problem shows in the status until it is resolved, and in the log twice a minute at most.
    void report(const std::string& event, const std::string& message) {
        problem& entry = problems[event];
        entry.message = message;
        if (now < entry.next_log) return;
        entry.next_log = now + std::chrono::seconds(30);
        log(true, event, message);
    }
    void resolve(const std::string& event) {
        if (const auto found = problems.find(event); found != problems.end())
            found->second.message.clear();
    }
    /// The message of the first of these problems that persists; empty if none does.
    std::string first_problem(std::initializer_list<const char*> events) const {
        for (const char* event : events) {
            const auto found = problems.find(event);
            if (found != problems.end() && !found->second.message.empty())
                return found->second.message;
        }
        return {};
    }
};

} // namespace joinery::stream::detail::checkpointing
