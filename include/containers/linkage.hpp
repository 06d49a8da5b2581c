// SPDX-License-Identifier: Apache-2.0
#pragma once

/// Marks a function that an .ipp file defines. By default its header includes that file. With
/// JOINERY_COMPILED only the library does: see compiled.ipp.
#ifdef JOINERY_COMPILED
#define JOINERY_DECL
#else
#define JOINERY_DECL inline
#endif
