// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// An ordered tree against a model that knows only operations, and what its positions promise.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/ordered_tree.hpp>
#include <wire.hpp>

#include "../support/seeded_cases.hpp"

namespace tree_model_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using namespace seeded_cases;

using tree = crdt::ordered_tree<int>;
using parent_type = std::optional<int>;
using nodes = std::vector<int>;
using depth_first = std::vector<std::pair<int, parent_type>>;

namespace {

/// The writer, and the number of the write among those of the whole history.
using write_id = std::pair<std::uint64_t, std::size_t>;

/// Says where a node is, or else that it exists.
struct write {
    write_id id;
    int node = 0;
    bool is_placement = false;
    std::uint64_t turn = 0;
    parent_type parent = {};
    /// Opaque here: the tree chooses it, and the model checks that it lies in the gap.
    std::string position = {};

    bool loses_to(const write& other) const {
        return std::tie(turn, id) < std::tie(other.turn, other.id);
    }
};

struct operation {
    std::vector<write> writes;
    std::set<write_id> cancelled;
};

/// What some operations show, computed from scratch.
class model {
public:
    model(const std::vector<operation>& history, const std::set<std::size_t>& known) {
        std::set<write_id> cancelled;
        for (const std::size_t index : known)
            cancelled.insert(history[index].cancelled.begin(), history[index].cancelled.end());
        for (const std::size_t index : known)
            for (const write& each : history[index].writes)
                if (!cancelled.contains(each.id)) live_[each.node].push_back(each);

        for (const auto& [node, writes] : live_) {
            const write* winner = nullptr;
            for (const write& each : writes)
                if (each.is_placement && (winner == nullptr || winner->loses_to(each)))
                    winner = &each;
            const bool exists = !std::ranges::all_of(writes, &write::is_placement);
            if (exists && winner != nullptr) winners_.emplace(node, *winner);
        }
    }

    bool exists(int node) const { return winners_.contains(node); }
    /// The node that stands at the top for the ring on which `node` lies.
    std::optional<int> ring_top(int node) const {
        int top = node;
        parent_type at = node;
        for (std::size_t steps = 0; steps < winners_.size() && at && exists(*at); ++steps) {
            if (winners_.at(top).loses_to(winners_.at(*at))) top = *at;
            at = winners_.at(*at).parent;
            if (at == node) return top;
        }
        return std::nullopt;
    }
    /// Precondition: it exists.
    parent_type parent(int node) const {
        return ring_top(node) == node ? std::nullopt : winners_.at(node).parent;
    }
    nodes children(const parent_type& of) const {
        std::set<std::pair<std::string, int>> sorted;
        for (const auto& [node, winner] : winners_)
            if (parent(node) == of) sorted.emplace(winner.position, node);
        nodes all;
        for (const auto& [position, node] : sorted) all.push_back(node);
        return all;
    }
    depth_first descendants(const parent_type& of) const {
        depth_first all;
        for (const int child : children(of)) {
            all.emplace_back(child, of);
            for (const auto& below : descendants(child)) all.push_back(below);
        }
        return all;
    }
    bool is_shown(const parent_type& node) const {
        return !node || (exists(*node) && is_shown(parent(*node)));
    }
    nodes hidden() const {
        nodes all;
        for (const auto& [node, writes] : live_)
            if (!is_shown(node)) all.push_back(node);
        return all;
    }
    bool may_place(int node, const parent_type& below) const {
        if (!is_shown(below)) return false;
        for (parent_type at = below; at; at = parent(*at))
            if (at == node) return false;
        return true;
    }

