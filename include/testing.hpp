// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wire/detail/shared/language.hpp"

#include "joinery_version.hpp"
#include "testing/check_steps.hpp"
#include "testing/entry_laws.hpp"
#include "testing/exhaustive.hpp"
#include "testing/laws.hpp"
#include "testing/network.hpp"
#include "testing/random_history.hpp"
#include "testing/sink_suite.hpp"
#include "testing/source_suite.hpp"
#include "testing/step_oracle.hpp"
#include "testing/store_suite.hpp"
#include "testing/visibility.hpp"
