// SPDX-License-Identifier: Apache-2.0
// The platform `no-builtins` of tests/portable runs these checks on the fallbacks.
#include <containers/detail/builtins.hpp>
#include <wire/detail/shared/name_of.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>

namespace builtins_test {
namespace {

namespace builtins = joinery::containers::detail;
namespace wire = joinery::wire;

enum class colour : std::uint8_t { red, green = 2 };

} // namespace

TEST_CASE("byteswap reverses the bytes of a word") {
    CHECK(builtins::byteswap(std::uint32_t{0x010203f4}) == 0xf4030201U);
    CHECK(builtins::byteswap(std::uint64_t{0x01020304050607f8}) == 0xf807060504030201U);
}

TEST_CASE("a product overflows exactly beyond the largest size") {
    std::size_t product = 0;
    CHECK_FALSE(builtins::multiply_overflows(SIZE_MAX / 3, 3, product));
    CHECK(product == SIZE_MAX);
    CHECK(builtins::multiply_overflows(SIZE_MAX / 3 + 1, 3, product));
    CHECK_FALSE(builtins::multiply_overflows(SIZE_MAX, 0, product));
    CHECK(product == 0);
}

TEST_CASE("a sum overflows exactly beyond either end") {
    std::int64_t sum = 0;
    CHECK_FALSE(builtins::add_overflows(INT64_MAX - 2, 2, sum));
    CHECK(sum == INT64_MAX);
    CHECK(builtins::add_overflows(INT64_MAX - 2, 3, sum));
    CHECK_FALSE(builtins::add_overflows(INT64_MIN + 2, -2, sum));
    CHECK(sum == INT64_MIN);
    CHECK(builtins::add_overflows(INT64_MIN + 2, -3, sum));
}

TEST_CASE("an enumerator's name is found in the signature of a function") {
    CHECK(wire::name_of(colour::green) == "green");
    CHECK(wire::name_of(colour{1}).empty());

    // The form of MSVC's __FUNCSIG__.
    using wire::detail::enumerator_in;
    CHECK(enumerator_in("class std::basic_string_view<char,struct std::char_traits<char> > __cdecl "
                        "joinery::wire::detail::enumerator<app::colour::red>(void)") == "red");
    CHECK(enumerator_in("auto __cdecl enumerator<(enum app::colour)0x1>(void)").empty());
}

} // namespace builtins_test
