// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "spec_causal.hpp"
#include "spec_plain.hpp"
