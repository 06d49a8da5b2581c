// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stream/message.hpp>

#include <bit>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

// The fast paths for times and numbers against the general ones, for tests and for the fuzzer.
namespace stream_test {

/// Replaces, inserts or erases up to three characters. Most new ones are from `alphabet`.
inline std::string with_typos(std::string text, std::string_view alphabet, std::mt19937& random) {
    for (auto left = random() % 4; left > 0; --left) {
        const std::size_t at = random() % (text.size() + 1);
        const char typo =
            random() % 8 == 0 ? static_cast<char>(random()) : alphabet[random() % alphabet.size()];
        const auto how = random() % 6;
        text.replace(at, how == 0 ? 0 : 1, how == 1 ? 0 : 1, typo);
    }
    return text;
}

inline bool time_paths_agree(std::string_view text, joinery::stream::time_format format) {
    namespace detail = joinery::stream::detail;
    const std::vector<char> exact(text.begin(), text.end()); // for AddressSanitizer
    detail::written_time fast;
    detail::written_time general;
    return !detail::read_fixed_time({exact.data(), exact.size()}, fast) ||
           (detail::read_time(text, format, general) == nullptr && fast.time == general.time &&
            fast.is_local == general.is_local && !general.is_doubtful);
}

/// An exponent sends a number down the general path.
inline bool number_paths_agree(std::string_view text, joinery::stream::decimal_mark mark) {
    namespace detail = joinery::stream::detail;
    const auto read = [&](std::string_view written) {
        detail::decimal number;
        const char* const cause = number.read(written, mark);
        double real = 0;
        std::uint64_t whole = 0;
        detail::decimal::fit fit{};
        if (cause == nullptr && number.nearest(real)) fit = number.scaled(0, whole);
        return std::tuple(std::string(cause == nullptr ? "" : cause),
                          std::bit_cast<std::uint64_t>(real), whole, fit);
    };
    text = detail::without_spaces(text);
    return text.empty() || text.find_first_of("eE") != std::string_view::npos ||
           read(text) == read(std::string(text) + "e0");
}

} // namespace stream_test
