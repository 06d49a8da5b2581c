// SPDX-License-Identifier: Apache-2.0
// The core of stream::checkpointer. Needs gossip.ipp.
#pragma once

#include "../stream/detail/checkpointer/core.ipp"
