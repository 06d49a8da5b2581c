// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wire/detail/shared/language.hpp"

#include "coordination/barrier.hpp"
#include "coordination/cell.hpp"
#include "coordination/election.hpp"
#include "coordination/fence.hpp"
#include "coordination/latch.hpp"
#include "coordination/lock.hpp"
#include "coordination/lock_options.hpp"
#include "coordination/once.hpp"
#include "coordination/statistics.hpp"
#include "joinery_version.hpp"
