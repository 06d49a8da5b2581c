// SPDX-License-Identifier: Apache-2.0
// The UDP program of docs/core/engine.md, in a namespace and after what it includes.
#include "../extras/support/child.hpp"
#include "../extras/support/own_address.hpp"
#include "../extras/support/scratch.hpp"

#include <joinery/crdt.hpp>
#include <joinery/gossip/engine.hpp>

#include <doctest/doctest.h>

#include <arpa/inet.h>
#include <atomic>
#include <csignal>
#include <iostream>
#include <poll.h>
#include <random>
#include <string>
#include <vector>

namespace own_transport_examples {

#if __has_include("own-transport_examples.inc")
#include "own-transport_examples.inc"

TEST_CASE("three processes count their visits over UDP, and one is replaced after SIGINT") {
    const extras_test::scratch folder;
    const std::string ip = extras_test::own_address();
    const auto start = [&](const std::string& name, const std::string& port) {
        std::vector<std::string> words{"cart", name, ip + port};
        for (const char* each : {":7001", ":7002", ":7003"}) words.push_back(ip + each);
        std::vector<char*> argv;
        for (std::string& each : words) argv.push_back(each.data());
        return extras_test::child(folder.path() / name,
                                  [&] { return example_1::main(6, argv.data()); });
    };
    extras_test::child anna = start("anna", ":7001");
    const extras_test::child bert = start("bert", ":7002");
    const extras_test::child cleo = start("cleo", ":7003");
    CHECK(anna.line_behind("3 visits").empty());
    CHECK(bert.line_behind("3 visits").empty());
    CHECK(cleo.line_behind("3 visits").empty());

    anna.signal(SIGINT);
    CHECK(anna.wait() == 0);
    const std::string successor = anna.line_behind("handed_over ");
    CHECK((successor.starts_with("bert ") || successor.starts_with("cleo ")));

    const extras_test::child dora = start("dora", ":7001");
    CHECK(dora.line_behind("4 visits").empty());
}
#endif

} // namespace own_transport_examples
