// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/byte_scan.hpp"

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace joinery::extras::detail {

/// The parts of `origin [time] "request" status bytes "referer" "agent" tail`.
struct access_parts {
    std::string_view line; ///< without its end
    std::string_view origin;
    std::string_view time;
    std::string_view request;
    std::string_view status;
    std::string_view bytes;
    std::string_view referer;
    std::string_view agent;
    std::string_view tail;
    bool has_agent = false; ///< and a referer; otherwise the line ends with its bytes
};

/// Splits consecutive regular lines of an access log by their quotes, which it finds in vectors.
/// Such a line ends with LF or CRLF, and has a time of 26 characters, and a status and a size that
/// are right. Before its tail it has single spaces, no backslash and no control character.
class access_splitter {
public:
    static constexpr std::size_t time_size = 26;

    explicit access_splitter(std::string_view text) : text_(text) { scan_from(0); }

    /// Where the next line begins.
    std::size_t position() const { return position_; }

    /// False for any other line, and near the end of the text. It must not be called again then.
    [[gnu::always_inline]] bool next(access_parts& to) {
        const char* const line = text_.data() + position_;
        if (!take_quoted(to.request)) return false;
        if (!split_front({line, to.request.data()}, to)) return false;

        const char* const behind_request = mark_ + 1;
        if (!next_mark() || !split_numbers({behind_request, mark_}, to)) return false;
        to.has_agent = *mark_ == '"';
        if (to.has_agent && !split_texts(to)) return false;

        to.line = {line, mark_};
        if (*mark_ == '\r' && (mark_[1] != '\n' || !next_mark())) return false;
        position_ = static_cast<std::size_t>(mark_ + 1 - text_.data());
        return *mark_ == '\n';
    }

private:
    using short_scan = basic_byte_scan<16>;

    /// Leaves 32 bytes that can be read behind each mark.
    [[gnu::always_inline]] bool scan_from(std::size_t from) {
        if (from + byte_scan::width + 2 * short_scan::width > text_.size()) return false;
        scanned_ = from;
        marks_ = byte_scan(text_.data() + from).control_or('"', '\\');
        return true;
    }
    [[gnu::always_inline]] bool next_mark() {
        while (marks_ == 0)
            if (!scan_from(scanned_ + byte_scan::width)) return false;
        mark_ = text_.data() + scanned_ + std::countr_zero(marks_);
        marks_ &= marks_ - 1;
        return true;
    }
    [[gnu::always_inline]] bool next_quote() { return next_mark() && *mark_ == '"'; }
    [[gnu::always_inline]] bool take_until_quote(std::string_view& inner) {
        const char* const first = mark_ + 1;
        if (!next_quote()) return false;
        inner = {first, mark_};
        return true;
    }
    [[gnu::always_inline]] bool take_quoted(std::string_view& inner) {
        return next_quote() && take_until_quote(inner);
    }

    /// `origin [time] "`
    [[gnu::always_inline]] static bool split_front(std::string_view front, access_parts& to) {
        if (front.size() <= time_size + 5) return false;
        const char* const time = &front[front.size() - 3 - time_size];
        to.origin = {front.data(), time - 2};
        to.time = {time, time_size};
        return time[-2] == ' ' && time[-1] == '[' && time[time_size] == ']' &&
               time[time_size + 1] == ' ';
    }
    /// ` 200 512`, and a space if a quote follows.
    [[gnu::always_inline]] bool split_numbers(std::string_view both, access_parts& to) const {
        if (*mark_ == '"' && !both.ends_with(' ')) return false;
        if (*mark_ == '"') both.remove_suffix(1);
        if (both.size() < 6 || both.size() > short_scan::width) return false;
        to.status = {&both[1], 3};
        to.bytes = {&both[5], both.size() - 5};
        const short_scan bytes(both.data());
        const std::uint64_t digits = bytes.control_or<'9'>() & ~bytes.control_or<'0' - 1>();
        const std::uint64_t all = (std::uint64_t{1} << both.size()) - 1;
        constexpr std::uint64_t of_status = 0b1110;
        constexpr std::uint64_t of_spaces = 0b10001;
        const std::uint64_t wanted =
            both.size() == 6 && both[5] == '-' ? of_status : all & ~of_spaces;
        return both[0] == ' ' && both[4] == ' ' && (digits & all) == wanted;
    }
    /// From the quote before the referer to the end of the line.
    [[gnu::always_inline]] bool split_texts(access_parts& to) {
        if (!take_until_quote(to.referer) || mark_[1] != ' ' || mark_[2] != '"') return false;
        if (!take_quoted(to.agent)) return false;
        const char* const tail = mark_ + 1;
        while (*mark_ != '\n' && *mark_ != '\r')
            if (!next_mark()) return false;
        to.tail = {tail, mark_};
        return to.tail.empty() || to.tail[0] == ' ';
    }

    std::string_view text_;
    std::size_t position_ = 0;
    std::size_t scanned_ = 0;
    std::uint64_t marks_ = 0; ///< quotes, backslashes and control characters that are not visited
    const char* mark_ = nullptr;
};

} // namespace joinery::extras::detail
