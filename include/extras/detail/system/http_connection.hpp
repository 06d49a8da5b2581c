// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <string>

namespace joinery::extras::detail {

struct http_answer {
    int status = 0;       ///< 0: none
    bool is_sent = false; ///< the server may have got the request
    std::string body = {};
    std::string error = {};    ///< why there is none
    bool is_permanent = false; ///< no retry can help, as with a certificate that is not trusted
};

/// One connection to a server, over which POST requests follow one another.
///
/// Invariant  no call lasts longer than its deadline, and a signal does not end it. No request is
///            sent twice, and none gets the answer to another.
class http_connection {
public:
    using clock = std::chrono::steady_clock;
    static constexpr std::size_t max_body = std::size_t{32} << 20U;

    http_connection() = default;
    http_connection(const http_connection&) = delete;
    http_connection& operator=(const http_connection&) = delete;
    virtual ~http_connection() = default;

    /// Sends a request and reads the head of its answer. The body comes by next_part().
    /// Precondition: `authorization` has no control characters.
    virtual http_answer begin(const std::string& path, const std::string& body,
                              clock::time_point end, const std::string& authorization) = 0;
    /// The next part of the body. Empty: there was none in time, or there is no more.
    virtual std::string next_part(clock::time_point end) = 0;
    /// Why the body has ended before it was whole, or why it has not ended. Empty if it is whole.
    virtual std::string error() const = 0;
    /// Whether more of the body may come.
    virtual bool is_receiving() const = 0;
    virtual void close() = 0;

    http_answer post(const std::string& path, const std::string& body, clock::time_point end,
                     const std::string& authorization = {}) {
        http_answer made = begin(path, body, end, authorization);
        return made.status == 0 ? made : with_body(made, end);
    }
    http_answer with_body(http_answer made, clock::time_point end) {
        for (auto part = next_part(end); !part.empty(); part = next_part(end)) {
            if (made.body.size() + part.size() > max_body)
                return close(), http_answer{0, true, {}, "an answer of more than 32 MiB", true};
            made.body += part;
        }
        const std::string why = error();
        if (why.empty()) return made;
        close();
        return {0, true, {}, why};
    }
};

} // namespace joinery::extras::detail
