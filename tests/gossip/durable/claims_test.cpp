// SPDX-License-Identifier: Apache-2.0
#include "../support/open_line.hpp"
#include "../support/replica_store.hpp"

#include <crdt/event_log.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <gossip/engine.hpp>
#include <gossip/replica.hpp>
#include <stream/windowed.hpp>
#include <wire/codec.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace claims_test {

// A member claims numbers of others that these have not used, and times that are far ahead.
namespace {

namespace crdt = joinery::crdt;
namespace detail = joinery::gossip::detail;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
namespace wire = joinery::wire;
using namespace std::chrono_literals;
using gossip_test::open_line;

struct shared {
    BOOST_HANA_DEFINE_STRUCT(shared, (crdt::or_set<std::string>, tags), (crdt::g_counter, hits),
                             (crdt::event_log<std::string>, log),
                             (crdt::lww_map<std::string, std::string>, leaders),
                             (stream::windowed<crdt::g_counter, std::chrono::seconds>, windows));
    static constexpr std::string_view schema_name = "claimed";
    bool operator==(const shared&) const = default;
};

constexpr std::uint64_t wall_ms = 1'700'000'000'000;
constexpr std::int64_t window = 1'700'000'000 - 60;

std::string name_of(std::size_t node) { return std::string(1, static_cast<char>('a' + node)); }

gossip::config config_of(std::size_t node) {
    gossip::config made;
    made.name = made.address = name_of(node);
    made.incarnation = 1;
    made.seeds = {name_of(0), name_of(1)};
    return made;
}
gossip::identity identity_of(std::size_t node, const gossip_test::simulated_store& disk,
                             std::uint64_t start) {
    gossip::identity who;
    who.name = who.address = name_of(node);
    who.seeds = {name_of(0), name_of(1)};
    gossip::random bytes(start * 100 + node);
    for (auto& each : who.entropy) each = static_cast<std::byte>(bytes.next());
    who.started_ms = wall_ms + start;
    who.stored = disk.records();
    return who;
}

template <class T>
T read(const wire::writer& from) {
    T made;
    wire::reader r(from.bytes());
    wire::get(r, made);
    REQUIRE(r.ok());
    return made;
}
// All numbers of the ids, and nothing else.
shared claim_of(const std::set<crdt::replica_id>& ids) {
    shared made;
    wire::writer dots, slots;
    dots.varint(ids.size());
    slots.varint(ids.size());
    for (const crdt::replica_id each : ids) {
        each.write(dots);
        dots.varint(1);
        dots.varint(0);
        dots.varint(crdt::max_count - 1);
        each.write(slots);
    }
    for (std::size_t each = 0; each < ids.size(); ++each) slots.varint(crdt::max_count);
    dots.varint(0);
    made.tags = read<crdt::or_set<std::string>>(dots);
    dots.varint(0);
    dots.varint(0);
    made.log = read<crdt::event_log<std::string>>(dots);
    made.hits = read<crdt::g_counter>(slots);
    return made;
}
detail::item item_of(std::uint64_t number, const std::vector<std::byte>& bytes) {
    return {{{4242}, number}, bytes};
}

// Four nodes of one kind and a puppet that are members of each other.
template <class Node, class Make>
open_line<Node> members_of(Make make) {
    open_line<Node> on(1);
    for (std::size_t node = 0; node < 4; ++node) on.engines.emplace(name_of(node), make(node));
    on.puppets.emplace(name_of(4), config_of(4));
    REQUIRE(on.run_until(
        [&] {
            return std::all_of(on.engines.begin(), on.engines.end(),
                               [](const auto& each) { return each.second.live_count() == 4; });
        },
        60s));
    return on;
}

// Each writes to each field, and all have it soon.
template <class Node, class Pass>
void check_writes(open_line<Node>& on, const std::string& text, Pass pass) {
    for (auto& [name, node] : on.engines) {
        const std::string mine = text + name;
        node.update(&shared::tags, [&](auto& all, auto self) { return all.add(self, mine); });
        node.update(&shared::hits, [](auto& all, auto self) { return all.increment(self); });
        node.update(&shared::log,
                    [&](auto& all, auto self) { return all.append(self, wall_ms << 16U, mine); });
        node.update(&shared::leaders, [&](auto& all, auto self) {
            return all.put(self, wall_ms << 16U, mine, mine);
        });
        node.update(&shared::windows, [](auto& all, auto self) {
            return all.update(self, window, [](auto& sum, auto as) { return sum.increment(as); });
        });
    }
    pass();
    for (const auto& [at, node] : on.engines) {
        std::set<std::string> logged;
        node.state().log.for_each([&](const auto& each) { logged.insert(each.payload); });
        for (const auto& [name, other] : on.engines) {
            INFO(text << name << " at " << at);
            CHECK(node.state().tags.contains(text + name));
            CHECK(logged.contains(text + name));
            CHECK(node.state().leaders.find(text + name) != nullptr);
        }
        CHECK(node.state() == on.engines.begin()->second.state());
    }
}

template <class Node>
std::set<crdt::replica_id> writers(const open_line<Node>& on) {
    std::set<crdt::replica_id> all;
    for (const auto& [name, node] : on.engines) all.insert(node.self());
    return all;
}

} // namespace

