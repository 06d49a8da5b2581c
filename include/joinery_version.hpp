// SPDX-License-Identifier: Apache-2.0
#pragma once

// The version of Joinery, which CMake reads here.
// The file has a long name since a program may have a version.hpp of its own.

#define JOINERY_VERSION_MAJOR 1
#define JOINERY_VERSION_MINOR 0
#define JOINERY_VERSION_PATCH 0

/// Grows with each version: 10203 is 1.2.3. Usable in #if.
#define JOINERY_VERSION                                                                            \
    (JOINERY_VERSION_MAJOR * 10000 + JOINERY_VERSION_MINOR * 100 + JOINERY_VERSION_PATCH)
