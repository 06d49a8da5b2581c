// SPDX-License-Identifier: Apache-2.0
#include "../gossip/support/stored_sample.hpp"
#include "memory.hpp"

#include <doctest/doctest.h>

#include <exception>

namespace stored_memory_test {

using namespace stored_notes;

/// Lets each allocation of call(doc, server) fail in turn, and then goes on without failures.
template <class Call>
void check_each_allocation(Call call) {
    const memory_place sample = sample_place(true);
    bool has_failed = true;
    for (std::uint64_t nth = 1; has_failed; ++nth) {
        CAPTURE(nth);
        memory_place place = sample;
        document doc = open(place);
        gossip::document<app> server({}, options);
        server.update({1}, &app::notes, writing("remote", "text"));
        memory::arm(nth);
        try {
            call(doc, server);
        } catch (const std::exception&) {}
        has_failed = memory::disarm();

        memory_place copy = place;
        REQUIRE(crdt::leq(doc.state(), open(copy).state()));
        doc.discard_refused();
        put(doc, "afterwards");
        REQUIRE(sync_with(doc, server).status == sync_status::done);
        REQUIRE(open(place).state() == server.state());
        for (const char* key : {"sent", "pending", "older", "remote", "afterwards"})
            REQUIRE(server.state().notes.contains(key));
    }
}

TEST_CASE("out of memory in an update of a stored document shows nothing that is not stored") {
    check_each_allocation([](document& doc, auto&) {
        put(doc, "long", std::string(700, 'x'));
        put(doc, "after a compaction");
    });
}

TEST_CASE("out of memory in a sync of a stored document loses nothing") {
    check_each_allocation([](document& doc, auto& server) {
        auto session = doc.sync();
        while (const auto request = session.request()) session.receive(server.answer(*request));
    });
}

TEST_CASE("out of memory in a discard leaves the update whole, or discards it") {
    check_each_allocation([](document& doc, auto&) {
        try {
            doc.discard_refused();
        } catch (const std::exception&) {
            doc.merge(app{}); // any call that may write reloads the state first
        }
    });
}

} // namespace stored_memory_test
