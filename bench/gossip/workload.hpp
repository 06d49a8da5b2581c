// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>

// What the nodes write. All keys of one kind have the same length, and so have all values.
namespace joinery::bench::gossiping {

enum class data_kind : std::uint8_t {
    numbered, ///< counters and times, which compress to less than a third
    random,   ///< 96 random bits in each 16 bytes
    json      ///< a table of sessions
};
inline constexpr std::array data_kinds{data_kind::numbered, data_kind::random, data_kind::json};

/// Ends the name of a row.
inline std::string suffix_of(data_kind kind) {
    if (kind == data_kind::numbered) return "";
    return kind == data_kind::random ? ", random text" : ", JSON";
}

struct key_value {
    std::string key, value;
};

class update_source {
public:
    /// The nodes write in turn, one update each `step_us` microseconds.
    update_source(data_kind kind, std::size_t nodes, std::uint64_t step_us)
        : kind_(kind), nodes_(nodes), step_us_(step_us) {}

    key_value next() {
        const std::uint64_t number = made_++;
        const std::uint64_t time_us = first_time_us + number * step_us_ + below(step_us_ / 5 + 1);
        if (kind_ == data_kind::numbered)
            return {'k' + digits(number % nodes_, 3) + '-' + digits(number, 11),
                    std::to_string(time_us)};
        if (kind_ == data_kind::random) return {text(base64, 16), text(base64, 16)};
        return {"session/" + uuid(), session(time_us / 1000)};
    }

private:
    static constexpr std::uint64_t first_time_us = 1'800'000'000'000'000;
    static constexpr std::string_view hex = "0123456789abcdef";
    static constexpr std::string_view base64 =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    static std::string digits(std::uint64_t number, std::size_t count) {
        const std::string plain = std::to_string(number);
        return std::string(count - plain.size(), '0') + plain;
    }
    std::uint64_t below(std::uint64_t end) { return random_() % end; }
    std::string text(std::string_view letters, std::size_t count) {
        std::string made(count, ' ');
        for (char& each : made) each = letters[below(letters.size())];
        return made;
    }
    std::string uuid() {
        std::string made = text(hex, 36);
        made[8] = made[13] = made[18] = made[23] = '-';
        made[14] = '4';
        return made;
    }
    std::string session(std::uint64_t seen_ms) {
        constexpr std::array states{"active", "paused", "closed"};
        std::string made = R"({"user":)" + std::to_string(1'000'000 + below(9'000'000));
        made += R"(,"addr":"10.)" + std::to_string(100 + below(4));
        made += '.' + std::to_string(100 + below(155));
        made += '.' + std::to_string(100 + below(155));
        made += R"(","state":")" + std::string(states.at(below(states.size())));
        made += R"(","zone":"west-)" + text("abc", 1);
        return made + R"(","seen":)" + std::to_string(seen_ms) + '}';
    }

    data_kind kind_;
    std::size_t nodes_;
    std::uint64_t step_us_;
    std::uint64_t made_ = 0;
    std::mt19937_64 random_{1};
};

} // namespace joinery::bench::gossiping
