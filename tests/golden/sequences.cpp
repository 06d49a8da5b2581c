// SPDX-License-Identifier: Apache-2.0
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <crdt/list.hpp>
#include <crdt/or_map.hpp>
#include <crdt/rich_text.hpp>
#include <crdt/text.hpp>
#include <crdt/undo_history.hpp>

#include "crdt_types.hpp"
#include "family.hpp"

namespace golden {

inline std::string show_bracket(const crdt::detail::bracket& end) {
    if (!end.opens()) return "null";
    return object({{"name", show(end.style->name)},
                   {"value", end.style->value ? show(*end.style->value) : "null"},
                   {"grows", show(end.style->grows)},
                   {"turn", show(end.turn)}});
}

inline void show_rich_items(const crdt::detail::rich_items::piece& items,
                            std::vector<std::string>& parts) {
    const auto show_letters = [&](std::string_view letters) {
        while (!letters.empty()) {
            const std::size_t length = wire::character_length(letters);
            parts.push_back(json_text(letters.substr(0, length)));
            letters.remove_prefix(length);
        }
    };
    items.for_parts(show_letters, [&](const auto& end) { parts.push_back(show_bracket(end)); });
}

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
        else if constexpr (requires { items.has_brackets(); })
            show_rich_items(items, runs.back().parts);
        else
            for (const auto& each : items) runs.back().parts.push_back(show(*each));
    });
    std::vector<std::string> all;
    for (std::size_t i = 0; i < runs.size(); ++i) {
        std::string elements;
        for (const auto& each : runs[i].parts) elements += each;
        const bool text = std::same_as<typename Store::items, crdt::detail::characters>;
        heads[i].push_back(text ? show(elements) : listed(runs[i].parts));
        all.push_back(listed(heads[i]));
    }
    return listed(all);
}

struct show_text {
    static std::string of(const auto& t) {
        return object({{"context", show(t.context())}, {"runs", show_runs(t.content())}});
    }
};
template <>
struct show_type<crdt::text> : show_text {};
template <>
struct show_type<crdt::rich_text> : show_text {};
template <class T>
struct show_type<crdt::list<T>> {
    static std::string of(const crdt::list<T>& l) {
        return object({{"context", show(l.context())}, {"runs", show_runs(l.content())}});
    }
};
struct show_map_of_texts {
    static std::string of(const auto& m) {
        std::vector<std::string> keys;
        for (const auto& [key, value] : m) keys.push_back(listed({show(key), show_runs(value)}));
        return object({{"context", show(m.context())}, {"keys", listed(keys)}});
    }
};
template <class K>
struct show_type<crdt::or_map<K, crdt::text>> : show_map_of_texts {};
template <class K>
struct show_type<crdt::or_map<K, crdt::rich_text>> : show_map_of_texts {};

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

std::vector<crdt::rich_text> rich_texts() {
    using crdt::rich_text;
    constexpr auto stays = crdt::mark_end::stays;
    rich_text plain;
    plain.insert(ada, 0, "a fox");
    rich_text bold = plain;
    const rich_text delta = bold.mark(ada, 2, 3, "bold");
    const auto changed = [&](auto edit) {
        rich_text text = bold;
        edit(text);
        return text;
    };

    const rich_text two_owners = changed([&](rich_text& text) {
        text.insert(eve, 1, "é🌍");
        text.mark(eve, 0, 2, "link", "x.org", stays);
        text.mark(ada, 0, 1, "bold");
        text.unmark(bob, 5, 1, "bold");
        text.unmark(bob, 0, 1, "link");
    });
    const rich_text letter_erased = changed([&](rich_text& text) {
        text.mark(bob, 2, 2, "link", "é", stays);
        text.erase(bob, 3, 1);
        text.erase(bob, 1, 1);
        text.insert(bob, 1, "-");
        text.mark(ada, 1, 3, "bold");
        text.erase(bob, 1, 1);
    });
    const rich_text restored = changed([&](rich_text& text) {
        crdt::undo_history<rich_text> history;
        history.record([](rich_text& t, auto id) { return t.erase(id, 1, 4); })(text, bob);
        history.undo()(text, bob);
    });
    // Styles of 128 bytes get a number, and longer ones do not.
    const rich_text long_values = changed([&](rich_text& text) {
        for (const std::size_t at : {0U, 1U, 2U, 3U})
            text.mark(ada, at, 1, "link", std::string(124 + at % 2, 'x'), stays);
    });
    const rich_text clock = changed([&](rich_text& text) { text.unmark(bob, 0, 5, "bold"); });
    return {{}, plain, bold, delta, two_owners, letter_erased, restored, long_values, clock};
}

crdt::or_map<std::string, crdt::rich_text> rich_notes() {
    crdt::or_map<std::string, crdt::rich_text> notes;
    for (const char* key : {"b", "a"}) {
        notes.update(bob, key, [](auto& note, auto self) { return note.insert(self, 0, "note"); });
        notes.update(key[0] == 'a' ? ada : bob, key,
                     [](auto& note, auto self) { return note.mark(self, 0, 2, "bold"); });
    }
    return notes;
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
    all.add_lattice<crdt::rich_text>("rich_text", rich_texts());
    all.add_lattice<decltype(rich_notes())>("or_map<string,rich_text>", {{}, rich_notes()});
    return all;
}

} // namespace golden
