// SPDX-License-Identifier: Apache-2.0
#pragma once

// A shorter path.
#include "postgres/postgres_sink.hpp"
