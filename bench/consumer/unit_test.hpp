// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace joinery::bench::consumers {

/// Runs a test of ten records on a new extras::consumer_driver. Throws unless its rows are right.
void run_unit_test();

} // namespace joinery::bench::consumers
