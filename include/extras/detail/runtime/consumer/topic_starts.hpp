// SPDX-License-Identifier: Apache-2.0
#pragma once

// Where the inputs of a topic begin that have no position in the checkpoint.

#include "../../../../stream/checkpointer_events.hpp"
#include "consumer_context.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <variant>
#include <vector>

namespace joinery::extras::detail {

using partition_groups = std::map<std::uint32_t, std::uint32_t>; ///< the key group of each
using start_offsets = std::map<std::uint32_t, input_start>;      ///< by partition

/// The partitions without a position that existed when the job first saw the topic. One that was
/// added later has no history to skip. Each key group notes that number of partitions, since a
/// worker cannot see the positions of the others.
inline std::vector<std::uint32_t> first_partitions(consumer_context& context,
                                                   const consumer_topic& topic,
                                                   const partition_groups& inputs,
                                                   const consumer_restore& from) {
    const auto has_position = [&](std::uint32_t partition) {
        return !from.inputs.at(topic.input_of(partition)).position.empty();
    };
    const bool was_read_without_option = std::ranges::any_of(inputs, [&](const auto& input) {
        return has_position(input.first) && !context.topics.contains(input.second, topic.name);
    });
    for (const auto& [group, journal] : from.journals)
        if (!context.topics.contains(group, topic.name))
            context.topics.put(group, topic.name, was_read_without_option ? 0 : topic.partitions);

    std::vector<std::uint32_t> partitions;
    for (const auto& [partition, group] : inputs)
        if (!has_position(partition) && partition < context.topics.find(group, topic.name))
            partitions.push_back(partition);
    return partitions;
}

/// Throws std::runtime_error if the group has no offset of the topic.
inline start_offsets starts_of_group(const consumer_context& context, const consumer_topic& topic,
                                     const std::vector<std::uint32_t>& partitions) {
    consumer_group& group = *topic.options.group;
    start_offsets starts;
    std::string missing;
    for (const std::uint32_t partition : partitions) {
        if (const auto offset = group.committed(partition))
            starts[partition] = {*offset};
        else
            missing += (missing.empty() ? "" : ", ") + topic.input_of(partition);
    }
    if (missing.empty()) return starts;

    const auto* named = dynamic_cast<const named_group*>(&group);
    const std::string name =
        "the consumer group" + (named != nullptr ? ' ' + named->group_name() : "");
    if (starts.empty()) {
        // A partition that has always been empty has no offset either, so ask for the others.
        std::uint32_t partition = 0;
        while (partition < topic.partitions && !group.committed(partition)) ++partition;
        if (partition == topic.partitions)
            throw std::runtime_error("consumer: " + name + " has no offsets of " + topic.name +
                                     "; its name may be wrong, or they have expired. To read the "
                                     "whole topic, leave out starts_at");
    }
    context.log(log_level::warning, "group_has_no_offsets",
                name + " has no offset of " + missing + ", so reading starts at the beginning");
    return starts;
}

/// A search by time may end too early, so the start skips earlier records up to the present end.
inline input_start start_at_time(const consumer_context& context, const consumer_topic& topic,
                                 std::uint32_t partition, stream::timestamp time) {
    std::uint64_t found = 0;
    std::optional<std::uint64_t> end;
    // Only a source that twice answers the first question and not the second counts as refusing.
    for (int round = 0; round < 2 && !end; ++round) {
        found = topic.source->offset_at(partition, time);
        end = context.try_stable_end(*topic.source, partition, topic.input_of(partition));
    }
    return end && found < *end ? input_start{found, time, *end} : input_start{found};
}

/// Partitions that are not in the result start at their beginning. It may wait for a server, and
/// throws stream::source_failure if that cannot tell.
inline start_offsets find_starts(consumer_context& context, const consumer_topic& topic,
                                 const partition_groups& inputs, const consumer_restore& from) {
    if (topic.starts_at(topic_start::beginning)) return {};
    const std::vector<std::uint32_t> partitions = first_partitions(context, topic, inputs, from);
    if (topic.starts_at(topic_start::group)) return starts_of_group(context, topic, partitions);

    const auto* time = std::get_if<stream::timestamp>(&topic.options.starts_at);
    start_offsets starts;
    for (const std::uint32_t partition : partitions) {
        if (time != nullptr)
            starts[partition] = start_at_time(context, topic, partition, *time);
        else
            starts[partition] = {topic.source->stable_end(partition, context.wall)};
    }
    return starts;
}

} // namespace joinery::extras::detail
