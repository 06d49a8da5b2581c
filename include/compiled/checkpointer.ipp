// SPDX-License-Identifier: Apache-2.0
// The core of stream::checkpointer. Needs gossip.ipp.
#pragma once

#include "../stream/detail/checkpointer/core.ipp"

namespace joinery::stream::detail::checkpointing {

template std::unique_ptr<core> core::make<>(gossip::config, std::uint64_t, checkpointer_options,
                                            summary_codec);

} // namespace joinery::stream::detail::checkpointing
