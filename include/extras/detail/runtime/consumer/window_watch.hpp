// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "aggregates_port.hpp"
#include "assignment.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Names the inputs that hold up the windows of the whole job. It decides nothing.
///
/// An input holds up a window that others have passed if it is quiet and `idle` does not move it,
/// or if a record that was written a timeout later still has an earlier time. A backlog is neither.
/// Where idle inputs follow others, one also does if its time has stopped and no other advances.
class window_watch {
    using clock = consumer_context::clock;

public:
    window_watch(consumer_context& context, const aggregates_port& aggregates)
        : context_(context), aggregates_(aggregates) {}

    /// Why windows wait; empty if they do not.
    const std::string& problem() const { return problem_; }
    /// At each restore.
    void forget() {
        problem_.clear();
        waits_.clear();
        last_progress_ = context_.now;
    }

    /// Once a second.
    void check(const assignment& inputs) {
        const std::vector<const consumer_input*> streams = open_streams(inputs);
        stream::timestamp greatest = stream::start_of_time;
        for (const consumer_input* input : streams)
            greatest = (std::max)(greatest, input->watermark());

        std::vector<const consumer_input*> holding;
        for (const consumer_input* input : streams) {
            const auto end = aggregates_.held_window_end(input->watermark(), greatest);
            if (!end)
                waits_.erase(input);
            else if (has_stuck_time(*input, *end))
                holding.insert(holding.begin(), input); // idle inputs may be following it
            else if (is_silent(*input))
                holding.push_back(input);
        }
        if (aggregates_.progress()) last_progress_ = context_.now;

        if (!holding.empty()) {
            std::string which = holding.front()->name();
            if (holding.size() > 1) which += " and " + std::to_string(holding.size() - 1) + " more";
            report(which + cause_of(*holding.front()));
        } else if (const consumer_input* stopped = find_stopped(streams, greatest)) {
            report(stopped->name() + ", whose records do not get past the time " +
                   text_of(stopped->time().latest()) + ", so idle inputs have nothing to follow");
        } else {
            problem_.clear();
        }
    }

private:
    /// Of one input, for the windows until `end`.
    struct wait {
        stream::timestamp end;
        clock::time_point since;
        /// The records from this offset on were written after the timeout.
        std::optional<std::uint64_t> overdue_from = {};
    };

    static std::string text_of(stream::timestamp time) {
        return std::to_string(time.time_since_epoch().count()) + " ms since 1970";
    }
    void report(const std::string& input_and_cause) {
        const bool is_new = problem_.empty();
        problem_ = "the job's windows wait for the input " + input_and_cause;
        if (is_new) context_.log(log_level::warning, "windows_waiting", problem_);
    }
    /// The idle inputs that wait for it may be another worker's.
    const consumer_input* find_stopped(const std::vector<const consumer_input*>& streams,
                                       stream::timestamp greatest) const {
        const bool has_nothing_to_follow =
            context_.following_groups != 0 && context_.now > last_progress_ + context_.timeout;
        if (!has_nothing_to_follow || !aggregates_.held_window_end(stream::start_of_time, greatest))
            return nullptr;
        for (const consumer_input* input : streams)
            if (input->time().has_stopped()) return input;
        return nullptr;
    }
    static std::vector<const consumer_input*> open_streams(const assignment& inputs) {
        std::vector<const consumer_input*> all;
        for (const auto& [id, group] : inputs.groups())
            for (const consumer_input& input : group.inputs)
                if (!input.topic().options.is_table && !input.has_ended()) all.push_back(&input);
        return all;
    }
    static bool is_silent(const consumer_input& input) {
        return input.is_quiet() && !input.time().is_moved_by_idle();
    }
    bool has_stuck_time(const consumer_input& input, stream::timestamp end) {
        const wait fresh{end, context_.now};
        wait& its = waits_.try_emplace(&input, fresh).first->second;
        const consumer_input::timed_record& last = input.last_timed();
        const bool is_overdue = its.overdue_from && last.end > *its.overdue_from;
        if (input.watermark() >= its.end || (is_overdue && last.time >= its.end)) {
            its = fresh;
            return false;
        }
        if (!its.overdue_from && context_.now > its.since + context_.timeout) {
            its.overdue_from = input.end_offset();
            if (!its.overdue_from && !input.is_awaited()) its.overdue_from = input.next_offset();
        }
        return is_overdue;
    }
    std::string cause_of(const consumer_input& input) const {
        if (!is_silent(input)) {
            const stream::timestamp time = input.last_timed().time;
            if (time == stream::start_of_time) return ", whose records have no time";
            return ", whose records are behind those of others: the time of its last one is " +
                   text_of(time);
        }
        std::string cause = ", where no record has come for longer than epoch_timeout";
        if (input.has_only_tombstones())
            cause += ", except tombstones";
        else if (input.has_only_dead_letters())
            cause += ", except dead letters";
        if (input.is_awaited()) return cause + "; it is behind, or has an open transaction";
        if (context_.options.idle.count() == 0) return cause + "; the option idle lets them close";
        return cause;
    }

    consumer_context& context_;
    const aggregates_port& aggregates_;
    std::string problem_;
    clock::time_point last_progress_ = {}; ///< of any input of the job
    std::map<const consumer_input*, wait> waits_;
};

} // namespace joinery::extras::detail
