// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// ASCII in lower case, without blanks at the ends: how HTTP compares names and keywords.
inline std::string http_word(std::string_view text) {
    text.remove_prefix((std::min)(text.find_first_not_of(" \t"), text.size()));
    std::string made(text.substr(0, text.find_last_not_of(" \t") + 1));
    for (char& each : made)
        if (each >= 'A' && each <= 'Z') each = static_cast<char>(each - 'A' + 'a');
    return made;
}

/// Digits and nothing else, if they fit into 64 bits.
inline std::optional<std::uint64_t> whole_number(std::string_view text, int base = 10) {
    std::uint64_t made = 0;
    const char* const end = text.data() + text.size();
    const auto [stop, failed] = std::from_chars(text.data(), end, made, base);
    if (failed != std::errc() || stop != end) return std::nullopt;
    return made;
}

/// Parses one HTTP/1.x response, without I/O.
///
/// Invariant  the result does not depend on how the bytes are cut into pieces.
/// Cost       linear in the bytes. It holds one line, and the body until that is taken.
class http_parser {
public:
    static constexpr std::size_t max_head = std::size_t{64} << 10U;

    void feed(std::string_view bytes) {
        while (!bytes.empty() && at_ != part::whole && at_ != part::failed) {
            if (at_ == part::rest)
                body_ += std::exchange(bytes, {});
            else if (at_ == part::sized || at_ == part::chunk)
                take_counted(bytes);
            else
                take_line(bytes);
        }
        if (!bytes.empty()) closes_ = true;
    }
    /// The server has closed the connection.
    void finish() {
        closes_ = true;
        if (at_ == part::rest) at_ = part::whole;
        if (at_ != part::whole && at_ != part::failed) fail("the connection was closed early");
    }

    /// 0 until the head is whole.
    int status() const { return has_head_ ? status_ : 0; }
    bool is_whole() const { return at_ == part::whole; }
    /// Whether the connection is of no use for another request.
    bool closes() const { return closes_; }
    /// Empty unless the response is malformed or cut off.
    std::string_view error() const { return error_; }
    std::string take_body() { return std::exchange(body_, {}); }

private:
    enum class part : std::uint8_t {
        status,
        headers,
        sized,
        rest,
        chunk_size,
        chunk,
        chunk_end,
        trailers,
        whole,
        failed
    };

    void fail(std::string_view why) {
        at_ = part::failed;
        error_ = why;
    }
    void take_counted(std::string_view& bytes) {
        const auto size = static_cast<std::size_t>((std::min<std::uint64_t>)(left_, bytes.size()));
        body_ += bytes.substr(0, size);
        bytes.remove_prefix(size);
        left_ -= size;
        framing_ = 0;
        if (left_ == 0) at_ = at_ == part::sized ? part::whole : part::chunk_end;
    }
    void take_line(std::string_view& bytes) {
        const auto end = bytes.find('\n');
        const auto size = end == std::string_view::npos ? bytes.size() : end + 1;
        framing_ += size;
        if (framing_ > max_head) return fail("HTTP headers of more than 64 KiB");
        line_ += bytes.substr(0, end);
        bytes.remove_prefix(size);
        if (end == std::string_view::npos) return;
        if (line_.ends_with('\r')) line_.pop_back();
        on_line(std::exchange(line_, {}));
    }
    void on_line(std::string_view line) {
        switch (at_) {
            case part::status: return on_status(line);
            case part::headers: return line.empty() ? begin_body() : on_header(line);
            case part::chunk_size: {
                const auto size = whole_number(http_word(line.substr(0, line.find(';'))), 16);
                if (!size) return fail("a malformed HTTP chunk");
                left_ = *size;
                at_ = left_ == 0 ? part::trailers : part::chunk;
                return;
            }
            case part::chunk_end:
                if (!line.empty()) return fail("a malformed HTTP chunk");
                at_ = part::chunk_size;
                return;
            default:
                if (line.empty()) at_ = part::whole;
        }
    }
    void on_status(std::string_view line) {
        const bool is_http = line.size() >= 12 && line.starts_with("HTTP/1.") && line[8] == ' ' &&
                             (line.size() == 12 || line[12] == ' ');
        const auto number = is_http ? whole_number(line.substr(9, 3)).value_or(0) : 0;
        if (number < 100) return fail("the answer is not HTTP/1.x");
        status_ = static_cast<int>(number);
        closes_ = line[7] == '0';
        length_.reset();
        is_chunked_ = false;
        at_ = part::headers;
    }
    void on_header(std::string_view line) {
        if (line.front() == ' ' || line.front() == '\t') return; // continues the last one
        const auto colon = line.find(':');
        if (colon == std::string_view::npos) return fail("a malformed HTTP header");
        const auto name = http_word(line.substr(0, colon));
        const auto value = http_word(line.substr(colon + 1));
        if (name == "content-length") {
            const auto length = whole_number(value);
            if (!length || (length_ && length_ != length)) return fail("a bad Content-Length");
            length_ = length;
        } else if (name == "transfer-encoding") {
            if (value != "chunked") return fail("a Transfer-Encoding other than chunked");
            is_chunked_ = true;
        } else if (name == "connection" && value.find("close") != std::string::npos) {
            closes_ = true;
        }
    }
    void begin_body() {
        has_head_ = status_ >= 200;
        left_ = length_.value_or(0);
        if (!has_head_)
            at_ = part::status;
        else if (status_ == 204 || status_ == 304 || (!is_chunked_ && length_ == 0U))
            at_ = part::whole;
        else if (is_chunked_)
            at_ = part::chunk_size;
        else
            at_ = length_ ? part::sized : part::rest;
    }

    part at_ = part::status;
    int status_ = 0;
    bool has_head_ = false, is_chunked_ = false, closes_ = false;
    std::optional<std::uint64_t> length_;
    std::uint64_t left_ = 0;  ///< of the body or the chunk
    std::size_t framing_ = 0; ///< bytes since the last one of the body
    std::string line_, body_;
    std::string_view error_;
};

} // namespace joinery::extras::detail
