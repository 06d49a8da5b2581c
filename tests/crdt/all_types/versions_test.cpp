// SPDX-License-Identifier: Apache-2.0
// Values of registers, maps and logs, of which two versions of a program know different members.
#include <doctest/doctest.h>

#include <boost/hana/define_struct.hpp>

#include <iterator>
#include <map>
#include <string>
#include <vector>

#include <crdt.hpp>

namespace crdt_versions_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace v1 {
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (std::string, number));
    auto operator<=>(const order&) const = default;
};
} // namespace v1
namespace v2 {
struct order {
    BOOST_HANA_DEFINE_STRUCT(order, (std::string, note), (std::string, number));
    auto operator<=>(const order&) const = default;
};
} // namespace v2

const auto ann = crdt::replica_id::of("ann", 1), bob = crdt::replica_id::of("bob", 1);

/// What the other program makes of these bytes, as a datagram or a file brings them.
template <class To, class From>
To as(const From& state) {
    To read{};
    const auto bytes = wire::encode_nested(state);
    REQUIRE(wire::decode_nested(bytes, read, {}, wire::unknown_fields::skip_in_states));
    CHECK(wire::encode_nested(read) == bytes);
    return read;
}

template <class T>
auto written(T state, const auto& value) {
    if constexpr (requires { state.confidence(); })
        state.assign(ann, 1, 10, value);
    else if constexpr (requires { state.assign(ann, 10, value); })
        state.assign(ann, 10, value);
    else
        state.assign(ann, value);
    return state;
}

template <class T>
std::string number_of(const T& state) {
    if constexpr (requires { state.value()->number; })
        return state.value()->number;
    else
        return state.value().at(0).number;
}
template <class T>
std::string note_of(const T& state) {
    if constexpr (requires { state.value()->note; })
        return state.value()->note;
    else
        return state.value().at(0).note;
}

template <template <class> class Register>
void keeps_unknown_members() {
    const auto now = written(Register<v2::order>{}, v2::order{"ring twice", "17"});
    auto old = as<Register<v1::order>>(now);
    CHECK(number_of(old) == "17");
    CHECK(as<Register<v2::order>>(old) == now);
    CHECK_FALSE(old == written(Register<v1::order>{}, v1::order{"17"}));

    // The old program overwrites what it knows.
    if constexpr (requires { old.confidence(); })
        old.assign(bob, 1, 20, {"18"});
    else if constexpr (requires { old.assign(bob, 20, {"18"}); })
        old.assign(bob, 20, {"18"});
    else
        old.assign(bob, {"18"});
    const auto after = as<Register<v2::order>>(old);
    CHECK(number_of(after) == "18");
    CHECK(note_of(after) == "ring twice");
}

TEST_CASE(
    "registers keep the members that a program does not know, and overwrite the others (rule V3)") {
    keeps_unknown_members<crdt::lww_register>();
    keeps_unknown_members<crdt::mv_register>();
    keeps_unknown_members<crdt::voted_register>();
}

TEST_CASE("a map keeps the members that a program does not know (rule V3)") {
    crdt::lww_map<std::string, v2::order> now;
    now.put(ann, 10, "a", {"ring twice", "17"});
    now.put(ann, 10, "b", {"", "18"});
    auto old = as<crdt::lww_map<std::string, v1::order>>(now);
    old.put(bob, 20, "a", {"19"});
    old.erase(bob, 20, "b");
    const auto after = as<crdt::lww_map<std::string, v2::order>>(old);
    CHECK(*after.find("a") == v2::order{"ring twice", "19"});
    CHECK_FALSE(after.contains("b"));
}

TEST_CASE("an expiring_map keeps the members that a program does not know (rule V3)") {
    using newer = crdt::expiring_map<std::string, v2::order, 5>;
    newer now;
    now.put(ann, 10, "a", {"ring twice", "17"});
    auto old = as<crdt::expiring_map<std::string, v1::order, 5>>(now);
    old.put(bob, 20, "a", {"19"});
    const auto after = as<newer>(old);
    CHECK(*after.find("a") == v2::order{"ring twice", "19"});
}

TEST_CASE("the values of a register in a map are read in place") {
    crdt::or_map<std::string, crdt::mv_register<v1::order>> orders;
    orders.update(ann, "a",
                  [](auto& r, auto self) { return r.assign(self, {"a long number: 17"}); });
    const auto* found = orders.find("a");
    const v1::order& first = found->payloads().begin()->second;
    CHECK(&first == &found->payloads().at({ann, 1}));
    CHECK(std::distance(found->payloads().begin(), found->payloads().end()) == 1);
    for (const auto& [dot, order] : found->payloads()) CHECK(&order == &first);
    const std::map<crdt::dot, v1::order>& copy = found->payloads();
    CHECK(copy.at({ann, 1}) == first);
}

TEST_CASE("a log keeps the members that a program does not know (rule V3)") {
    crdt::event_log<v2::order> now;
    now.append(ann, 10, {"ring twice", "17"});
    auto old = as<crdt::event_log<v1::order>>(now);
    old.append(bob, 20, {"18"});
    old.for_each([](const auto& event) { CHECK(event.payload.number != ""); });
    std::vector<v2::order> seen;
    as<crdt::event_log<v2::order>>(old).for_each([&](const auto& e) { seen.push_back(e.payload); });
    CHECK(seen == std::vector<v2::order>{{"ring twice", "17"}, {"", "18"}});
}

TEST_CASE("of two writes under one stamp all programs keep the same one (rule V3)") {
    const v2::order less{"a", "17"}, more{"b", "17"};
    auto x = written(crdt::lww_register<v2::order>{}, less),
         y = written(crdt::lww_register<v2::order>{}, more);
    auto old_x = as<crdt::lww_register<v1::order>>(x), old_y = as<crdt::lww_register<v1::order>>(y);
    x.merge(y);
    old_x.merge(old_y);
    CHECK(as<crdt::lww_register<v1::order>>(x) == old_x);
}

} // namespace crdt_versions_test
