// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "line_framing.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// A log_format of nginx or a LogFormat of Apache: variables, and the literal text between them.
class access_pattern {
public:
    enum class kind : std::uint8_t { text, time, request, target, query, status, bytes, duration };

    struct variable {
        std::string written;
        std::string field;
        std::string suffix = {}; ///< the text up to the next variable
        kind holds = kind::text;
        int shift = 0;                  ///< a duration × 10^shift is in milliseconds
        std::size_t width = 0;          ///< the least that its value has
        bool is_list = false;           ///< it may be `a, b : c`
        bool precedes_protocol = false; ///< Apache decodes %U, so it may have spaces

        /// The length of its value at the start of `text`, or npos if the suffix is missing.
        std::size_t length_in(std::string_view text) const {
            std::size_t end = text.find(suffix, width);
            while (end != npos && end > 0 && continues_at(text, end))
                end = text.find(suffix, end + 1);
            return end;
        }
        bool continues_at(std::string_view text, std::size_t at) const {
            if (text[at] == '"') return (at - text.find_last_not_of('\\', at - 1)) % 2 == 0;
            if (precedes_protocol) return !text.substr(at).starts_with(" HTTP/");
            return is_list && suffix == " " &&
                   (text[at - 1] == ',' || text.substr(at).starts_with(" : ") ||
                    text.substr(0, at).ends_with(" :"));
        }
    };

    /// Throws std::invalid_argument for a format by which no line can be split.
    explicit access_pattern(std::string_view format) {
        if (format.starts_with("log_format") || format.starts_with("LogFormat") ||
            format.find('\n') != npos)
            refuse("takes the format alone and in one line, without the directive and its quotes");
        while (!format.empty()) format.remove_prefix(read_part(format));
        if (variables_.empty()) refuse("has no variable such as $status or %>s");
        std::string& end = literal();
        end.erase(end.find_last_not_of(" \t") + 1);
        name_fields();
    }

    const std::string& prefix() const { return prefix_; }
    /// One without a suffix is the last, or is followed by a path.
    const std::vector<variable>& variables() const { return variables_; }

private:
    static constexpr std::size_t npos = std::string_view::npos;
    static constexpr std::string_view name_characters =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";

    [[noreturn]] static void refuse(const std::string& cause) {
        throw std::invalid_argument("access_log: .log_format " + cause);
    }
    std::string& literal() { return variables_.empty() ? prefix_ : variables_.back().suffix; }

    /// These three return the length of what they have read.
    std::size_t read_part(std::string_view text) {
        for (const std::string_view target : {"%U%q", "$uri$is_args$args"})
            if (text.starts_with(target)) return add(target, "request_uri");
        if (text.size() > 1 && (text[0] == '\\' || text.starts_with("%%"))) {
            literal() += text[1] == 't' ? '\t' : text[1];
            return 2;
        }
        if (text.starts_with("${")) {
            const std::size_t close = text.find('}');
            if (close == npos) refuse("has a { that is not closed");
            return add(text.substr(0, close + 1), text.substr(2, close - 2));
        }
        if (text[0] == '%') return read_directive(text);
        const std::string_view word = text.substr(0, text.find_first_not_of(name_characters, 1));
        if (text[0] == '$' && word.size() > 1) return add(word, word.substr(1));
        literal() += text[0];
        return 1;
    }

    std::size_t read_directive(std::string_view text) {
        const std::size_t open = text.find_first_not_of("<>!,0123456789", 1);
        const bool has_argument = open != npos && text[open] == '{';
        const std::size_t letter = has_argument ? text.find('}') + 1 : open;
        if (letter >= text.size() || name_characters.find(text[letter]) == npos)
            refuse("has a % that begins no directive; write %% for the sign");
        const std::string_view written = text.substr(0, letter + 1);
        if (written == "%t") {
            literal() += '[';
            add(written, "time_local");
            literal() += ']';
            return written.size();
        }
        if (written.ends_with('t') && !written.ends_with("sec}t"))
            refuse("cannot read " + std::string(written) + "; write $time for the whole time");
        if (!has_argument || !written.ends_with('i')) return add(written, written);
        std::string header = "http_";
        for (const char c : text.substr(open + 1, letter - open - 2))
            header += c == '-' ? '_' : folded(c);
        return add(written, header);
    }

    std::size_t add(std::string_view written, std::string_view name) {
        const bool is_path = name == "request_uri" || name == "uri" || name == "%U";
        if (!variables_.empty() && literal().empty() && !is_path)
            refuse("has nothing between " + variables_.back().written + " and " +
                   std::string(written) + "; write one $name for both");
        if (name == "%H" && !variables_.empty() && literal() == " ")
            variables_.back().precedes_protocol = true;
        variables_.push_back(
            {.written = std::string(written),
             .field = std::string(name),
             .width = name == "time_local"     ? 26U
                      : name == "time_iso8601" ? 20U
                                               : 0U,
             .is_list = name.starts_with("upstream_") || name.ends_with("x_forwarded_for")});
        return written.size();
    }

    /// Each usual field goes to the best variable for it. The others keep their own names.
    void name_fields() {
        const auto has = [&](std::string_view name) {
            return std::ranges::find(variables_, name, &variable::field) != variables_.end();
        };
        const auto give = [&](std::string_view field, std::initializer_list<std::string_view> names,
                              kind holds = kind::text, int shift = 0) {
            const auto best = std::ranges::find_if(names, has);
            if (best == names.end()) return false;
            variable& found = *std::ranges::find(variables_, *best, &variable::field);
            found.field = field;
            found.holds = holds;
            found.shift = shift;
            return true;
        };
        give("client", {"remote_addr", "%a", "%h"});
        give("user", {"remote_user", "%u"});
        give("time", {"time_local", "time_iso8601", "msec", "%{usec}t", "%{msec}t", "%{sec}t"},
             kind::time);
        give("status", {"status", "%>s", "%s"}, kind::status);
        give("bytes", {"body_bytes_sent", "%b", "%B", "bytes_sent", "%O"}, kind::bytes);
        give("site", {"host", "server_name", "%v", "%V", "http_host"});
        give("port", {"server_port", "%p"});
        give("referer", {"http_referer"});
        give("agent", {"http_user_agent"});
        give("forwarded", {"http_x_forwarded_for"});
        if (!give("ms", {"%D", "%{us}T"}, kind::duration, -3) &&
            !give("ms", {"%{ms}T"}, kind::duration))
            give("ms", {"request_time", "%T", "%{s}T"}, kind::duration, 3);
        if (give("request", {"request", "%r"}, kind::request)) return;
        give("method", {"request_method", "%m"});
        give("protocol", {"server_protocol", "%H"});
        if (give("path", {"request_uri"}, kind::target)) return;
        give("path", {"uri", "%U"});
        give("query", {"args", "query_string", "%q"}, kind::query);
    }

    std::string prefix_;
    std::vector<variable> variables_;
};

} // namespace joinery::extras::detail
