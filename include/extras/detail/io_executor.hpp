// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <asio/io_context.hpp>

namespace joinery::extras::detail {

/// For sockets, timers and resolvers. Their default executor is type-erased, and slow to compile.
using io_executor = asio::io_context::executor_type;

} // namespace joinery::extras::detail
