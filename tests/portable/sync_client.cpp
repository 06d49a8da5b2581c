// SPDX-License-Identifier: Apache-2.0
// A client of examples/27_offline_list.cpp as WebAssembly. scenario.mjs does its I/O.
#include <joinery/crdt/or_set.hpp>
#include <joinery/gossip/sync.hpp>

#include <cstddef>
#include <cstdint>
#include <iostream>
#include <optional>
#include <random>
#include <string>
#include <vector>

namespace {

using namespace joinery;
using list = crdt::or_set<std::string>;

std::uint64_t random_incarnation() {
    std::random_device entropy;
    return std::uniform_int_distribution<std::uint64_t>()(entropy);
}

const auto me = crdt::replica_id::of("browser", random_incarnation()); // each tab has its own
gossip::document<list> doc;
std::optional<gossip::sync_session<list>> session;
std::vector<std::byte> buffer;

} // namespace

// Emscripten exports the functions that are marked as used.
extern "C" {

[[gnu::used]] void begin_sync(std::uint32_t seed) { session.emplace(doc, seed); }

/// Puts the next request into the buffer, and returns its size: 0 at the end.
[[gnu::used]] std::size_t next_request() {
    buffer = session->request().value_or(std::vector<std::byte>());
    return buffer.size();
}
[[gnu::used]] std::byte* buffer_of(std::size_t size) {
    buffer.resize(size);
    return buffer.data();
}
[[gnu::used]] void receive_reply() { session->receive(buffer); }
[[gnu::used]] bool is_done() { return session->status() == gossip::sync_status::done; }

[[gnu::used]] void edit() {
    doc.update(me, [](list& all, auto id) { return all.add(id, "from elsewhere"); });
    doc.update(me, [](list& all, auto id) { return all.remove(id, "eggs"); });
}
[[gnu::used]] void print_items() {
    for (const std::string& item : doc.state().elements()) std::cout << item << '\n';
}
}
