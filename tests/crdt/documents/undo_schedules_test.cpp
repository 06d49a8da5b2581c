// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Random histories of users who edit, undo and redo. JOINERY_LONG=5 plays 10,000 of three users,
// and JOINERY_VERBOSE=1 prints each page.
#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <gossip/stored_document.hpp>
#include <storage/file_backend.hpp>

#include "../../extras/support/scratch.hpp"
#include "../support/undo_ledger.hpp"

namespace undo_schedules_test {

using namespace undo_page;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;

namespace {

void print(const char* event, replica_id self, const page& state) {
    if (std::getenv("JOINERY_VERBOSE") == nullptr) return;
    std::cout << self.value << ' ' << event << ": " << drawn(state) << '\n';
    for_each_tree(state, [](int, const outline_nodes& nodes) {
        nodes.for_each([](const crdt::dot& d, const auto& view) {
            const auto& place = *view.below.payload;
            std::cout << "  " << *view.key << '@' << d.replica.value << ':' << d.counter;
            if (!place.is_existence())
                std::cout << " in " << place.parent.value_or("top") << " turn " << place.turn;
        });
        if (nodes.dot_count() != 0) std::cout << '\n';
    });
}

using placement = crdt::detail::placement<std::string>;

/// The winning placement of each node that exists.
std::map<page_node, placement> winners_of(const page& state) {
    std::map<page_node, placement> winners;
    for_each_tree(state, [&](int key, const outline_nodes& nodes) {
        for (const auto& [node, entry] : crdt::detail::tree_access::dots(nodes).entries())
            if (const auto winner = crdt::detail::node_summary<std::string>(&entry).place())
                winners.emplace(page_node(key, node), *winner.value);
    });
    return winners;
}

/// Of an undo or a redo.
void check_moves(const page& before, const page& after) {
    const auto old_winners = winners_of(before), winners = winners_of(after);
    const std::set<page_node> shown = shown_nodes(after);
    for (const auto& [node, winner] : winners) {
        if (!old_winners.contains(node) || old_winners.at(node) == winner) continue;
        expect(shown.contains(node), "it moves a node out of view");
        auto above = winner.parent;
        for (std::size_t left = winners.size(); above && left != 0; --left) {
            expect(*above != node.second, "it closes a ring");
            above = winners.at({node.first, *above}).parent;
        }
    }
}

void check_nothing_hidden(const page& before, const page& after) {
    const std::set<page_node> hidden = hidden_nodes(after);
    for (const page_node& node : shown_nodes(before))
        expect(!hidden.contains(node), "an undo hides a node");
}

/// A user's history, with the checks of each update.
struct checked_history {
    history steps = history(1000);
    ledger accounts = {};
    work_of_others others = {};
    replica_id last_id = {};

    /// Returns the delta.
    page update(action what, editor& by, page& state, replica_id self) {
        const bool is_new_id = std::exchange(last_id, self) != self;
        if (is_new_id) {
            accounts = {};
            others = {};
        }

        page copy = state;
        const facts before = facts_of(state);
        page delta = perform(what, steps, by, state, self);
        print(std::array{"record", "extend", "undo", "redo"}.at(static_cast<std::size_t>(what)),
              self, state);
        if (what == action::undo || what == action::redo) {
            expect(!is_new_id || delta == page{}, "a step has outlived its replica id");
            check_moves(copy, state);
        }
        if (what == action::undo) check_nothing_hidden(copy, state);
        const facts after = facts_of(state);
        accounts.note(what, self, before, after);
        others.note(what, before, after);
        crdt::merge(copy, through_bytes(delta));
        expect(copy == state, "the delta does not have the effect of its update");
        return delta;
    }
};

/// A user whose page is a plain value.
class user {
public:
    explicit user(std::uint64_t number) : id_{number} {}

    const page& state() const { return state_; }
    /// Returns the delta.
    page act(action what, editor& by) { return history_.update(what, by, state_, id_); }
    void receive(const page& sent) {
        crdt::merge(state_, through_bytes(sent));
        print("receives", id_, state_);
    }

    history& steps() { return history_.steps; }
    /// Runs the function of an update without any check.
    template <class F>
    void update(F f) {
        f(state_, id_);
    }

private:
    replica_id id_;
    page state_;
    checked_history history_;
};

/// Real files, whose next write or sync fails on request. No test cuts the power, so a sync that
/// succeeds does nothing.
struct faulty_files : storage::record_files {
    enum class fault { none, torn_write, failed_sync };

