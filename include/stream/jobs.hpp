// SPDX-License-Identifier: Apache-2.0
#pragma once

// Stream jobs: workers that process partitions, replicate checkpoints and emit to a sink.
// Start at worker.hpp. To embed checkpoints in your own stream processor, see epochs.hpp.

#include "../wire/language.hpp"

#include "aggregate.hpp"
#include "stored_worker.hpp"
#include "time_options.hpp"
#include "time_zone.hpp"
#include "worker.hpp"
