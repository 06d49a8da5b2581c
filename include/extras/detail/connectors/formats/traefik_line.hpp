// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "access_duration.hpp"

#include <cstddef>
#include <optional>
#include <string_view>

namespace joinery::extras::detail {

/// What Traefik writes behind the time. It escapes no quotes, so the line is split from both ends:
///
///     "GET /a HTTP/1.1" 200 512 "referer" "agent" 7 "shop@file" "http://10.0.0.2:80" 3ms
struct traefik_line {
    std::string_view request;
    std::string_view status;
    std::string_view bytes;
    std::string_view referer;
    std::string_view agent;
    std::string_view router;
    std::string_view upstream;
    std::string_view ms;

    /// Nothing for the lines of other servers, and for one that was cut and has another behind it.
    static std::optional<traefik_line> of(std::string_view text) {
        traefik_line line;
        if (!text.ends_with("ms") || !line.take_tail(text)) return std::nullopt;
        if (text.find("] \"") != npos && has_second_request(text)) return std::nullopt;
        if (!line.take_request(text) || !line.take_texts(text)) return std::nullopt;
        return line;
    }

private:
    static constexpr std::size_t npos = std::string_view::npos;

    static std::string_view take_last_word(std::string_view& text) {
        const std::size_t space = text.rfind(' ');
        const std::string_view word = text.substr(space + 1);
        text = text.substr(0, space == npos ? 0 : space);
        return word;
    }
    /// What comes before the end, which is dropped. Without that end, the text becomes empty.
    static std::string_view take_until(std::string_view& text, std::string_view end) {
        const std::size_t at = text.find(end);
        const std::string_view part = text.substr(0, at);
        text = at == npos ? std::string_view() : text.substr(at + end.size());
        return part;
    }
    static bool unquote(std::string_view& word) {
        if (word.size() < 2 || word.front() != '"' || word.back() != '"') return word == "-";
        word = word.substr(1, word.size() - 2);
        return true;
    }
    static bool has_second_request(std::string_view text) {
        return text.find(" HTTP/", text.find("] \"")) != npos;
    }

    bool take_tail(std::string_view& text) {
        ms = take_last_word(text);
        ms.remove_suffix(2);
        upstream = take_last_word(text);
        router = take_last_word(text);
        const std::string_view count = take_last_word(text);
        return is_digits(ms) && is_digits(count) && unquote(upstream) && unquote(router) &&
               (router == "-" || router.find('@') != npos);
    }
    bool take_request(std::string_view& text) {
        const std::size_t close = text.find("\" ", text.find(" HTTP/"));
        if (!text.starts_with('"') || close == npos) return false;
        request = text.substr(1, close - 1);
        text.remove_prefix(close + 2);
        status = take_until(text, " ");
        bytes = take_until(text, " ");
        return status.size() == 3 && is_digits(status) && (bytes == "-" || is_digits(bytes));
    }
    bool take_texts(std::string_view text) {
        if (!unquote(text) || text.find("\" \"") == npos) return false;
        referer = take_until(text, "\" \"");
        agent = text;
        // Otherwise another server has written a further field.
        return referer.find("\" ") == npos && agent.find("\" \"") == npos;
    }
};

} // namespace joinery::extras::detail
