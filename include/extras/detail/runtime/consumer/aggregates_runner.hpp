// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/checkpointer_options.hpp"
#include "aggregates_port.hpp"
#include "assignment.hpp"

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
    void on_restore(consumer_restore& from, const assignment& inputs,
                    const std::deque<consumer_topic>& topics) {
        std::uint32_t partitions = 0;
        for (const consumer_topic& each : topics)
            partitions = (std::max)(partitions, each.partitions);
        wait_.clear();
        aggregates_.on_restore(from, inputs.group_ids(),
                               {kept_checkpoints_, (std::min)(partitions, key_groups_)});
    }
    /// Returns whether the next epoch should begin at once.
    bool on_commit(consumer_commit& commit, bool continues) {
        aggregates_.on_commit(commit, continues);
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
            groups.push_back({id, group.settled_watermark(),
                              std::ranges::count(barrier.damaged_groups, id) != 0});
        aggregates_.publish(barrier.epoch, groups, into);
        for (const group_progress& each : groups)
            if (each.is_unfinished)
                for (const consumer_input& input : inputs.group(each.group).inputs)
                    into.inputs.at(input.name()).has_ended = false;
    }

    /// Looks for quiet inputs that hold up the windows of the whole job.
    void watch(const assignment& inputs) {
        std::vector<const consumer_input*> streams;
        stream::timestamp greatest = stream::start_of_time;
        for (const auto& [id, group] : inputs.groups()) {
            for (const consumer_input& input : group.inputs) {
                if (input.topic().options.is_table || input.has_ended()) continue;
                streams.push_back(&input);
                greatest = (std::max)(greatest, input.watermark());
            }
        }
        std::erase_if(streams, [&](const consumer_input* input) {
            return !input->is_quiet() || !aggregates_.holds_up_window(input->watermark(), greatest);
        });
        if (streams.empty()) return wait_.clear();

        const bool is_new = wait_.empty();
        wait_ = "the job's windows wait for the input " + streams.front()->name();
        if (streams.size() > 1) wait_ += " and " + std::to_string(streams.size() - 1) + " more";
        wait_ += ", where no record has come for longer than epoch_timeout";
        if (streams.front()->is_awaited())
            wait_ += "; it is behind, or has an open transaction";
        else if (context_.options.idle.count() == 0)
            wait_ += "; the option idle lets them close";
        if (is_new) context_.log(log_level::warning, "windows_waiting", wait_);
    }
    void describe(consumer_status& into) const {
        if (!wait_.empty()) into.problems.push_back({"windows_waiting", wait_});
    }

private:
    bool handle_window() {
        const std::optional<stream::timestamp> start = aggregates_.next_complete();
        if (!start) return false;
        try {
            aggregates_.handle_next();
        } catch (...) {
            const auto is_pending = [this, start] { return aggregates_.next_complete() == start; };
            context_.failed_call = {
                .time = *start, .subject = "the window", .is_pending = is_pending};
            throw;
        }
        return true;
    }

    consumer_context& context_;
    aggregates_port& aggregates_;
    std::size_t kept_checkpoints_ = 0;
    std::uint32_t key_groups_ = 0;
    std::string wait_; ///< why windows wait; empty if they do not
};

} // namespace joinery::extras::detail
