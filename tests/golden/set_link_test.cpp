// SPDX-License-Identifier: Apache-2.0
// Version 1 of the messages between two sets of documents, as bytes.
#include "../checkout.hpp"
#include "../gossip/support/link_framing.hpp"
#include "../gossip/support/linked_sets.hpp"

#include <containers/hex.hpp>
#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <set>
#include <sstream>

namespace golden_set_link_test {

using namespace linked_sets;

/// Writes each message on a line, and notes which kinds and verdicts it has seen.
struct recorder {
    std::ostringstream out;
    std::set<int> kinds, verdicts;

    void record(std::string_view title, connection& line) {
        out << "# " << title << '\n';
        for (bool is_busy = true; is_busy;) {
            line.client->flush();
            write('>', line.to_server);
            is_busy = line.upward();
            line.server->flush();
            write('<', line.to_client);
            is_busy = line.downward() || is_busy;
        }
    }
    void write(char direction, std::span<const std::byte> stream) {
        constexpr std::size_t longest = 400;
        for (const bytes& body : link_framing::bodies_of(stream)) {
            const auto whole = stream.first(link_framing::framer()(body).size());
            stream = stream.subspan(whole.size());
            kinds.insert(link_framing::kind_of(body));
            if (link_framing::kind_of(body) == link_framing::reply)
                verdicts.insert(std::to_integer<int>(body[1]));
            out << direction << ' ';
            if (whole.size() <= longest) // else the checksum stands for the rest
                out << containers::to_hex(whole) << '\n';
            else
                out << containers::to_hex(whole.first(32)) << " ... "
                    << containers::to_hex(whole.last(4)) << '\n';
        }
    }
};

void record_device(recorder& to) {
    node phone(1), server(2);
    server.put("team/plan", "title", "Plan");
    server.put("news/today", "title", "News");
    phone.put("team/Zo\xc3\xab", "title", "offline");
    connection line(phone, server,
                    {.user = "anna", .rights = {{"team/", right::erase}, {"news/", right::read}}});
    to.record("a first sync", line);
    phone.type("team/plan", "x");
    to.record("a keystroke of the client", line);
    server.type("team/plan", "y");
    to.record("a keystroke of the server", line);
    phone->announce("team/plan", "3");
    server->announce("team/plan", "4");
    to.record("announcements", line);
    phone->announce("team/plan", "");
    to.record("a withdrawal", line);
    phone->erase("team/Zo\xc3\xab");
    phone->erase("news/today");
    to.record("an erasure, and one that is denied", line);
    phone.type("news/today", "z");
    to.record("a refused update", line);
    server.put("team/large", "body", std::string(70'000, 'l'));
    to.record("a large change, and its credit", line);
    phone->forget("team/large");
    to.record("a session", line);

    const std::uint64_t record = server.inside().rows().find("team/plan")->record;
    server.restart();
    server.disk.spoil("/set/" + gossip::detail::sets::record_folder::name_of(record));
    phone.type("team/plan", "z");
    connection next(phone, server, {.user = "anna", .rights = {{"team/plan", right::write}}});
    to.record("a document that the server cannot open", next);
    set_access::hub_of(*server.set).close_links("for the test");
    to.record("the end of a link", next);
}

void record_servers(recorder& to) {
    node first(3), second(4), phone(5);
    const connection earlier(phone, second);
    connection line(second, first, as_server{});
    to.record("two servers that have ids", line);
}

// JOINERY_WRITE_GOLDEN=1 writes the file anew.
TEST_CASE("the messages between sets have their golden bytes") {
    recorder all;
    record_device(all);
    record_servers(all);
    CHECK(all.kinds.size() == 16);
    CHECK(all.verdicts.size() == 7);

    const auto path = joinery_test::checkout() / "tests/golden/set_link.txt";
    if (std::getenv("JOINERY_WRITE_GOLDEN") != nullptr) std::ofstream(path) << all.out.str();
    std::ostringstream expected;
    expected << std::ifstream(path).rdbuf();
    CHECK((all.out.str() == expected.str()));
}

} // namespace golden_set_link_test
