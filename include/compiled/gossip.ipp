// SPDX-License-Identifier: Apache-2.0
// The cores of gossip::engine and gossip::replica.
#pragma once

#include "../gossip/detail/durable/replica_core.ipp"
#include "../gossip/detail/engine_core.ipp"

namespace joinery::gossip::detail {

template std::unique_ptr<engine_core> engine_core::make<>(config, std::uint64_t, state_port&);
template std::unique_ptr<engine_core> engine_core::clone<>() const;
template std::unique_ptr<replica_core> replica_core::make<>(const identity&, config, const rules&,
                                                            replica_port&);
template std::unique_ptr<replica_core> replica_core::clone<>() const;

} // namespace joinery::gossip::detail
