// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"
#include "../../system/byte_scan.hpp"
#include "access_duration.hpp"
#include "line_framing.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// Returns the text up to the first space, and drops the blanks around the rest.
inline std::string_view take_word(std::string_view& text) {
    const std::string_view word = text.substr(0, text.find(' '));
    text = without_blanks(text.substr(word.size()));
    return word;
}

/// Makes fields of the parts of an access log's lines. The functions that return a bool say
/// whether the part is right.
class access_fields {
public:
    access_fields(std::size_t rows, std::size_t most_per_row)
        : all_(rows * most_per_row), durations_(rows), width_(most_per_row) {}

    /// The fields of other rows stay valid.
    void begin_row(std::size_t row) {
        first_ = next_ = all_.data() + row * width_;
        duration_ = &durations_[row];
    }
    std::span<const stream::header> row() const { return {first_, next_}; }

    [[gnu::always_inline]] void add(std::string_view name, std::string_view value) {
        *next_++ = {name, value};
    }

    /// `[site:port] client ident user`
    [[gnu::noinline, gnu::flatten]] bool add_origin(std::string_view text) {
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
    /// The same, quicker for `client - -`. Precondition: 32 bytes can be read from its start.
    [[gnu::always_inline]] bool add_usual_origin(std::string_view text) {
        const std::size_t space = find_near<32>(text, ' ');
        if (space >= 32 || space + 4 != text.size() || !equal_bytes<4>(&text[space], " - -"))
            return add_origin(text);
        add("client", {text.data(), space});
        add("user", {&text.back(), 1});
        return true;
    }

    /// Throws stream::bad_field.
    stream::timestamp add_time(std::string_view text) {
        add("time", text);
        return stream::detail::guess_time(text, stream::time_format::usual, "time").time;
    }

    /// What is no HTTP, such as a TLS handshake, was still a request: it has no method and no path.
    [[gnu::noinline, gnu::flatten]] void add_request(std::string_view request) {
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
        add_target(target);
        add("protocol", protocol);
        add("request", request);
    }
    /// The same, quicker for `GET /a HTTP/1.1`. Precondition: 32 bytes can be read behind it.
    [[gnu::always_inline]] void add_usual_request(std::string_view request) {
        constexpr std::size_t protocol_size = 8;
        const std::size_t space = find_near<16>(request, ' ');
        if (space >= 16 || request.size() < space + protocol_size + 3) return add_request(request);
        const std::string_view end(&request[request.size() - protocol_size - 1], protocol_size + 1);
        if (request[space + 1] != '/' || !equal_bytes<6>(end.data(), " HTTP/") || end.back() <= ' ')
            return add_request(request);
        const std::string_view target(&request[space + 1], end.data());
        add("method", {request.data(), space});
        add_target(target, target.size() <= 32 ? find_near<32>(target, '?') : target.find('?'));
        add("protocol", {&end[1], protocol_size});
        add("request", request);
    }
    void add_target(std::string_view target) { add_target(target, target.find('?')); }

    bool add_status(std::string_view status) {
        add("status", status);
        return status.size() == 3 && is_digits(status);
    }
    bool add_size(std::string_view bytes) {
        add("bytes", bytes == "-" ? "0" : bytes);
        return bytes == "-" || is_digits(bytes);
    }

    /// Moves the decimal point, which is exact. Only nginx writes a fraction, and means seconds.
    [[gnu::noinline]] void add_duration(std::string_view number, std::optional<int> shift) {
        std::string& ms = *duration_;
        const std::size_t point = number.find('.');
        if (!shift && point == npos)
            return add("ms", ms.assign(number).append(" in an unknown unit: set .request_time"));
        ms.assign("000000").append(number.substr(0, point));
        const auto whole = static_cast<std::size_t>(std::ssize(ms) + shift.value_or(3));
        if (point != npos) ms.append(number.substr(point + 1));
        if (ms.size() > whole)
            ms.insert(whole, 1, '.');
        else
            ms.resize(whole, '0');
        add("ms", std::string_view(ms).substr((std::min)(ms.find_first_not_of('0'), whole - 1)));
    }

private:
    static constexpr std::size_t npos = std::string_view::npos;

    /// Reads `Width` bytes, also behind the text. Returns at least that if none is `wanted`.
    template <std::size_t Width>
    [[gnu::always_inline]] static std::size_t find_near(std::string_view text, char wanted) {
        const std::uint64_t found = basic_byte_scan<Width>(text.data()).equal(wanted);
        return static_cast<std::size_t>(std::countr_zero(found));
    }
    /// `question` is at least the size of a target that has no query.
    [[gnu::always_inline]] void add_target(std::string_view target, std::size_t question) {
        const char* const end = target.data() + target.size();
        const char* const path_end = target.data() + (std::min)(question, target.size());
        add("path", {target.data(), path_end});
        add("query", {path_end == end ? end : path_end + 1, end});
    }

    std::vector<stream::header> all_;
    std::vector<std::string> durations_;
    std::size_t width_;
    stream::header* first_ = nullptr;
    stream::header* next_ = nullptr;
    std::string* duration_ = nullptr;
};

} // namespace joinery::extras::detail
