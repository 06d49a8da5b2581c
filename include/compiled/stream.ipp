// SPDX-License-Identifier: Apache-2.0
// The core of stream::worker. Needs gossip.ipp.
#pragma once

#include "../stream/detail/live/live_partition.ipp"
#include "../stream/detail/worker/worker_core.ipp"

namespace joinery::stream::detail {

template std::unique_ptr<worker_core>
worker_core::make<>(const gossip::identity&, const worker_options&, std::string, job_name);
template std::unique_ptr<worker_core> worker_core::clone<>(rows_port::copy_function) const;
template class basic_live_partition<>;

} // namespace joinery::stream::detail
