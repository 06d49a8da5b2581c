// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"
#include "../../system/byte_scan.hpp"
#include "../../system/text.hpp"
#include "access_duration.hpp"
#include "access_pattern.hpp"
#include "access_search.hpp"
#include "line_framing.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// [site:port] client ident user [time] "request" status bytes ["referer" "agent"] [more],
/// or the lines of a pattern.
///
/// Escapes stay as the server wrote them: decoded, they could be any bytes that a client chose.
class access_framing : public line_framing {
public:
    /// `shift`: a request time in the file × 10^shift is in milliseconds.
    explicit access_framing(std::optional<int> shift,
                            stream::job_rules rules = stream::job_rules::v0_5,
                            std::optional<access_pattern> pattern = {})
        : shift_(shift),
          rules_(rules),
          pattern_(std::move(pattern)),
          fields_(most_usual_fields + (pattern_ ? pattern_->variables().size() : 0)) {
        if (!pattern_) return;
        if (rules_ >= stream::job_rules::v0_5) pattern_->use_syntax();
        if (const std::string doubt = pattern_->doubt(); !doubt.empty()) warn(doubt);
    }

    void parse(stream::message& record) override {
        used_ = 0;
        rest_ = without_blanks(without_mark(record.bytes));
        try {
            std::optional<stream::timestamp> at;
            if (pattern_) {
                if (!read_by_pattern(without_mark(record.bytes), at)) {
                    record.problem = problem_;
                    return;
                }
            } else if (const char* wrong = read_line(at)) {
                record.problem = problem_ = std::string("not a line of an access log: ") + wrong +
                                            "; for a custom format, set .log_format";
                return;
            }
            record.headers = {fields_.data(), used_};
            if (!record.timestamp) record.timestamp = at;
        } catch (const stream::bad_field& thrown) {
            record.problem = problem_ = thrown.what();
        }
    }

private:
    static constexpr std::size_t npos = std::string_view::npos;
    static constexpr std::size_t most_usual_fields = 16; // those that access_log lists

    static std::string_view take_word(std::string_view& text) {
        const std::string_view word = text.substr(0, text.find(' '));
        text = without_blanks(text.substr(word.size()));
        return word;
    }
    std::optional<std::string_view> take_quoted() {
        if (!rest_.starts_with('"')) return std::nullopt;
        for (std::size_t end = rest_.find('"', 1); end != npos; end = rest_.find('"', end + 1)) {
            if ((end - rest_.find_last_not_of('\\', end - 1)) % 2 == 0) continue;
            if (end + 1 < rest_.size() && rest_[end + 1] != ' ') break;
            const std::string_view inner = rest_.substr(1, end - 1);
            rest_ = without_blanks(rest_.substr(end + 1));
            return inner;
        }
        return std::nullopt;
    }
    void add(std::string_view name, std::string_view value) {
        stream::header& added = fields_[used_++];
        added.name = name;
        added.value = value;
    }

