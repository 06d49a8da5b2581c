// SPDX-License-Identifier: Apache-2.0
// The core of stream::worker. Needs gossip.ipp.
#pragma once

#include "../stream/detail/live/live_partition.ipp"
#include "../stream/detail/worker/worker_core.ipp"

template class joinery::stream::detail::basic_live_partition<>;
template class joinery::stream::detail::basic_worker_core<>;
