// SPDX-License-Identifier: Apache-2.0
// The core of shards::node. Needs gossip.ipp.
#pragma once

#include "../shards/detail/node_core.ipp"
#include "../shards/detail/stored_core.ipp"

namespace joinery::shards::detail {

template std::unique_ptr<node_core> node_core::make<>(const gossip::identity&,
                                                      const gossip::config&, const options&,
                                                      std::uint32_t, std::unique_ptr<const schema>);
template std::unique_ptr<stored_core> stored_core::make<>(const records&, std::uint32_t,
                                                          std::unique_ptr<const schema>);

} // namespace joinery::shards::detail
