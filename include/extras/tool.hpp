// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/json.hpp"
#include "../crdt/lattice.hpp"
#include "../wire/codec.hpp"
#include "codec.hpp"
#include "detail/tools/backup.hpp"
#include "detail/tools/tool.hpp"
#include "detail/tools/tool_input.hpp"
#include "detail/tools/tool_output.hpp"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <iostream>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery {

/// The main() of a program that looks at stored states of one type (files of wire::encode(), the
/// folders of replicas and workers), and backs up and restores a replica:
///
///     int main(int argc, char** argv) { return joinery::tool<cart>(argc, argv); }
///
/// Without arguments it prints what it can do. Returns 0, or 1 if two states differ or something
/// is wrong with a file, or 2 if the arguments are wrong. Folders and backups are read and
/// written with the codec, if there is one.
template <crdt::join_semilattice State>
int tool(int argc, const char* const* argv, const extras::codec& how, std::ostream& out = std::cout,
         std::ostream& err = std::cerr) {
    std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
    const std::string does = words.empty() ? "--help" : words[0];
    const bool is_forced = does == "backup" && std::erase(words, "--force") != 0;
    const std::size_t files = words.empty() ? 0 : words.size() - 1;
    const auto input = [&](std::size_t n) {
        extras::detail::tool_input<State> found(words[n], how);
        if (!found.warning.empty()) err << words[n] << ": " << found.warning << '\n';
        return found;
    };
    const auto state = [&](std::size_t n) {
        auto found = input(n);
        if (!found.damage.empty()) throw std::runtime_error(words[n] + ": " + found.damage);
        return std::move(found.state);
    };
    const auto write = [&](const State& s) {
        extras::detail::tool_output(words[1], out).write(wire::encode(s));
    };
    const auto lines = [](const State& s) { return extras::detail::lines_of(crdt::to_json(s)); };
    try {
        extras::detail::expect_paths(words);
        if (does == "show" && files == 1) {
            const auto found = input(1);
            for (const std::string& each : found.about) out << "# " << each << '\n';
            if (found.has_state)
                for (const std::string& each : lines(found.state)) out << each << '\n';
            if (!found.damage.empty()) throw std::runtime_error(words[1] + ": " + found.damage);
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
            return extras::detail::verify_each(std::span(words).subspan(1), out,
                                               [&](std::size_t i) { state(i + 1); });
        } else if (does == "export" && files == 1) {
            out << crdt::to_json(state(1)) << '\n';
        } else if (does == "import" && files == 2) {
            write(extras::detail::imported<State>(words[2]));
        } else if (does == "backup" && files == 2) {
            extras::detail::back_up<State>(words[1], {words[2], out}, is_forced, how, err);
        } else if (does == "restore" && files == 2) {
            extras::detail::restore<State>(words[1], words[2], how);
        } else if (does == "rewind" && files == 2) {
            extras::detail::rewind_backup<State>(words[1], {words[2], out}, how);
        } else {
            const bool asked = does == "--help" || does == "-h";
            (asked ? out : err) << extras::detail::tool_usage(argc > 0 ? argv[0] : "tool");
            return asked && !words.empty() ? 0 : 2;
        }
        extras::detail::expect_written(out);
        return 0;
    } catch (const std::exception& wrong) {
        err << wrong.what() << '\n';
        return 1;
    }
}
template <crdt::join_semilattice State>
int tool(int argc, const char* const* argv, std::ostream& out = std::cout,
         std::ostream& err = std::cerr) {
    return tool<State>(argc, argv, extras::codec{}, out, err);
}

} // namespace joinery
