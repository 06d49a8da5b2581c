// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"
#include "../../system/byte_scan.hpp"
#include "access_duration.hpp"
#include "access_fields.hpp"
#include "access_splitter.hpp"
#include "line_framing.hpp"
#include "traefik_line.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// [site:port] client ident user [time] "request" status bytes ["referer" "agent"] [more]
///
/// Escapes stay as the server wrote them: decoded, they could be any bytes that a client chose.
class access_framing : public line_framing {
public:
    /// `shift`: a request time in the file × 10^shift is in milliseconds.
    explicit access_framing(std::optional<int> shift,
                            stream::job_rules rules = stream::detail::newest_rules)
        : shift_(shift), rules_(rules) {}

    void parse(stream::message& record) override {
        fields_.begin_row(0);
        rest_ = without_blanks(without_mark(record.bytes));
        may_warn_ = true;
        try {
            stream::timestamp at;
            if (const char* wrong = read_line(at)) {
                record.problem = problem_ = std::string("not a line of an access log: ") + wrong +
                                            "; for a custom format, set .log_format";
                return;
            }
            record.headers = fields_.row();
            if (!record.timestamp) record.timestamp = at;
        } catch (const stream::bad_field& thrown) {
            record.problem = problem_ = thrown.what();
        }
    }

    std::size_t read_record(std::string_view text, stream::message& record) override {
        const std::span<const block_row> rows = read_regular_lines(text, 1);
        if (rows.empty()) return framing::read_record(text, record);
        record.bytes = rows[0].bytes;
        record.headers = rows[0].headers;
        record.timestamp = rows[0].timestamp;
        return rows[0].length;
    }
    std::span<const block_row> read_block(std::string_view text, std::size_t most,
                                          stream::message& common) override {
        const std::span<const block_row> rows = read_regular_lines(text, most);
        return rows.empty() ? line_framing::read_block(text, most, common) : rows;
    }

private:
    static constexpr std::size_t npos = std::string_view::npos;
    static constexpr std::size_t time_size = access_splitter::time_size;
    static constexpr std::size_t most_fields = 17; // those that access_log lists
    static constexpr std::size_t most_rows = 32;   // a block stays in the first-level cache

    /// Gives what parse would give for each line, and stops before one that needs parse.
    [[gnu::noinline, gnu::flatten]] std::span<const block_row>
    read_regular_lines(std::string_view text, std::size_t most) {
        access_splitter lines(text);
        access_parts parts;
        std::size_t count = 0;
        for (; count < (std::min)(most, most_rows); ++count) {
            const std::size_t begin = lines.position();
            if (!lines.next(parts) || !read_regular_time(parts.time)) break;
            fields_.begin_row(count);
            may_warn_ = count == 0;
            if (!read_parts(parts)) break;
            block_row& row = rows_[count];
            row.bytes = parts.line;
            row.headers = fields_.row();
            row.length = lines.position() - begin;
            row.timestamp.emplace(last_time_); // a copy of an optional would stall on its flag
        }
        return {rows_.data(), count};
    }
    /// Neighbours often have the same second.
    [[gnu::always_inline]] bool read_regular_time(std::string_view text) {
        if (equal_bytes<time_size>(text.data(), last_time_text_.data())) return true;
        stream::detail::written_time found;
        if (!stream::detail::read_fixed_time(text, found)) return false;
        text.copy(last_time_text_.data(), last_time_text_.size());
        last_time_ = found.time;
        return true;
    }
    [[gnu::always_inline]] bool read_parts(const access_parts& parts) {
        if (parts.line[0] == ' ' || may_have_mark(parts.line.data())) return false;
        if (!fields_.add_usual_origin(parts.origin)) return false;
        fields_.add("time", parts.time);
        fields_.add_usual_request(parts.request);
        fields_.add("status", parts.status);
        fields_.add("bytes", parts.bytes[0] == '-' ? "0" : parts.bytes);
        if (!parts.has_agent) return true;
        fields_.add("referer", parts.referer);
        fields_.add("agent", parts.agent);
        return parts.tail.empty() || read_regular_tail(parts.tail);
    }
    [[gnu::noinline, gnu::flatten]] bool read_regular_tail(std::string_view tail) {
        rest_ = without_blanks(tail);
        if (rest_.ends_with("ms")) return false; // it may be Traefik's
        holds_warning_ = false;
        return read_tail(2) == nullptr && !holds_warning_;
    }

