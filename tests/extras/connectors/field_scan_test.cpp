// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The fast paths that split a line into fields, against the general ones.
#include <doctest/doctest.h>

#include "../../cases.hpp"

#include <extras/detail/system/byte_scan.hpp>

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace field_scan_test {

namespace detail = joinery::extras::detail;

template <class Scan>
void check_scan(std::string_view text, char wanted) {
    const auto where = [&](auto test) {
        std::uint64_t found = 0;
        for (std::size_t i = 0; i < Scan::width; ++i)
            if (test(i < text.size() ? text[i] : '\0')) found |= std::uint64_t{1} << i;
        return found;
    };
    const Scan scan(text);
    REQUIRE(scan.equal(wanted, '"') == where([&](char c) { return c == wanted || c == '"'; }));
    REQUIRE(scan.control_or(wanted) ==
            where([&](char c) { return c == wanted || (c & 0xE0) == 0; }));
    REQUIRE(scan.non_ascii() == where([](char c) { return (c & 0x80) != 0; }));
}

TEST_CASE("the native and the portable byte scan find what a loop finds") {
    std::mt19937 random(1);
    for (unsigned i = 0; i < joinery_test::share_of(30'000U); ++i) {
        std::vector<char> bytes(i % 70); // no spare capacity, for AddressSanitizer
        const auto wanted = static_cast<char>(i);
        for (char& each : bytes) each = random() % 4 == 0 ? wanted : static_cast<char>(random());
        const std::string_view text(bytes.data(), bytes.size());
        check_scan<detail::byte_scan>(text, wanted);
        check_scan<detail::basic_byte_scan<64, true>>(text, wanted);
        check_scan<detail::basic_byte_scan<16>>(text, wanted);
    }
}

} // namespace field_scan_test
