// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/host.md take for granted, and then the examples.
#include "own_folder.hpp"

#include <crdt.hpp>
#include <extras/folder.hpp>
#include <extras/host.hpp>
#include <extras/http_server.hpp>
#include <extras/sodium/sodium_cipher.hpp>
#include <extras/status.hpp>
#include <gossip.hpp>

#include <doctest/doctest.h>
#include <iostream>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace host_examples {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;

namespace {

struct cart {
    crdt::or_set<std::string> items;
};

// Each example has all of this anew, and runs in a folder of its own.
class surroundings : public docs_test::own_folder {
protected:
    static constexpr int argc = 3;
    static constexpr const char* argv[] = {"cart", "--listen", "127.0.0.1:0"};
};

} // namespace

#if __has_include("host_examples.inc")
#include "host_examples.inc"
#endif

} // namespace host_examples