    const fault* next = nullptr;

    std::int64_t write(int handle, std::span<const std::byte> from) {
        if (*next != fault::torn_write) return record_files::write(handle, from);
        record_files::write(handle, from.first(from.size() / 2));
        return -ENOSPC;
    }
    int sync(int) const { return *next == fault::failed_sync ? -EIO : 0; }
};

/// How often each mishap has met a history that had steps.
struct mishap_counts {
    int failed_writes = 0, discards = 0, new_ids = 0, kept_ids = 0;
};

/// A user whose page is a stored document. The history outlives each rollback and reopening.
class stored_user {
public:
    explicit stored_user(std::uint64_t seed) : seed_(seed << 32U) { open(); }

    const page& state() const { return document_->state(); }
    page act(action what, editor& by) {
        return document_->update(
            [&](page& state, replica_id self) { return history_.update(what, by, state, self); });
    }
    void receive(const page& sent) { document_->merge(through_bytes(sent)); }

    void suffer_mishap(editor& by, rng& random, mishap_counts& counts) {
        const int has_steps = history_.steps.can_undo() ? 1 : 0;
        switch (random.below(3)) {
            case 0: counts.failed_writes += fail_to_write(by, random) ? has_steps : 0; break;
            case 1: counts.discards += discard(random) ? has_steps : 0; break;
            default: (reopen(random) ? counts.kept_ids : counts.new_ids) += has_steps;
        }
    }

private:
    using fault = faulty_files::fault;
    static constexpr fault no_fault = fault::none;

    storage::any_backend backend(const char* name, const fault& next) {
        constexpr std::size_t max_record = 1 << 24;
        faulty_files files;
        files.next = &next;
        return storage::basic_file_backend(folder_.path() / name, max_record, files);
    }
    void open() {
        document_.reset();
        document_.emplace(backend("page", next_fault_), gossip::test_seed{++seed_},
                          gossip::sync_options{}, backend("id", no_fault));
    }
    replica_id id() {
        replica_id used;
        document_->update([&](page&, replica_id self) {
            used = self;
            return page{};
        });
        return used;
    }

    /// A reopening may still find the update, and then goes on under the old id.
    bool fail_to_write(editor& by, rng& random) {
        const page before = state();
        next_fault_ = random.chance(1, 2) ? fault::torn_write : fault::failed_sync;
        bool has_failed = false;
        try {
            act(random_action(random), by);
        } catch (const storage::store_failure&) {
            has_failed = true;
        }
        next_fault_ = fault::none;
        expect(state() == before, "a failed write has changed the page");
        if (random.chance(1, 2)) open();
        return has_failed;
    }
    /// A server refuses some updates.
    bool discard(rng& random) {
        gossip::document<page> server;
        const auto accept = [&](const page&) { return random.chance(1, 2); };
        auto session = document_->sync();
        while (const auto request = session.request())
            session.receive(server.answer(*request, accept));
        const bool has_refused = !document_->refused().empty();
        document_->discard_refused();
        return has_refused;
    }
    /// Returns whether the id has stayed.
    bool reopen(rng& random) {
        const replica_id before = id();
        document_.reset();
        if (random.chance(1, 2)) std::filesystem::remove_all(folder_.path() / "id");
        open();
        return id() == before;
    }

    extras_test::scratch folder_;
    std::uint64_t seed_;
    fault next_fault_ = fault::none;
    std::optional<gossip::stored_document<page>> document_;
    checked_history history_;
};

void check_each_node_once(const page& state) {
    for_each_tree(state, [](int, const outline_nodes& nodes) {
        std::set<std::string> seen;
        for (const auto& [node, parent] : nodes.value()) {
            expect(!parent || seen.contains(*parent), "a node comes before its parent");
            expect(seen.insert(node).second, "a node is shown twice");
        }
        expect(seen.size() == nodes.size(), "a tree has another size than it shows");
    });
}

/// The hidden nodes that undos have `shown`, and that redos have not put back.
std::set<page_node> kept_out_of_hiding(const page& before, const std::set<page_node>& shown,
                                       const page& redone) {
    const auto place_in = [](const page& state, const page_node& node) {
        const placement winner = winners_of(state)[node];
        return std::pair(winner.parent, winner.position);
    };
    std::set<page_node> kept;
    for (const page_node& node : hidden_nodes(before))
        if (shown.contains(node) && place_in(redone, node) != place_in(before, node))
            kept.insert(node);
    return kept;
}

/// Adds the nodes that a page shows below those of `roots`.
void add_descendants(std::set<page_node>& roots, const page& state) {
    for_each_tree(state, [&](int key, const outline_nodes& nodes) {
        for (const auto& [node, parent] : nodes.value())
            if (parent && roots.contains({key, *parent})) roots.emplace(key, node);
    });
}

/// Three users, whose deltas are lost, repeated and reordered.
template <class User>
class team {
public:
    explicit team(rng& random) : random_(random), editor_(random) {}

