// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <crdt/causal_counter.hpp>
#include <crdt/dw_flag.hpp>
#include <crdt/ew_flag.hpp>
#include <crdt/list.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/row_map.hpp>
#include <crdt/rw_set.hpp>
#include <crdt/text.hpp>
#include <crdt/undo_history.hpp>
#include <wire.hpp>

#include "seeded_cases.hpp"

// A document with most causal types, what a user sees of it, and random edits.
namespace undo_page {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using namespace seeded_cases;
using crdt::replica_id;

using outline = crdt::ordered_tree<std::string>;
using outline_nodes = crdt::ordered_tree_nodes<std::string>;
using registers = crdt::or_map<int, crdt::mv_register<int>>;
using strings = crdt::or_map<std::string, crdt::mv_register<std::string>>;

/// A range in the title of its card, or in the note.
struct mark {
    BOOST_HANA_DEFINE_STRUCT(mark, (bool, is_in_note), (crdt::anchor, from), (crdt::anchor, to));
    auto operator<=>(const mark&) const = default;
};

struct card {
    BOOST_HANA_DEFINE_STRUCT(card, (crdt::text, title), (crdt::or_set<mark>, marks));
    bool operator==(const card&) const = default;
};

/// Nodes, cards and comments of one name belong together.
struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (outline, tree), (crdt::or_map<int, outline>, boards),
                             (crdt::text, note), (crdt::list<int>, items), (registers, keys),
                             (crdt::or_set<int>, tags), (crdt::rw_set<int>, members),
                             (crdt::causal_counter, votes), (crdt::ew_flag, is_starred),
                             (crdt::dw_flag, is_shared), (crdt::row_map<std::string, card>, cards),
                             (strings, comments), (crdt::lww_register<crdt::anchor>, bookmark));
    bool operator==(const page&) const = default;
};

using history = crdt::undo_history<page>;

/// A node of a page. The first is the key of its board, or main_tree.
using page_node = std::pair<int, std::string>;
inline constexpr int main_tree = -1;

/// Calls f(key, outline_nodes) for each tree of a page.
template <class F>
void for_each_tree(const page& of, F f) {
    f(main_tree, crdt::detail::causal_access::live(of.tree));
    for (const auto& [key, nodes] : of.boards) f(key, nodes);
}

inline std::set<page_node> shown_nodes(const page& of) {
    std::set<page_node> all;
    for_each_tree(of, [&](int key, const outline_nodes& nodes) {
        for (const auto& [node, parent] : nodes.value()) all.emplace(key, node);
    });
    return all;
}

/// The nodes that exist, but lie below one that does not.
inline std::set<page_node> hidden_nodes(const page& of) {
    std::set<page_node> all;
    for_each_tree(of, [&](int key, const outline_nodes& nodes) {
        nodes.for_each([&](const crdt::dot&, const auto& view) {
            if (view.below.payload->is_existence() && !nodes.contains(*view.key))
                all.emplace(key, *view.key);
        });
    });
    return all;
}

inline mark mark_of(const crdt::text& text, std::size_t at, std::size_t count, bool is_in_note) {
    return {is_in_note, text.anchor(at), text.anchor(at + count, crdt::after)};
}

