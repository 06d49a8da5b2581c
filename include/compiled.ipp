// SPDX-License-Identifier: Apache-2.0
// All of Joinery that does not depend on a program's types. Define JOINERY_COMPILED for the whole
// program, and include this file in one source file that has nothing else.
#pragma once

#ifndef JOINERY_COMPILED
#error "Define JOINERY_COMPILED for this file, and for each file that is to use the library"
#endif

#include "compiled/checkpointer.ipp"
#include "compiled/gossip.ipp"
#include "compiled/shards.ipp"
#include "compiled/stream.ipp"

#if __has_include(<unistd.h>)
#include "compiled/connectors.ipp"
#endif

#if __has_include(<asio.hpp>)
#include "compiled/host.ipp"
#include "compiled/tools.ipp"
#endif
