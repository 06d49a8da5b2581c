// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/system/wait_ready.hpp"

#include <chrono>
#include <cstddef>
#include <memory>
#include <poll.h>
#include <string>

#if __has_include(<libpq-fe.h>)
#include <libpq-fe.h>
#else
#include <postgresql/libpq-fe.h>
#endif

namespace joinery::extras::detail {

struct postgres_free {
    void operator()(PGconn* opened) const { PQfinish(opened); }
    void operator()(PGresult* made) const { PQclear(made); }
};
using postgres_connection = std::unique_ptr<PGconn, postgres_free>;
using postgres_result = std::unique_ptr<PGresult, postgres_free>;

/// Empty for NULL.
inline std::string text_at(const postgres_result& of, int row, int column) {
    return {PQgetvalue(of.get(), row, column),
            static_cast<std::size_t>(PQgetlength(of.get(), row, column))};
}

/// A PG_DIAG field of an error or a notice. Empty if it has none.
inline std::string error_field(const PGresult* of, int which) {
    const char* const found = PQresultErrorField(of, which);
    return found != nullptr ? found : "";
}
inline bool is_success(const postgres_result& result) {
    const auto status = PQresultStatus(result.get());
    return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
}

/// Waits until the server has sent something, or can take something. False: the time is over.
inline bool await(const postgres_connection& with, short events,
                  std::chrono::steady_clock::time_point end) {
    const int descriptor = PQsocket(with.get());
    return descriptor >= 0 && wait_ready(descriptor, events, end) == 0;
}

/// Sends what a non-blocking connection has queued. False: the time is over, or the connection
/// lost.
inline bool flush(const postgres_connection& with, std::chrono::steady_clock::time_point end) {
    for (;;) {
        if (const int left = PQflush(with.get()); left != 1) return left == 0;
        // The server may not read before its own output has been taken.
        if (!await(with, POLLIN | POLLOUT, end) || PQconsumeInput(with.get()) == 0) return false;
    }
}

} // namespace joinery::extras::detail
