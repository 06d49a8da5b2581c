// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/laws.hpp"
#include "../support/row_steps.hpp"

#include <crdt/json.hpp>
#include <crdt/row_map.hpp>

#include <doctest/doctest.h>

#include <stdexcept>
#include <string>
#include <vector>

namespace row_map_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
namespace wire = joinery::wire;

namespace {

const auto a = crdt::replica_id::of("a", 1);
const auto b = crdt::replica_id::of("b", 1);

using testing::task;
using testing::tasks;
using words = std::vector<std::string>;

struct older_task {
    BOOST_HANA_DEFINE_STRUCT(older_task, (crdt::mv_register<std::string>, title));
    bool operator==(const older_task&) const = default;
};

auto assign(const char* text) {
    return [text](auto& field, auto self) { return field.assign(self, text); };
}

} // namespace

TEST_CASE("row_map keeps every law") { testing::check_all_laws<tasks>(); }

TEST_CASE("fields of one row merge each by itself, also those of one type") {
    tasks x;
    tasks y;
    x.update(a, "1", &task::title, assign("milk"));
    x.merge(y.update(b, "1", &task::owner, assign("bob")));
    CHECK(x.find("1")->title.value() == words{"milk"});
    CHECK(x.find("1", &task::owner)->value() == words{"bob"});
    CHECK(x.find("1", &task::labels) == nullptr);
    const auto text = crdt::to_json(x);
    CHECK(text == R"({"1":{"title":["milk"],"owner":["bob"],"labels":[]}})");
    CHECK(crdt::to_json(crdt::from_json<tasks>(text)) == text);
}

TEST_CASE("a row that is erased while somebody changes it is gone, and can be made again") {
    tasks x;
    x.update(a, "1", &task::title, assign("milk"));
    tasks y = x;
    x.erase(a, "1");
    x.merge(y.update(b, "1", &task::owner, assign("bob")));
    CHECK(x.empty());
    CHECK(x.find("1", &task::owner) == nullptr);
    x.add(a, "1");
    CHECK(x.find("1")->title.empty());
    CHECK(x.find("1")->owner.value() == words{"bob"});
}

TEST_CASE("an update that throws makes no row") {
    tasks x;
    const auto fail = []<class C>(C&, crdt::replica_id) -> C { throw std::runtime_error("no"); };
    CHECK_THROWS(x.update(a, "1", &task::title, fail));
    CHECK(x == tasks{});
}

TEST_CASE("a program that knows fewer fields of a row erases all of it") {
    crdt::row_map<std::string, older_task> old;
    old.update(a, "1", &older_task::title, assign("milk"));
    auto x = wire::decode<tasks>(wire::encode(old));
    CHECK(x.find("1")->title.value() == words{"milk"});
    x.update(b, "1", &task::owner, assign("bob"));
    x.merge(wire::decode<tasks>(wire::encode(old.erase(a, "1"))));
    CHECK(x.empty());
}

TEST_CASE("a row whose key has not arrived loses no field to an erase") {
    tasks x;
    tasks y;
    x.add(a, "1");
    y.merge(x.update(a, "1", &task::title, assign("milk")));
    x.merge(y.erase(b, "1"));
    CHECK(x.find("1")->title.value() == words{"milk"});
}

} // namespace row_map_test
