// SPDX-License-Identifier: Apache-2.0
#include "input.hpp"
#include "sequential_text.hpp"
#include "text.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>
#include <vector>

namespace {

using namespace cluster;
using namespace std::string_literals;
using words = std::vector<std::string>;

words words_of(std::string_view text) {
    words found;
    bool inside = false;
    for (std::size_t at = 0; at < text.size();) {
        const std::size_t size = word_character_at(text, at);
        if (size != 0 && !inside) found.emplace_back();
        inside = size != 0;
        if (inside) found.back().append(text, at, size);
        at += inside ? size : 1;
    }
    return found;
}

} // namespace

TEST_CASE("a text has one meaning with and without a byte-order mark") {
    const std::string right = "Grüße, Núñez\n";
    CHECK(text_of(right) == right);
    CHECK(text_of("\xEF\xBB\xBF" + right) == right);
    CHECK(text_of("") == "");
}

TEST_CASE("CR LF and a lone CR end a line") { CHECK(text_of("a\r\nb\rc\n\r\n") == "a\nb\nc\n\n"); }

TEST_CASE("what is not UTF-8, or has a zero, is no text") {
    const std::vector<std::string> others{
        "\x89PNG\r\n\x1A\n\0\0\0\rIHDR"s,
        "\x1F\x8B\x08\x08\xA5\x01", // gzip
        "Z\xFCrich",                // Windows-1252
        "\xFF\xFE\x41\0"s,          // UTF-16
        "\xC0\xA0",                 // a longer form than needed
        "\xED\xA0\xA0",             // half a pair
        "\xF4\xA0\xA0\xA0",         // beyond the last character
        "cut\xE2\x82",              // half a character
        "a\0b"s,
    };
    for (const std::string& each : others) {
        CAPTURE(each);
        CHECK_FALSE(text_of(each).has_value());
    }
}

TEST_CASE("the workers and the sequential program read any file alike") {
    const std::vector<std::string> pieces{
        "word",
        " ",
        "\n",
        "\r",
        "\xC3\xBC",
        "\xFC",
        "\x81",
        "\xEF\xBB\xBF",
        "\xFF\xFE",
        "\xFE\xFF",
        "\0"s,
        "a\0"s,
        "\0a"s,
        "a\0\0\0"s,
        "\x3D\xD8",
        "\x01\xDE",
        "\x01",
        std::string(4093, 'x'),
        "\x1F\x8B\x08\0\0\0\0\0\0\x03\x4B\xE4\x4A\xE2\x02\0\x97\x2A\x57\x18\x04\0\0\0"s};
    const auto path =
        std::filesystem::temp_directory_path() / ("cluster_text_" + std::to_string(::getpid()));
    for (unsigned seed = 0; seed < 3000; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        std::string bytes;
        for (auto left = random() % 6; left > 0; --left) {
            const std::string& piece = pieces[random() % pieces.size()];
            for (auto times = 1 + random() % 2; times > 0; --times) bytes += piece;
        }
        std::ofstream(path, std::ios::binary) << bytes;
        CHECK((read_text(path) == text_of(bytes)));
        std::filesystem::remove(path);
    }
}

TEST_CASE("letters of all languages make words, and signs end them") {
    CHECK(words_of("Zürich, Grüße; Núñez") == words{"Zürich", "Grüße", "Núñez"});
    CHECK(words_of("„Ёлка“ – Ελλάδα… 東京。大阪") == words{"Ёлка", "Ελλάδα", "東京", "大阪"});
    CHECK(words_of("snake_case, 5\u00A0€ and 3×4 \U0001F600") ==
          words{"snake_case", "5", "and", "3", "4"});
}
