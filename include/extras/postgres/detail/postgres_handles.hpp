// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/system/transfer_deadline.hpp"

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
inline bool await(const postgres_connection& with, short events, const transfer_deadline& end) {
    const int descriptor = PQsocket(with.get());
    if (descriptor < 0 || end.wait(descriptor, events) != 0) return false;
    end.count_input(descriptor);
    return true;
}

/// Sends what a non-blocking connection has queued, until PQgetResult would not block. False: the
/// time is over, or the connection lost.
inline bool await_result(const postgres_connection& with, const transfer_deadline& end) {
    while (PQisBusy(with.get()) == 1) {
        const int left = PQflush(with.get()); // which also reads
        if (left < 0) return false;
        if (PQisBusy(with.get()) == 0) break;
        if (!await(with, left == 0 ? POLLIN : POLLIN | POLLOUT, end)) return false;
        if (PQconsumeInput(with.get()) == 0) return false;
    }
    return true;
}

} // namespace joinery::extras::detail
