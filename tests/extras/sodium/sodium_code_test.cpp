// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../gossip/support/wires.hpp"

#include <crdt/g_set.hpp>
#include <extras/sodium/sodium_code.hpp>
#include <gossip/engine.hpp>
#include <wire/mac.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace sodium_code_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using namespace std::chrono_literals;

namespace {

using engine = gossip::engine<crdt::g_set<std::string>>;

// What SipHash is in libsodium.
void sodium_siphash(std::span<const std::byte, 16> key, std::span<const std::byte> bytes,
                    std::span<std::byte, 16> code) {
    crypto_shorthash_siphashx24(reinterpret_cast<unsigned char*>(code.data()),
                                reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                                reinterpret_cast<const unsigned char*>(key.data()));
}

// One engine for each code, named a, b, ..., after ten seconds.
gossip_test::wires<engine> cluster_of(const std::vector<wire::code_function>& codes) {
    gossip_test::wires<engine> net;
    for (std::size_t i = 0; i < codes.size(); ++i) {
        gossip::config settings{.incarnation = 1};
        settings.name = settings.address = std::string(1, static_cast<char>('a' + i));
        settings.seeds = {"a", "b"};
        settings.secret.assign(32, std::byte{7});
        settings.code = codes[i];
        engine made(settings, i);
        made.update([&](auto& set, auto self) { return set.add(self, settings.name); });
        net.nodes.emplace(settings.name, std::move(made));
    }
    net.run_for(10s);
    return net;
}

} // namespace

TEST_CASE("The built-in code is libsodium's SipHash-2-4 with 128 bits") {
    const wire::mac ours(0x0123456789abcdef, 42), theirs(0x0123456789abcdef, 42, sodium_siphash);
    std::vector<std::byte> bytes;
    for (int size = 0; size < 70; ++size) {
        CHECK(ours(bytes) == theirs(bytes));
        CHECK(ours(0x1122334455667788, bytes) == theirs(0x1122334455667788, bytes));
        CHECK(wire::mac::derived(bytes, 5)(bytes) ==
              wire::mac::derived(bytes, 5, sodium_siphash)(bytes));
        bytes.push_back(static_cast<std::byte>(3 * size));
    }
}

TEST_CASE("A cluster authenticates its datagrams with the host's code") {
    auto net = cluster_of({extras::sodium_code, extras::sodium_code, extras::sodium_code});
    for (const auto& [name, node] : net.nodes) {
        CHECK(node.state().size() == 3);
        CHECK(node.live_count() == 2);
        CHECK(node.statistics().refused_foreign == 0);
    }
}

TEST_CASE("Members with another code do not hear each other, and count that") {
    auto net = cluster_of({extras::sodium_code, nullptr, extras::sodium_code, sodium_siphash});
    for (const auto& [name, node] : net.nodes) {
        CHECK(node.state().size() == 2);
        CHECK(node.live_count() == 1);
    }
    for (const char* greeted : {"a", "b"})
        CHECK(net.nodes.at(greeted).statistics().refused_foreign > 0);
    CHECK(net.nodes.at("a").members().front().name == "c");
    CHECK(net.nodes.at("b").members().front().name == "d");
}

} // namespace sodium_code_test
