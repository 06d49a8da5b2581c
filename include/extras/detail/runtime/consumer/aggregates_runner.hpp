// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/checkpointer_options.hpp"
#include "aggregates_port.hpp"
#include "assignment.hpp"
#include "window_watch.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Connects a consumer's inputs with its job-wide windows and totals.
class aggregates_runner {
public:
    aggregates_runner(consumer_context& context, aggregates_port& aggregates)
        : context_(context), aggregates_(aggregates) {}

    void on_start(const std::deque<consumer_topic>& topics,
                  const stream::checkpointer_options& options) {
        aggregates_.on_start(std::ranges::any_of(
            topics, [](const consumer_topic& each) { return !each.options.is_table; }));
        kept_checkpoints_ = options.keep;
        key_groups_ = options.key_groups;
    }
    void on_restore(consumer_restore& from, assignment& inputs,
                    const std::deque<consumer_topic>& topics) {
        std::uint32_t partitions = 0;
        for (const consumer_topic& each : topics)
            partitions = (std::max)(partitions, each.partitions);
        watch_.forget();
        aggregates_.on_restore(from, inputs.group_ids(),
                               {kept_checkpoints_, (std::min)(partitions, key_groups_)});
        inputs.follow(aggregates_.progress());
    }
    /// Returns whether the next epoch should begin at once.
    bool on_commit(consumer_commit& commit, assignment& inputs, bool continues) {
        aggregates_.on_commit(commit, continues);
        inputs.follow(aggregates_.progress());
        return continues && aggregates_.needs_epoch();
    }
    void on_standby() { aggregates_.on_standby(); }

    /// For as long as the turn lasts and there is room. Returns whether there was a window.
    bool handle_windows(const assignment& inputs) {
        bool has_handled = false;
        while (!context_.is_full() && handle_window()) {
            has_handled = true;
            if (inputs.is_time_up()) break;
        }
        return has_handled;
    }
    /// At the job's last barrier.
    void handle_all_windows() {
        while (handle_window()) {}
    }

    /// At a barrier, once the snapshot has its inputs.
    void publish(const stream::checkpoint_begin& barrier, const assignment& inputs,
                 consumer_snapshot& into) {
        std::vector<group_progress> groups;
        for (const auto& [id, group] : inputs.groups())
            groups.push_back({id, group.settled_watermark(), group.progress(),
                              std::ranges::count(barrier.damaged_groups, id) != 0});
        aggregates_.publish(barrier.epoch, groups, into);
        for (const group_progress& each : groups)
            if (each.is_unfinished)
                for (const consumer_input& input : inputs.group(each.group).inputs)
                    into.inputs.at(input.name()).has_ended = false;
    }

    /// Once a second.
    void watch(const assignment& inputs) {
        watch_.check(inputs);
        const totals_size size = aggregates_.largest();
        if (size.bytes <= size.limit / 2) return size_problem_.clear();
        const bool is_new = size_problem_.empty();
        size_problem_ = size.name + " has " + std::to_string(size.bytes) +
                        " bytes, and the job stops beyond " + std::to_string(size.limit);
        if (is_new) context_.log(log_level::warning, "totals_large", size_problem_);
    }
    void describe(consumer_status& into) const {
        if (!watch_.problem().empty())
            into.problems.push_back({"windows_waiting", watch_.problem()});
        if (!size_problem_.empty()) into.problems.push_back({"totals_large", size_problem_});
        into.totals = aggregates_.largest();
    }

private:
    bool handle_window() {
        const std::optional<stream::timestamp> start = aggregates_.next_complete();
        if (!start) return false;
        context_.expect_group(0);
        try {
            aggregates_.handle_next();
        } catch (...) {
            const auto is_pending = [this, start] { return aggregates_.next_complete() == start; };
            context_.failed_call = {
                .time = *start, .subject = "the window", .is_pending = is_pending};
            throw;
        }
        context_.check_group();
        return true;
    }

    consumer_context& context_;
    aggregates_port& aggregates_;
    std::size_t kept_checkpoints_ = 0;
    std::uint32_t key_groups_ = 0;
    window_watch watch_{context_, aggregates_};
    std::string size_problem_; ///< empty if there is none
};

} // namespace joinery::extras::detail
