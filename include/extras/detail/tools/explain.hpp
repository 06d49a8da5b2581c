// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../system/secret_file.hpp"
#include "datagram_printer.hpp"
#include "tool_input.hpp"
#include "why.hpp"

#include <ostream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The tool's commands that explain. Those that compare return the exit status.
template <class State>
class explainer {
public:
    explainer(const codec& how, std::ostream& out, std::ostream& err)
        : codec_(how), printer_{out, {}}, err_(err) {}

    /// Takes the options of `why` and `datagrams` out of the words.
    void take_options(std::vector<std::string>& words) {
        const auto last = [&](const char* name, std::string& value) {
            for (const std::string& each : take_option(words, name)) value = each;
        };
        if (words[0] == "why") {
            last("--key", printer_.key);
        } else {
            last("--secret", secret_);
            last("--cluster", cluster_);
        }
        const auto folders = take_option(words, "--names");
        expect_paths(folders);
        for (const std::string& each : folders) read(each);
    }

    /// Throws unless the state is whole.
    State read(const std::string& path) { return whole(path).state; }
    void verify(const std::string& path) {
        if (!whole(path).has_checksum)
            err_ << path
                 << ": this kind of file has no checksum, so a changed value goes unnoticed\n";
    }

    void show(const std::string& path) {
        const tool_input<State> found = input(path);
        for (const std::string& each : found.about) printer_.out << "# " << each << '\n';
        if (found.has_state)
            for (const std::string& each : lines_of(in_terms(found.state)))
                printer_.out << each << '\n';
        if (!found.damage.empty()) throw std::runtime_error(path + ": " + found.damage);
    }

    int diff(const std::string& path_a, const std::string& path_b) {
        const State a = read(path_a), b = read(path_b);
        if (crdt::equal(a, b)) return 0;
        const auto first = lines_of(in_terms(a)), second = lines_of(in_terms(b));
        if (print_difference(first, second, printer_.out)) return 1;
        printer_.out << "the same values, "
                     << (first == second ? "with another history\n" : "in another order\n");
        if (first == second) printer_.compare(path_a, a, path_b, b);
        return 1;
    }

    int why(const std::string& path) {
        printer_.print("", facts_of(read(path), printer_.names));
        expect_key();
        return 0;
    }
    int why(const std::string& path_a, const std::string& path_b) {
        const State a = read(path_a), b = read(path_b);
        const bool differs = printer_.compare(path_a, a, path_b, b);
        if (is_key_absent())
            printer_.out << "neither has " << in_terms(printer_.key)
                         << ": it was removed, or never written\n";
        return differs ? 1 : 0;
    }

    void datagrams(const std::string& path, const cipher_factory& cipher) {
        datagram_printer<State> printer{printer_.out, printer_.names, {}, cluster_, cipher};
        if (!secret_.empty()) printer.secret = secret_file(secret_).read();
        const std::string file = read_file(path);
        if (file.empty()) throw std::runtime_error(path + " is empty");
        // Its first byte is also the kind of a message.
        if (file.starts_with("\x1f\x8b\x08"))
            throw std::runtime_error(path + " is gzipped; pipe it in through zcat");
        const capture_file capture(byte_view(file));
        const bool is_read = printer.print(capture);
        if (!capture.damage.empty()) throw std::runtime_error(path + ": " + capture.damage);
        if (!is_read && !capture_file::begins(byte_view(file)))
            throw std::runtime_error(path +
                                     " is neither pcap, nor pcapng, nor a readable datagram");
    }

private:
    tool_input<State> input(const std::string& path) const {
        tool_input<State> found(path, codec_);
        if (!found.warning.empty()) err_ << path << ": " << found.warning << '\n';
        return found;
    }
    tool_input<State> whole(const std::string& path) {
        tool_input<State> found = input(path);
        if (!found.damage.empty()) throw std::runtime_error(path + ": " + found.damage);
        printer_.names.known.merge(found.writers);
        return found;
    }
    bool is_key_absent() const { return printer_.printed == 0 && !printer_.key.empty(); }
    void expect_key() const {
        if (is_key_absent())
            throw std::runtime_error("nothing is recorded under " + in_terms(printer_.key) +
                                     "; a removed key may have left only its dots");
    }

    const codec& codec_;
    fact_printer printer_;
    std::ostream& err_;
    std::string secret_;
    std::string cluster_ = "joinery";
};

} // namespace joinery::extras::detail
