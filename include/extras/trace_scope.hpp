// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/hex.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras {

struct trace_parent {
    std::string trace_id, span_id; ///< 32 and 16 hexadecimal digits
    bool is_sampled = false;
};

/// While it lives, the spans of this thread are children of a `traceparent` header of W3C Trace
/// Context. One that is not valid counts as none.
class trace_scope {
public:
    explicit trace_scope(std::string_view header)
        : outer_(std::exchange(current_, parse(header))) {}
    trace_scope(const trace_scope&) = delete;
    trace_scope& operator=(const trace_scope&) = delete;
    ~trace_scope() { current_ = std::move(outer_); }

    static const std::optional<trace_parent>& current() { return current_; }

private:
    static std::optional<trace_parent> parse(std::string_view header) {
        constexpr std::string_view form = "xx-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx";
        constexpr std::string_view digits = containers::hex_digits;
        if (header.size() < form.size() || header.starts_with("ff")) return {};
        // A later version may have more fields.
        if (header.size() > form.size() && (header.starts_with("00") || header[form.size()] != '-'))
            return {};
        for (std::size_t i = 0; i < form.size(); ++i)
            if (form[i] == '-' ? header[i] != '-' : digits.find(header[i]) == digits.npos)
                return {};
        const std::string trace(header.substr(3, 32)), span(header.substr(36, 16));
        if (trace == std::string(32, '0') || span == std::string(16, '0')) return {};
        return trace_parent{trace, span, digits.find(header[form.size() - 1]) % 2 == 1};
    }

    static inline thread_local std::optional<trace_parent> current_;
    std::optional<trace_parent> outer_;
};

} // namespace joinery::extras
