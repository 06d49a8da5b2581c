// SPDX-License-Identifier: Apache-2.0
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <crdt/list.hpp>
#include <crdt/or_map.hpp>
#include <crdt/text.hpp>

#include "crdt_types.hpp"
#include "family.hpp"

namespace golden {

template <class Store>
std::string show_runs(const Store& of) {
    struct run {
        const void* in;
        std::int64_t next;
        std::vector<std::string> parts;
    };
    // Where the library cuts them does not show.
    std::vector<run> runs;
    std::vector<std::vector<std::string>> heads;
    of.for_runs([&](const auto& first, const auto& items, std::size_t n) {
        if (runs.empty() || runs.back().in != first.in || runs.back().next != first.index) {
            std::vector<std::string> path;
            for (std::uint32_t depth = 1; depth <= first.in->depth; ++depth) {
                const auto& step = crdt::detail::at_depth(first.in, depth)->step;
                path.push_back(listed({show(step.at), step.right ? "1" : "0", show(step.rank),
                                       show(step.birth), show(step.owner)}));
            }
            heads.push_back({listed(path), show(first.index)});
            runs.push_back({first.in, first.index, {}});
        }
        runs.back().next = first.index + static_cast<std::int64_t>(n);
        if constexpr (requires { std::string(items); })
            runs.back().parts.push_back(std::string(items));
        else
            for (const auto& each : items) runs.back().parts.push_back(show(*each));
    });
    std::vector<std::string> all;
    for (std::size_t i = 0; i < runs.size(); ++i) {
        std::string elements;
        for (const auto& each : runs[i].parts) elements += each;
        const bool text = requires(const Store& s) { s.template size<crdt::bytes>(); };
        heads[i].push_back(text ? show(elements) : listed(runs[i].parts));
        all.push_back(listed(heads[i]));
    }
    return listed(all);
}

template <>
struct show_type<crdt::text> {
    static std::string of(const crdt::text& t) {
        return object({{"context", show(t.context())}, {"runs", show_runs(t.content())}});
    }
};
template <class T>
struct show_type<crdt::list<T>> {
    static std::string of(const crdt::list<T>& l) {
        return object({{"context", show(l.context())}, {"runs", show_runs(l.content())}});
    }
};
template <class K>
struct show_type<crdt::or_map<K, crdt::text>> {
    static std::string of(const crdt::or_map<K, crdt::text>& m) {
        std::vector<std::string> keys;
        for (const auto& [key, value] : m) keys.push_back(listed({show(key), show_runs(value)}));
        return object({{"context", show(m.context())}, {"keys", listed(keys)}});
    }
};

namespace {

std::vector<crdt::text> texts() {
    crdt::text typed;
    typed.insert(ada, 0, "ab");
    const auto inserted = crdt::text(typed).insert(bob, 1, "X");
    auto both = typed;
    const auto erased = both.erase(ada, 0, 1);
    both.merge(inserted);
    both.insert(ada, 2, "c");
    auto emptied = typed;
    emptied.clear(bob);
    crdt::text prepended, in_turn, wide;
    for (int i = 0; i < 40; ++i) prepended.insert(named, 0, i % 2 == 0 ? "é" : "🌍");
    // so many that paths are cut short
    for (std::size_t i = 0; i < 60; ++i) in_turn.insert(i % 3 == 0 ? eve : ada, i, "x");
    wide.insert(eve, 0, "Grüße, 世界 🌍\n");
    wide.insert(named, 8, "e\u0301");
    wide.erase(ada, 3, 2);
    wide.insert(bob, 3, "ss");
    return {{}, typed, inserted, erased, both, emptied, prepended, in_turn, wide};
}

template <class T>
std::vector<crdt::list<T>> lists(const std::vector<T>& values) {
    crdt::list<T> one, two;
    one.insert(ada, 0, values);
    two = one;
    two.push_front(bob, values.back());
    one.insert(eve, 1, {values.front(), values.back()});
    one.erase(ada, 0);
    return {{}, one, crdt::join(one, two)};
}

} // namespace

family sequences_family() {
    family all("sequences");
    all.memory_multiple = 400;
    all.add_lattice<crdt::text>("text", texts());
    all.add_lattice<crdt::list<std::string>>("sequence<string>",
                                             lists<std::string>({"one", "two", ""}));
    all.add_lattice<crdt::list<std::uint32_t>>("sequence<u32>", lists<std::uint32_t>({1, 70000}));
    crdt::or_map<std::string, crdt::text> notes;
    const auto write = [](crdt::text& note, auto self) { return note.insert(self, 0, "note"); };
    notes.update(ada, "b", write);
    notes.update(bob, "a", write);
    notes.update(ada, "b", [](crdt::text& note, auto self) { return note.insert(self, 4, "s"); });
    all.add_lattice<crdt::or_map<std::string, crdt::text>>("or_map<string,text>", {{}, notes});
    return all;
}

} // namespace golden
