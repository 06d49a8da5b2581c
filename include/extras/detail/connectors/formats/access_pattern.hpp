// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "access_variable.hpp"
#include "line_framing.hpp"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// A log_format of nginx or a LogFormat of Apache: variables, and the literal text between them.
class access_pattern {
public:
    using variable = access_variable;
    using kind = variable::kind;

    /// Throws std::invalid_argument for a format by which no line can be split.
    explicit access_pattern(std::string_view format) {
        if (format.starts_with("log_format") || format.starts_with("LogFormat") ||
            format.find('\n') != npos)
            refuse("takes the format alone and in one line, without the directive and its quotes");
        while (!format.empty()) format.remove_prefix(read_part(format));
        if (variables_.empty()) refuse("has no variable such as $status or %>s");
        std::string& end = literal();
        end.erase(end.find_last_not_of(" \t") + 1);
        variables_.back().is_last = true;
        name_fields();
    }

    /// Without this call a value ends at the first text that equals its suffix, as in 0.4.
    void use_syntax() {
        variable* open = nullptr; // the last one, unless a quote has followed
        for (variable& each : variables_) {
            const bool follows_space = open != nullptr && open->suffix.find(' ') != npos;
            each.is_checked = each.form == syntax::word ? follows_space : open != nullptr;
            if (each.form == syntax::protocol && follows_space && open + 1 == &each)
                open->may_precede_protocol = open->form == syntax::path && open->suffix == " ";
            // The surplus of a line may as well belong to a variable of which nothing is known.
            const variable* rival = rival_of(each);
            const bool yields = rival != nullptr && rival->form == syntax::unknown;
            each.is_open = often_holds_suffix(each) || (each.can_hold_suffix() && !yields);
            if (each.is_open) open = &each;
            if (each.is_before_quote()) open = nullptr;
        }
    }

    /// Why lines may be split wrongly, or nothing.
    std::string doubt() const {
        for (const variable& each : variables_) {
            if (is_unknown_directive(each.written))
                return each.written +
                       " in .log_format is no directive of Apache, and is read as text";
            if (!often_holds_suffix(each)) continue;
            if (!each.is_open)
                return "this job began before 0.5, and ends " + each.written + " at its first `" +
                       each.suffix + "`";
            if (const variable* rival = rival_of(each))
                return each.written + " and " + rival->written + " can both hold `" + each.suffix +
                       "`: put one in quotes in the server's format";
        }
        return {};
    }

    const std::string& prefix() const { return prefix_; }
    /// One without a suffix is the last, or is followed by a path.
    const std::vector<variable>& variables() const { return variables_; }

private:
    using syntax = variable::syntax;
    static constexpr std::size_t npos = std::string_view::npos;
    static constexpr std::string_view name_characters =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";

    [[noreturn]] static void refuse(const std::string& cause) {
        throw std::invalid_argument("access_log: .log_format " + cause);
    }
    /// A module of Apache may add any letter, so this is no reason to refuse the format.
    static bool is_unknown_directive(std::string_view written) {
        return written.starts_with('%') &&
               std::string_view("dEgGjJKNQwWyYzZ_0123456789").find(written.back()) != npos;
    }
    static bool often_holds_suffix(const variable& each) {
        if (each.form == syntax::address) return each.suffix == ":" && each.field != "site";
        return (each.form == syntax::path || each.field == "agent") && each.suffix == " " &&
               !each.precedes_protocol;
    }
    /// A later variable that can hold the same suffix, with nothing distinct between the two.
    const variable* rival_of(const variable& first) const {
        for (const variable* next = &first; !next->is_last && next->suffix == first.suffix;) {
            const syntax form = (++next)->form;
            if (form == syntax::time || form == syntax::protocol || next->is_before_quote()) break;
            if (form == syntax::unknown || form == syntax::text || form == syntax::path)
                return next;
        }
        return nullptr;
    }
    std::string& literal() { return variables_.empty() ? prefix_ : variables_.back().suffix; }

    /// These three return the length of what they have read.
    std::size_t read_part(std::string_view text) {
        for (const std::string_view target : {"%U%q", "$uri$is_args$args"})
            if (text.starts_with(target)) return add(target, "request_uri", syntax::path);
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
        std::size_t letter = has_argument ? text.find('}') + 1 : open;
        const bool has_two_letters = letter < text.size() && text[letter] == '^'; // %^FB, %{a}^ti
        if (has_two_letters) letter += 2;
        if (letter >= text.size() || name_characters.find(text[letter]) == npos)
            refuse("has a % that begins no directive; write %% for the sign");
        const std::string_view written = text.substr(0, letter + 1);
        if (has_two_letters) return add(written, written, syntax::unknown);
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
        return add(written, name, variable::syntax_of(name));
    }
    std::size_t add(std::string_view written, std::string_view name, syntax form) {
        const bool is_path = name == "request_uri" || name == "uri" || name == "%U";
        if (!variables_.empty() && literal().empty() && !is_path)
            refuse("has nothing between " + variables_.back().written + " and " +
                   std::string(written) + "; write one $name for both");
        if (name == "%H" && !variables_.empty() && literal() == " ")
            variables_.back().precedes_protocol = true;
        variables_.push_back(
            {.written = std::string(written),
             .field = std::string(name),
             .form = form,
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