/// All that a user sees, except for some nodes.
inline std::string drawn(const page& of, const std::set<page_node>& left_out = {}) {
    std::ostringstream out;
    const auto draw_numbers = [&](const std::vector<int>& numbers) {
        out << '[';
        for (const int each : numbers) out << each << ',';
        out << ']';
    };
    for_each_tree(of, [&](int key, const outline_nodes& nodes) {
        std::map<std::string, std::string> children;
        for (const auto& [node, parent] : nodes.value())
            if (!left_out.contains({key, node})) children[parent.value_or("")] += node;
        for (const auto& [parent, names] : children) {
            if (key != main_tree) out << key << ':';
            out << parent << '/' << names << ' ';
        }
    });
    out << '"' << of.note.value() << '"';
    draw_numbers(of.items.value());
    draw_numbers(of.tags.elements());
    draw_numbers(of.members.elements());
    for (const auto& [key, values] : of.keys) {
        out << " key " << key;
        draw_numbers(values.value());
    }
    for (const auto& [name, values] : of.comments)
        for (const std::string& value : values.value()) out << ' ' << name << '=' << value;
    of.cards.for_each([&](const std::string& key, const card& row) {
        out << " card " << key << '"' << row.title.value() << '"';
        for (const mark& each : row.marks) {
            const crdt::text& text = each.is_in_note ? of.note : row.title;
            out << ' ' << text.offset(each.from) << '-' << text.offset(each.to);
        }
    });
    out << " votes " << static_cast<std::int64_t>(of.votes.value());
    out << (of.is_starred.value() ? " starred" : "") << (of.is_shared.value() ? " shared" : "");
    return out.str();
}

inline page through_bytes(const page& sent) { return wire::decode<page>(wire::encode(sent)); }

/// Makes random edits. No letter, list element or register value is written twice.
class editor {
public:
    /// Most editors keep to a few fields, so that their edits meet.
    explicit editor(rng& random)
        : random_(random),
          node_count_(3 + random.below(6)),
          edits_(one_of<std::vector<edit>>(
              {{&editor::on_tree},
               {&editor::on_tree, &editor::on_boards},
               {&editor::on_tree, &editor::on_cards, &editor::on_comments},
               {&editor::on_note},
               {&editor::on_note, &editor::on_note, &editor::on_marks},
               {&editor::on_cards, &editor::on_cards, &editor::on_marks},
               {&editor::on_items, &editor::on_cards},
               {&editor::on_keys, &editor::on_small_types},
               {&editor::on_tree, &editor::on_tree, &editor::on_boards, &editor::on_note,
                &editor::on_items, &editor::on_cards, &editor::on_marks, &editor::on_keys,
                &editor::on_small_types}},
              random)) {}

    /// Nodes that it neither moves nor inserts.
    std::set<page_node> spared;

    /// One mutator call; returns its delta.
    page change(page& state, replica_id self) {
        page delta;
        (this->*one_of(edits_, random_))(state, self, delta);
        return delta;
    }

private:
    using edit = void (editor::*)(page&, replica_id, page&);

    void on_tree(page& state, replica_id self, page& delta) {
        delta.tree = change_tree(state.tree, self, main_tree);
    }
    void on_boards(page& state, replica_id self, page& delta) {
        const int key = small_number(2);
        const auto change = [&](outline& tree, replica_id) { return change_tree(tree, self, key); };
        delta.boards = random_.chance(1, 12) ? state.boards.erase(self, key)
                                             : state.boards.update(self, key, change);
    }
    void on_note(page& state, replica_id self, page& delta) {
        delta.note = change_text(state.note, self);
    }
    void on_items(page& state, replica_id self, page& delta) {
        const std::size_t at = index_below(state.items.size() + 1, random_);
        if (random_.chance(2, 5)) {
            const std::size_t count = index_below(state.items.size() - at + 1, random_);
            delta.items = state.items.erase(self, at, count);
            return;
        }
        std::vector<int> added(1 + index_below(3, random_));
        for (int& each : added) each = ++serial_;
        delta.items = state.items.insert(self, at, added);
    }
    void on_keys(page& state, replica_id self, page& delta) {
        const int key = small_number(2);
        const auto assign = [&](auto& value, replica_id) { return value.assign(self, ++serial_); };
        delta.keys = random_.chance(1, 4) ? state.keys.erase(self, key)
                                          : state.keys.update(self, key, assign);
    }
    void on_cards(page& state, replica_id self, page& delta) {
        const std::string key = name_below(2);
        const auto type = [&](crdt::text& title, replica_id) { return change_text(title, self); };
        delta.cards = random_.chance(1, 8) ? state.cards.erase(self, key)
                                           : state.cards.update(self, key, &card::title, type);
    }
    void on_marks(page& state, replica_id self, page& delta) {
        const std::string key = name_below(2);
        const card row = state.cards.find(key).value_or(card{});
        const crdt::text& text = row.title.empty() ? state.note : row.title;
        if (text.empty()) return;
        const std::size_t at = index_below(text.size(), random_);
        const std::size_t count = 1 + index_below(text.size() - at, random_);
        const auto change = [&](crdt::or_set<mark>& marks, replica_id) {
            if (!marks.empty() && random_.chance(1, 3))
                return marks.remove(self, one_of(marks.elements(), random_));
            return marks.add(self, mark_of(text, at, count, row.title.empty()));
        };
        delta.cards = state.cards.update(self, key, &card::marks, change);
    }
    void on_comments(page& state, replica_id self, page& delta) {
        delta.comments = state.comments.update(self, name_below(3), [&](auto& value, replica_id) {
            return value.assign(self, std::to_string(++serial_));
        });
    }
    void on_small_types(page& state, replica_id self, page& delta) {
        switch (random_.below(8)) {
            case 0: delta.tags = change_set(state.tags, self); break;
            case 1: delta.members = change_set(state.members, self); break;
            case 2: delta.is_starred = change_flag(state.is_starred, self); break;
            case 3: delta.is_shared = change_flag(state.is_shared, self); break;
            case 4: delta.votes = state.votes.increment(self, ++serial_); break;
            case 5: delta.votes = state.votes.decrement(self, ++serial_); break;
            case 6: delta.votes = state.votes.compact(self); break;
            default: delta.votes = state.votes.reset(self);
        }
    }

