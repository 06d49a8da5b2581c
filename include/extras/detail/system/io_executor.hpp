// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "descriptors.hpp"

#include <asio/io_context.hpp>

#include <cerrno>
#include <system_error>
#include <unistd.h>

namespace joinery::extras::detail {

/// For sockets, timers and resolvers. Their default executor is type-erased, and slow to compile.
using io_executor = asio::io_context::executor_type;

/// Gives a socket of Asio what open_socket or accept_socket has just returned.
template <class Socket>
std::error_code adopt(Socket& socket, const typename Socket::protocol_type& protocol, int handle) {
    if (handle < 0) return {errno, std::generic_category()};
    asio::error_code failed;
    socket.assign(protocol, handle, failed);
    if (failed) ::close(handle);
    return failed;
}

/// As socket.open(protocol), but closed on exec. Throws std::system_error.
template <class Socket>
void open_private(Socket& socket, const typename Socket::protocol_type& protocol) {
    if (const auto why = adopt(socket, protocol, open_socket(protocol.family(), protocol.type())))
        throw std::system_error(why, "open");
}

} // namespace joinery::extras::detail