    [[gnu::flatten]] bool read_by_pattern(std::string_view line,
                                          std::optional<stream::timestamp>& at) {
        rest_ = line; // with its blanks, which may surround empty values
        if (!rest_.starts_with(pattern_->prefix())) return mismatch(pattern_->prefix());
        line.remove_prefix(pattern_->prefix().size());
        return read_variables(line, {}, at) ||
               (rules_ >= stream::job_rules::v0_5 && read_by_search(line, at));
    }
    [[gnu::noinline]] bool read_by_search(std::string_view line,
                                          std::optional<stream::timestamp>& at) {
        const std::span<const std::size_t> lengths = search_.split(pattern_->variables(), line);
        used_ = 0;
        return !lengths.empty() && read_variables(line, lengths, at);
    }
    /// Without `lengths`, each value is the shortest.
    bool read_variables(std::string_view line, std::span<const std::size_t> lengths,
                        std::optional<stream::timestamp>& at) {
        rest_ = line;
        auto given = lengths.begin();
        for (const access_variable& each : pattern_->variables()) {
            const std::size_t length = lengths.empty() ? each.length_in(rest_) : *given++;
            const std::string_view value = rest_.substr(0, length);
            if (length == npos || (each.is_checked && !each.can_be(value)) ||
                !read_variable(each, value, at))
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

    bool read_variable(const access_pattern::variable& from, std::string_view value,
                       std::optional<stream::timestamp>& at) {
        using kind = access_pattern::kind;
        switch (from.holds) {
            case kind::text: add(from.field, value); return true;
            case kind::request: read_request(value); return true;
            case kind::target: read_target(value); return true;
            case kind::time: at = read_time(value); return true;
            case kind::query:
                add("query", value.substr(value == "-" || value.starts_with('?') ? 1 : 0));
                return true;
            case kind::status: return read_status(value);
            case kind::bytes: return read_size(value);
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
        if (found) add("ms", milliseconds(found->number, found->shift));
        return found || value == "-";
    }

    stream::timestamp read_time(std::string_view text) {
        add("time", text);
        return stream::parse_time(text, stream::time_format::usual, "time");
    }
    bool read_status(std::string_view status) {
        add("status", status);
        return status.size() == 3 && is_digits(status);
    }
    bool read_size(std::string_view bytes) {
        add("bytes", bytes == "-" ? "0" : bytes);
        return bytes == "-" || is_digits(bytes);
    }
    void read_target(std::string_view target) {
        const std::size_t question = target.find('?');
        add("path", target.substr(0, question));
        add("query", question == npos ? std::string_view() : target.substr(question + 1));
    }

    [[gnu::flatten]] const char* read_line(std::optional<stream::timestamp>& at) {
        // A user's name may have spaces and brackets, but no quote without a backslash.
        const std::size_t close = rest_.find("] \"");
        const std::size_t open = close == npos ? npos : find_opening(close);
        if (open == npos) return "[time] \"request\" is missing";
        if (!read_origin(rest_.substr(0, open)))
            return "it does not begin with client, ident and user";
        at = read_time(rest_.substr(open + 2, close - open - 2));
        rest_.remove_prefix(close + 2);

        const std::optional<std::string_view> request = take_quoted();
        if (!request) return "the quotes of the request are wrong";
        read_request(*request);
        if (!read_status(take_word(rest_))) return "no status follows the request";
        if (!read_size(take_word(rest_))) return "no size follows the status";
        return read_tail();
    }

    /// The last " [" before `close`. A time usually has 26 characters.
    std::size_t find_opening(std::size_t close) const {
        const bool is_usual = close >= 32 && rest_[close - 28] == ' ' &&
                              basic_byte_scan<32>(&rest_[close - 32]).equal('[') == 1U << (32 - 27);
        return is_usual ? close - 28 : rest_.rfind(" [", close);
    }

    bool read_origin(std::string_view text) {
        std::string_view words[2] = {take_word(text), take_word(text)};
        if (words[1] != "-" && text.find(' ') != npos) {
            const std::size_t colon = words[0].rfind(':');
            const bool port = colon != npos && is_digits(words[0].substr(colon + 1));
            if (words[0].ends_with(',')) return false; // a list of proxies
            add("site", words[0].substr(0, port ? colon : npos));
            if (port) add("port", words[0].substr(colon + 1));
            words[0] = words[1];
            if (take_word(text) != "-" && text.find(' ') != npos) return false;
        }
        add("client", words[0]);
        add("user", text);
        return !text.empty();
    }

    /// What is no HTTP, such as a TLS handshake, was still a request: it has no method and no path.
    void read_request(std::string_view request) {
        std::string_view target = request;
        std::string_view method = take_word(target);
        std::string_view protocol;
        if (const std::size_t last = target.rfind(" HTTP/"); last != npos) {
            protocol = target.substr(last + 1);
            target = target.substr(0, last);
        } else if (!target.starts_with('/')) {
            method = target = {};
        }
        add("method", method);
        read_target(target);
        add("protocol", protocol);
        add("request", request);
    }

    const char* read_tail() {
        constexpr std::string_view texts[] = {"referer", "agent", "forwarded"};
        access_durations found{.reads_units = rules_ >= stream::job_rules::v0_5};
        for (std::size_t quoted = 0; !rest_.empty();) {
            const bool in_quotes = rest_[0] == '"';
            const std::optional<std::string_view> next =
                in_quotes ? take_quoted() : take_word(rest_);
            if (!next) return "a quote is not closed, or is not followed by a space";
            std::string_view word = *next;
            if (!in_quotes && word.ends_with(']') && rest_.starts_with('"'))
                return "a second request follows the first";
            if (in_quotes && quoted < 2) {
                add(texts[quoted++], word);
            } else if (!found.note(word) && in_quotes && quoted == 2) {
                add(texts[quoted++], word);
                if (!has_checked_forwarded_) check_forwarded(word);
            }
        }
        if (found.count + found.units > 0 || !found.named.number.empty()) add_duration(found);
        return nullptr;
    }

    [[gnu::noinline]] void check_forwarded(std::string_view text) {
        has_checked_forwarded_ = text != "-";
        if (text.find_first_not_of("0123456789abcdefABCDEF.:, -") != npos)
            warn("the third quoted field is taken for `forwarded`, but is no address: set "
                 ".log_format");
    }

    void add_duration(const access_durations& found) {
        const bool is_0_3 = rules_ == stream::job_rules::v0_3;
        const access_duration taken = is_0_3 ? access_duration{found.by_position}
                                             : found.best(shift_.has_value(), found.reads_units);
        if (!taken.number.empty())
            add("ms", milliseconds(taken.number, taken.shift ? taken.shift : shift_));
        if (has_warned_of_duration_) return;
        const std::string_view best = found.best(shift_.has_value(), true).number;
        if (taken.number.data() != best.data())
            warn_of_duration(
                is_0_3 ? "this job began under 0.3 and takes `ms` by position, from a number that "
                         "may not be the request time"
                       : "this job began under 0.4 and takes no number with a unit for `ms`");
        else if (best.empty())
            warn_of_duration("a number at the end of a line is not taken for `ms`, as it does not "
                             "look like nginx's $request_time");
        else if (found.has_rivals())
            warn_of_duration("a line ends in several numbers, and `ms` is taken by position");
    }
    [[gnu::noinline]] void warn_of_duration(const char* cause) {
        has_warned_of_duration_ = true;
        warn(std::string(cause) + ": set .log_format");
    }

    /// Moves the decimal point, which is exact. Only nginx writes a fraction, and means seconds.
    [[gnu::noinline]] std::string_view milliseconds(std::string_view duration,
                                                    std::optional<int> unit) {
        const std::size_t point = duration.find('.');
        if (!unit && point == npos)
            return ms_.assign(duration).append(" in an unknown unit: set .request_time");
        ms_.assign("000000").append(duration.substr(0, point));
        const auto whole = static_cast<std::size_t>(std::ssize(ms_) + unit.value_or(3));
        if (point != npos) ms_.append(duration.substr(point + 1));
        if (ms_.size() > whole)
            ms_.insert(whole, 1, '.');
        else
            ms_.resize(whole, '0');
        return std::string_view(ms_).substr((std::min)(ms_.find_first_not_of('0'), whole - 1));
    }

    std::optional<int> shift_;
    stream::job_rules rules_;
    std::optional<access_pattern> pattern_;
    access_search search_;
    bool has_warned_of_duration_ = false;
    bool has_checked_forwarded_ = false;
    std::string_view rest_;
    std::vector<stream::header> fields_;
    std::size_t used_ = 0;
    std::string ms_;
    std::string problem_;
};

} // namespace joinery::extras::detail
