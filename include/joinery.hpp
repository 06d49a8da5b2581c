// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wire/detail/shared/language.hpp"

#include "crdt.hpp"
#include "gossip.hpp"
#include "joinery_version.hpp"
#include "merkle.hpp"
#include "storage.hpp"
#include "stream.hpp"
#include "wire.hpp"
