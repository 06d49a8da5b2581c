// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/sources.md take for granted, and then the examples.
#include "../extras/connectors/saved_text.hpp"
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <extras/zlib/text_files.hpp>

#include <cstdint>
#include <doctest/doctest.h>
#include <iostream>
#include <set>
#include <string>
#include <string_view>

namespace files_examples {

namespace extras = joinery::extras;

namespace {

// Each example runs in a folder of its own.
class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        extras_test::write_file("logs/monday", "one\r\ntwo\r\n");
        extras_test::write_file("logs/tuesday.gz", extras_test::gzip("three\n"));
    }
    ~surroundings() { CHECK((counted_ == std::multiset<std::string>{"one", "two", "three"})); }

protected:
    void count(std::string_view line) { counted_.emplace(line); }

private:
    std::multiset<std::string> counted_;
};

} // namespace

#if __has_include("files_examples.inc")
#include "files_examples.inc"
#endif

} // namespace files_examples
