// SPDX-License-Identifier: Apache-2.0
// A late write may show under a removed key, but never once its own dot is cancelled.
// Has generated cases.
#include "../support/busy_cluster.hpp"
#include "../support/seeds.hpp"
#include "../support/shop_replica.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace cancelled_values_test {

using namespace gossip_test;
using namespace std::chrono_literals;

namespace {

using state = step_states::chosen_state;
using engine = gossip::engine<state>;
using values = std::vector<std::string>;
using step_states::register_map;

// The reader has "first". The writer overwrites it with "last" and removes the key, and the
// datagrams of both updates are delayed until a test delivers them.
class delayed_updates {
    using network = testing::network<engine>;
    static constexpr std::size_t writer = 0, reader = 1;

public:
    using datagrams = std::vector<network::captured>;

    datagrams overwrite, remove, unrelated;
    values watched; // what the reader's watch has reported

    delayed_updates() {
        for (const std::string name : {"writer", "reader"}) {
            gossip::config settings{.incarnation = 1};
            settings.name = settings.address = name;
            settings.seeds = {"writer"};
            settings.relay_bytes = 200;
            settings.push_bytes = 200;
            net_.add(name, engine(settings, net_.size() + 1));
        }
        net_.observe([](std::size_t, engine& member) {
            while (member.poll_event()) {}
        });
        watch_ = net_.engine(reader).watch(&state::values, [this](const auto& change) {
            if (change.key != "key") return;
            watched.push_back(change.after ? change.after->value().front() : "removed");
        });
        net_.run_for(5s);
        assign("key", "first");
        net_.run_for(5s);

        net_.cut(writer, reader);
        net_.capture(1000);
        overwrite = assign("key", "last");
        remove = update([](register_map& map, auto self) { return map.erase(self, "key"); });
        unrelated = assign("other", "");
        for (int each = 0; each < 10; ++each) assign("other", "evicts both from the relay buffer");
    }
    delayed_updates(const delayed_updates&) = delete;
    delayed_updates& operator=(const delayed_updates&) = delete;

    const register_map& read() const { return net_.engine(reader).state().values; }
    // Lets the two talk until the reader has lost the key, and no longer.
    void repair_key() {
        net_.heal();
        REQUIRE(net_.run_until([&] { return !read().contains("key"); }, 10s, 1ms));
        net_.cut(writer, reader);
        REQUIRE(net_.engine(reader).statistics().entries_repaired > 0);
    }
    // An early delta is overdue afterwards, so the next datagram makes the reader merge it.
    void deliver(const datagrams& delayed) {
        for (const auto& each : delayed)
            if (each.from == writer) net_.inject("writer", reader, each.bytes);
        net_.run_for(700ms);
    }
    bool converges() {
        net_.heal();
        return net_.run_until([&] { return read() == net_.engine(writer).state().values; }, 60s);
    }

private:
    datagrams update(const std::function<register_map(register_map&, crdt::replica_id)>& change) {
        const auto earlier = static_cast<std::ptrdiff_t>(net_.captures().size());
        net_.engine(writer).update([&](state& all, crdt::replica_id self) {
            state delta{};
            delta.values = change(all.values, self);
            return delta;
        });
        net_.run_for(10ms);
        return {net_.captures().begin() + earlier, net_.captures().end()};
    }
    datagrams assign(const std::string& key, const std::string& text) {
        return update([&](register_map& map, crdt::replica_id self) {
            return step_states::overwrite(map, self, key, text);
        });
    }

    network net_{1, {0, 0, 3ms, 3ms}};
    gossip::watch_handle watch_;
};

// Members that overwrite and remove a few keys without pause, and are cut off in turn. The oracle
// reads each state every 20 ms, since its own join of the reported deltas revives no dot.
template <class Member>
class schedule {
public:
    explicit schedule(std::uint64_t seed) : all_(plan, seed), random_(~seed) {
        for (std::size_t i = 0; i < members; ++i) all_.add();
        for (std::size_t i = 0; i < members; ++i)
            watches_.push_back(all_.net.engine(i).watch(
                &state::values, [this, i](const auto& change) { check_watch(i, change); }));
    }
    schedule(const schedule&) = delete;
    schedule& operator=(const schedule&) = delete;

