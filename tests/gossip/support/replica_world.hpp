// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_store.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <gossip/detail/durable/recovery.hpp>
#include <gossip/detail/shared/stored_replica.hpp>
#include <gossip/replica.hpp>
#include <testing/network.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace gossip_test {

// The rules of a replica, which a test can drop.
struct droppable_rules {
    static inline bool tells_what_is_stored = true;
    static inline bool asks_first = true;
    static inline bool heeds_news = true;
    static inline std::uint64_t least_log = 300;
};

// An application's own lattice: what each replica said n-th. Of two payloads the greater one wins.
struct sayings {
    static inline bool greater_wins = true;

    std::map<std::pair<joinery::crdt::replica_id, std::uint64_t>, std::uint32_t> all;

    sayings say(joinery::crdt::replica_id me, std::uint32_t what) {
        std::uint64_t n = 1;
        while (all.contains({me, n})) ++n;
        sayings delta;
        delta.all[{me, n}] = what;
        merge(delta);
        return delta;
    }
    bool merge(const sayings& other) {
        bool grew = false;
        for (const auto& [place, what] : other.all) {
            const auto [at, fresh] = all.emplace(place, what);
            grew = grew || fresh;
            if (!greater_wins || at->second >= what) continue;
            at->second = what;
            grew = true;
        }
        return grew;
    }
    void write(joinery::wire::writer& w) const { joinery::wire::put(w, all); }
    void read(joinery::wire::reader& r) { joinery::wire::get(r, all); }
    bool operator==(const sayings&) const = default;
};

// What disks do in a run.
enum class disk_trouble {
    seen, // all that a replica notices at its start: copies, files missing; and crashes, full disks
    hidden, // also a disk set back whole, while the others have all and stay
    sudden, // no damage, but disks set back at any time, whoever is down or cut off
    any     // all of that, and copies that look like the files themselves
};

// Three replicas and their disks under random crashes and faults, and what must hold at the end.
// Event e adds the element e and 2^e to the counter, so that the sum tells which events it has, and
// whether one counts twice.
class replica_world {
public:
    struct state {
        BOOST_HANA_DEFINE_STRUCT(state, (joinery::crdt::or_set<std::uint32_t>, added),
                                 (joinery::crdt::g_counter, bits), (sayings, said));
        static constexpr std::string_view schema_name = "world";
        bool operator==(const state&) const = default;
    };
    using replica = joinery::gossip::replica<state, droppable_rules>;

    // Without it, members start from an identity that has neither entropy nor the time.
    // Such a run cannot be repeated.
    static inline bool repeats = true;

    replica_world(std::uint64_t seed, disk_trouble trouble, bool births = true,
                  bool invents_logs = false)
        : chance_(seed), trouble_(trouble), net_(seed, usual(seed)) {
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            nodes_[i].disk.has_births = births && trouble != disk_trouble::any;
            nodes_[i].disk.invents_logs = invents_logs;
            net_.add(name_of(i), start(i));
        }
    }

    // Why the rules are broken; empty if they are not.
    std::string run() {
        for (std::uint64_t left = 20 + chance_.below(40); left > 0 && wrong_.empty(); --left) act();
        settle();
        return wrong_;
    }

    // The same with disks that only crash and fill up, and a writer that waits for `level`. Then
    // all are killed at once and one disk is lost: what was acknowledged must be there.
    std::string run_to_blackout(joinery::gossip::by level) {
        level_ = level;
        for (std::uint64_t left = 20 + chance_.below(60); left > 0 && wrong_.empty(); --left) act();
        for (std::size_t i = 0; i < nodes_.size(); ++i)
            if (net_.running(i)) stop(i);
        const auto lost = static_cast<std::size_t>(chance_.below(nodes_.size()));
        nodes_[lost].disk.disk.clear();
        changed(lost);
        nodes_[(lost + 1) % nodes_.size()].owed.merge(confirmed_);
        settle();
        return wrong_;
    }

    std::map<std::string, std::uint64_t> counts; // what has happened
    std::uint64_t trace() const { return net_.trace(); }