    operation place(write_id id, int node, const parent_type& below, std::string position) const {
        operation placing;
        std::uint64_t turn = 0;
        for (const write& old : writes_of(node)) {
            turn = std::max(turn, old.turn);
            if (old.is_placement || !exists(node)) placing.cancelled.insert(old.id);
        }
        for (parent_type at = below; at; at = parent(*at))
            turn = std::max(turn, winners_.at(*at).turn);
        if (!exists(node)) placing.writes.push_back({next(id), node});
        placing.writes.push_back({next(id), node, true, turn + 1, below, std::move(position)});
        pin_ring_top(next(id), node, placing);
        return placing;
    }
    operation erase(write_id id, int node) const {
        operation erasing;
        if (!live_.contains(node)) return erasing;
        for (const write& old : writes_of(node)) erasing.cancelled.insert(old.id);
        for (const auto& below : descendants(node))
            for (const write& old : writes_of(below.first)) erasing.cancelled.insert(old.id);
        pin_ring_top(next(id), node, erasing);
        return erasing;
    }

private:
    static write_id next(write_id& id) { return {id.first, id.second++}; }

    std::vector<write> writes_of(int node) const {
        return live_.contains(node) ? live_.at(node) : std::vector<write>();
    }
    void pin_ring_top(write_id id, int leaving, operation& into) const {
        const std::optional<int> top = ring_top(leaving);
        if (!top || top == leaving) return;
        for (const write& old : writes_of(*top))
            if (old.is_placement) into.cancelled.insert(old.id);
        const write& winner = winners_.at(*top);
        into.writes.push_back({id, *top, true, winner.turn, std::nullopt, winner.position});
    }

    std::map<int, std::vector<write>> live_;
    std::map<int, write> winners_; ///< of the nodes that exist
};

tree through_bytes(const tree& sent) { return wire::decode<tree>(wire::encode(sent)); }

/// Three replicas, whose deltas are lost, repeated and reordered.
class modelled_history {
public:
    explicit modelled_history(rng& random) : random_(random), node_count_(3 + random.below(7)) {}

    int ring_exits = 0;

    void step() {
        const std::size_t index = index_below(replicas_.size(), random_);
        replica& at = replicas_.at(index);
        const auto what = random_.below(20);
        if (what < 11) {
            edit(at, {index + 1});
        } else if (what < 17 && !deltas_.empty()) {
            const std::size_t sent = index_below(deltas_.size(), random_);
            at.state.merge(deltas_[sent]);
            at.known.insert(sent);
        } else {
            const replica& from = replicas_.at(index_below(replicas_.size(), random_));
            at.state.merge(through_bytes(from.state));
            at.known.insert(from.known.begin(), from.known.end());
        }
        const model expected(operations_, at.known);
        compare(at.state, expected);
        compare(through_bytes(at.state), expected); // with an index that is built anew
    }

private:
    struct replica {
        tree state;
        std::set<std::size_t> known; ///< indices of operations_
    };

    int any_node() { return static_cast<int>(random_.below(node_count_)); }

    void compare(const tree& state, const model& expected) const {
        const depth_first shown = expected.descendants({});
        expect(state.value() == shown, "the tree differs from the model");
        expect(state.size() == shown.size(), "the size differs from the model's");
        expect(state.hidden() == expected.hidden(), "other nodes are hidden than in the model");
        for (int node = 0; node < static_cast<int>(node_count_); ++node) {
            const bool is_shown = expected.is_shown(node);
            expect(state.contains(node) == is_shown, "contains() differs from the model");
            expect(state.parent(node) == (is_shown ? expected.parent(node) : std::nullopt),
                   "a parent differs from the model's");
            expect(state.children(node) == (is_shown ? expected.children(node) : nodes()),
                   "children differ from the model's");
        }
    }