    void run() {
        write_for(3s);
        for (int round = 0; round < 4; ++round) {
            all_.net.partition({{static_cast<std::size_t>(random_.below(members))}});
            write_for(1s);
            all_.net.heal();
            write_for(1500ms);
        }
        CHECK(watched_values_ > 100);
    }

private:
    static constexpr std::size_t members = 4;
    static constexpr busy_plan plan{
        .keys = 16, .writes_per_second = 10, .link_rate = 80'000, .relay_bytes = 4000, .loss = 150};

    void write_for(std::chrono::milliseconds length) {
        for (; length > 0ms; length -= 20ms) {
            const auto writer = static_cast<std::size_t>(random_.below(members));
            if (all_.machines[writer].is_ready) write(writer);
            all_.pass(20ms);
            for (std::size_t i = 0; i < members; ++i) look(i);
        }
    }
    void write(std::size_t i) {
        const std::uint64_t key = random_.below(plan.keys);
        if (random_.chance(1, 4))
            all_.erase(i, key);
        else
            all_.put(i, key);
    }
    void look(std::size_t i) {
        all_.look(i);
        if (all_.view(i).contains("/values")) earlier_[i] = all_.view(i).at("/values");
    }
    // A watch trails the state within one poll, so it is held to the previous look.
    void check_watch(std::size_t i, const gossip::key_change<register_map>& change) {
        if (!change.after) return;
        ++watched_values_;
        for (const auto& [dot, text] : change.after->payloads())
            if (earlier_[i].seen.contains(dot) && !earlier_[i].live.contains(dot))
                throw violation("a watch shows the cancelled dot " + crdt::to_string(dot));
    }

    busy_cluster<Member> all_;
    gossip::random random_;
    std::vector<field_dots> earlier_{members};
    std::vector<gossip::watch_handle> watches_;
    std::size_t watched_values_ = 0;
};

} // namespace

TEST_CASE("after repair has removed a key, a late overwrite shows until its remove arrives") {
    delayed_updates pair;
    pair.repair_key();
    CHECK(pair.read().context().size() == 2); // the dots of "first" and of the other key
    pair.deliver(pair.overwrite);
    CHECK(pair.read().contains("key"));
    SUBCASE("by gossip") { pair.deliver(pair.remove); }
    SUBCASE("by repair") { CHECK(pair.converges()); }
    CHECK(pair.watched == values{"first", "removed", "last", "removed"});
}

TEST_CASE("a remove that waits for its overwrite is merged after it, and a watch reports both") {
    delayed_updates pair;
    pair.repair_key();
    pair.deliver(pair.remove);
    CHECK(pair.read().context().size() == 2);
    pair.deliver(pair.overwrite);
    CHECK(!pair.read().contains("key"));
    CHECK(pair.watched == values{"first", "removed", "last", "removed"});
}

TEST_CASE("a late overwrite never shows once its remove is merged") {
    delayed_updates pair;
    pair.repair_key();
    pair.deliver(pair.remove);
    pair.deliver(pair.unrelated);
    pair.deliver(pair.overwrite);
    CHECK(!pair.read().contains("key"));
    CHECK(pair.converges());
    CHECK(pair.watched == values{"first", "removed"});
}

TEST_CASE_TEMPLATE("under steady writes, no state or watch shows a dot that it has seen cancelled",
                   Member, engine, gossip::replica<state, short_logs>) {
    for (const std::uint64_t seed : seed_range(6)) {
        INFO("JOINERY_SEED=" << seed);
        CHECK_NOTHROW(schedule<Member>(seed).run());
    }
}

} // namespace cancelled_values_test
