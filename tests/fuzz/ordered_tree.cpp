// SPDX-License-Identifier: Apache-2.0
// Any ordered tree that decodes: it shows a tree, and can be merged into and changed.
#include "target.hpp"

#include <crdt/ordered_tree.hpp>
#include <wire/codec.hpp>

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace ordered_tree_target {

namespace {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

using node = std::string;
using tree = crdt::ordered_tree<node>;
using places = std::map<node, crdt::tree_place<node>>;

/// Checks that the tree has each node once and no cycle, and that its readers agree.
places checked_places(const tree& shown) {
    places all;
    std::map<tree::parent_type, std::vector<node>> children;
    for (const auto& [each, parent] : shown.value()) {
        fuzz::require(!parent || all.contains(*parent), "a parent comes before its children");
        const auto place = shown.find(each);
        fuzz::require(place && place->parent == parent, "find agrees with value");
        fuzz::require(all.emplace(each, *place).second, "each node is shown once");
        std::vector<node>& siblings = children[parent];
        fuzz::require(siblings.empty() || all.at(siblings.back()).position <= place->position,
                      "siblings are sorted");
        siblings.push_back(each);
    }
    for (const auto& [parent, siblings] : children)
        fuzz::require(shown.children(parent) == siblings, "children agrees with value");
    fuzz::require(shown.size() == all.size(), "size agrees with value");
    for (const node& each : shown.hidden())
        fuzz::require(!all.contains(each), "a hidden node is not shown");
    return all;
}

/// One of a few letters, or a node that is stored.
node any_node(fuzz::source& in, const tree& state) {
    std::vector<node> known = state.hidden();
    for (const auto& each : state.value()) known.push_back(each.first);
    const std::size_t which = in.byte();
    if (which >= 128 && !known.empty()) return known[which % known.size()];
    return {static_cast<char>('a' + which % 8)};
}

tree::parent_type any_parent(fuzz::source& in, const tree& state) {
    return in.below(4) == 0 ? tree::parent_type() : any_node(in, state);
}

/// The bytes of a few dots that no mutator need have made. Changes of raw bytes seldom decode.
fuzz::bytes arbitrary_dots(fuzz::source& in, const tree& state) {
    tree::store store;
    crdt::causal_context seen;
    for (std::size_t left = 1 + in.below(8); left > 0; --left) {
        const crdt::dot d{{1 + in.below(3)}, 1 + in.below(32)};
        const std::size_t turn = in.below(8);
        if (!seen.add(d) || turn == 7) continue; // a removal
        const node name = any_node(in, state);
        crdt::detail::placement<node> place;
        if (turn > 2) {
            place.turn = turn == 6 ? ~std::uint64_t{0} : turn;
            place.parent = any_parent(in, state);
            place.position.assign(in.below(32) == 31 ? 4096 : 1, static_cast<char>(in.byte()));
            for (std::size_t more = in.below(3); more > 0; --more)
                place.position += static_cast<char>(in.byte());
        }
        store.put(d, {&name, {&place}});
    }
    return wire::encode_nested(crdt::detail::causal_access::make<tree>(store, seen));
}

/// Throws out_of_range.
crdt::tree_gap<node> any_gap(fuzz::source& in, const tree& state) {
    switch (in.below(4)) {
        case 0: return state.gap(any_parent(in, state));
        case 1: return state.gap_before(any_node(in, state));
        case 2: return state.gap_after(any_node(in, state));
        default: break;
    }
    const auto parent = any_parent(in, state);
    return state.gap(parent, in.below(4));
}

/// One state twice: the index of the one follows each change, and the other has none before it.
class twins {
public:
    const tree& state() const { return followed_; }

    void merge(fuzz::view bytes) {
        tree other;
        if (!wire::decode_nested(bytes, other)) return;
        checked_places(other);
        tree fresh = followed_;
        fresh.merge(other);
        places before = places_;
        std::set<node> reported;
        crdt::merge_reporting(followed_, other, [&](crdt::change_kind, const node& each) {
            fuzz::require(reported.insert(each).second, "a node is reported once");
        });
        compare_with(fresh);
        for (const node& each : reported) {
            before.erase(each);
            if (places_.contains(each)) before.emplace(each, places_.at(each));
        }
        fuzz::require(before == places_, "a merge reports each change");
    }

    /// `call` is a mutator of the node `changed`. False if it has done nothing.
    bool mutate(const node& changed, const std::function<tree(tree&)>& call) {
        tree fresh = followed_, receiver = followed_;
        const places before = places_;
        const tree delta = delta_of(call, followed_);
        fuzz::require(delta == delta_of(call, fresh), "a delta does not depend on the index");
        fuzz::require(wire::decode<tree>(wire::encode(delta)) == delta, "a delta decodes");
        receiver.merge(delta);
        compare_with(receiver);
        for (const auto& [each, place] : places_)
            fuzz::require(each == changed || !before.contains(each) || before.at(each) == place,
                          "no other node jumps");
        return !delta.context().empty();
    }

private:
    /// Bottom if the call is refused.
    static tree delta_of(const std::function<tree(tree&)>& call, tree& state) {
        try {
            return call(state);
        } catch (const crdt::invalid_parent&) {
        } catch (const crdt::no_place_left&) {
        } catch (const crdt::counter_exhausted&) {}
        return {};
    }
    void compare_with(const tree& fresh) {
        places_ = checked_places(followed_);
        fuzz::require(followed_ == fresh, "the states are equal");
        fuzz::require(followed_.value() == fresh.value() && places_ == checked_places(fresh),
                      "the tree does not depend on when its index was built");
    }

    tree followed_;
    places places_;
};

void mutate(fuzz::source& in, twins& both) {
    const crdt::replica_id self{1 + in.below(3)};
    const node name = any_node(in, both.state());
    const std::size_t what = in.below(5);
    if (what == 0) {
        both.mutate(name, [&](tree& state) { return state.erase(self, name); });
        return fuzz::require(!both.state().contains(name), "an erased node is gone");
    }
    try {
        const auto gap = any_gap(in, both.state());
        const bool is_placed = both.mutate(name, [&](tree& state) {
            return what < 3 ? state.insert(self, name, gap) : state.move(self, name, gap);
        });
        const auto place = both.state().find(name);
        fuzz::require(!is_placed || (place && place->parent == gap.parent()),
                      "a node goes below the parent of its gap");
    } catch (const crdt::out_of_range&) {}
}

} // namespace

// Input: steps, each of which merges a part, merges a few arbitrary dots, or calls a mutator.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    twins both;
    for (int step = 0; step < 24 && !in.empty(); ++step) {
        switch (in.below(4)) {
            case 0: both.merge(in.part()); break;
            case 1: both.merge(arbitrary_dots(in, both.state())); break;
            default: mutate(in, both);
        }
    }
}

const fuzz::target enrolled("ordered_tree", run);

} // namespace ordered_tree_target
