// SPDX-License-Identifier: Apache-2.0
// A client of examples/27_offline_list.cpp as WebAssembly. scenario.mjs does its I/O.
#include <joinery/crdt/or_set.hpp>
#include <joinery/gossip/sync.hpp>

#include <cstddef>
#include <iostream>
#include <optional>
#include <string>
#include <vector>

namespace {

using namespace joinery;
using list = crdt::or_set<std::string>;

gossip::document<list> doc;
std::optional<gossip::sync_session<list>> session;
std::vector<std::byte> buffer;

} // namespace

// Emscripten exports the functions that are marked as used.
extern "C" {

[[gnu::used]] void begin_sync() { session.emplace(doc); }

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
    doc.update([](list& all, auto id) { return all.add(id, "from elsewhere"); });
    doc.update([](list& all, auto id) { return all.remove(id, "eggs"); });
}
[[gnu::used]] void print_items() {
    for (const std::string& item : doc.state().elements()) std::cout << item << '\n';
}
}