    outline change_tree(outline& tree, replica_id self, int key) {
        const std::string node = name_below(node_count_);
        if (random_.chance(1, 8)) return tree.erase(self, node);
        if (spared.contains({key, node})) return {};
        outline::parent_type parent;
        if (!tree.empty() && random_.chance(2, 3)) parent = one_of(tree.value(), random_).first;
        const auto gap = tree.gap(parent, index_below(tree.children(parent).size() + 1, random_));
        try {
            return tree.insert(self, node, gap);
        } catch (const crdt::invalid_parent&) {
            return {};
        }
    }
    crdt::text change_text(crdt::text& text, replica_id self) {
        const std::size_t at = index_below(text.size() + 1, random_);
        if (random_.chance(2, 5))
            return text.erase(self, at, index_below(text.size() - at + 1, random_));
        std::string word;
        for (auto count = 1 + random_.below(4); count != 0; --count) word += next_letter();
        return text.insert(self, at, word);
    }
    template <class Set>
    Set change_set(Set& set, replica_id self) {
        const int element = small_number(2);
        return random_.chance(2, 5) ? set.remove(self, element) : set.add(self, element);
    }
    template <class Flag>
    Flag change_flag(Flag& flag, replica_id self) {
        return random_.chance(2, 5) ? flag.disable(self) : flag.enable(self);
    }

    int small_number(std::uint64_t limit) { return static_cast<int>(random_.below(limit)); }
    std::string name_below(std::uint64_t limit) {
        return {static_cast<char>('a' + random_.below(limit))};
    }
    /// The alphabet, and then letters of two, three and four bytes in turn.
    std::string next_letter() {
        const int count = letters_++;
        if (count < 26) return {static_cast<char>('a' + count)};
        const int tail_bytes = 1 + count % 3;
        const int point = (tail_bytes == 1 ? 0x100 : tail_bytes == 2 ? 0x4E00 : 0x1F300) + count;
        const int lead = (0xFF80 >> tail_bytes) & 0xFF;
        std::string letter{static_cast<char>(lead | (point >> (6 * tail_bytes)))};
        for (int i = tail_bytes - 1; i >= 0; --i)
            letter += static_cast<char>(0x80 | ((point >> (6 * i)) & 0x3F));
        return letter;
    }

    rng& random_;
    std::uint64_t node_count_;
    std::vector<edit> edits_;
    int serial_ = 0;
    int letters_ = 0;
};

} // namespace undo_page
