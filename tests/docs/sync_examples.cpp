// SPDX-License-Identifier: Apache-2.0
// The fixture for the blocks of docs/core/sync.md that follow its first program.
#include "own_folder.hpp"

#include <cstddef>
#include <cstdint>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include <crdt.hpp>
#include <crdt/affected_keys.hpp>
#include <doctest/doctest.h>
#include <gossip/stored_document.hpp>
#include <gossip/sync.hpp>
#include <storage/file_backend.hpp>

namespace sync_examples {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
namespace wire = joinery::wire;

using list = crdt::or_set<std::string>;
using note_map = crdt::or_map<std::string, crdt::mv_register<std::string>>;
struct notebook {
    note_map notes;
    crdt::or_set<std::string> tags;
};

/// A server with the protected note "rules", and two devices.
struct surroundings : docs_test::own_folder {
    using document = gossip::stored_document<notebook>;
    using bytes = std::vector<std::byte>;

    document server{storage::file_backend{"server"}, gossip::test_seed{1}};
    document doc{storage::file_backend{"phone"}, gossip::test_seed{2}};
    document laptop{storage::file_backend{"laptop"}, gossip::test_seed{3}};
    bytes body; ///< erases that note
    bytes file;
    std::uint64_t saved_id = 0;
    bool is_admin = false;
    int refusals_told = 0;

    surroundings() {
        const auto assign = [](auto& note, auto id) { return note.assign(id, "be kind"); };
        doc.merge(server.update(&notebook::notes, [&](note_map& notes, auto id) {
            return notes.update(id, "rules", assign);
        }));
        body = doc.message({note_map(doc.state().notes).erase({1}, "rules"), {}});
    }
    ~surroundings() {
        CHECK(server.state().notes.contains("rules"));
        CHECK(refusals_told == (is("Refused updates") ? 1 : 0));
        CHECK(laptop.state().tags.contains("urgent") == is("Live updates"));
        if (!is("Storing it yourself")) return;
        CHECK(server.state().tags.contains("tea"));
        CHECK(file == wire::encode(server.state()));
        CHECK(saved_id == server.server_id());
    }

    static bool accept_changes(const notebook& news) { return news.notes == note_map{}; }
    bytes post(const bytes& request) { return server.answer(request, accept_changes); }
    std::pair<bytes, std::uint64_t> load() const { return {file, saved_id}; }
    void save(const bytes& state, std::uint64_t server_id) {
        file = state;
        saved_id = server_id;
    }
    void tell_user(const std::string& key) { refusals_told += key == "rules" ? 1 : 0; }
};

// One block declares the document that the others take from the fixture.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#if __has_include("sync_examples.inc")
#include "sync_examples.inc"
#endif
#pragma GCC diagnostic pop

} // namespace sync_examples
