// SPDX-License-Identifier: Apache-2.0
// The fixture for the blocks of docs/core/document-set.md that follow its first program.
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <iostream>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include <crdt/text.hpp>
#include <doctest/doctest.h>
#include <extras/encoded_backend.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <gossip/document_set.hpp>
#include <storage/file_backend.hpp>

namespace document_set_examples {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;

using note_set = gossip::document_set<crdt::text>;
using status = gossip::document_status;

void assign(note_set& notes, std::string_view name, const std::string& text) {
    notes.open(name)->update([&](crdt::text& note, auto id) { return note.assign(id, text); });
}

/// Anna's phone and its server. The server has refused her edit of the news, and has a cursor.
struct surroundings : docs_test::own_folder {
    note_set notes{storage::file_backend{"phone"}};
    note_set server{storage::file_backend{"server"}};
    gossip::set_link to_server, to_device;
    note_set::sender send_to_device = [this](auto bytes) { CHECK(to_server.receive(bytes)); };
    std::uint64_t known_id = 0;
    std::map<std::string, status> drawn;
    std::string cursor;

    surroundings() {
        extras_test::write_file("./keys", std::string(64, 'a'));
        if (is("Damage")) lose_a_catalogue();
        assign(server, "news/today", "sun");
        server.announce("shared/shopping", "line 1");
        assign(notes, "news/today", "rain");
        to_device = server.serve(permissions_of("anna"), send_to_device);
        connect();
        settle();
        known_id = notes.server_id();
        if (is("Rights and folders")) connect(); // its block serves
    }
    ~surroundings() {
        settle();
        CHECK(notes.status("news/today") ==
              (is("Refused updates") ? status::saved : status::refused));
        if (is("Rights and folders")) check_the_length_limit();
        if (is("Status")) CHECK(drawn.at("news/today") == status::refused);
        if (is("Announcements")) {
            CHECK(cursor == "line 1");
            CHECK(server.announcements("shared/shopping").at(0).value == "line 3");
        }
        if (is("Storage")) CHECK(std::filesystem::exists("vault"));
        if (is("Damage")) CHECK(note_set(storage::file_backend{"damaged"}).names().size() == 1);
    }

    static gossip::permissions<crdt::text> permissions_of(const std::string& user) {
        return {.user = user,
                .rights = {{"news/", gossip::right::read}, {"shared/", gossip::right::write}}};
    }
    void redraw(const std::string& name, status now) { drawn[name] = now; }
    void draw_cursor(std::uint64_t /*id*/, const std::string& /*user*/, const std::string& value) {
        cursor = value;
    }

private:
    void connect() {
        to_server = notes.connect([this](auto bytes) { CHECK(to_device.receive(bytes)); });
    }
    void settle() {
        for (int trip = 0; trip < 20; ++trip) {
            notes.flush();
            server.flush();
        }
        CHECK(to_server.is_synced());
    }
    void check_the_length_limit() {
        assign(notes, "shared/short", std::string(10'000, 's'));
        assign(notes, "shared/long", std::string(10'001, 'l'));
        settle();
        CHECK(notes.status("shared/short") == status::saved);
        CHECK(notes.status("shared/long") == status::refused);
    }
    static void lose_a_catalogue() {
        {
            note_set intact(storage::file_backend{"damaged"});
            assign(intact, "diary", "rain");
        }
        REQUIRE(std::filesystem::remove("damaged/catalogue"));
    }
};

#if __has_include("document-set_examples.inc")
#include "document-set_examples.inc"
#endif

} // namespace document_set_examples
