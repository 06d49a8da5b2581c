// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/json.hpp"
#include "../crdt/lattice.hpp"
#include "../wire/codec.hpp"
#include "codec.hpp"
#include "detail/tools/backup.hpp"
#include "detail/tools/explain.hpp"
#include "detail/tools/import.hpp"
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
#include <type_traits>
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
/// written with the codec, if there is one. With the Cipher of --encrypt, such as
/// extras::sodium_cipher, it opens captured datagrams. See docs/extras/replica-runbook.md.
template <crdt::join_semilattice State, class Cipher = void>
int tool(int argc, const char* const* argv, const extras::codec& how, std::ostream& out = std::cout,
         std::ostream& err = std::cerr) {
    std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
    const std::string does = words.empty() ? "--help" : words[0];
    const bool is_forced = does == "backup" && std::erase(words, "--force") != 0;
    extras::detail::explainer<State> explain(how, out, err);
    const auto state = [&](std::size_t n) { return explain.read(words[n]); };
    const auto write = [&](const State& s) {
        extras::detail::tool_output(words[1], out).write(wire::encode(s));
    };
    try {
        if (does == "why" || does == "datagrams") explain.take_options(words);
        extras::detail::expect_paths(words);
        const std::size_t files = words.empty() ? 0 : words.size() - 1;
        int status = 0;
        if (does == "show" && files == 1) {
            explain.show(words[1]);
        } else if (does == "diff" && files == 2) {
            status = explain.diff(words[1], words[2]);
        } else if (does == "why" && (files == 1 || files == 2)) {
            status = files == 1 ? explain.why(words[1]) : explain.why(words[1], words[2]);
        } else if (does == "datagrams" && files == 1) {
            extras::cipher_factory cipher;
            if constexpr (!std::is_void_v<Cipher>) cipher = extras::cipher_of<Cipher>;
            explain.datagrams(words[1], cipher);
        } else if (does == "merge" && files >= 2) {
            State all = state(2);
            for (std::size_t n = 3; n <= files; ++n) crdt::merge(all, state(n));
            write(all);
        } else if (does == "verify" && files >= 1) {
            return extras::detail::verify_each(
                std::span(words).subspan(1), out,
                [&](std::size_t i) { explain.verify(words[i + 1]); });
        } else if (does == "export" && files == 1) {
            out << extras::detail::for_terminal(crdt::to_json(state(1))) << '\n';
        } else if (does == "import" && files == 2) {
            write(extras::detail::imported<State>(words[2], err));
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
        return status;
    } catch (const std::exception& wrong) {
        err << wrong.what() << '\n';
        return 1;
    }
}
template <crdt::join_semilattice State, class Cipher = void>
int tool(int argc, const char* const* argv, std::ostream& out = std::cout,
         std::ostream& err = std::cerr) {
    return tool<State, Cipher>(argc, argv, extras::codec{}, out, err);
}

} // namespace joinery
