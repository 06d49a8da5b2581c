// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wire/detail/shared/language.hpp"

// Canonical, bounded bytes and digests. <wire/json.hpp> is separate: include it to look at values.

#include "joinery_version.hpp"
#include "wire/codec.hpp"
#include "wire/error.hpp"
#include "wire/fields.hpp"
#include "wire/hash.hpp"
#include "wire/limits.hpp"
#include "wire/random_seed.hpp"
#include "wire/reader.hpp"
#include "wire/schema.hpp"
#include "wire/text.hpp"
#include "wire/unknown_members.hpp"
#include "wire/writer.hpp"
