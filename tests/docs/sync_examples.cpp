// SPDX-License-Identifier: Apache-2.0
// The fixture for the blocks of docs/core/sync.md that follow its first program.
#include "own_folder.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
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

using list = crdt::or_set<std::string>;
using note_map = crdt::or_map<std::string, crdt::mv_register<std::string>>;
struct notebook {
    BOOST_HANA_DEFINE_STRUCT(notebook, (note_map, notes), (crdt::or_set<std::string>, tags));
    bool operator==(const notebook&) const = default;
};

struct stored_file {
    notebook state;
    std::uint64_t incarnation = 0;
    std::uint64_t token = 0;
};

/// A server with the protected note "rules", and two devices.
struct surroundings : docs_test::own_folder {
    using document = gossip::stored_document<notebook>;
    using bytes = std::vector<std::byte>;

    document server{storage::file_backend{"server"}, gossip::test_seed{1}};
    document doc{storage::file_backend{"phone"}, gossip::test_seed{2}};
    document laptop{storage::file_backend{"laptop"}, gossip::test_seed{3}};
    bytes body; ///< erases that note
    bool is_admin = false;
    int refusals_told = 0;
    std::optional<std::uint64_t> stored_token;
    stored_file on_disk;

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
        if (!is("Storing it yourself")) return;
        CHECK(server.state().tags.contains("tea"));
        CHECK(on_disk.state == server.state());
        CHECK(on_disk.incarnation != 0);
        CHECK(stored_token == on_disk.token);
    }

    static bool accept_changes(const notebook& news) { return news.notes == note_map{}; }
    bytes post(const bytes& request) { return server.answer(request, accept_changes); }
    void tell_user(const std::string& key) { refusals_told += key == "rules" ? 1 : 0; }

    stored_file load_file() const { return on_disk; }
    void store_file(const stored_file& file) { on_disk = file; }
    std::optional<std::uint64_t> load_token() const { return stored_token; }
    void store_token(std::optional<std::uint64_t> token) { stored_token = token; }
};

// One block declares the document that the others take from the fixture.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#if __has_include("sync_examples.inc")
#include "sync_examples.inc"
#endif
#pragma GCC diagnostic pop

} // namespace sync_examples
