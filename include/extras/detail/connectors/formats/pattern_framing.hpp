// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"
#include "../../system/text.hpp"
#include "access_duration.hpp"
#include "access_fields.hpp"
#include "access_pattern.hpp"
#include "access_search.hpp"
#include "line_framing.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// The lines of an access log with a log_format.
class pattern_framing : public line_framing {
public:
    explicit pattern_framing(const access_pattern& pattern,
                             stream::job_rules rules = stream::detail::newest_rules)
        : rules_(rules),
          pattern_(pattern),
          without_syntax_(pattern),
          fields_(1, most_added_fields + pattern.variables().size()) {
        if (rules_ >= stream::job_rules::v0_5) pattern_.use_syntax();
        if (const std::string doubt = pattern_.doubt(); !doubt.empty()) warn(doubt);
    }

    void parse(stream::message& record) override {
        const std::string_view line = without_mark(record.bytes); // blanks may surround a value
        if (!read_line(pattern_, line) && !read_without_syntax(line)) {
            record.problem = problem_;
            return;
        }
        record.headers = fields_.row();
        if (!record.timestamp) record.timestamp = time_;
    }

private:
    static constexpr std::size_t npos = std::string_view::npos;
    static constexpr std::size_t most_added_fields = 4; // the parts of a request

    [[gnu::flatten]] bool read_line(const access_pattern& by, std::string_view line) try {
        rest_ = line;
        if (!line.starts_with(by.prefix())) return mismatch(by.prefix());
        line.remove_prefix(by.prefix().size());
        if (read_variables(by, line, {})) return true;
        return rules_ >= stream::job_rules::v0_5 && read_by_search(by, line);
    } catch (const stream::bad_field& thrown) {
        problem_ = thrown.what();
        return false;
    }
    [[gnu::noinline]] bool read_by_search(const access_pattern& by, std::string_view line) {
        const std::span<const std::size_t> lengths = search_.split(by.variables(), line);
        return !lengths.empty() && read_variables(by, line, lengths);
    }
    /// A server may write what the syntax of a variable does not allow for. If this fails too, the
    /// problem stays the first one.
    [[gnu::noinline]] bool read_without_syntax(std::string_view line) {
        if (rules_ < stream::job_rules::v0_6) return false;
        std::string first = std::move(problem_);
        const bool is_read = read_line(without_syntax_, line);
        problem_ = std::move(first);
        if (is_read && !std::exchange(has_warned_, true))
            warn("a value is not what its variable can hold, so each ends at the first text that "
                 "follows its variable: " +
                 problem_);
        return is_read;
    }

    /// Without `lengths`, each value is the shortest.
    bool read_variables(const access_pattern& by, std::string_view line,
                        std::span<const std::size_t> lengths) {
        fields_.begin_row(0);
        time_.reset();
        rest_ = line;
        auto given = lengths.begin();
        for (const access_variable& each : by.variables()) {
            const std::size_t length = lengths.empty() ? each.length_in(rest_) : *given++;
            const std::string_view value = rest_.substr(0, length);
            if (length == npos || (each.is_checked && !each.can_be(value)) ||
                !read_variable(each, value))
                return mismatch(each.written, each.suffix);
            rest_.remove_prefix(length + each.suffix.size());
        }
        return without_blanks(rest_).empty() || mismatch("its end");
    }
    [[gnu::noinline]] bool mismatch(std::string_view expected, std::string_view suffix = {}) {
        problem_ = "the line has `" + printable(rest_.substr(0, 60)) + "` where .log_format has " +
                   std::string(expected).append(suffix);
        return false;
    }

    bool read_variable(const access_variable& from, std::string_view value) {
        using kind = access_variable::kind;
        switch (from.holds) {
            case kind::text: fields_.add(from.field, value); return true;
            case kind::request: fields_.add_request(value); return true;
            case kind::target: fields_.add_target(value); return true;
            case kind::time: time_ = fields_.add_time(value); return true;
            case kind::query:
                fields_.add("query", value.substr(value == "-" || value.starts_with('?') ? 1 : 0));
                return true;
            case kind::status: return fields_.add_status(value);
            case kind::bytes: return fields_.add_size(value);
            case kind::duration: return read_duration(value, from.shift);
        }
        return true;
    }
    bool read_duration(std::string_view value, int shift) {
        std::optional<access_duration> found;
        if (is_decimal(value))
            found = {value, shift};
        else if (rules_ >= stream::job_rules::v0_5)
            found = duration_with_unit(value);
        if (found) fields_.add_duration(found->number, found->shift);
        return found || value == "-";
    }

    stream::job_rules rules_;
    access_pattern pattern_;
    access_pattern without_syntax_;
    access_search search_;
    access_fields fields_;
    std::optional<stream::timestamp> time_;
    bool has_warned_ = false;
    std::string_view rest_;
    std::string problem_;
};

} // namespace joinery::extras::detail
