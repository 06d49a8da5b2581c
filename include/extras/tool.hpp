// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/json.hpp"
#include "../crdt/lattice.hpp"
#include "../wire/codec.hpp"
#include "detail/tool.hpp"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <iostream>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

namespace joinery {

/// The main() of a program that looks at stored states of one type, made by wire::encode():
///
///     int main(int argc, char** argv) { return joinery::tool<cart>(argc, argv); }
///
/// Without arguments it prints what it can do. Returns 0, or 1 if two states differ or something
/// is wrong with a file, or 2 if the arguments are wrong.
template <crdt::join_semilattice State>
int tool(int argc, const char* const* argv, std::ostream& out = std::cout,
         std::ostream& err = std::cerr) {
    const std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
    const std::string does = words.empty() ? "--help" : words[0];
    const std::size_t files = words.empty() ? 0 : words.size() - 1;
    const auto state = [&](std::size_t n) {
        const std::string bytes = extras::detail::read_file(words[n]);
        try {
            wire::limits allowed; // of a file that the user has chosen, not of a message
            allowed.max_bytes = (std::max)(allowed.max_bytes, bytes.size());
            allowed.max_items = (std::max)(allowed.max_items, bytes.size());
            return wire::decode<State>(std::as_bytes(std::span(bytes)), allowed);
        } catch (const std::exception& wrong) {
            throw std::runtime_error(words[n] + ": " + wrong.what());
        }
    };
    const auto write = [&](const State& s) {
        extras::detail::replace_file(words[1], wire::encode(s));
    };
    const auto lines = [](const State& s) { return extras::detail::lines_of(crdt::to_json(s)); };
    try {
        if (does == "show" && files == 1) {
            for (const std::string& each : lines(state(1))) out << each << '\n';
        } else if (does == "diff" && files == 2) {
            const State a = state(1), b = state(2);
            if (a == b) return 0;
            const auto first = lines(a), second = lines(b);
            if (!extras::detail::print_difference(first, second, out))
                out << "the same values, "
                    << (first == second ? "with another history\n" : "in another order\n");
            return 1;
        } else if (does == "merge" && files >= 2) {
            State all = state(2);
            for (std::size_t n = 3; n <= files; ++n) crdt::merge(all, state(n));
            write(all);
        } else if (does == "verify" && files >= 1) {
            int wrong = 0;
            for (std::size_t n = 1; n <= files; ++n) {
                try {
                    state(n);
                    out << words[n] << ": whole\n";
                } catch (const std::exception& each) {
                    out << each.what() << '\n';
                    wrong = 1;
                }
            }
            return wrong;
        } else if (does == "export" && files == 1) {
            out << crdt::to_json(state(1)) << '\n';
        } else if (does == "import" && files == 2) {
            const std::string text = words[2] == "-" ? extras::detail::read_text(std::cin)
                                                     : extras::detail::read_file(words[2]);
            write(crdt::detail::read_json<State, false>(text, 1));
        } else {
            const bool asked = does == "--help" || does == "-h";
            (asked ? out : err) << extras::detail::tool_usage(argc > 0 ? argv[0] : "tool");
            return asked && !words.empty() ? 0 : 2;
        }
        return 0;
    } catch (const std::exception& wrong) {
        err << wrong.what() << '\n';
        return 1;
    }
}

} // namespace joinery
