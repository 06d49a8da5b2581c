// SPDX-License-Identifier: Apache-2.0
#pragma once

// The documents and trees that write_documents.hpp stores and documents_test.cpp opens. Types and
// names never change, since stored data has them.

#include <crdt/affected_keys.hpp>
#include <crdt/or_set.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/text.hpp>
#include <gossip/stored_document.hpp>
#include <storage/file_backend.hpp>

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

namespace compat {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using std::filesystem::path;

using board = crdt::ordered_tree<std::string>;

struct planner {
    BOOST_HANA_DEFINE_STRUCT(planner, (crdt::or_set<std::string>, items), (board, cards),
                             (crdt::text, title));
    static constexpr std::string_view schema_name = "planner";
    friend bool operator==(const planner&, const planner&) = default;
};
using stored_planner = gossip::stored_document<planner>;

/// An id cache counts only while its file keeps its birth time, which no checkout does. With these
/// files, a copy of the cache looks like the original, as after an upgrade in place.
struct files_in_place : storage::record_files {
    static std::uint64_t born(int /*handle*/) { return 1'700'000'000'000'000'000; }
};
inline storage::any_backend cache_in_place(const path& folder) {
    return storage::basic_file_backend<files_in_place>(folder);
}

/// Each start needs another seed.
inline stored_planner open_planner(const path& folder, std::uint64_t seed,
                                   storage::any_backend id_cache = {}) {
    return {storage::file_backend(folder), gossip::test_seed(seed),
            gossip::sync_options{.hash_key = "ann/planner/1"}, std::move(id_cache)};
}

inline planner add_item(stored_planner& doc, const std::string& item) {
    return doc.update(&planner::items, [&](auto& all, auto id) { return all.add(id, item); });
}

/// The server refuses to remove the item "rules", unless the client is an admin.
inline gossip::sync_status sync_planner(stored_planner& client, stored_planner& server,
                                        bool is_admin = false) {
    const auto accept = [&](const planner& news) {
        return is_admin || !crdt::affected_keys(server.state().items, news.items).contains("rules");
    };
    auto session = client.sync();
    while (const auto request = session.request()) session.receive(server.answer(*request, accept));
    return session.status();
}

} // namespace compat
