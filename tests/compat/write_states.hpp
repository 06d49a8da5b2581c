// SPDX-License-Identifier: Apache-2.0
#pragma once

// Stores one of every state of release 0.1. It compiles with every release, and each writes the
// same values, which stored_test.cpp has in plain text.

#include "types.hpp"

#include <stream/directory_store.hpp>

#include <filesystem>
#include <fstream>
#include <span>
#include <utility>
#include <vector>

namespace compat::states_writer {

using crdt::replica_id;

inline const replica_id ann = replica_id::of("ann", 1);
inline const replica_id bob = replica_id::of("bob", 1);

class folder {
public:
    explicit folder(std::filesystem::path where) : where_(std::move(where)) {
        std::filesystem::create_directories(where_);
    }

    void write(const char* name, std::span<const std::byte> bytes) const {
        std::ofstream file(where_ / name, std::ios::binary);
        for (const std::byte each : bytes) file.put(static_cast<char>(each));
        if (!file.flush()) throw std::runtime_error("cannot write " + (where_ / name).string());
    }
    template <class T>
    void save(const char* name, const T& value) const {
        write(name, wire::encode(value));
    }
    std::filesystem::path operator/(const char* name) const { return where_ / name; }

private:
    std::filesystem::path where_;
};

/// What ann and bob have together if each does something that the other does not know of.
template <class S, class Ann, class Bob>
S both(S before, Ann by_ann, Bob by_bob) {
    S other = before;
    by_ann(before);
    by_bob(other);
    crdt::merge(before, other);
    return before;
}

/// What somebody has who missed every fifth of n deltas.
template <class S, class F>
S with_gaps(unsigned n, F act) {
    S whole, heard;
    for (unsigned i = 0; i < n; ++i) {
        const S delta = act(whole, i);
        if (i % 5 != 4) crdt::merge(heard, delta);
    }
    return heard;
}

inline void counters(const folder& to) {
    to.save("g_counter", both(
                             crdt::g_counter(), [](auto& c) { c.increment(ann, 3); },
                             [](auto& c) { c.increment(bob, 4); }));
    to.save("pn_counter", both(
                              crdt::pn_counter(), [](auto& c) { c.increment(ann, 10); },
                              [](auto& c) { c.decrement(bob, 25); }));
    crdt::causal_counter hundred;
    hundred.increment(ann, 100);
    to.save("causal_counter",
            both(hundred, [](auto& c) { c.reset(ann); }, [](auto& c) { c.increment(bob, 7); }));
    crdt::bounded_counter stock;
    stock.increment(ann, 10);
    stock.increment(bob, 5);
    stock.decrement(ann, 4, stock);
    stock.transfer(ann, bob, 3, stock);
    to.save("bounded_counter", stock);
    crdt::hyperloglog<text> visitors;
    for (int i = 0; i < 1000; ++i) visitors.add(ann, "visitor " + std::to_string(i));
    to.save("hyperloglog", visitors);
    to.save("version_vector", with_gaps<crdt::version_vector>(12, [](auto& v, unsigned i) {
                return v.increment(i < 9 ? ann : bob);
            }));
    crdt::causal_context seen;
    for (const std::uint64_t n : {1U, 2U, 3U, 7U}) seen.add(crdt::dot{ann, n});
    to.save("causal_context", seen);
}

inline void registers(const folder& to) {
    crdt::max_register<std::int64_t> high;
    high.assign(ann, -3);
    to.save("max_register", high);
    crdt::min_register<text> first;
    first.assign(ann, "pear");
    first.assign(bob, "apple");
    to.save("min_register", first);
    crdt::lww_register<text> title;
    title.assign(ann, 7, "new");
    title.assign(bob, 5, "old");
    to.save("lww_register", title);
    const auto left = [](auto& r) { r.assign(ann, "left"); };
    const auto right = [](auto& r) { r.assign(bob, "right"); };
    to.save("mv_register", both(crdt::mv_register<text>(), left, right));
    to.save("voted_register",
            both(
                crdt::voted_register<text>(), [](auto& r) { r.assign(ann, 90, 1, "cat"); },
                [](auto& r) { r.assign(bob, 70, 2, "dog"); }));
    const auto enable = [](auto& f) { f.enable(ann); };
    const auto disable = [](auto& f) { f.disable(bob); };
    to.save("ew_flag", both(crdt::ew_flag(), enable, disable));
    to.save("dw_flag", both(crdt::dw_flag(), enable, disable));
}

inline void sets(const folder& to) {
    crdt::g_set<text> grown;
    for (const char* each : {"c", "a", "b"}) grown.add(ann, each);
    to.save("g_set", grown);
    crdt::two_p_set<text> once;
    once.add(ann, "here");
    once.add(ann, "gone");
    once.remove(bob, "gone");
    to.save("two_p_set", once);

    tags known;
    for (const char* each : {"kept", "removed", "added again"}) known.add(ann, each);
    const auto remove = [](auto& s) {
        s.remove(ann, "removed");
        s.remove(ann, "added again");
    };
    const auto add = [](auto& s) { s.add(bob, "added again"); };
    to.save("or_set", both(known, remove, add));
    crdt::rw_set<text> strict;
    for (const char* each : {"kept", "removed", "added again"}) strict.add(ann, each);
    to.save("rw_set", both(strict, remove, add));
    to.save("or_set_with_gaps",
            with_gaps<crdt::or_set<std::uint32_t>>(1000, [](auto& s, std::uint32_t i) {
                return i < 900 ? s.add(ann, i) : s.remove(ann, i - 900);
            }));
}

inline void maps(const folder& to) {
    word_counts words;
    for (const char* each : {"to", "be", "or", "not", "to", "be"})
        words.update(ann, each, [](auto& n, replica_id self) { return n.increment(self); });
    to.save("g_map", words);
    crdt::lww_map<text, text> phones;
    phones.put(ann, 1, "ann", "123");
    phones.put(ann, 2, "bob", "456");
    phones.put(bob, 3, "ann", "789");
    phones.erase(bob, 4, "bob");
    to.save("lww_map", phones);

    crdt::or_map<text, tags> folders;
    const auto put = [](auto& m, replica_id by, const char* key, const char* value) {
        m.update(by, key, [&](tags& in, replica_id self) { return in.add(self, value); });
    };
    put(folders, ann, "erased", "x");
    put(folders, ann, "updated", "before");
    to.save("or_map", both(
                          folders,
                          [](auto& m) {
                              m.erase(ann, "erased");
                              m.erase(ann, "updated");
                          },
                          [&](auto& m) { put(m, bob, "updated", "meanwhile"); }));

    crdt::event_log<text> log;
    for (const char* each : {"one", "two", "three", "four"}) log.append(ann, log.size() + 1, each);
    log.remove(bob, 9, "two");
    log.assign(bob, 10, "reader", "bob");
    log.truncate(ann, {{ann, 2}});
    to.save("event_log", log);
}

inline void fill(shop& all) {
    all.visits.increment(ann, 12);
    all.window.goods.add(ann, "tea");
    all.window.money.decrement(bob, 30);
    all.open.enable(bob);
    all.jobs.put(ann, 1, "nightly", {"sweep", {4, true}, 8});
}

inline void structs(const folder& to) {
    shop all;
    fill(all);
    to.save("shop", all);
    to.save("jobs", std::vector<job>{{}, {"inner default", {}}, {"zero", {0, false}, 0}});

    gossip::config settings;
    settings.name = settings.address = "ann";
    settings.incarnation = 1;
    gossip::engine<shop> engine(settings, 1);
    engine.merge_local(all);
    engine.update(&shop::visits, [](auto& n, replica_id self) { return n.increment(self, 30); });
    to.write("engine_snapshot", engine.snapshot());
}

inline void count(partition& of, std::initializer_list<const char*> words) {
    for (const char* word : words)
        of.process(of.next(), [&](word_counts& all, replica_id actor) {
            return all.update(actor, word, [](auto& n, replica_id id) { return n.increment(id); });
        });
}

stream::submission submission_of(const partition& part, std::uint64_t begin,
                                 stream::transfer& bytes) {
    const auto image = part.checkpoint_bytes();
    stream::submission said;
    said.epoch = 1;
    said.member = part.partition();
    said.root = bytes.add_local(image, said.epoch);
    said.bytes = image.size();
    said.offsets[said.member] = {begin, part.next()};
    said.records = part.next() - begin;
    said.watermark = -5;
    said.worker = "worker";
    return said;
}

inline void streams(const folder& to) {
    partition east("east"), west("west");
    count(east, {"to", "be", "or"});
    const partition before = east;
    count(east, {"not", "to", "be"});
    count(west, {"that", "is"});
    to.write("accumulator", before.checkpoint_bytes());
    to.write("accumulator_increment", east.increment_bytes(before));

    stream::checkpoint known;
    stream::plan plan;
    plan.generation = 1;
    plan.members = {"east", "west"};
    known.set_plan(plan);
    stream::transfer bytes;
    known.submit(submission_of(east, 0, bytes));
    known.submit(submission_of(west, 0, bytes));
    for (const auto& member : plan.members) known.acknowledge(1, known.plan_for(1)->id(), member);
    const stream::certificate proof = known.latest().value();
    to.save("plan", *known.plan_for(1));
    to.save("checkpoint", known);
    to.save("certificate", proof);
    stream::directory_store disk(to / "store");
    disk.save("lease", wire::encode(crdt::lease{6, true, 1234}));
    stream::archive(disk).keep(bytes, proof);
}

inline void aggregates(const folder& to) {
    stream::windowed<tags> windows;
    for (const std::int64_t window : {-60, 0, 60})
        windows.update(ann, window, [&](tags& in, replica_id self) {
            return in.add(self, "at " + std::to_string(window));
        });
    windows.emit(60, [](auto&&...) {});
    windows.expire(0);
    windows.update(bob, -60, [](tags& in, replica_id self) { return in.add(self, "late"); });
    to.save("windowed", windows);
    using shares = stream::partitioned<crdt::g_counter>;
    shares parts;
    parts.advance("east", crdt::g_counter().increment(shares::actor("east"), 5));
    parts.advance("west", crdt::g_counter().increment(shares::actor("west"), 6));
    to.save("partitioned", parts);
    stream::source_keyed<sum> sums;
    sums.update(ann, [](sum& own) { own.all -= 7; });
    sums.update(bob, [](sum& own) { own.all += 3; });
    to.save("source_keyed", sums);
    stream::frontier times;
    times.advance("east", 1, 700);
    times.advance("west", 1, 400);
    to.save("frontier", times);
    stream::offset_filter offsets;
    for (const std::uint64_t each : {0U, 1U, 2U, 6U}) offsets.admit("east", each);
    to.save("offset_filter", offsets);
    to.save("replica_id", ann);
    to.save("dot", crdt::dot{ann, 77});
}

inline void write(const std::filesystem::path& release) {
    const folder to(release);
    counters(to);
    registers(to);
    sets(to);
    maps(to);
    structs(to);
    streams(to);
    aggregates(to);
}

} // namespace compat::states_writer
