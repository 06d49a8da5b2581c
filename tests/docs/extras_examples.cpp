// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras.md take for granted, and then the examples.
#include "../extras/scratch.hpp"
#include "../extras/whole_files.hpp"

#include <crdt.hpp>
#include <extras/folder.hpp>
#include <extras/host.hpp>
#include <extras/http_server.hpp>
#include <extras/sodium/sodium_cipher.hpp>
#include <extras/zlib/text_files.hpp>
#include <gossip.hpp>
#include <stream/worker.hpp>

#include <cstdint>
#include <doctest/doctest.h>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;

namespace {

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::or_set<std::string>, items));
    bool operator==(const cart&) const = default;
};

struct word_count {
    using batch = std::map<std::string, std::uint64_t>;
    using totals = crdt::g_map<std::string, crdt::g_counter>;

    static void process(batch& words, std::string_view word) { ++words[std::string(word)]; }
    static totals fold(const batch& words, crdt::replica_id partition, const totals& before) {
        return before.delta_of(words, [&](crdt::g_counter& count, std::uint64_t number) {
            return count.increment(partition, number);
        });
    }
};

// Each example has all of this anew, and runs in a folder of its own.
class surroundings {
public:
    surroundings() : before_(std::filesystem::current_path()) {
        std::filesystem::current_path(folder_.path());
        extras_test::write_file("logs/monday", "error\nstart\n");
        extras_test::write_file("logs/tuesday", "error\n");
    }
    surroundings(const surroundings&) = delete;
    surroundings& operator=(const surroundings&) = delete;
    ~surroundings() { std::filesystem::current_path(before_); }

protected:
    static constexpr int argc = 3;
    static constexpr const char* argv[] = {"cart", "--listen", "127.0.0.1:0"};

private:
    extras_test::scratch folder_;
    std::filesystem::path before_;
};

} // namespace

#undef TEST_CASE
#define TEST_CASE(heading) DOCTEST_TEST_CASE_FIXTURE(surroundings, heading)
#undef assert
#define assert(...) CHECK((__VA_ARGS__))

#if __has_include("extras_examples.inc")
#include "extras_examples.inc"
#endif