    void step() {
        User& who = anyone();
        const auto what = random_.below(20);
        if (what < 12) {
            act(who, random_action(random_));
        } else if (what < 17) {
            if (!deltas_.empty()) who.receive(one_of(deltas_, random_));
        } else {
            who.receive(anyone().state());
        }
        check_each_node_once(who.state());
    }

    /// Each redo returns to the page before its undo. The exception: it does not take a node back
    /// into hiding. What belongs below that node may then differ too.
    void undo_and_redo() {
        User& who = anyone();
        std::vector<page> pages; // before each undo, and after the last
        pages.push_back(who.state());
        for (auto count = 1 + random_.below(6); count != 0; --count)
            if (act(who, action::undo)) pages.push_back(who.state());

        std::set<page_node> shown_by_undos, excepted;
        for (std::size_t undos = pages.size() - 1; undos != 0; --undos) {
            const page& expected = pages[undos - 1];
            act(who, action::redo);
            shown_by_undos.merge(shown_nodes(pages[undos]));
            excepted.merge(kept_out_of_hiding(expected, shown_by_undos, who.state()));
            add_descendants(excepted, expected);
            add_descendants(excepted, who.state());
            expect(drawn(who.state(), excepted) == drawn(expected, excepted),
                   "undos and redos have changed the page");
        }
    }

    /// All that a user has may still reach the others.
    void publish(const User& who) { deltas_.push_back(who.state()); }

    void converge() {
        for (User& each : users_) {
            for (std::size_t count = deltas_.size(); count > 1; --count)
                std::swap(deltas_[count - 1], deltas_[index_below(count, random_)]);
            for (const page& delta : deltas_) each.receive(delta);
            check_each_node_once(each.state());
            expect(wire::encode(each.state()) == wire::encode(users_[0].state()),
                   "the bytes differ");
            expect(drawn(each.state()) == drawn(users_[0].state()), "the pages differ");
        }
    }

    User& anyone() { return users_.at(index_below(users_.size(), random_)); }
    editor& edits() { return editor_; }

private:
    /// False if the delta is bottom.
    bool act(User& who, action what) {
        const page delta = who.act(what, editor_);
        if (delta == page{}) return false;
        deltas_.push_back(through_bytes(delta));
        return true;
    }

    rng& random_;
    editor editor_;
    std::array<User, 3> users_{User(1), User(2), User(3)};
    std::vector<page> deltas_;
};

/// A user who works on alone after a team has, perhaps with rings, hidden nodes and gaps.
user left_alone(team<user>& others, rng& random) {
    for (auto count = random.below(50); count != 0; --count) others.step();
    user alone = others.anyone();
    if (random.chance(2, 3)) alone.receive(others.anyone().state());
    alone.steps().clear();
    return alone;
}

/// Undo and redo as stacks of whole pages.
class snapshots {
public:
    /// Whether an action would begin a step.
    bool begins_step(action what) const { return what == action::record || !is_open_; }

    void edited(action what, const page& before, const page& after) {
        if (what == action::record) is_open_ = false;
        if (before == after) return;
        if (!std::exchange(is_open_, true)) past_.push_back({drawn(before), facts_of(before)});
        past_.back().is_void = past_.back().contents == facts_of(after);
        future_.clear();
    }
    /// Each returns what must be shown next.
    std::string undo(const std::string& shown) {
        is_open_ = false;
        while (!past_.empty() && past_.back().is_void) past_.pop_back();
        return turn(past_, future_, shown);
    }
    std::string redo(const std::string& shown) { return turn(future_, past_, shown); }

private:
    struct snapshot {
        std::string shown;
        facts contents = {};
        bool is_void = false; ///< the step has only cancelled what it wrote itself
    };

    static std::string turn(std::vector<snapshot>& from, std::vector<snapshot>& to,
                            const std::string& shown) {
        if (from.empty()) return shown;
        to.push_back({shown});
        std::string next = std::move(from.back().shown);
        from.pop_back();
        return next;
    }

