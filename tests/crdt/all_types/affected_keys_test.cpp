// SPDX-License-Identifier: Apache-2.0
// merge_reporting_test.cpp checks on random histories that no changed key is missing.
#include <crdt.hpp>
#include <crdt/affected_keys.hpp>
#include <crdt/text.hpp>
#include <crdt/unordered_lww_map.hpp>

#include <doctest/doctest.h>

#include <set>
#include <string>

namespace affected_keys_test {

namespace crdt = joinery::crdt;
using std::string;
using keys = std::set<string>;

constexpr crdt::replica_id anna{1};
constexpr crdt::replica_id bert{2};

/// Writes two keys. Then another replica removes one of them, and writes a third.
template <class L>
void check_removal_and_write(auto write, auto remove) {
    L state;
    write(state, anna, "kept");
    write(state, anna, "removed");
    L other = state;
    const L removal = remove(other, bert, "removed");
    CHECK(crdt::affected_keys(state, removal) == keys{"removed"});
    CHECK(crdt::affected_keys(state, write(other, bert, "new")) == keys{"new"});
    CHECK(crdt::affected_keys(state, other) == keys{"new", "removed"});
    CHECK(crdt::affected_keys(other, removal).empty());
}

struct task {
    BOOST_HANA_DEFINE_STRUCT(task, (crdt::mv_register<int>, rank));
    bool operator==(const task&) const = default;
};
constexpr auto assign_one = [](auto& value, auto id) { return value.assign(id, 1); };
constexpr auto erase = [](auto& map, auto id, const string& key) { return map.erase(id, key); };

TEST_CASE_TEMPLATE("a delta affects the elements that it adds or removes, and no others", L,
                   crdt::or_set<string>, crdt::rw_set<string>, crdt::two_p_set<string>) {
    check_removal_and_write<L>([](L& set, auto id, const string& x) { return set.add(id, x); },
                               [](L& set, auto id, const string& x) { return set.remove(id, x); });
}

TEST_CASE_TEMPLATE("a delta affects the keys that it puts or erases, and no others", L,
                   crdt::lww_map<string, string>, crdt::unordered_lww_map,
                   crdt::expiring_map<string, string, 1000>) {
    check_removal_and_write<L>(
        [](L& map, auto id, const string& key) { return map.put(id, 1, key, "value"); },
        [](L& map, auto id, const string& key) { return map.erase(id, 2, key); });
}

TEST_CASE("an erase affects its key, although its delta has only dots") {
    check_removal_and_write<crdt::or_map<string, crdt::mv_register<int>>>(
        [](auto& map, auto id, const string& key) { return map.update(id, key, assign_one); },
        erase);
    check_removal_and_write<crdt::row_map<string, task>>(
        [](auto& map, auto id, const string& key) {
            return map.update(id, key, &task::rank, assign_one);
        },
        erase);
}

TEST_CASE_TEMPLATE("a removal within a value affects the outer key", L,
                   crdt::or_map<string, crdt::text>, crdt::g_map<string, crdt::text>) {
    const auto edit = [](auto f) {
        return [f](L& map, auto id, const string& key) { return map.update(id, key, f); };
    };
    check_removal_and_write<L>(edit([](auto& text, auto id) { return text.insert(id, 0, "abc"); }),
                               edit([](auto& text, auto id) { return text.erase(id, 1, 1); }));
}

TEST_CASE("a delta that forges the dot of a key affects that key if it changes it") {
    using map = crdt::or_map<string, crdt::mv_register<int>>;
    for (const char* forged_key : {"a", "z"}) {
        map state;
        state.update(anna, "protected", assign_one);
        const map forged = map().update(anna, forged_key, assign_one);
        const bool is_lost = !crdt::join(state, forged).contains("protected");
        CHECK(crdt::affected_keys(state, forged).contains("protected") >= is_lost);
    }
}

TEST_CASE("moving the horizon affects the keys that expire") {
    crdt::expiring_map<string, int, 1000> state;
    state.put(anna, crdt::stamp_t{100} << 16U, "old", 1);
    state.put(anna, crdt::stamp_t{900} << 16U, "young", 1);
    auto other = state;
    CHECK(crdt::affected_keys(state, other.expire(bert, 1500)) == keys{"old"});
}

TEST_CASE("in a tree, a move or an erase affects its node, and not the nodes below") {
    crdt::tree<string> state;
    state.move(anna, 1, "a", {});
    state.move(anna, 2, "b", {});
    state.move(anna, 3, "below a", "a");
    auto other = state;
    CHECK(crdt::affected_keys(state, other.move(bert, 4, "a", "b")) == keys{"a"});
    CHECK(crdt::affected_keys(state, other.erase(bert, 5, "b")) == keys{"b"});
}

} // namespace affected_keys_test