TEST_CASE("who has all its numbers claimed by another member can still write") {
    auto on = members_of<gossip::engine<shared>>([](std::size_t node) {
        gossip::engine<shared> made(config_of(node), node);
        made.observe_wall(wall_ms);
        return made;
    });
    const auto pass = [&] { on.run_for(20s); };
    check_writes(on, "before ", pass);
    const auto sum = on.engines.at("a").state().hits.value();
    CHECK(sum == 4);
    const auto before = writers(on);
    const auto bytes = wire::encode_nested(claim_of(before));
    CHECK(bytes.size() < 300);
    on.puppets.at("e").say(detail::items_message{{item_of(1, bytes)}});
    on.run_for(5s);
    CHECK(on.engines.at("a").state().hits.value() > sum);
    check_writes(on, "after ", pass);
    for (const crdt::replica_id each : writers(on)) CHECK(!before.contains(each));
    check_writes(on, "later ", pass);
}

TEST_CASE("a replica that survives its disk can, too, and keeps its new id") {
    std::map<std::string, gossip_test::simulated_store> disks;
    gossip::random chance(1);
    using node = gossip::replica<shared>;
    auto on =
        members_of<node>([&](std::size_t i) { return node(identity_of(i, disks[name_of(i)], 1)); });
    const auto pass = [&] {
        for (int part = 0; part < 200; ++part) {
            for (auto& [name, each] : on.engines) disks[name].sync(each, chance);
            on.run_for(100ms);
        }
    };
    std::uint64_t claims = 0;
    const auto claim = [&](bool updates) { // how many there are, too
        detail::numbered<shared> claimed{claim_of(writers(on)), {}};
        for (const crdt::replica_id each : writers(on))
            if (updates) claimed.numbers.merge(crdt::version_vector::of(each, crdt::max_count));
        const auto bytes = wire::encode_nested(claimed);
        on.puppets.at("e").say(detail::items_message{{item_of(++claims, bytes)}});
        pass();
    };
    std::uint64_t starts = 1;
    const auto start_again = [&] {
        ++starts;
        for (std::size_t i = 0; i < 4; ++i)
            on.engines.at(name_of(i)) = node(identity_of(i, disks[name_of(i)], starts));
    };
    // The puppet never answers, so a restarted replica does not resume the id that it has stored.
    const auto stored_ids = [&] {
        std::set<crdt::replica_id> all;
        for (const auto& [name, each] : on.engines) all.insert(joinery_stored_id_of(each));
        return all;
    };
    check_writes(on, "before ", pass);
    for (const bool updates : {false, true}) {
        const auto before = writers(on);
        claim(updates);
        check_writes(on, "after claim " + std::to_string(claims) + " ", pass);
        const auto after = writers(on);
        for (const crdt::replica_id each : after) CHECK(!before.contains(each));
        const auto stored = stored_ids();
        if (starts == 1) CHECK(stored == after);
        start_again();
        pass();
        check_writes(on, "after start " + std::to_string(starts) + " ", pass);
        CHECK(stored_ids() == stored);
        // At once after a start, before anybody has said what is known of the old id.
        claim(updates);
        start_again();
        check_writes(on, "at start " + std::to_string(starts) + " ", pass);
        pass(); // the claim was stored and has cost an id; the next is told a minute after that
        pass();
    }
}

