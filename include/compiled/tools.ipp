// SPDX-License-Identifier: Apache-2.0
// The operator's tool for shards. Needs host.ipp and shards.ipp.
#pragma once

#include "../extras/shards_tool.ipp"