    void edit(replica& at, crdt::replica_id self) {
        const model before(operations_, at.known);
        const int node = any_node();
        const bool is_erase = random_.chance(1, 10);
        if (is_erase)
            publish(at, at.state.erase(self, node), before.erase(next_id(self), node));
        else if (!place(at, self, node, before))
            return;
        if (before.ring_top(node).value_or(node) != node) ++ring_exits;

        for (const auto& [other, parent] : before.descendants({})) {
            if (other == node || (is_erase && !before.may_place(node, other))) continue;
            expect(at.state.contains(other) && at.state.parent(other) == parent,
                   "an edit has moved or hidden another node");
        }
    }
    /// False if nothing has changed.
    bool place(replica& at, crdt::replica_id self, int node, const model& before) {
        const parent_type parent = random_.chance(1, 4) ? parent_type() : any_node();
        nodes siblings = before.is_shown(parent) ? before.children(parent) : nodes();
        const std::size_t index = index_below(siblings.size() + 1, random_);
        const auto gap = at.state.gap(parent, index);
        const bool is_move = random_.chance(1, 3);

        tree delta;
        try {
            delta = is_move ? at.state.move(self, node, gap) : at.state.insert(self, node, gap);
        } catch (const crdt::invalid_parent&) {
            expect(!before.may_place(node, parent), "a valid parent is refused");
            return false;
        }
        if (is_move && !before.exists(node)) {
            expect(delta.context().empty(), "a missing node has moved");
            return false;
        }
        expect(before.may_place(node, parent), "an invalid parent is accepted");

        constexpr int vacated = -1;
        std::ranges::replace(siblings, node, vacated);
        siblings.insert(siblings.begin() + static_cast<std::ptrdiff_t>(index), node);
        std::erase(siblings, vacated);
        expect(at.state.children(parent) == siblings, "a node is not in its gap");
        publish(at, delta,
                before.place(next_id(self), node, parent, at.state.find(node)->position));
        return true;
    }
    /// An operation has at most three writes.
    write_id next_id(crdt::replica_id self) const { return {self.value, 3 * operations_.size()}; }
    void publish(replica& at, const tree& delta, operation modelled) {
        at.known.insert(operations_.size());
        operations_.push_back(std::move(modelled));
        deltas_.push_back(through_bytes(delta));
    }

    rng& random_;
    std::uint64_t node_count_;
    std::array<replica, 3> replicas_;
    std::vector<operation> operations_;
    std::vector<tree> deltas_; ///< one for each operation
};

// Positions.

using writers = std::array<crdt::replica_id, 3>;

writers random_writers(rng& random) {
    return {{{random.next()}, {random.next()}, {random.next()}}};
}
crdt::tree_gap<int> any_gap(const tree& list, rng& random) {
    return list.gap({}, index_below(list.size() + 1, random));
}

/// Writers take turns to insert at one end of a gap. Returns the index of the gap that remains.
std::size_t crowd_a_gap(tree& list, const writers& ids, rng& random) {
    std::size_t index = index_below(list.size() + 1, random);
    const bool is_upwards = random.chance(1, 2);
    for (auto count = random.below(150); count != 0; --count) {
        const int node = -1000 - static_cast<int>(count);
        list.insert(ids.at(wire::as_size(count % ids.size())), node, list.gap({}, index));
        if (is_upwards) ++index;
    }
    return index;
}

/// Each writer puts a run into one gap of a list, without seeing the others.
void write_concurrent_runs(rng& random) {
    const writers ids = random_writers(random);
    tree start;
    for (auto count = random.below(40); count != 0; --count) {
        const int node = static_cast<int>(random.below(20));
        start.insert(ids.at(index_below(ids.size(), random)), node, any_gap(start, random));
    }
    const std::size_t index = random.chance(1, 4) ? crowd_a_gap(start, ids, random)
                                                  : index_below(start.size() + 1, random);

    // The run of a writer has the nodes from 100, from 200 or from 300. To be moved, they wait
    // below the first node.
    constexpr int run_span = 100, longest_run = 12;
    const bool are_moves = !start.empty() && random.chance(1, 3);
    for (int node = run_span; are_moves && node < 4 * run_span; ++node)
        if (node % run_span < longest_run)
            start.insert(ids[0], node, start.gap(start.children()[0]));

    tree merged;
    int first = 0;
    for (const crdt::replica_id self : ids) {
        first += run_span;
        const bool is_backwards = random.chance(1, 2);
        const int end = first + 2 + static_cast<int>(random.below(longest_run - 1));
        tree mine = start;
        mine.insert(self, first, mine.gap({}, index));
        for (int node = first + 1; node < end; ++node) {
            const int last = node - 1;
            // Only a run of moves must be uninterrupted.
            if (!are_moves && random.chance(1, 4)) mine.insert(self, -last, mine.gap(last));
            mine.insert(self, node, is_backwards ? mine.gap_before(last) : mine.gap_after(last));
        }
        merged.merge(mine);
    }

    nodes runs;
    for (const int node : merged.children())
        if (node >= run_span && (runs.empty() || runs.back() != node / run_span))
            runs.push_back(node / run_span);
    expect(runs.size() == ids.size(), are_moves ? "runs of moves interleave" : "runs interleave");
}

std::size_t longest_position(const tree& list) {
    std::size_t longest = 0;
    for (const int node : list.children())
        longest = std::max(longest, list.find(node)->position.size());
    return longest;
}

/// Moves the nodes of a list to the gap after the first one, or before the last. The writers take
/// turns. Without any, each move has a new id.
void move_into_one_gap(std::size_t writer_count, bool is_upwards, rng& random) {
    const writers ids = random_writers(random);
    tree list;
    for (int node = 0; node < 10; ++node) list.insert(ids[0], node, list.gap({}));
    for (std::size_t i = 0; i < 2000; ++i) {
        const auto self =
            writer_count == 0 ? crdt::replica_id{random.next()} : ids.at(i % writer_count);
        const int node = is_upwards ? list.children().front() : list.children().back();
        list.move(self, node, list.gap({}, is_upwards ? 9 : 1));
        expect(list.children().at(is_upwards ? 8 : 1) == node, "a node misses its gap");
    }
    expect(longest_position(list) <= 32, "positions grow");
}

} // namespace

