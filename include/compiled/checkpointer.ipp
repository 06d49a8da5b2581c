// SPDX-License-Identifier: Apache-2.0
// The core of stream::checkpointer, and the loop of extras::consumer. Needs gossip.ipp.
#pragma once

#include "../stream/detail/checkpointer/core.ipp"

#if __has_include(<unistd.h>)
#include "../extras/detail/runtime/consumer/consumer_loop.ipp"
#endif

namespace joinery::stream::detail::checkpointing {

template std::unique_ptr<core> core::make<>(gossip::config, std::uint64_t, checkpointer_options,
                                            summary_codec);

} // namespace joinery::stream::detail::checkpointing
