// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/message.hpp"
#include "line_framing.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// [site:port] client ident user [time] "request" status bytes ["referer" "agent"] [more]
///
/// Escapes stay as the server wrote them: decoded, they could be any bytes that a client chose.
class access_framing : public line_framing {
public:
    /// `shift`: a request time in the file × 10^shift is in milliseconds.
    explicit access_framing(std::optional<int> shift) : shift_(shift) {}

    void parse(stream::message& record) override {
        fields_.clear();
        rest_ = without_blanks(without_mark(record.bytes));
        try {
            stream::timestamp at;
            if (const char* wrong = read_line(at)) {
                record.problem = problem_ = std::string("not a line of an access log: ") + wrong;
                return;
            }
            record.headers = fields_;
            if (!record.timestamp) record.timestamp = at;
        } catch (const stream::bad_field& thrown) {
            record.problem = problem_ = thrown.what();
        }
    }

private:
    static constexpr std::size_t npos = std::string_view::npos;

    static bool is_digits(std::string_view text) {
        return !text.empty() &&
               std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
    }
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
        stream::header& added = fields_.emplace_back();
        added.name = name;
        added.value = value;
    }

    const char* read_line(stream::timestamp& at) {
        // A user's name may have spaces and brackets, but no quote without a backslash.
        const std::size_t close = rest_.find("] \"");
        const std::size_t open = close == npos ? npos : rest_.rfind(" [", close);
        if (open == npos) return "[time] \"request\" is missing";
        if (!read_origin(rest_.substr(0, open)))
            return "it does not begin with client, ident and user";
        add("time", rest_.substr(open + 2, close - open - 2));
        at = stream::parse_time(fields_.back().value, stream::time_format::usual, "time");
        rest_.remove_prefix(close + 2);

        const std::optional<std::string_view> request = take_quoted();
        if (!request) return "the quotes of the request are wrong";
        read_request(*request);
        const std::string_view status = take_word(rest_);
        if (status.size() != 3 || !is_digits(status)) return "no status follows the request";
        add("status", status);
        const std::string_view bytes = take_word(rest_);
        if (bytes != "-" && !is_digits(bytes)) return "no size follows the status";
        add("bytes", bytes == "-" ? "0" : bytes);
        return read_tail();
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
        const std::size_t question = target.find('?');
        add("method", method);
        add("path", target.substr(0, question));
        add("query", question == npos ? std::string_view() : target.substr(question + 1));
        add("protocol", protocol);
        add("request", request);
    }

    const char* read_tail() {
        constexpr std::string_view texts[] = {"referer", "agent", "forwarded"};
        std::string_view duration;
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
                continue;
            }
            if (word.starts_with("rt=") || word.starts_with("request_time="))
                word.remove_prefix(word.find('=') + 1);
            const std::size_t point = word.find('.');
            if (is_digits(word.substr(0, point)) &&
                (point == npos || is_digits(word.substr(point + 1)))) {
                if (duration.find('.') == npos) duration = word;
            } else if (in_quotes && quoted == 2) {
                add(texts[quoted++], word);
            }
        }
        if (!duration.empty()) add("ms", milliseconds(duration));
        return nullptr;
    }

    /// Moves the decimal point, which is exact. Only nginx writes a fraction, and means seconds.
    std::string_view milliseconds(std::string_view duration) {
        const std::size_t point = duration.find('.');
        if (!shift_ && point == npos)
            return ms_.assign(duration).append(" in an unknown unit: set .request_time");
        ms_.assign("000").append(duration.substr(0, point));
        const int shift = shift_.value_or(3);
        const std::size_t whole =
            shift < 0 ? ms_.size() - 3 : ms_.size() + static_cast<std::size_t>(shift);
        if (point != npos) ms_.append(duration.substr(point + 1));
        if (ms_.size() > whole)
            ms_.insert(whole, 1, '.');
        else
            ms_.resize(whole, '0');
        return std::string_view(ms_).substr((std::min)(ms_.find_first_not_of('0'), whole - 1));
    }

    std::optional<int> shift_;
    std::string_view rest_;
    std::vector<stream::header> fields_;
    std::string ms_;
    std::string problem_;
};

} // namespace joinery::extras::detail
