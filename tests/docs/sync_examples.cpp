// SPDX-License-Identifier: Apache-2.0
// The fixture for the examples of docs/core/sync.md.
#include "own_folder.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <crdt/or_set.hpp>
#include <doctest/doctest.h>
#include <gossip/sync.hpp>

namespace sync_examples {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;

struct surroundings : docs_test::own_folder {
    using list = crdt::or_set<std::string>;

    gossip::document<list> phone, server;
    std::vector<std::byte> body = phone.message(list().add({1}, "eggs"));
    bool may_write = true;
    std::optional<crdt::lease> lease;
    struct {
        std::uint64_t incarnation = 0;
        std::uint64_t saves = 0;
    } file;

    void append_to_log(const std::vector<std::byte>& record) const {
        CHECK(wire::decode<list>(record).contains("eggs"));
        CHECK(server.state().empty());
    }
    void store_lease(const crdt::lease& stored) { lease = stored; }
    void store_file(std::uint64_t incarnation, std::uint64_t saves, const list&) const {
        CHECK((crdt::next_incarnation(lease, saves, 0) == incarnation) == lease->clean);
        CHECK(crdt::next_incarnation(lease, saves - 1, 0) != incarnation);
    }
};

// The first example declares what the later ones take from the fixture.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#if __has_include("sync_examples.inc")
#include "sync_examples.inc"
#endif
#pragma GCC diagnostic pop

} // namespace sync_examples
