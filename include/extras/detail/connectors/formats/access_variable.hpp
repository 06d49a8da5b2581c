// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "access_duration.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// One variable of a log format, and what the server can write for it.
struct access_variable {
    static constexpr std::size_t npos = std::string_view::npos;

    /// How its value becomes fields.
    enum class kind : std::uint8_t { text, time, request, target, query, status, bytes, duration };
    enum class syntax : std::uint8_t {
        unknown,
        text,    ///< whatever a client sends
        request, ///< usually `method target protocol`
        path,    ///< decoded, so with spaces
        target,  ///< as sent; only older versions of nginx accept a space
        word,    ///< anything but a space
        address, ///< or a host name; IPv6 with or without brackets
        number,
        status,
        protocol,
        time
    };

    std::string written;
    std::string field;
    std::string suffix = {}; ///< the text up to the next variable
    kind holds = kind::text;
    syntax form = syntax::unknown;
    int shift = 0;                     ///< a duration × 10^shift is in milliseconds
    std::size_t width = 0;             ///< the least that its value has
    bool is_list = false;              ///< it may be `a, b : c`
    bool precedes_protocol = false;    ///< Apache decodes %U, so it may have spaces
    bool may_precede_protocol = false; ///< the same for nginx, whose protocol may be missing
    bool is_last = false;
    bool is_open = false;    ///< its value may contain its suffix
    bool is_checked = false; ///< its syntax tells where an open value before it ends

    /// `name` is that of nginx without its $, or a directive of Apache.
    static syntax syntax_of(std::string_view name) {
        const auto is = [&](std::string_view letters, std::initializer_list<const char*> names) {
            if (name.starts_with('%')) return letters.find(name.back()) != npos;
            return std::ranges::find(names, name) != names.end();
        };
        if (is("r", {"request"})) return syntax::request;
        if (is("Uf", {"uri", "document_uri", "request_filename"})) return syntax::path;
        if (is("", {"request_uri"})) return syntax::target;
        if (is("s", {"status"}) && name.find('{') == npos) return syntax::status;
        if (is("H", {"server_protocol"})) return syntax::protocol;
        if (is("", {"time_local", "time_iso8601"})) return syntax::time;
        if (is("aAhvV", {"remote_addr", "realip_remote_addr", "proxy_protocol_addr", "server_addr",
                         "host", "http_host", "server_name"}))
            return syntax::address;
        if (is("bBDkOptT",
               {"remote_port", "realip_remote_port", "proxy_protocol_port", "server_port", "msec",
                "body_bytes_sent", "bytes_sent", "request_length", "request_time", "connection",
                "connection_requests", "gzip_ratio", "pid"}))
            return syntax::number;
        if (is("lLmqX", {"request_method", "args", "query_string", "scheme", "pipe", "request_id",
                         "ssl_protocol", "ssl_cipher"}))
            return syntax::word;
        const bool is_header = name.starts_with("http_") || name.starts_with("sent_http_") ||
                               name.starts_with("cookie_");
        return is_header || is("uoC", {"remote_user"}) ? syntax::text : syntax::unknown;
    }

    bool is_before_quote() const { return suffix.find('"') != npos; }
    /// Both servers escape a quote within a value.
    bool can_hold_suffix() const {
        if (suffix.empty() || is_before_quote()) return false;
        if (form == syntax::address) return suffix == ":" || suffix == "." || suffix == "-";
        if (form == syntax::word || form == syntax::target) return suffix.find(' ') == npos;
        return form == syntax::text || form == syntax::request || form == syntax::path;
    }

    bool can_be(std::string_view value) const {
        if (value.empty() || value == "-") return holds != kind::status && holds != kind::time;
        switch (form) {
            case syntax::target:
            case syntax::path: return value.find('/') <= value.find(' ');
            case syntax::word:
            case syntax::address: return value.find(' ') == npos;
            case syntax::number: return is_decimal(value) || duration_with_unit(value);
            case syntax::status: return value.size() == 3 && is_digits(value);
            case syntax::protocol: return value.starts_with("HTTP/") && value.find(' ') == npos;
            case syntax::time: return value.size() > 4 && (value[2] == '/' || value[4] == '-');
            default: return true;
        }
    }

    /// Whether even a short value may take a pass over the rest of the line.
    bool looks_ahead() const { return is_last || form == syntax::request || may_precede_protocol; }
    /// The length of its shortest value at the start of `text`, or npos if the suffix is missing.
    std::size_t length_in(std::string_view text) const {
        if (suffix.empty())
            return is_last ? text.find_last_not_of(" \t\r\n") + 1 : text.find_first_of("/ \"");
        return length_from(text, is_open ? least_length(text) : width);
    }
    std::size_t length_from(std::string_view text, std::size_t least) const {
        std::size_t end = text.find(suffix, least);
        while (end != npos && end > 0 && continues_at(text, end)) end = text.find(suffix, end + 1);
        return end;
    }

    static bool is_escaped(std::string_view text, std::size_t at) {
        return at > 0 && (at - text.find_last_not_of('\\', at - 1)) % 2 == 0;
    }

private:
    bool continues_at(std::string_view text, std::size_t at) const {
        if (text[at] == '"') return is_escaped(text, at);
        if (precedes_protocol) return !text.substr(at).starts_with(" HTTP/");
        return is_list && suffix == " " &&
               (text[at - 1] == ',' || text.substr(at).starts_with(" : ") ||
                text.substr(0, at).ends_with(" :"));
    }

    std::size_t least_length(std::string_view text) const {
        if (form == syntax::address) return least_address(text.substr(0, 48));
        if (form != syntax::request && !may_precede_protocol) return 0;
        text = text.substr(0, text.find('"'));
        const std::size_t protocol = text.find(" HTTP/");
        if (protocol == npos) return 0;
        if (may_precede_protocol) return protocol;
        return protocol == text.find(' ', text.find(' ') + 1) ? protocol + 1 : 0;
    }
    /// An address of IPv6 has `::` or seven colons.
    static std::size_t least_address(std::string_view text) {
        if (text.starts_with('[')) return text.find(']') + 1;
        if (text.starts_with("unix:")) return 5;
        text = text.substr(0, text.find_first_not_of("0123456789abcdefABCDEF:"));
        for (std::size_t at = 0, colons = 0; at < text.size(); ++at)
            if (text[at] == ':' && (++colons == 7 || (at > 0 && text[at - 1] == ':')))
                return at + 1;
        return 0;
    }
};

} // namespace joinery::extras::detail