    std::vector<snapshot> past_, future_;
    bool is_open_ = false;
};

std::set<page_node> hidden_nodes_and_parents(const page& state) {
    const auto winners = winners_of(state);
    std::set<page_node> all;
    for (const page_node& node : hidden_nodes(state)) {
        all.insert(node);
        const auto placed = winners.find(node);
        if (placed != winners.end()) all.emplace(node.first, placed->second.parent.value_or(""));
    }
    return all;
}

void retrace(rng& random) {
    team<user> others(random);
    user alone = left_alone(others, random);
    editor& edits = others.edits();
    snapshots model;
    for (int i = 0; i < 50; ++i) {
        const action what = random_action(random);
        const page before = alone.state();
        // No undo hides a node, so a step that brings one out of hiding is not undone.
        if (model.begins_step(what)) edits.spared = hidden_nodes_and_parents(before);
        alone.act(what, edits);
        if (what == action::undo)
            expect(drawn(alone.state()) == model.undo(drawn(before)), "an undo shows another page");
        else if (what == action::redo)
            expect(drawn(alone.state()) == model.redo(drawn(before)), "a redo shows another page");
        else
            model.edited(what, before, alone.state());
    }
}

/// The steps of the longest path to an element of a text or a list.
std::uint32_t longest_path(const page& state) {
    std::uint32_t longest = 0;
    const auto measure = [&](const auto& sequence) {
        sequence.for_each([&](const crdt::dot&, const auto& view) {
            longest = std::max(longest, view.below.place.in->depth);
        });
    };
    measure(state.note.content());
    measure(state.items.content());
    for (const std::string& key : state.cards.keys())
        if (const auto* const title = state.cards.find(key, &card::title)) measure(*title);
    return longest;
}

void toggle(rng& random) {
    team<user> others(random);
    user alone = left_alone(others, random);
    for (int i = 0; i < 12; ++i) alone.act(random_action(random), others.edits());
    const auto depth = 1 + random.below(5);

    struct extent {
        std::size_t dots = 0, bytes = 0;
        std::uint32_t path = 0;
    };
    const auto greatest_in = [&](int rounds) {
        extent most;
        const auto repeat = [&](auto update) {
            for (auto count = depth; count != 0; --count) {
                alone.update(update);
                most.dots = std::max(most.dots, facts_of(alone.state()).size());
                most.bytes = std::max(most.bytes, wire::encoded_size(alone.state()));
                most.path = std::max(most.path, longest_path(alone.state()));
            }
        };
        for (; rounds != 0; --rounds) {
            repeat(alone.steps().undo());
            repeat(alone.steps().redo());
        }
        return most;
    };
    const extent early = greatest_in(8), late = greatest_in(30);
    expect(late.path <= early.path, "paths grow");
    expect(late.dots <= early.dots, "dots accumulate");
    // Counters and turns take a second byte.
    expect(late.bytes <= early.bytes + 3 * early.dots + 16, "the state grows");
}

} // namespace

TEST_CASE("three users converge, and no undo harms what others did (rules U2, U3, U6, U10)") {
    play_seeds(1800, [](rng& random) {
        team<user> users(random);
        for (int i = 0; i < 70; ++i) {
            users.step();
            if (random.chance(1, 12)) users.undo_and_redo();
        }
        users.converge();
    });
}

TEST_CASE("so do users of stored documents, after failed writes, discards and new ids (rule U8)") {
    mishap_counts counts;
    play_seeds(200, [&](rng& random) {
        team<stored_user> users(random);
        for (int i = 0; i < 70; ++i) {
            users.step();
            if (random.chance(1, 12)) users.undo_and_redo();
            if (!random.chance(1, 10)) continue;
            stored_user& victim = users.anyone();
            victim.suffer_mishap(users.edits(), random, counts);
            users.publish(victim); // it may have found a failed update
        }
        users.converge();
    });
    if (!plays_all_seeds()) return;
    CHECK(counts.failed_writes > 0);
    CHECK(counts.discards > 0);
    CHECK(counts.new_ids > 0);
    CHECK(counts.kept_ids > 0);
}

TEST_CASE("one user's undos and redos retrace the earlier pages (rules U1, U4, U5, U7, U11)") {
    play_seeds(1000, retrace);
}

TEST_CASE("undoing and redoing again and again grows neither the state nor paths (rule U4)") {
    play_seeds(200, toggle);
}

} // namespace undo_schedules_test
