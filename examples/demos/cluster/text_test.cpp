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

enum class order { upper_first, lower_first };

// UTF-16 or UTF-32, by the type of the units.
template <class Unit>
std::string bytes_of(std::basic_string_view<Unit> text, order how) {
    std::string bytes;
    for (const Unit unit : text) {
        for (std::size_t i = 0; i < sizeof unit; ++i) {
            const std::size_t place = how == order::lower_first ? i : sizeof unit - 1 - i;
            bytes += static_cast<char>(static_cast<char32_t>(unit) >> (8 * place) & 0xFFU);
        }
    }
    return bytes;
}

// Nothing if it is no text, or was only assumed to be Windows-1252.
std::optional<std::string> unicode(std::string bytes) {
    const auto read = text_of(std::move(bytes));
    if (!read || read->assumed) return std::nullopt;
    return read->utf8;
}

} // namespace

TEST_CASE(
    "a text has one meaning in UTF-8, UTF-16 and UTF-32, with and without a byte-order mark") {
    const std::string right = "Grüße, Núñez\n";
    const std::u16string_view two = u"Gr\u00FC\u00DFe, N\u00FA\u00F1ez\r\n";
    const std::u32string_view four = U"Gr\u00FC\u00DFe, N\u00FA\u00F1ez\r\n";
    CHECK(unicode(right) == right);
    CHECK(unicode("\xEF\xBB\xBF" + right) == right);
    CHECK(unicode("\xFF\xFE" + bytes_of(two, order::lower_first)) == right);
    CHECK(unicode("\xFE\xFF" + bytes_of(two, order::upper_first)) == right);
    CHECK(unicode("\xFF\xFE\0\0"s + bytes_of(four, order::lower_first)) == right);
    CHECK(unicode("\0\0\xFE\xFF"s + bytes_of(four, order::upper_first)) == right);
    for (const order how : {order::lower_first, order::upper_first}) {
        CHECK(unicode(bytes_of(two, how)) == right);
        CHECK(unicode(bytes_of(four, how)) == right);
    }
    CHECK(unicode("\xFF\xFE\x3D\xD8\x00\xDE"s) == "\xF0\x9F\x98\x80\n"); // a pair
    CHECK(unicode("") == "");
}

TEST_CASE("text that is no Unicode is read as Windows-1252, and says so") {
    const auto read = text_of("Z\xFCrich \x84gr\xFC\xDFt\x93 \x80\r\n");
    REQUIRE(read);
    CHECK(read->assumed);
    CHECK(read->utf8 == "Zürich „grüßt“ €\n");
}

TEST_CASE("CR LF and a lone CR end a line") { CHECK(unicode("a\r\nb\rc\n\r\n") == "a\nb\nc\n\n"); }

TEST_CASE("what no encoding makes text of is none") {
    const std::vector<std::string> others{
        "\x7F"
        "ELF\0\0\0\1"s,
        "\x89PNG\r\n\x1A\n\0\0\0\rIHDR"s,
        "\x1F\x8B\x08\x08\xA5\x01", // gzip
        "Z\xFCrich\x81",            // a free byte of Windows-1252
        "\xFF\xFE\x00\xD8"s,        // half a pair
        "\xFF\xFE\x41"s,            // half a unit
        "\xFF\xFE\0\0\0\0\x11\0"s,  // beyond the last character
        "a\0b"s,
    };
    for (const std::string& each : others) {
        CAPTURE(each);
        CHECK_FALSE(text_of(each).has_value());
    }
    const std::vector<std::string> not_utf8{
        "\xC0\xA0",         // a longer form than needed
        "\xED\xA0\xA0",     // half a pair
        "\xF4\xA0\xA0\xA0", // beyond the last character
        "cut\xE2\x82",      // half a character
    };
    for (const std::string& each : not_utf8) {
        CAPTURE(each);
        CHECK_FALSE(unicode(each).has_value());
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
        const auto right = text_of(bytes);
        CHECK((read_text(path) == (right ? std::optional(right->utf8) : std::nullopt)));
        std::filesystem::remove(path);
    }
}

TEST_CASE("letters of all languages make words, and signs end them") {
    CHECK(words_of("Zürich, Grüße; Núñez") == words{"Zürich", "Grüße", "Núñez"});
    CHECK(words_of("„Ёлка“ – Ελλάδα… 東京。大阪") == words{"Ёлка", "Ελλάδα", "東京", "大阪"});
    CHECK(words_of("snake_case, 5\u00A0€ and 3×4 \U0001F600") ==
          words{"snake_case", "5", "and", "3", "4"});
}
