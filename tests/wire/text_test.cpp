// SPDX-License-Identifier: Apache-2.0
#include <wire/text.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace wire_text_test {

namespace wire = joinery::wire;

TEST_CASE("the plain start of a text ends at the first other byte, wherever that is") {
    CHECK(wire::plain_length({}) == 0);
    for (int byte = 0; byte < 256; ++byte) {
        const bool is_plain = byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\';
        std::size_t wrong = 0;
        for (const char others : {' ', '#', ']', '~'}) // one borrow or carry from being marked
            for (const std::size_t size : {1U, 7U, 8U, 9U, 16U, 19U})
                for (std::size_t at = 0; at < size; ++at) {
                    std::string text(size, others);
                    text[at] = static_cast<char>(byte);
                    if (wire::plain_length(text) != (is_plain ? size : at)) ++wrong;
                }
        CAPTURE(byte);
        CHECK(wrong == 0);
    }
}

TEST_CASE("the valid start of a text ends before the first bytes that are no character") {
    for (std::size_t before = 0; before < 18; ++before)
        for (const std::size_t after : {0U, 1U, 9U}) {
            const auto around = [&](std::string_view middle) {
                return std::string(before, '\n').append(middle).append(after, '"');
            };
            for (const char* fine : {"", "\x7f", "ü", "€", "😀", "üx€"})
                CHECK(wire::valid_length(around(fine)) == around(fine).size());
            for (const char* wrong :
                 {"\x80", "\xff", "\xc3", "\xe2\x82", "\xc0\x80", "\xed\xa0\x80"}) {
                CHECK(wire::valid_length(around(wrong)) == before);
                CHECK(wire::valid_length("ü" + around(wrong)) == 2 + before);
            }
        }
}

} // namespace wire_text_test
