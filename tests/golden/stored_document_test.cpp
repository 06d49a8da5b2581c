// SPDX-License-Identifier: Apache-2.0
// Format 1 of a stored document's records. Every later release must open the bytes of the file.
#include "../checkout.hpp"
#include "../gossip/support/stored_sample.hpp"

#include <containers/hex.hpp>
#include <doctest/doctest.h>
#include <wire/json.hpp>

#include <cstdlib>
#include <fstream>

namespace golden_stored_document_test {

using namespace stored_notes;
using names = std::vector<std::string>;

auto golden_path() { return joinery_test::checkout() / "tests/golden/stored_document.txt"; }

/// Each line has the name of a sample, the name of a record, and its bytes.
memory_place golden_place(const std::string& wanted) {
    memory_place place;
    std::ifstream in(golden_path());
    for (std::string sample, record, hex; in >> sample >> record >> hex;)
        if (sample == wanted) place.records[record] = wire::from_hex(hex);
    return place;
}

/// The log of 0.9, which has then served under its own id, and adopted the id 77.
memory_place server_place() {
    memory_place place = golden_place("log-0.9");
    place.records.erase("replica-id");
    document hub(memory_backend{&place}, gossip::test_seed{3}, options);
    gossip::document<app> client, cloud({}, with_server_id(77));
    hub.answer(*gossip::sync_session(client, 1).request());
    auto session = hub.sync();
    session.receive(cloud.answer(*session.request()));
    return place;
}

// JOINERY_WRITE_GOLDEN=1 writes the file anew, which only a new format may need. The samples of 0.9
// have no server ids, and are kept.
TEST_CASE("a stored document writes its golden bytes") {
    const std::map<std::string, memory_place> samples{
        {"log", sample_place(false)}, {"snapshot", sample_place(true)}, {"server", server_place()}};
    if (std::getenv("JOINERY_WRITE_GOLDEN") != nullptr) {
        auto all = samples;
        for (const char* kept : {"log-0.9", "snapshot-0.9"}) all[kept] = golden_place(kept);
        std::ofstream out(golden_path());
        for (const auto& [sample, place] : all)
            for (const auto& [record, content] : place.records)
                out << sample << ' ' << record << ' ' << joinery::containers::to_hex(content)
                    << '\n';
    }
    for (const auto& [sample, place] : samples)
        CHECK(golden_place(sample).records == place.records);
}

TEST_CASE("the golden log opens with its outbox, and continues its replica id") {
    memory_place place;
    SUBCASE("of 0.9") { place = golden_place("log-0.9"); }
    SUBCASE("of 1.0") { place = golden_place("log"); }
    document doc(memory_backend{&place}, next_seed(), options, memory_backend{&place});
    CHECK(doc.state().notes.keys() == names{"downloaded", "pending", "refused", "sent"});
    CHECK(doc.state().new_marks.contains("partial"));
    REQUIRE(doc.refused().size() == 1);
    CHECK(doc.refused().front().notes.keys() == names{"refused"});
    const auto intervals = doc.state().notes.context().intervals().size();
    put(doc, "later");
    CHECK(doc.state().notes.context().intervals().size() == intervals);
}

TEST_CASE("the golden snapshot opens with the fields that an older program has kept") {
    memory_place place;
    SUBCASE("of 0.9") { place = golden_place("snapshot-0.9"); }
    SUBCASE("of 1.0") { place = golden_place("snapshot"); }
    document doc = open(place);
    doc.discard_refused();
    CHECK(doc.state().notes.keys() == names{"downloaded", "older", "pending", "sent"});
    CHECK(doc.state().new_marks.contains("partial"));
    CHECK(doc.has_unsent());
    gossip::document<app> server({}, options);
    CHECK(sync_with(doc, server).status == sync_status::done);
    CHECK(server.state() == doc.state());
    CHECK_FALSE(doc.has_unsent());
}

TEST_CASE("the golden server opens with its id") {
    memory_place place = golden_place("server");
    CHECK(open(place).server_id() == 77);
}

} // namespace golden_stored_document_test
