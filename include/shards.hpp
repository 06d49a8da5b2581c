// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wire/detail/shared/language.hpp"

#include "joinery_version.hpp"
#include "shards/census.hpp"
#include "shards/node.hpp"
#include "shards/options.hpp"
#include "shards/results.hpp"
#include "shards/status.hpp"
#include "shards/token.hpp"
