// SPDX-License-Identifier: Apache-2.0
#pragma once

// What a component contributes to /status and /metrics.
//
// The functions are templates, so that only a program with a job or with shards compiles them.
// status.hpp defines them, and the compiled library has them for its own types.

#include "../../../../containers/function_ref.hpp"
#include "../../../../crdt/replica_id.hpp"
#include "../../../../gossip/peer.hpp"
#include "../../../../gossip/statistics.hpp"
#include "../../../../stream/detail/shared/partition_status.hpp"
#include "../../../../stream/live_status.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

enum class status_format : std::uint8_t { json, metrics };

/// A field is empty if the component lacks it or the format does not show it.
struct component_status {
    std::optional<std::vector<gossip::peer>> members;
    std::vector<gossip::lag> lags;
    std::optional<gossip::statistics> statistics;
    std::string details; ///< of a job or of shards, in the format
};

/// The members "partitions", "windows" and "waits", each after a comma.
template <class = void>
std::string
job_json(std::string_view node, crdt::replica_id self, std::span<const gossip::peer> members,
         std::span<const stream::partition_status> partitions, const stream::live_status& live);
/// The partitions of any job.
template <class = void>
std::string job_metrics(std::string_view node, std::span<const stream::partition_status> of);
/// A job's wait reasons, and a live job's dead letters and watermarks.
template <class = void>
std::string live_metrics(std::string_view node, const stream::live_status& of);

/// The member "shards" after a comma, from a shards::status and each shards::shard_status.
template <class Status, class Shard>
std::string shards_json(const Status& of, containers::function_ref<Shard(std::uint32_t)> shard_at);
/// No label is a shard or a space.
template <class Status>
std::string shard_metrics(std::string_view node, const Status& of);

/// The member "checkpointer" after a comma, from a stream::checkpointer_status.
template <class Status>
std::string checkpointer_json(const Status& of);
template <class Status>
std::string checkpointer_metrics(std::string_view node, const Status& of);

} // namespace joinery::extras::detail
