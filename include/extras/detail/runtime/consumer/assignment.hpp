// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "input_group.hpp"
#include "topic_starts.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The inputs that a consumer reads in one generation, by key group.
class assignment {
public:
    static constexpr std::chrono::microseconds max_turn{5'000};

    /// Precondition: the keyed state is restored.
    assignment(consumer_context& shared, std::deque<consumer_topic>& topics,
               const consumer_restore& from)
        : context_(shared), unread_(from.inputs) {
        const std::optional<read_position> stored = read_position::parse(from.first_position);
        shared.rules =
            stored ? static_cast<stream::job_rules>(stored->rules) : shared.options.rules;
        for (const auto& each : from.input_groups)
            groups_.try_emplace(each.second, shared, each.second);
        for (consumer_topic& topic : topics) add_inputs(topic, from);
        for (const auto& each : unread_)
            shared.log(log_level::warning, "input_unknown",
                       "the job has the input " + each.first +
                           ", which this program does not read");
    }

    std::vector<std::uint32_t> group_ids() const {
        std::vector<std::uint32_t> all;
        for (const auto& each : groups_) all.push_back(each.first);
        return all;
    }
    const input_group& group(std::uint32_t id) const { return groups_.at(id); }
    const std::map<std::uint32_t, input_group>& groups() const { return groups_; }
    bool has_ended() const {
        return std::ranges::all_of(groups_,
                                   [](const auto& each) { return each.second.has_ended(); });
    }
    bool is_drained() const {
        return std::ranges::all_of(groups_, [](const auto& each) {
            return std::ranges::all_of(each.second.inputs, &consumer_input::is_drained);
        });
    }
    std::vector<std::string> problems() const {
        std::vector<std::string> all;
        for (const auto& [id, group] : groups_)
            for (const consumer_input& each : group.inputs)
                if (!each.problem().empty()) all.push_back(each.problem());
        return all;
    }
    bool has_passed(const handler_call& call) const {
        return !groups_.contains(call.group) || groups_.at(call.group).has_passed(call);
    }
    void describe(consumer_status& into) const {
        for (const auto& [id, group] : groups_) {
            for (const consumer_input& input : group.inputs) {
                into.inputs.push_back(input.status());
                if (!input.problem().empty())
                    into.problems.push_back({"input_stopped", input.problem()});
                else if (!input.stall().empty())
                    into.problems.push_back({"input_stalled", input.stall()});
            }
        }
    }

    /// Whether inputs wait for a commit. A recovery before it would find another start for them.
    bool has_uncommitted_starts() const { return has_uncommitted_starts_; }
    void on_commit() {
        if (!std::exchange(has_uncommitted_starts_, false)) return;
        for_each_input(&consumer_input::release);
    }

    // The broadcast topics are asked for their ends now, and are read up to those.
    void begin_confirmation() { for_each_input(&consumer_input::begin_confirmation); }
    void on_confirmed() { for_each_input(&consumer_input::on_confirmed); }
    // For idle inputs: after a commit with the progress of the whole job, or in a job without
    // totals after a barrier.
    void follow(std::optional<stream::timestamp> progress) {
        for (auto& [id, group] : groups_) group.follow(progress);
    }
    void follow_within_groups() {
        for (auto& [id, group] : groups_) group.follow(group.progress());
    }

    bool is_time_up() const { return context_.read_clock() >= context_.now + max_turn; }
    /// Gives the groups a turn, for a few milliseconds. Returns the number of records and timers.
    std::size_t advance() {
        if (context_.now >= next_maintenance_) {
            next_maintenance_ = context_.now + std::chrono::milliseconds(250);
            for_each_input(&consumer_input::maintain);
        }
        std::size_t done = 0;
        for (std::size_t left = groups_.size(); left > 0 && !context_.is_full(); --left) {
            auto next = groups_.upper_bound(last_turn_);
            if (next == groups_.end()) next = groups_.begin();
            last_turn_ = next->first;
            context_.expect_group(next->first);
            const std::size_t count = give_turn(next->second);
            context_.check_group();
            done += count;
            if (count == 0) continue;
            context_.answer_queries();
            if (is_time_up()) break;
        }
        return done;
    }

    /// At a barrier, before the seal.
    std::map<std::string, stream::input_position> save(std::uint64_t epoch) {
        std::map<std::string, stream::input_position> positions = unread_;
        for (auto& [id, group] : groups_) {
            group.save();
            for (consumer_input& each : group.inputs) {
                positions[each.name()] = {each.save(), group.has_ended()};
                if (consumer_group* to = each.topic().options.group)
                    unpublished_[epoch][to][each.partition()] = each.published_offset();
            }
        }
        // While the sink is away, the oldest and the newest suffice.
        if (unpublished_.size() > 16) unpublished_.erase(std::next(unpublished_.begin()));
        return positions;
    }
    /// The output up to this epoch is in the sink.
    void publish(std::uint64_t epoch) {
        const auto end = unpublished_.upper_bound(epoch);
        if (end == unpublished_.begin()) return;
        for (const auto& [to, offsets] : std::prev(end)->second) to->commit(offsets);
        unpublished_.erase(unpublished_.begin(), end);
    }

private:
    static constexpr std::size_t records_in_turn = 256, records_in_slice = 8;

    void for_each_input(void (consumer_input::*call)()) {
        for (auto& [id, group] : groups_)
            for (consumer_input& input : group.inputs) (input.*call)();
    }
    void add_inputs(consumer_topic& topic, const consumer_restore& from) {
        partition_groups inputs;
        for (const auto& [name, group] : from.input_groups)
            if (const auto partition = partition_of(topic, name)) inputs[*partition] = group;
        const start_offsets starts = find_starts(context_, topic, inputs, from);

        std::map<std::uint32_t, read_position> positions;
        for (const auto& [partition, group] : inputs) {
            const std::string name = topic.input_of(partition);
            consumer_input& input = groups_.at(group).inputs.emplace_back(
                context_, topic, partition, group, from.inputs.at(name));
            if (const auto start = starts.find(partition); start != starts.end()) {
                input.start_at(start->second);
                has_uncommitted_starts_ = true;
            }
            positions[partition] = input.position();
            unread_.erase(name);
        }
        topic.source->assign(positions);
    }

    // Slow handlers must not hold up a barrier, and fast ones cannot afford the clock each time.
    // So it is read after slices of 1, 1, 2, 4 and then 8 records.
    std::size_t give_turn(input_group& group) const {
        for (std::size_t done = 0;;) {
            const std::size_t slice = std::clamp<std::size_t>(done, 1, records_in_slice);
            std::size_t count = context_.clock_timers.empty() ? 0 : group.fire_clock_timers(slice);
            count += group.advance(slice);
            done += count;
            if (count < slice || done >= records_in_turn || is_time_up()) return done;
        }
    }

    static std::optional<std::uint32_t> partition_of(const consumer_topic& topic,
                                                     std::string_view input) {
        std::uint32_t partition = 0;
        const std::string_view digits = input.substr(input.rfind('/') + 1);
        std::from_chars(digits.data(), digits.data() + digits.size(), partition);
        return topic.input_of(partition) == input ? std::optional(partition) : std::nullopt;
    }

    consumer_context& context_;
    std::map<std::uint32_t, input_group> groups_;
    std::map<std::string, stream::input_position> unread_; ///< they keep their positions
    bool has_uncommitted_starts_ = false;
    std::uint32_t last_turn_ = 0;
    consumer_context::clock::time_point next_maintenance_;
    /// By epoch and partition.
    std::map<std::uint64_t, std::map<consumer_group*, std::map<std::uint32_t, std::uint64_t>>>
        unpublished_;
};

} // namespace joinery::extras::detail
