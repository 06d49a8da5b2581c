// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/reference/host.md take for granted, and then the examples.
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <crdt.hpp>
#include <extras/folder.hpp>
#include <extras/host.hpp>
#include <extras/http_server.hpp>
#include <extras/sodium/sodium_cipher.hpp>
#include <extras/status.hpp>
#include <extras/zlib/text_files.hpp>
#include <gossip.hpp>
#include <stream/worker.hpp>

#include <cstdint>
#include <doctest/doctest.h>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace host_examples {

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
class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        extras_test::write_file("logs/monday", "error\nstart\n");
        extras_test::write_file("logs/tuesday", "error\n");
    }

protected:
    static constexpr int argc = 3;
    static constexpr const char* argv[] = {"cart", "--listen", "127.0.0.1:0"};
};

} // namespace

#if __has_include("host_examples.inc")
#include "host_examples.inc"
#endif

} // namespace host_examples