    /// Returns what is wrong, or null. Throws stream::bad_field.
    [[gnu::flatten]] const char* read_line(stream::timestamp& at) {
        // A user's name may have spaces and brackets, but no quote without a backslash.
        const std::size_t close = rest_.find("] \"");
        const std::size_t open = close == npos ? npos : find_opening(close);
        if (open == npos) return "[time] \"request\" is missing";
        if (!fields_.add_origin(rest_.substr(0, open)))
            return "it does not begin with client, ident and user";
        at = fields_.add_time(rest_.substr(open + 2, close - open - 2));
        rest_.remove_prefix(close + 2);
        if (rules_ >= stream::job_rules::v0_6 && read_traefik()) return nullptr;

        const std::optional<std::string_view> request = take_quoted();
        if (!request) return "the quotes of the request are wrong";
        fields_.add_request(*request);
        if (!fields_.add_status(take_word(rest_))) return "no status follows the request";
        if (!fields_.add_size(take_word(rest_))) return "no size follows the status";
        return read_tail(0);
    }
    /// The last " [" before `close`. A time usually has 26 characters.
    std::size_t find_opening(std::size_t close) const {
        const bool is_usual = close >= 32 && rest_[close - 28] == ' ' &&
                              basic_byte_scan<32>(&rest_[close - 32]).equal('[') == 1U << (32 - 27);
        return is_usual ? close - 28 : rest_.rfind(" [", close);
    }
    bool read_traefik() {
        const std::optional<traefik_line> line = traefik_line::of(rest_);
        if (!line) return false;
        fields_.add_request(line->request);
        fields_.add_status(line->status);
        fields_.add_size(line->bytes);
        fields_.add("referer", line->referer);
        fields_.add("agent", line->agent);
        fields_.add("router", line->router);
        fields_.add("upstream", line->upstream);
        fields_.add_duration(line->ms, 0);
        return true;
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

    /// `quoted`: how many of the quoted fields are read.
    const char* read_tail(std::size_t quoted) {
        constexpr std::string_view texts[] = {"referer", "agent", "forwarded"};
        access_durations found{.reads_units = rules_ >= stream::job_rules::v0_5};
        stray_quotes strays;
        while (!rest_.empty()) {
            const bool in_quotes = rest_[0] == '"';
            const std::optional<std::string_view> next =
                in_quotes ? take_quoted() : take_word(rest_);
            if (!next) return "a quote is not closed, or is not followed by a space";
            std::string_view word = *next;
            if (!in_quotes && word.ends_with(']') && rest_.starts_with('"'))
                return "a second request follows the first";
            if (!in_quotes) strays.note(word, rest_);
            if (in_quotes && quoted < 2) {
                fields_.add(texts[quoted++], word);
            } else if (!found.note(word) && in_quotes && quoted == 2) {
                fields_.add(texts[quoted++], word);
                if (!has_checked_forwarded_) check_forwarded(word);
            }
        }
        if (const auto behind = strays.behind(); behind && rules_ >= stream::job_rules::v0_6)
            found = durations_in(*behind);
        if (found.count + found.units > 0 || !found.named.number.empty()) add_duration(found);
        return nullptr;
    }
    /// Precondition: read_tail has passed over the text.
    access_durations durations_in(std::string_view text) {
        access_durations found;
        for (rest_ = text; !rest_.empty();) {
            const std::optional<std::string_view> quoted = take_quoted();
            std::string_view word = quoted ? *quoted : take_word(rest_);
            found.note(word);
        }
        return found;
    }

    [[gnu::noinline]] void check_forwarded(std::string_view text) {
        if (text.find_first_not_of("0123456789abcdefABCDEF.:, -") == npos)
            has_checked_forwarded_ = text != "-";
        else
            warn_once(has_checked_forwarded_,
                      "the third quoted field is taken for `forwarded`, but is no address");
    }

    void add_duration(const access_durations& found) {
        const access_duration taken = found.best(shift_.has_value(), rules_);
        if (!taken.number.empty())
            fields_.add_duration(taken.number, taken.shift ? taken.shift : shift_);
        if (has_warned_of_duration_) return;
        const std::string_view best =
            found.best(shift_.has_value(), stream::job_rules::v0_6).number;
        if (taken.number.data() != best.data())
            warn_once(has_warned_of_duration_, old_choice_of_duration());
        else if (best.empty())
            warn_once(has_warned_of_duration_,
                      "a number at the end of a line is not taken for `ms`, as it does not look "
                      "like nginx's $request_time");
        else if (found.has_rivals())
            warn_once(has_warned_of_duration_,
                      "a line ends in several numbers, and `ms` is taken by position");
    }
    const char* old_choice_of_duration() const {
        if (rules_ == stream::job_rules::v0_3)
            return "this job began under 0.3 and takes `ms` by position, from a number that may "
                   "not be the request time";
        if (rules_ == stream::job_rules::v0_4)
            return "this job began under 0.4 and takes no number with a unit for `ms`";
        return "this job began under 0.5 and takes a number with a unit for `ms`, although one "
               "before it looks like nginx's $request_time";
    }
    /// Only the first row of a block may warn. Any other is read again, as the first of the next.
    [[gnu::noinline]] void warn_once(bool& has_warned, const char* cause) {
        holds_warning_ = !may_warn_;
        if (holds_warning_) return;
        has_warned = true;
        warn(std::string(cause) + ": set .log_format");
    }

    std::optional<int> shift_;
    stream::job_rules rules_;
    bool has_warned_of_duration_ = false;
    bool has_checked_forwarded_ = false;
    bool may_warn_ = true;       ///< the line is the first of its block
    bool holds_warning_ = false; ///< so the line must begin the next block
    std::string_view rest_;
    access_fields fields_{most_rows, most_fields};
    std::array<block_row, most_rows> rows_;
    std::array<char, time_size> last_time_text_{}; ///< no regular line has zeros
    stream::timestamp last_time_;
    std::string problem_;
};

} // namespace joinery::extras::detail