TEST_CASE(
    "however often others claim the numbers of an id, one new id a minute is told (rule N7)") {
    auto on = members_of<gossip::engine<shared>>(
        [](std::size_t node) { return gossip::engine<shared>(config_of(node), node); });
    constexpr int minutes = 10;
    std::set<crdt::replica_id> claimed;
    const auto add = [&](const std::string& text) {
        on.engines.at("a").update(&shared::tags,
                                  [&](auto& all, auto self) { return all.add(self, text); });
    };
    std::uint64_t items = 0;
    for (int second = 0; second < 60 * minutes; ++second) {
        add("text " + std::to_string(second));
        on.run_for(1s);
        // Whatever ids the others know of the one that writes.
        std::set<crdt::replica_id> known;
        for (const auto& each : on.engines.at("b").state().tags.context().intervals())
            known.insert(each.replica);
        if (known.empty() ||
            std::includes(claimed.begin(), claimed.end(), known.begin(), known.end()))
            continue;
        claimed.merge(known);
        const auto bytes = wire::encode_nested(claim_of(claimed));
        on.puppets.at("e").say(detail::items_message{{item_of(++items, bytes)}});
    }
    CHECK(claimed.size() >= minutes);
    CHECK(claimed.size() <= minutes + 2);
    add("the last");
    CHECK(on.run_until([&] { return on.engines.at("b").state().tags.contains("the last"); }, 90s));
}

TEST_CASE("times far ahead are refused until they are due, whatever brings them (rule N7)") {
    auto on = members_of<gossip::engine<shared>>([](std::size_t node) {
        gossip::engine<shared> made(config_of(node), node);
        made.observe_wall(wall_ms);
        return made;
    });
    check_writes(on, "before ", [&] { on.run_for(20s); });
    const auto& at = on.engines.at("a");
    const auto before = at.state();
    shared frozen, ended, emitted;
    frozen.leaders.put({7}, ~std::uint64_t{0}, "leader", "the liar");
    ended.windows.expire(std::numeric_limits<std::int64_t>::max());
    emitted.windows.emit(std::numeric_limits<std::int64_t>::max(), [](auto, const auto&) {});
    std::uint64_t items = 0;
    for (const shared& each : {frozen, ended, emitted}) {
        const auto bytes = wire::encode_nested(each);
        auto& liar = on.puppets.at("e");
        liar.say(detail::items_message{{item_of(++items, bytes)}});
        liar.say(detail::answer_message{bytes});
        liar.say(detail::context_message{0, at.root(), bytes});
        on.run_for(5s);
        CHECK(at.state() == before);
    }
    // In two minutes this one is due.
    shared soon;
    soon.leaders.put({7}, (wall_ms + 120'000) << 16U, "leader", "early");
    const auto bytes = wire::encode_nested(soon);
    on.engines.at("d").observe_wall(wall_ms + 120'000);
    on.puppets.at("e").say(detail::items_message{{item_of(++items, bytes)}});
    on.run_for(5s);
    CHECK(at.state() == before);
    REQUIRE(on.engines.at("d").state().leaders.find("leader") != nullptr);
    for (auto& [name, each] : on.engines) each.observe_wall(wall_ms + 100'000);
    CHECK(on.run_until([&] { return at.state().leaders.find("leader") != nullptr; }, 60s));
}

TEST_CASE("one entry far ahead does not keep the others of a repair away (rule N7)") {
    auto on = members_of<gossip::engine<shared>>([](std::size_t node) {
        gossip::engine<shared> made(config_of(node), node);
        made.observe_wall(wall_ms);
        return made;
    });
    on.run_for(20s);
    shared both;
    both.leaders.put({7}, wall_ms << 16U, "due", "ann");
    both.leaders.put({7}, ~std::uint64_t{0}, "never", "bob");
    on.puppets.at("e").say(detail::answer_message{wire::encode_nested(both)});
    on.run_for(5s);
    CHECK(on.engines.at("a").state().leaders.find("due") != nullptr);
    CHECK(on.engines.at("a").state().leaders.find("never") == nullptr);
}

} // namespace claims_test