TEST_CASE("an ordered tree equals a model of its operations (rules T1, T2, T3, T4, T7)") {
    int ring_exits = 0;
    play_seeds(2000, [&](rng& random) {
        modelled_history history(random);
        for (int i = 0; i < 100; ++i) history.step();
        ring_exits += history.ring_exits;
    });
    if (plays_all_seeds()) CHECK(ring_exits > 0);
}

TEST_CASE("concurrent runs of insertions or of moves do not interleave (rule T5)") {
    play_seeds(4000, write_concurrent_runs);
}

TEST_CASE("the positions of a list do not grow with its age (rule T5)") {
    play_seeds(20, [](rng& random) {
        const writers ids = random_writers(random);
        tree list;
        for (int node = 0; node < 50; ++node) list.insert(ids[0], node, list.gap({}));
        std::size_t longest = 0;
        for (int i = 0; i < 20'000; ++i) {
            const int node = static_cast<int>(random.below(list.size()));
            list.move(ids.at(index_below(ids.size(), random)), node, any_gap(list, random));
            longest = std::max(longest, list.find(node)->position.size());
        }
        expect(longest <= 64, "positions grow");
    });
}

TEST_CASE("positions stay short if writers take turns at the ends of a list (rule T5)") {
    play_seeds(20, [](rng& random) {
        const writers ids = random_writers(random);
        tree list;
        for (int node = 0; node < 4000; ++node) {
            const auto gap = random.chance(1, 2) ? list.gap({}) : list.gap({}, 0);
            list.insert(ids.at(index_below(ids.size(), random)), node, gap);
        }
        expect(longest_position(list) <= 12, "positions grow");
    });
}

TEST_CASE("positions stay short if all moves go to one end of a gap (rule T5)") {
    play_seeds(10, [](rng& random) {
        for (const std::size_t writer_count : {0U, 1U, 2U, 3U})
            for (const bool is_upwards : {false, true})
                move_into_one_gap(writer_count, is_upwards, random);
    });
}

} // namespace tree_model_test
