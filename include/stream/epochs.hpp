// SPDX-License-Identifier: Apache-2.0
#pragma once

// Checkpoint aggregation by epochs, to embed in your own stream processor.
// Start at checkpoint.hpp. For workers that run a whole job, see jobs.hpp.

#include "../wire/language.hpp"

#include "accumulator.hpp"
#include "archive.hpp"
#include "byte_image.hpp"
#include "certificate.hpp"
#include "checkpoint.hpp"
#include "frontier.hpp"
#include "offset_filter.hpp"
#include "partitioned.hpp"
#include "plan.hpp"
#include "source_keyed.hpp"
#include "statistics.hpp"
#include "store.hpp"
#include "submission.hpp"
#include "transfer.hpp"
#include "verdict.hpp"
#include "windowed.hpp"
