// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <gossip/event.hpp>
#include <wire/error.hpp>

namespace names_test {

namespace gossip = joinery::gossip;
namespace wire = joinery::wire;

TEST_CASE("enumerators have names") {
    static_assert(name_of(gossip::event_kind::member_up) == "member_up");
    CHECK(name_of(gossip::event_kind::handed_over) == "handed_over");
    CHECK(gossip::name_of(gossip::receipt{}.status) == "ok");
    CHECK(name_of(wire::errc::unknown_field) == "unknown_field");
    CHECK(name_of(static_cast<wire::errc>(63)).empty());
    CHECK(name_of(static_cast<wire::errc>(200)).empty());
}

TEST_CASE("a function can take a receipt's status") {
    const auto fine = [](gossip::receipt_status status) {
        return status == gossip::receipt::status::ok;
    };
    CHECK(fine(gossip::receipt{}.status));
}

} // namespace names_test
