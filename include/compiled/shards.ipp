// SPDX-License-Identifier: Apache-2.0
// The core of shards::node. Needs gossip.ipp.
#pragma once
