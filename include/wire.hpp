// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wire/language.hpp"

// Canonical, bounded bytes and digests. <wire/json.hpp> is separate: include it to look at values.

#include "joinery_version.hpp"
#include "wire/codec.hpp"
#include "wire/error.hpp"
#include "wire/fields.hpp"
#include "wire/hash.hpp"
#include "wire/limits.hpp"
#include "wire/name_of.hpp"
#include "wire/reader.hpp"
#include "wire/schema.hpp"
#include "wire/schema_hash.hpp"
#include "wire/text.hpp"
#include "wire/unknown_members.hpp"
#include "wire/varint.hpp"
#include "wire/writer.hpp"
