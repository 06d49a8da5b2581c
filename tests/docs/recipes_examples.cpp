// SPDX-License-Identifier: Apache-2.0
// The longer examples of docs/core/types.md and docs/core/maps.md.
#include <crdt.hpp>

#include <cstdint>
#include <doctest/doctest.h>
#include <functional>
#include <map>
#include <string>

namespace recipes_examples {

namespace crdt = joinery::crdt;

const auto a = crdt::replica_id::of("a", 1);
const auto b = crdt::replica_id::of("b", 1);

TEST_CASE("likes, a cart, a quota, settings, sessions and high scores") {
    crdt::hybrid_clock clock;
    const std::uint64_t now_ms = 1'800'000'000'000;

    crdt::pn_counter likes;
    likes.increment(a);

    crdt::or_set<std::string> cart;
    cart.add(a, "milk");

    crdt::bounded_counter quota; // b can spend what a has given it, without asking
    quota.increment(a, 100);
    quota.transfer(a, b, 40, quota);
    quota.decrement(b, 25, quota);

    crdt::lww_map<std::string, std::string> settings;
    settings.put(a, clock.tick(now_ms), "log", "debug");

    crdt::expiring_map<std::string, std::string, 30'000> sessions; // each write lasts 30 s
    sessions.put(a, clock.tick(now_ms), "token-1", "anna");
    sessions.expire(a, now_ms + 1000);
    const bool signed_in = sessions.contains("token-1");

    crdt::g_map<std::string, crdt::max_register<int>> scores; // top N: readers sort
    scores.update(a, "anna", [](auto& best, auto self) { return best.assign(self, 70); });
    scores.update(b, "bert", [](auto& best, auto self) { return best.assign(self, 90); });
    std::multimap<int, std::string, std::greater<>> top;
    for (const auto& [name, best] : scores.entries()) top.emplace(*best.value(), name);

    CHECK(signed_in);
    CHECK((quota.value() == 75));
    CHECK(top.begin()->second == "bert");
}

TEST_CASE("the writes of an expiring_map are copied to one with another lifetime") {
    crdt::expiring_map<std::string, std::string, 60'000> before;
    crdt::expiring_map<std::string, std::string, 3'600'000> after;
    const auto copy = [&](crdt::replica_id self) {
        decltype(after) delta;
        before.for_each_written([&](const std::string& key) {
            const crdt::stamp_t stamp = before.stamp(key);
            if (stamp <= after.stamp(key)) return;
            const std::string* value = before.find(key); // null if it was erased or has ended
            const std::uint64_t end_ms = before.expires_at(key);
            if (value == nullptr)
                delta.merge(after.erase(self, stamp, key));
            else if (end_ms <= (stamp >> 16U) + before.lifetime_ms) // put with an end of its own
                delta.merge(after.put(self, stamp, key, *value, end_ms));
            else
                delta.merge(after.put(self, stamp, key, *value));
        });
        return delta;
    };

    crdt::hybrid_clock clock;
    const std::uint64_t now_ms = 1'800'000'000'000;
    before.put(a, clock.tick(now_ms), "token-1", "anna");
    before.put(a, clock.tick(now_ms), "token-2", "bert", now_ms + 5000);
    before.put(a, clock.tick(now_ms), "token-3", "carl");
    copy(b);
    before.erase(a, clock.tick(now_ms), "token-3"); // by a member that is not upgraded yet
    copy(b);
    after.expire(b, now_ms + 120'000);
    CHECK(after.size() == 1);
    CHECK(after.contains("token-1"));
    CHECK((copy(b) == decltype(after)()));
}

} // namespace recipes_examples
