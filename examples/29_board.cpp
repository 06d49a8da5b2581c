// SPDX-License-Identifier: Apache-2.0
// A board that two devices edit offline, each with its own undo. They keep it on disk, and sync
// through a server. docs/core/boards.md explains the types.
#include <joinery/crdt/ordered_tree.hpp>
#include <joinery/crdt/row_map.hpp>
#include <joinery/crdt/text.hpp>
#include <joinery/crdt/undo_history.hpp>
#include <joinery/gossip/stored_document.hpp>
#include <joinery/storage/file_backend.hpp>
#include <joinery/wire/random_seed.hpp>

#include <filesystem>
#include <iostream>
#include <string>

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

struct card {
    crdt::text title;
};

// Columns are the nodes at the top of the tree, and cards are their children.
struct board {
    crdt::ordered_tree<std::string> nodes;
    crdt::row_map<std::string, card> cards;
};

using document = gossip::stored_document<board>;

document open_document(const std::filesystem::path& folder) {
    return document(joinery::storage::file_backend{folder});
}

// An update of the cards that appends to one title.
auto append_to_title(const std::string& name, const std::string& words) {
    return [name, words](auto& cards, crdt::replica_id id) {
        return cards.update(id, name, &card::title, [&](crdt::text& title, crdt::replica_id as) {
            return title.insert(as, title.size(), words);
        });
    };
}

class device {
public:
    // Every device adds the same columns, which merge into one each. That is no step of undo.
    explicit device(const std::filesystem::path& folder) : doc_(open_document(folder)) {
        for (const std::string column : {"todo", "doing", "done", "trash"})
            if (!doc_.state().nodes.contains(column))
                doc_.update(&board::nodes, [&](auto& nodes, auto id) {
                    return nodes.insert(id, column, nodes.gap({}));
                });
    }

    // The node and its row are one update, and one step.
    void add(const std::string& name, const std::string& title) {
        doc_.update(history_.record([&](gossip::changes<board>& change) {
            change(&board::nodes,
                   [&](auto& nodes, auto id) { return nodes.insert(id, name, nodes.gap("todo")); });
            change(&board::cards, append_to_title(name, title));
        }));
    }
    void type(const std::string& name, const std::string& words) {
        doc_.update(history_.record(&board::cards, append_to_title(name, words)));
    }
    void move(const std::string& name, const std::string& column) {
        doc_.update(history_.record(&board::nodes, [&](auto& nodes, auto id) {
            return nodes.move(id, name, nodes.gap(column));
        }));
    }
    // Unlike an erase, this keeps what another device writes into the card meanwhile.
    void remove(const std::string& name) { move(name, "trash"); }
    void undo() { doc_.update(history_.undo()); }

    // In a real app the server is another process, and this makes HTTP requests.
    void sync(document& server) {
        auto session = doc_.sync();
        while (const auto request = session.request()) session.receive(server.answer(*request));
    }

    std::string shown() const {
        const board& state = doc_.state();
        std::string line;
        for (const std::string& column : state.nodes.children()) {
            if (column == "trash") continue;
            line += " " + column + ":";
            for (const std::string& name : state.nodes.children(column))
                if (const auto* title = state.cards.find(name, &card::title))
                    line += " [" + title->value() + "]";
        }
        return line;
    }

private:
    document doc_;
    crdt::undo_history<board> history_;
};

bool play(const std::filesystem::path& folder) {
    document server = open_document(folder / "server");
    device phone(folder / "phone"), laptop(folder / "laptop");
    const auto sync_and_show = [&](const char* label) {
        for (device* each : {&phone, &laptop, &phone}) each->sync(server);
        std::cout << label << '\n' << phone.shown() << '\n';
    };

    phone.add("card-1", "buy milk");
    phone.add("card-2", "call Ada");
    sync_and_show("The phone has added two cards:");

    phone.move("card-1", "doing");
    phone.remove("card-2");
    laptop.move("card-1", "doing");
    laptop.type("card-2", " at noon");
    sync_and_show("Offline, both have moved one card. The phone has deleted the other:");

    phone.undo();
    sync_and_show("The phone's undo brings it back, with what the laptop typed meanwhile:");

    return phone.shown() == laptop.shown() &&
           phone.shown() == " todo: [call Ada at noon] doing: [buy milk] done:";
}

int main() {
    const auto folder = std::filesystem::temp_directory_path() /
                        ("joinery-board-" + std::to_string(joinery::wire::random_seed()));
    const bool agree = play(folder);
    std::filesystem::remove_all(folder);
    return agree ? 0 : 1;
}
