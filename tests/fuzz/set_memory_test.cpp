// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../cases.hpp"
#include "../gossip/support/linked_sets.hpp"
#include "memory.hpp"

#include <doctest/doctest.h>

#include <exception>
#include <optional>

namespace set_memory_test {

using namespace linked_sets;

/// What an app does: it connects again when either end has ended.
void rest_or_reconnect(std::optional<connection>& line, node& phone, node& server) {
    if (line) rest(*line);
    if (line && line->is_up()) return;
    line.reset();
    line.emplace(phone, server);
    rest(*line);
}

TEST_CASE("out of memory in a set ends a link or loses nothing") {
    const std::uint64_t stride = joinery_test::divisor();
    bool has_failed = true;
    for (std::uint64_t nth = 1; has_failed; nth += stride) {
        CAPTURE(nth);
        node phone(1), server(2);
        phone.put("a", "offline");
        server.put("b", "offline");
        std::optional<connection> line;
        memory::arm(nth);
        try {
            line.emplace(phone, server);
            rest(*line);
            phone->announce("a", "cursor");
            phone.put("a", "live");
            server.put("a", "remote");
            server->erase("b");
            rest(*line);
        } catch (const std::exception&) {}
        has_failed = memory::disarm();

        const note shown = phone.state("a");
        rest_or_reconnect(line, phone, server);
        REQUIRE_MESSAGE(line->client_end.is_synced(), line->client_end.reason(),
                        line->server_end.reason());
        if (!line->client_end.problems().empty()) line.reset();
        rest_or_reconnect(line, phone, server);
        REQUIRE(phone->unsent().empty());
        REQUIRE(phone->names() == server->names());
        REQUIRE(phone.state("a") == server.state("a"));
        REQUIRE(crdt::leq(shown, server.state("a")));
    }
}

} // namespace set_memory_test
