// SPDX-License-Identifier: Apache-2.0
#include "amount.h"

const unsigned amount = 3;
