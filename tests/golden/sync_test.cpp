// SPDX-License-Identifier: Apache-2.0
// Version 1 of the sync protocol as bytes, and the fingerprints that users store.
#include "../checkout.hpp"
#include "../gossip/support/sync_pair.hpp"

#include <containers/hex.hpp>
#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

namespace golden_sync_test {

using namespace sync_pair;
using joinery::containers::to_hex;

std::string transcript() {
    std::ostringstream out;
    const gossip::sync_options options{.hash_key = "golden", .max_message = 8192};
    document client({}, options), server({}, options);
    const auto post = [&](const bytes& request) {
        bytes reply = server.answer(request);
        out << "> " << to_hex(request) << "\n< " << to_hex(reply) << '\n';
        return reply;
    };
    const auto record = [&](std::string_view title, document& from) {
        out << "# " << title << '\n';
        const result all = sync_through(from, post);
        const wire::digest fingerprint = from.fingerprint();
        out << name_of(all.status) << ", with the fingerprint " << std::hex << fingerprint.hi << ' '
            << fingerprint.lo << '\n';
    };

    record("empty documents", client);
    diverge(client, server, 20, 1);
    record("changes on both sides", client);
    out << "# a live delta\n";
    post(client.message(put(client, phone, "Zo\xc3\xab", "live")));
    for (std::uint64_t id = 100; id < 500; ++id) client.merge(tag(server, {id}, 0));
    untag(server, laptop, 0);
    record("a context of two pages", client);
    document stranger;
    record("another hash key", stranger);

    server = document({}, {.server_id = 77});
    record("a server that names its id", stranger);
    out << "# a live delta for that id\n";
    post(stranger.message(tag(stranger, phone, 1)));
    server = document({}, {.server_id = 78});
    record("another server id", stranger);

    server = document({}, options);
    client = document({}, options);
    for (int i = 0; i < 70; ++i) put(client, phone, std::to_string(i), std::string(60, 'x'));
    diverge(client, server, 0, 1);
    server = document({}, options);
    record("a first upload", client);
    client = document({}, options);
    record("a first download", client);
    return out.str();
}

// JOINERY_WRITE_GOLDEN=1 writes the file anew. No release may change a fingerprint in it.
TEST_CASE("sync sessions have their golden bytes and fingerprints (rule Y11)") {
    const auto path = joinery_test::checkout() / "tests/golden/sync.txt";
    const std::string actual = transcript();
    if (std::getenv("JOINERY_WRITE_GOLDEN") != nullptr) std::ofstream(path) << actual;
    std::ostringstream expected;
    expected << std::ifstream(path).rdbuf();
    CHECK((actual == expected.str()));
}

} // namespace golden_sync_test
