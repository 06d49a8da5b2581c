// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "postgres_session.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#ifndef LIBPQ_HAS_PIPELINING
#error "extras::postgres and postgres_sink need libpq 14 or newer"
#endif

namespace joinery::extras::detail {

/// The pipeline mode of libpq on a session: queues statements, and returns their results in order.
/// Stores use it through postgres_link, and the sink through postgres_statements.
///
/// Invariant  it never connects. A failure closes the connection, after which calls do nothing.
class postgres_pipeline {
public:
    using clock = postgres_session::clock;
    /// As the arguments of PQsendQueryParams.
    struct parameters {
        int count = 0;
        const char* const* values = nullptr;
        const int* sizes = nullptr;
        const int* formats = nullptr;
        const Oid* types = nullptr;
    };

    explicit postgres_pipeline(postgres_hosts hosts) : session(std::move(hosts)) {}

    void send_prepare(const char* name, std::string_view sql, const parameters& with) {
        if (!enter()) return;
        check(PQsendPrepare(session.get(), name, session.tag().append(sql).c_str(), with.count,
                            with.types));
    }
    /// Queues the prepared statement `name`, or `sql` if that is null.
    void send_query(const char* name, std::string_view sql, const parameters& with,
                    bool has_binary_result = true) {
        if (!enter()) return;
        const int format = has_binary_result ? 1 : 0;
        if (name != nullptr)
            check(PQsendQueryPrepared(session.get(), name, with.count, with.values, with.sizes,
                                      with.formats, format));
        else
            check(PQsendQueryParams(session.get(), session.tag().append(sql).c_str(), with.count,
                                    with.types, with.values, with.sizes, with.formats, format));
    }
    /// Has the server send the results so far, without a sync.
    void request_results() {
        if (enter()) check(PQsendFlushRequest(session.get()));
    }
    void sync() {
        if (enter()) check(PQpipelineSync(session.get()));
        ++syncs_;
    }
    /// The result of the next statement or sync. Null after a failure or a timeout.
    postgres_result next_result(const transfer_deadline& end) {
        for (int nulls = 0; nulls < 2; ++nulls) { // one null ends each statement
            if (session.get() == nullptr) return nullptr;
            if (!session.await_result(end)) break;
            postgres_result next(PQgetResult(session.get()));
            if (PQresultStatus(next.get()) == PGRES_PIPELINE_SYNC && --syncs_ == 0)
                check(PQexitPipelineMode(session.get()));
            if (next) return next;
        }
        return session.give_up();
    }
    /// Whether a commit of this pipeline has reported success without its synchronous standby.
    bool was_wait_canceled() const { return session.canceled_waits() != canceled_waits_; }

    postgres_session session;

private:
    bool enter() {
        if (session.get() != nullptr && PQpipelineStatus(session.get()) == PQ_PIPELINE_OFF) {
            syncs_ = 0;
            canceled_waits_ = session.canceled_waits();
            check(PQsetnonblocking(session.get(), 1) == 0 ? PQenterPipelineMode(session.get()) : 0);
        }
        return session.get() != nullptr;
    }
    void check(int result) {
        if (result != 1) session.give_up();
    }

    std::size_t syncs_ = 0;            ///< that await their result
    std::uint64_t canceled_waits_ = 0; ///< before this pipeline
};

} // namespace joinery::extras::detail
