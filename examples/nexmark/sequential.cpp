// SPDX-License-Identifier: Apache-2.0
// Prints the rows that a query's table must have: nexmark_sequential QUERY [EVENTS [DENSITY]]
#include "sequential.hpp"

#include <exception>
#include <iostream>

namespace {

std::uint64_t positive(std::string_view text) {
    std::uint64_t number = 0;
    const char* end = text.data() + text.size();
    if (std::from_chars(text.data(), end, number).ptr != end || number == 0)
        throw std::invalid_argument("not a positive number: " + std::string(text));
    return number;
}

} // namespace

int main(int argc, char** argv) try {
    if (argc < 2 || argc > 4)
        throw std::invalid_argument("usage: nexmark_sequential QUERY [EVENTS [DENSITY]]");
    const nexmark::sequential pass(argc > 2 ? positive(argv[2]) : 1'000'000,
                                   argc > 3 ? positive(argv[3]) : 10'000);
    for (const std::string& row : pass.rows(argv[1])) std::cout << row << '\n';
    return std::cout.flush() ? 0 : 1;
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 2;
}
