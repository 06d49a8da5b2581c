// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wire/detail/shared/language.hpp"

#include "joinery_version.hpp"
#include "storage/any_backend.hpp"
#include "storage/backend.hpp"
#include "storage/records.hpp"
#include "storage/store_failure.hpp"
