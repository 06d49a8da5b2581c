// SPDX-License-Identifier: Apache-2.0
#pragma once

// Makes two copies of a CRDT equal over any connection: see docs/core/sync.md.
#include "document.hpp"
#include "sync_session.hpp"
