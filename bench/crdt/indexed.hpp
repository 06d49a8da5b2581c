// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../anchors.hpp"
#include "../rows.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>

#include <cstdint>
#include <string>

// A change of a large state in an engine, whose index has to follow it.
namespace joinery::bench::indexed {

inline void removes(rows& table, const std::string& name) {
    using set = crdt::or_set<std::uint64_t>;
    constexpr std::uint64_t entries = 600'000, at_once = 2000;
    gossip::config settings{.incarnation = 1};
    settings.name = "alone";
    gossip::engine<set> engine(settings, 1);
    set all;
    for (std::uint64_t each = 0; each < entries; ++each) all.add(engine.self(), each);
    engine.merge_local(all);
    std::uint64_t gone = 0;
    group g;
    auto& anchor = find_anchor(g);
    auto& remove = g.once("remove", at_once, [&] {
        while (engine.poll_event()) {}
        const auto start = thread_ns();
        for (std::uint64_t each = 0; each < at_once; ++each) {
            gone = (gone + 370'819) % entries;
            engine.update([&](set& from, auto self) { return from.remove(self, gone); });
            auto root = engine.root();
            benchmark::DoNotOptimize(root);
        }
        return thread_ns() - start;
    });
    g.run();
    table.scaled(name, remove, anchor, reference::find_in_million, {2000, 1000});
}

inline void run(rows& table) {
    const std::string name = "or_set remove in an engine of 600k entries, with its index";
    table.section({name}, [&](rows& all) { removes(all, name); });
}

} // namespace joinery::bench::indexed