private:
    using ms = std::chrono::milliseconds;
    static constexpr std::uint32_t most_events = 62;

    struct node {
        simulated_store disk;
        simulated_store::files backup;
        std::vector<std::pair<joinery::gossip::ticket, std::uint32_t>> waiting;
        std::vector<std::pair<joinery::gossip::ticket, std::uint32_t>> unconfirmed; // at level_
        std::set<std::uint32_t> owed;               // acknowledged, and on the disk
        bool faulty = false;                        // its disk is not what it left there
        bool damaged = false;                       // and it can see that when it starts
        std::set<joinery::crdt::replica_id> barred; // that this run must not write under
    };

    static joinery::testing::faults usual(std::uint64_t seed) {
        joinery::testing::faults some;
        some.loss = seed % 3 == 0 ? 100 : 0;
        some.duplication = 20;
        return some;
    }
    static std::string name_of(std::size_t i) { return std::string(1, static_cast<char>('a' + i)); }

    void fail(const std::string& why) {
        if (wrong_.empty()) wrong_ = why;
    }

    replica start(std::size_t i) {
        joinery::gossip::identity who;
        who.name = who.address = name_of(i);
        for (std::size_t other = 0; other < nodes_.size(); ++other)
            if (other != i) who.seeds.push_back(name_of(other));
        who.expect = nodes_.size();
        if (repeats) {
            for (auto& each : who.entropy) each = static_cast<std::byte>(chance_.next());
            who.started_ms = 1'700'000'000'000 + now_ms();
        }
        who.stored = nodes_[i].disk.records();
        auto settings = joinery::gossip::config_of(who);
        settings.interval = ms(20);
        ++counts["starts"];
        replica made(who, settings);
        nodes_[i].barred.clear();
        if (std::exchange(nodes_[i].damaged, false) && trouble_ != disk_trouble::any)
            nodes_[i].barred = ids_;
        check_id(i, made);
        return made;
    }
    void check_id(std::size_t i, const replica& of) {
        if (nodes_[i].barred.contains(of.self()))
            fail("it keeps its id, and cannot know its newest state");
        ids_.insert(of.self());
    }
    std::uint64_t now_ms() const {
        return static_cast<std::uint64_t>(net_.now().time_since_epoch() / ms(1));
    }

    // The disks work while the network runs, some slower than others.
    void pass(ms length, bool thorough = false) {
        for (ms passed{0}; passed < length; passed += ms(10)) {
            net_.run_for(ms(10));
            for (std::size_t i = 0; i < nodes_.size(); ++i)
                if (net_.running(i) && (thorough || chance_.chance(1, 2))) sync(i, thorough);
        }
    }
    void sync(std::size_t i, bool all = true) {
        node& at = nodes_[i];
        at.disk.clock_ns = now_ms() * 1'000'000;
        replica& of = net_.engine(i);
        check_id(i, of);
        at.disk.sync(of, chance_, all ? 1000 : chance_.below(3));
        std::erase_if(at.waiting, [&](const auto& each) {
            if (!of.acknowledged(each.first, joinery::gossip::by::here)) return false;
            at.owed.insert(each.second);
            return true;
        });
        std::erase_if(at.unconfirmed, [&](const auto& each) {
            if (!of.acknowledged(each.first, *level_)) return false;
            confirmed_.insert(each.second);
            ++counts["confirmed"];
            if (disks_with(each.second) < 2) fail("confirmed, and not on most disks");
            return true;
        });
        while (auto event = of.poll_event()) {
            using kind = joinery::gossip::event_kind;
            if (event->kind == kind::new_incarnation) {
                ++counts["new incarnations"];
                if (!at.faulty) fail("a new incarnation without a cause: " + event->names.at(0));
            }
            if (event->kind == kind::conflict) {
                ++counts["conflicts"];
                if (trouble_ != disk_trouble::any) fail("a dot has two payloads");
            }
            if (event->kind == kind::writes_in_doubt && trouble_ != disk_trouble::any)
                fail("writes are in doubt");
            if (event->kind == kind::store_full) ++counts["full disks"];
        }
    }

    void write(std::size_t i) {
        if (events_ == most_events) return;
        const std::uint32_t e = events_++;
        const auto made = net_.engine(i).update([&](auto& change) {
            change(&state::added, [&](auto& added, auto me) { return added.add(me, e); });
            change(&state::bits,
                   [&](auto& bits, auto me) { return bits.increment(me, std::uint64_t{1} << e); });
            change(&state::said, [&](auto& said, auto me) { return said.say(me, e); });
        });
        nodes_[i].waiting.emplace_back(made, e);
        if (level_) nodes_[i].unconfirmed.emplace_back(made, e);
    }
    void remove(std::size_t i) {
        const auto all = net_.engine(i).state().added.elements();
        if (all.empty()) return;
        const std::uint32_t e = all[chance_.below(all.size())];
        removed_.insert(e);
        net_.engine(i).update(&state::added,
                              [&](auto& added, auto me) { return added.remove(me, e); });
    }

    void stop(std::size_t i) {
        net_.stop(i);
        nodes_[i].disk.crash(chance_);
        nodes_[i].waiting.clear();
        nodes_[i].unconfirmed.clear();
        ++counts["crashes"];
    }
    void restart(std::size_t i) { net_.restart(i, start(i)); }

    // Its disk has changed behind its back. Another disk that has what it lost owes that instead.
    void changed(std::size_t i) {
        nodes_[i].faulty = true;
        std::vector<state> stored;
        for (std::size_t each = 0; each < nodes_.size(); ++each)
            stored.push_back(read_disk(each).content.state);
        for (const std::uint32_t e : std::exchange(nodes_[i].owed, {}))
            for (std::size_t step = 0; step < nodes_.size(); ++step) {
                const std::size_t holder = (i + step) % nodes_.size();
                if (!has(stored[holder], e) || !stored[holder].added.contains(e)) continue;
                nodes_[holder].owed.insert(e);
                if (holder != i) ++counts["writes left on a peer's disk"];
                break;
            }
    }
    joinery::gossip::detail::recovery<state> read_disk(std::size_t i) const {
        return {name_of(i), nodes_[i].disk.records(), {}};
    }
    std::size_t disks_with(std::uint32_t e) const {
        std::size_t count = 0;
        for (std::size_t i = 0; i < nodes_.size(); ++i)
            count += has(read_disk(i).content.state, e) ? 1U : 0U;
        return count;
    }
    static bool has(const state& of, std::uint32_t e) {
        return (static_cast<std::uint64_t>(of.bits.value()) >> e & 1U) != 0;
    }

    void act() {
        const auto i = static_cast<std::size_t>(chance_.below(nodes_.size()));
        node& at = nodes_[i];
        const auto what = chance_.below(100);
        if (!net_.running(i)) {
            if (what < 25 && !level_ && trouble_ != disk_trouble::sudden) damage(i);
            if (what > 15) restart(i);
        } else if (what < 40) {
            for (auto n = 1 + chance_.below(3); n > 0; --n) write(i);
        } else if (what < 45) {
            remove(i);
        } else if (what < 52) {
            sync(i);
        } else if (what < 64) {
            stop(i);
        } else if (what < 70) {
            at.backup = at.disk.disk;
        } else if (what < 74) {
            at.disk.full = !at.disk.full;
        } else if (what < 79) {
            net_.partition({{i}});
        } else if (what < 85) {
            net_.heal();
        } else if (what < 90 && trouble_ != disk_trouble::seen) {
            set_back(i);
        } else if (what >= 90 && trouble_ == disk_trouble::sudden) {
            set_back_past_a_peer(i);
        } else if (what >= 94 && !level_) {
            restore_elsewhere(i);
        }
        pass(ms(chance_.below(8) * 20));
    }

    void damage(std::size_t i) {
        node& at = nodes_[i];
        at.disk.clock_ns = now_ms() * 1'000'000;
        const auto what = chance_.below(5);
        if (what == 0) {
            at.disk.disk.clear();
        } else if (what == 1) {
            if (!at.disk.lose(chance_.chance(1, 3) ? "replica" : "replica-log-")) return;
        } else if (what == 2 && !at.backup.empty()) {
            at.disk.restore(at.backup);
        } else if (const auto other = (i + 1) % nodes_.size(); what == 3 && !net_.running(other)) {
            at.disk.restore(nodes_[other].disk.disk);
        } else {
            return;
        }
        ++counts["damaged disks"];
        at.damaged = true;
        changed(i);
    }

    // Another member starts from a backup of this live one, or from a copy of its files.
    void restore_elsewhere(std::size_t i) {
        if (chance_.chance(1, 2)) restart_cut_off(i);
        if (chance_.chance(2, 3)) sync(i);
        auto records = nodes_[i].disk.records();
        if (chance_.chance(1, 2))
            records = joinery::gossip::stored_replica<state>(records).backup();
        const auto other = static_cast<std::size_t>(i + 1 + chance_.below(2)) % nodes_.size();
        if (net_.running(other)) stop(other);
        nodes_[other].disk.clock_ns = now_ms() * 1'000'000;
        nodes_[other].disk.restore(records);
        nodes_[other].damaged = true;
        changed(other);
        restart(other);
        ++counts["live backups"];
    }

    // The whole disk is as it was some time ago, births included.
    void set_back(std::size_t i) {
        node& at = nodes_[i];
        if (at.backup.empty()) return;
        const bool fair = trouble_ == disk_trouble::hidden;
        if (fair && !agree()) return;
        if (net_.running(i)) stop(i);
        at.disk.disk = at.backup;
        at.faulty = true;
        if (!fair) changed(i);
        restart(i);
        if (fair) bar_outdated_id(i);
        ++counts["disks set back"];
        for (auto n = chance_.below(4); n > 0; --n) write(i);
        if (chance_.chance(1, 2)) sync(i);
        while (chance_.chance(1, 2)) restart_cut_off(i);
        if (fair && !agree()) fail("a replica may never tell again");
    }
    // Precondition: the next member has all.
    void bar_outdated_id(std::size_t i) {
        const auto own = read_disk(i), other = read_disk((i + 1) % nodes_.size());
        if (other.content.number_of(own.id) > own.content.number_of(own.id))
            nodes_[i].barred.insert(own.id);
    }
    // The only peer that has the lost writes is down, while the other one answers.
    void set_back_past_a_peer(std::size_t i) {
        const std::size_t holder = (i + 1) % nodes_.size(), other = (i + 2) % nodes_.size();
        if (nodes_[i].disk.disk.empty()) return;
        nodes_[i].backup = nodes_[i].disk.disk;
        if (!net_.running(holder)) restart(holder);
        net_.heal();
        net_.partition({{other}});
        write(i);
        pass(ms(400), true);
        stop(holder);
        stop(i);
        net_.heal();
        if (!net_.running(other)) restart(other);
        set_back(i);
        pass(ms(400), true);
        write(i);
    }
    void restart_cut_off(std::size_t i) {
        net_.partition({{i}});
        pass(ms(chance_.below(8) * 20));
        for (auto n = chance_.below(3); n > 0; --n) write(i);
        sync(i, false);
        stop(i);
        restart(i);
        ++counts["restarts before an answer"];
        for (auto n = chance_.below(3); n > 0; --n) write(i);
    }

    // Until all have all.
    bool agree() {
        net_.heal();
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            nodes_[i].disk.full = false;
            if (!net_.running(i)) restart(i);
        }
        for (int n = 0; n < 200; ++n) {
            pass(ms(100), true);
            if (n < 3 || !in_sync()) continue;
            for (node& each : nodes_) each.faulty = false; // whatever it was, it is mended
            return true;
        }
        return false;
    }
    bool in_sync() {
        for (std::size_t i = 0; i < nodes_.size(); ++i)
            if (!nodes_[i].waiting.empty() || net_.engine(i).root() != net_.engine(0).root() ||
                net_.engine(i).context_digest() != net_.engine(0).context_digest())
                return false;
        return true;
    }

    void settle() {
        if (!wrong_.empty()) return;
        if (!agree()) return fail("the replicas never end equal");
        const state& end = net_.engine(0).state();
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            if (!(net_.engine(i).state() == end)) return fail("equal digests, other states");
            if (trouble_ == disk_trouble::any) continue;
            for (const std::uint32_t e : nodes_[i].owed) {
                if (!has(end, e)) fail("event " + std::to_string(e) + " is lost or counts twice");
                if (!removed_.contains(e) && !end.added.contains(e))
                    fail("element " + std::to_string(e) + " is lost");
            }
        }
        if (trouble_ != disk_trouble::any && end.bits.value() >> events_ != 0)
            fail("an event counts twice");
    }

    joinery::gossip::random chance_;
    disk_trouble trouble_;
    std::vector<node> nodes_ = std::vector<node>(3);
    std::set<joinery::crdt::replica_id> ids_;
    joinery::testing::network<replica> net_;
    std::uint32_t events_ = 0;
    std::set<std::uint32_t> removed_;
    std::optional<joinery::gossip::by> level_;
    std::set<std::uint32_t> confirmed_;
    std::string wrong_;
};

} // namespace gossip_test
