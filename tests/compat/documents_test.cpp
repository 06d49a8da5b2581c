// SPDX-License-Identifier: Apache-2.0
// Today's headers continue from what write_documents.hpp stored with each release from 0.9 on.
#include <doctest/doctest.h>

#include "../extras/support/whole_files.hpp"
#include "documents.hpp"
#include "releases.hpp"
#include "write_documents.hpp"

namespace documents_test {

using namespace compat;
using documents_writer::ann;
using gossip::sync_status;
using names = std::vector<std::string>;

const releases& stored() {
    static const releases all(documents_writer::write,
                              {"1-e47f36e", "2-a92114e", "2-5d1d1d3", "2-42f7173a", "2-1e6d69e7",
                               "2-c20d7678", "2-439bc3f9", "2-b3e22f32"});
    return all;
}

template <class T>
T decoded(const path& file) {
    const std::string bytes = extras_test::read_file(file);
    return wire::decode<T>(std::as_bytes(std::span(bytes)));
}

std::string items(const planner& state) {
    std::string all;
    for (const std::string& item : state.items) all += item + ";";
    return all;
}

/// The nodes in order, each with its children in brackets.
std::string outline(const board& tree, const board::parent_type& parent = {}) {
    std::string all;
    for (const std::string& node : tree.children(parent)) {
        all += (all.empty() ? "" : " ") + node;
        if (!tree.children(node).empty()) all += "[" + outline(tree, node) + "]";
    }
    return all;
}

TEST_CASE("a server's stored document has its state and its fingerprint") {
    stored().for_each_copy("documents", [](const path& folder) {
        const auto server = open_planner(folder / "server", 10);
        CHECK(items(server.state()) == "eggs;figs;milk;rules;tea;");
        CHECK(outline(server.state().cards) == "shop");
        CHECK(server.state().title.value() == "our big plan");
        CHECK(server.fingerprint() == decoded<wire::digest>(folder / "fingerprint"));
    });
}

TEST_CASE("a stored document sends its unsent updates, and can discard its refused one") {
    stored().for_each_copy("documents", [](const path& folder) {
        auto server = open_planner(folder / "server", 10);
        auto phone = open_planner(folder / "phone", 11);
        CHECK(items(phone.state()) == "eggs;figs;jam;no rules;tea;");
        REQUIRE(phone.refused().size() == 1);
        CHECK(items(phone.refused().front()) == "no rules;");

        CHECK(sync_planner(phone, server) == sync_status::rejected);
        CHECK(items(server.state()) == "eggs;figs;jam;rules;tea;");
        CHECK(outline(server.state().cards) == "cook shop");

        phone.discard_refused();
        CHECK_FALSE(phone.has_unsent());
        CHECK(phone.state() == server.state());
    });
}

TEST_CASE("a stored document retries its refused update") {
    stored().for_each_copy("documents", [](const path& folder) {
        auto server = open_planner(folder / "server", 10);
        auto phone = open_planner(folder / "phone", 11);
        CHECK(sync_planner(phone, server, /*is_admin=*/true) == sync_status::done);
        CHECK(items(server.state()) == "eggs;figs;jam;no rules;tea;");
        CHECK_FALSE(phone.has_unsent());
    });
}

TEST_CASE("a stored document drops only its torn write, and writes on") {
    stored().for_each_copy("documents", [](const path& folder) {
        {
            auto laptop = open_planner(folder / "laptop", 10);
            CHECK(laptop.torn_bytes() > 0);
            CHECK(laptop.has_unsent());
            laptop.update(&planner::title, [](auto& t, auto id) { return t.insert(id, 7, "ger"); });
        }
        const auto laptop = open_planner(folder / "laptop", 11);
        CHECK(laptop.torn_bytes() == 0);
        CHECK(items(laptop.state()) == "figs;rules;tea;");
        CHECK(laptop.state().title.value() == "our bigger plan");
    });
}

TEST_CASE("only the original of a stored document keeps its id, so no dot is used twice") {
    stored().for_each_copy("documents", [](const path& folder) {
        std::filesystem::copy(folder / "phone", folder / "restored");
        std::filesystem::copy(folder / "phone", folder / "copied");
        std::filesystem::copy(folder / "cache", folder / "copied_cache");
        auto server = open_planner(folder / "server", 10);

        std::uint64_t seed = 11;
        const auto writes_with_old_id = [&](const char* name, storage::any_backend cache) {
            auto doc = open_planner(folder / name, seed++, std::move(cache));
            bool is_old = false;
            doc.update(&planner::items, [&](auto& all, auto id) {
                is_old = all.context().next(id).counter > 1;
                return all.add(id, name);
            });
            sync_planner(doc, server);
            return is_old;
        };
        CHECK(writes_with_old_id("phone", cache_in_place(folder / "cache")));
        CHECK_FALSE(writes_with_old_id("restored", cache_in_place(folder / "cache")));
        CHECK_FALSE(writes_with_old_id("copied", storage::file_backend(folder / "copied_cache")));

        // Of two writes with one dot, the server would lose at least one.
        CHECK(items(server.state()) == "copied;eggs;figs;jam;phone;restored;rules;tea;");
    });
}

TEST_CASE("a stored ordered tree has its order, and merges a stored delta with concurrent edits") {
    stored().for_each([](const path& release) {
        auto tree = decoded<board>(release / "ordered_tree");
        // Ann's dots are the greater ones: her move wins, and her node of the cycle is at the top.
        CHECK(outline(tree) == "todo[first b1 b2 a1 a2 last] done[moved] left[right]");
        CHECK(tree.hidden() == names{"erased", "stray"});

        board other = tree;
        other.merge(decoded<board>(release / "ordered_tree_delta"));
        CHECK(outline(other) == "todo[b2 b3 a1 a2 last] done[moved first] left[right]");

        board edits = tree.insert(ann, "between", tree.gap_after("a1"));
        edits.merge(tree.move(ann, "stray", tree.gap("first")));
        edits.merge(tree.move(ann, "left", tree.gap("done", 0)));
        tree.merge(other);
        other.merge(edits);
        CHECK(outline(tree) ==
              "todo[b2 b3 a1 between a2 last] done[left[right] moved first[stray]]");
        CHECK(other == tree);
        CHECK(wire::decode<board>(wire::encode(tree)) == tree);
    });
}

} // namespace documents_test
