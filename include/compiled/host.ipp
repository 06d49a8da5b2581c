// SPDX-License-Identifier: Apache-2.0
// The core of extras::host. Needs Asio and gossip.ipp.
#pragma once

#include "../extras/detail/runtime/jobs/sink_thread.ipp"
#include "../extras/detail/runtime/shared/acknowledgements.ipp"
#include "../extras/detail/runtime/shared/checkpointer_thread.ipp"
#include "../extras/detail/runtime/shared/host_thread.ipp"
#include "../extras/host.ipp"
#include "../extras/status.hpp"
#include "../shards/status.hpp"

namespace joinery::extras::detail {

template std::unique_ptr<sink_thread> start_sink_thread(std::function<void()>);

template std::string job_json(std::string_view, crdt::replica_id, std::span<const gossip::peer>,
                              std::span<const stream::partition_status>,
                              const stream::live_status&);
template std::string job_metrics(std::string_view, std::span<const stream::partition_status>);
template std::string live_metrics(std::string_view, const stream::live_status&);
template std::string shards_json(const shards::status&,
                                 containers::function_ref<shards::shard_status(std::uint32_t)>);
template std::string shard_metrics(std::string_view, const shards::status&);
template std::string checkpointer_json(const stream::checkpointer_status&);
template std::string checkpointer_metrics(std::string_view, const stream::checkpointer_status&);

} // namespace joinery::extras::detail
