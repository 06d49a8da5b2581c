// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/connectors/formats/access_log_format.hpp"
#include "detail/connectors/formats/formatted.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

namespace joinery::extras {

enum class request_time_unit : std::int8_t { microseconds = -3, milliseconds = 0, seconds = 3 };

struct access_log_options {
    /// The unit of the request time at the end of a line: microseconds for Apache's %D. Without
    /// it a time with three decimals is in seconds, as in nginx, and number("ms") refuses others.
    std::optional<request_time_unit> request_time = {};
    /// The string of nginx's log_format or Apache's LogFormat. With it nothing is guessed, and a
    /// record has the fields of its variables. The text must live until access_log is constructed.
    std::string_view log_format = {};
};

/// A live source of the access logs of nginx and Apache: common, combined and vhost_combined. It
/// wraps `logs` or a source with one line in each message. Other lines have a `problem`.
///
/// Every record has client, user, time, method, path, query, protocol, request, status and bytes.
/// It has site, port, referer, agent, forwarded, ms, and Traefik's router and upstream if its line
/// does. See docs/extras/formats.md.
template <class Source>
class access_log : public detail::formatted<Source> {
public:
    /// Throws std::invalid_argument for a log_format that cannot work.
    explicit access_log(Source&& source, const access_log_options& options = {})
        : detail::formatted<Source>(std::forward<Source>(source), framing_for(options)) {}

private:
    static detail::make_framing framing_for(const access_log_options& options) {
        const auto& unit = options.request_time;
        return detail::access_log_format(
            unit ? std::optional(static_cast<int>(*unit)) : std::nullopt, options.log_format);
    }
};

template <class Source>
access_log(Source&&, const access_log_options& = {}) -> access_log<Source>;

} // namespace joinery::extras
