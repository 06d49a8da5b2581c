// SPDX-License-Identifier: Apache-2.0
// Format 1 of a set's records. Every later release must open the bytes of the file.
#include "../checkout.hpp"
#include "../gossip/support/set_sample.hpp"

#include <containers/hex.hpp>
#include <doctest/doctest.h>
#include <wire/json.hpp>

#include <cstdlib>
#include <fstream>

namespace golden_document_set_test {

using namespace stored_notes;
namespace sets = gossip::detail::sets;
using names = std::vector<std::string>;

auto golden_path() { return joinery_test::checkout() / "tests/golden/document_set.txt"; }

/// Each line has the name of a sample, the name of a record, and its bytes.
memory_place golden_place(const std::string& wanted) {
    memory_place place;
    std::ifstream in(golden_path());
    for (std::string sample, record, hex; in >> sample >> record >> hex;)
        if (sample == wanted) place.records[record] = wire::from_hex(hex);
    return place;
}

/// With each flag, garbage, a stray and an account.
sets::catalogue_content sample_content() {
    return {.rows = {{"erased", {.is_erased = true}},
                     {"erasing", {.is_erased = true, .is_erasure_unsent = true}},
                     {"imported", {.record = 3, .fingerprint = {4, 5}, .has_import = true}},
                     {"refused", {.record = 6, .has_updates = true, .has_refused = true}},
                     {"saved", {.record = 7, .fingerprint = {8, 9}}},
                     {"writing", {.record = 10, .is_writing = true}}},
            .garbage = {11},
            .strays = {12},
            .owner = {.own_id = 13, .servers = {14, 15}, .has_user = true, .user = 16}};
}
bytes snapshot_of(const sets::catalogue_content& content) {
    return sets::catalogue_writer::snapshot_of(content).bytes();
}

// JOINERY_WRITE_GOLDEN=1 writes the file anew, which only a new format may need.
TEST_CASE("a set writes its golden bytes") {
    const std::map<std::string, memory_place> samples{
        {"rows", {{{"catalogue", snapshot_of(sample_content())}}}}, {"folder", sample_folder()}};
    if (std::getenv("JOINERY_WRITE_GOLDEN") != nullptr) {
        std::ofstream out(golden_path());
        for (const auto& [sample, place] : samples)
            for (const auto& [record, content] : place.records)
                out << sample << ' ' << record << ' ' << joinery::containers::to_hex(content)
                    << '\n';
    }
    for (const auto& [sample, place] : samples)
        CHECK(golden_place(sample).records == place.records);
}

TEST_CASE("the golden catalogue opens with all that it lists") {
    sets::catalogue_content read;
    const sets::catalogue_reader reader(golden_place("rows").records.at("catalogue"), read);
    CHECK_FALSE(reader.is_damaged());
    CHECK(read.owner == sample_content().owner);
    CHECK(snapshot_of(read) == snapshot_of(sample_content()));
}

TEST_CASE("the golden folder opens, also without its catalogue") {
    memory_place place = golden_place("folder");
    const auto check_documents = [](app_set& set) {
        CHECK(set.names() == names{"anna/closed", "imported", "marked", "unlisted"});
        CHECK(set.status("imported") == gossip::document_status::unsent);
        CHECK(set.open("marked")->state().notes.keys() == names{"first", "second"});
        for (const char* name : {"anna/closed", "imported", "unlisted"})
            CHECK(set.open(name)->state().notes.keys() == names{"first"});
    };
    {
        app_set set(memory_backend{&place}, next_seed());
        check_documents(set);
        CHECK(set.status("erased") == gossip::document_status::erased);
    }
    place.records.erase("catalogue");
    app_set set = app_set::salvage(memory_backend{&place}, next_seed());
    check_documents(set);
}

} // namespace golden_document_set_test
