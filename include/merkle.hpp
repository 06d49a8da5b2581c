// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wire/detail/shared/language.hpp"

#include "joinery_version.hpp"
#include "merkle/chunks.hpp"
#include "merkle/index.hpp"
#include "merkle/options.hpp"
#include "merkle/reconciler.hpp"
#include "merkle/responder.hpp"
#include "merkle/survey.hpp"
