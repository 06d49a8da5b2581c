// SPDX-License-Identifier: Apache-2.0
#pragma once

// The version of Joinery, which CMake reads here, and the mark of names from earlier versions.
// The file has a long name since a program may have a version.hpp of its own.

#define JOINERY_VERSION_MAJOR 1
#define JOINERY_VERSION_MINOR 0
#define JOINERY_VERSION_PATCH 0

/// Grows with each version: 10203 is 1.2.3. Usable in #if.
#define JOINERY_VERSION                                                                            \
    (JOINERY_VERSION_MAJOR * 10000 + JOINERY_VERSION_MINOR * 100 + JOINERY_VERSION_PATCH)

/// Marks a name that keeps working and has a better one; the text says which. The compiler warns of
/// its use only where a program defines JOINERY_WARN_DEPRECATED.
#ifdef JOINERY_WARN_DEPRECATED
#define JOINERY_DEPRECATED(text) [[deprecated(text)]]
#else
#define JOINERY_DEPRECATED(text)
#endif
