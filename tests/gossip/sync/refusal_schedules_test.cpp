// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Three devices edit a stored board, and a server refuses some of it. Each update adds a mark that
// names it. Most nodes and notes have one writer, so that any conflict among them is a fault.
#include "../support/board_machine.hpp"
#include "../support/seeds.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>

namespace refusal_schedules_test {

using namespace stored_boards;
using names = std::set<std::string>;
using tally = std::map<std::string, std::uint64_t>;

struct planned_failure {};

template <class T>
T without_cancellations(const T& delta) {
    return crdt::difference(delta, gossip::detail::cancellations(delta));
}

struct device : machine {
    device(std::uint64_t seed, const gossip::sync_options& options, std::size_t max_outbox,
           char letter)
        : machine(seed, options, max_outbox), name(1, letter) {}

    std::string name; ///< begins the names of its nodes and notes
    std::vector<std::string> notes;
    std::optional<document::session> session;
    mark_set had_at_start; ///< of the session
    int server_losses_at_start = 0;

    bool is_admin() const { return name == "a"; }
};

/// What the oracles know of an update.
struct made_update {
    board delta = {};
    bool is_acceptable = true; ///< else it is forbidden, or shares a node with one that may be
    bool is_large = false;
    bool may_be_gone = false;
};

class history {
public:
    history(std::uint64_t seed, tally& counts)
        : dice_(seed),
          counts_(counts),
          folds_(seed % 2 == 0),
          restores_(seed % 5 < 2),
          damages_(seed % 7 < 2),
          shares_nodes_(seed % 11 < 2),
          server_(dice_.next(), options_of(seed), 1U << 22U) {
        server_.doc->update(
            all_of({inserting("Todo", {}), inserting("Locked", {}), writing("locked", "rules")}));
        backup_ = server_.place();
        for (const char letter : {'a', 'b', 'c'})
            sync(devices_.emplace_back(dice_.next(), options_of(seed), folds_ ? 400 : 1U << 22U,
                                       letter));
    }

    void play() {
        for (int turn = 0; turn < 120; ++turn) {
            device& one = devices_[dice_.below(devices_.size())];
            for (auto steps = 1 + dice_.below(3); steps > 0; --steps) {
                try {
                    act(one);
                } catch (const storage::store_failure&) {
                    expect(one.has_crashed() || server_.has_crashed(),
                           "a write fails without a crash");
                }
                counts_["crashes within a call"] += one.has_crashed() ? 1U : 0U;
                if (one.has_crashed()) restart(one);
                if (server_.has_crashed()) server_.restart();
                check_refused(one);
            }
        }
        come_to_rest();
    }

private:
    static gossip::sync_options options_of(std::uint64_t seed) {
        return {.hash_key = seed % 3 == 0 ? "board" : "",
                .max_message = 8192,
                .max_entry = 4000,
                .server_id = 7};
    }
    template <class T>
    const T& any_of(const std::vector<T>& all) {
        return all[dice_.below(all.size())];
    }

    void act(device& one) {
        const std::uint64_t roll = dice_.below(100);
        if (roll < 55) return update(one);
        if (roll < 58) return fail_to_update(one);
        if (roll < 76) return make_some_trips(one);
        if (roll < 80) return void(sync(one));
        if (roll < 85) return discard(one);
        if (roll < 88) return one.crash_in_write(dice_.below(4));
        if (roll < 89) return restart(one);
        if (roll < 91) return server_.crash_in_write(dice_.below(4));
        if (roll < 94) return set_closed(dice_.chance(1, 6));
        if (roll < 96) return change_rules();
        if (roll < 97) return void(backup_ = server_.place());
        if (roll < 98) return restore_server();
        damage(dice_.chance(1, 4) ? server_ : one, one);
    }
    void change_rules() {
        const auto remember = [&](const changes& change) { remember_rules(change.delta()); };
        server_.doc->update(all_of({writing("locked", next_name("rules ")), remember}));
    }
    void remember_rules(const board& delta) {
        rules_.push_back(without_cancellations(delta.notes));
    }
    std::string next_name(const std::string& prefix) { return prefix + std::to_string(++names_); }
    void set_closed(bool is_closed) {
        has_been_closed_ = has_been_closed_ || is_closed;
        is_closed_ = is_closed;
    }

    // Machines

    static void restart(device& one) {
        one.session.reset();
        one.restart();
    }
    void restore_server() {
        if (!restores_) return;
        server_.restore(backup_);
        ++server_losses_;
        ++counts_["restored servers"];
        excuse_what_nobody_has();
    }
    void damage(machine& hit, device& one) {
        if (!damages_ || !hit.has_record()) return;
        if (&hit == &server_)
            ++server_losses_;
        else
            one.session.reset();
        is_damaged_ = true;
        counts_["salvages"] += hit.damage() ? 1U : 0U;
        excuse_what_nobody_has();
    }
    void excuse_what_nobody_has() {
        for (auto& [mark, made] : updates_) {
            const auto has_it = [&](const machine& each) {
                return each.state().marks.contains(mark);
            };
            if (!has_it(server_) && std::ranges::none_of(devices_, has_it)) made.may_be_gone = true;
        }
    }

    // Updates

    /// The nodes that the device may move, erase and insert below.
    std::vector<std::string> nodes_of(const device& one) const {
        std::vector<std::string> all = one.state().nodes.descendants({});
        std::erase_if(all, [&](const std::string& node) {
            if (node == "Todo" || node == "Locked") return true;
            return !shares_nodes_ && !node.starts_with(one.name) &&
                   !node.starts_with("Locked " + one.name);
        });
        return all;
    }
    edit tree_edit(device& one, bool is_forbidden) {
        const outline& tree = one.state().nodes;
        std::vector<std::string> places = nodes_of(one);
        const bool is_new = places.size() < 2 || dice_.chance(1, 3);
        const std::string node = is_new ? next_name(one.name) : any_of(places);
        if (is_forbidden && dice_.chance(1, 3))
            return inserting(next_name("Locked " + one.name), {});
        if (!is_new && dice_.chance(1, 3)) return erasing_node(node);

        const std::vector<std::string> below = tree.descendants(node);
        std::erase_if(places, [&](const auto& each) {
            return each == node || std::ranges::count(below, each) != 0;
        });
        std::optional<std::string> parent =
            places.empty() || dice_.chance(1, 4) ? "Todo" : any_of(places);
        if (is_forbidden && dice_.chance(1, 2)) parent = "Locked";
        if (!tree.contains(*parent)) parent.reset();
        return inserting(node, parent);
    }
    edit title_edit(const device& one) {
        const std::string key = std::to_string(dice_.below(3));
        if (one.state().cards.contains(key) && dice_.chance(1, 8))
            return [=](changes& change) {
                change(&board::cards, [&](card_rows& all, auto id) { return all.erase(id, key); });
            };
        return on_title(key, [roll = dice_.below(1000)](crdt::text& title, crdt::replica_id id) {
            const std::size_t at = roll % (title.size() + 1);
            return at % 3 == 2 ? title.erase(id, at - 1, 1) : title.insert(id, at, "ab");
        });
    }
    /// A note is not written again after its erasure.
    edit note_edit(device& one, const std::string& mark) {
        if (one.notes.size() < 2) one.notes.push_back(next_name(one.name));
        const std::string key = any_of(one.notes);
        if (!dice_.chance(1, 5)) return writing(key, mark);
        std::erase(one.notes, key);
        erased_notes_[key] = mark;
        return erasing_note(key);
    }
    edit random_edit(device& one, const std::string& mark, bool is_forbidden) {
        const std::uint64_t roll = dice_.below(40);
        if (roll < 16) return one.history.record(tree_edit(one, is_forbidden));
        if (roll < 20) return one.history.record(title_edit(one));
        if (roll < 23) return [&](changes& change) { change(one.history.undo()); };
        if (roll < 24) return [&](changes& change) { change(one.history.redo()); };
        if (roll < 27 && one.is_admin() != is_forbidden) return writing("locked", mark);
        if (roll < 39) return note_edit(one, mark);
        return all_of({note_edit(one, mark), writing("large", std::string(300, 'x'), 30)});
    }

    void update(device& one) {
        const bool is_forbidden = dice_.chance(1, 6);
        const std::string mark = next_name(is_forbidden ? "forbidden " : "update ");
        const outline before = one.state().nodes;
        const edit main_edit = random_edit(one, mark, is_forbidden);
        made_update& made = updates_[mark];
        made.may_be_gone = true; // until the call has returned
        const auto note_effects = [&](const changes& change) {
            made.delta = change.delta();
            if (made.delta.notes.contains("locked")) remember_rules(made.delta);
            made.is_large = made.delta.notes.contains("large");
            made.is_acceptable = judge(before, made.delta.nodes, mark);
        };
        one.update(all_of({main_edit, marking(mark), note_effects}), mark);
        made.may_be_gone = false;
        // A live message cannot take a folded update along.
        if (!folds_ && dice_.chance(1, 4)) send_live(one, made.delta);
    }
    /// Whether an update is sure to be acceptable, by the nodes that it touches and their parents.
    bool judge(const outline& before, const outline& delta, const std::string& mark) {
        const outline after = crdt::join(before, delta);
        names touched;
        for (const std::string& node : crdt::affected_keys(before, delta)) {
            touched.insert(
                {node, before.parent(node).value_or(""), after.parent(node).value_or("")});
            if (!after.contains(node)) erased_nodes_.emplace(node, mark);
        }
        touched.erase("");
        touched.erase("Todo");
        const auto is_doubtful = [&](const std::string& node) {
            return doubtful_nodes_.contains(node) || node.starts_with("Locked");
        };
        if (!mark.starts_with("forbidden") && std::ranges::none_of(touched, is_doubtful))
            return true;
        for (const std::string& node : crdt::affected_keys(before, delta))
            for (const std::string& below : after.descendants(node)) touched.insert(below);
        for (const auto& [node, eraser] : erased_nodes_) // this one may insert the node again
            if (touched.contains(node)) updates_.at(eraser).is_acceptable = false;
        doubtful_nodes_.merge(touched);
        return false;
    }

    void fail_to_update(device& one) {
        const board before = one.state();
        const edit last = dice_.chance(1, 2) ? writing("huge", std::string(5000, 'x'))
                                             : [](changes&) { throw planned_failure{}; };
        try {
            one.doc->update(all_of({one.history.record(title_edit(one)), marking("failed"), last}));
        } catch (const planned_failure&) {
        } catch (const gossip::value_too_large&) {}
        expect(one.state() == before, "an update that fails has changed the state");
    }

    void discard(device& one) {
        const std::vector<board> refused = one.doc->refused();
        if (refused.empty()) return;
        mark_set rest = one.state().marks;
        for (const board& delta : refused)
            for (const std::string& mark : delta.marks.elements()) {
                if (updates_.contains(mark)) updates_.at(mark).may_be_gone = true;
                rest.remove({}, mark);
            }
        // The server may have taken a part of such an update, and the device no longer knows that.
        for (const board& delta : refused) {
            const bool is_accepted =
                !delta.marks.empty() && crdt::leq(delta.marks, server_.state().marks);
            const outline nodes = without_cancellations(delta.nodes);
            has_discarded_accepted_ = has_discarded_accepted_ || is_accepted ||
                                      crdt::difference(nodes, server_.state().nodes) != nodes;
            if (!is_accepted && !delta.notes.contains("large")) continue;
            for (const std::string& key : delta.notes.keys()) partly_discarded_notes_.insert(key);
        }
        has_undone_removals_ = has_undone_removals_ || folds_ || server_losses_ > 0;
        one.doc->discard_refused();
        for (const std::string& mark : rest.elements())
            expect(one.state().marks.contains(mark),
                   "a discard drops what refused() does not list");
        expect(one.doc->refused().empty(), "a discard leaves a refused update");
        ++counts_["discards"];
    }

    // Syncs

    std::optional<bytes> serve(const device& from, const bytes& request) {
        bool has_changed = false;
        const accept_function accept = [&](const board& news) {
            const bool is_allowed = from.is_admin() || !needs_admin(server_.state(), news);
            return has_changed = is_allowed && !is_closed_ && !has_forbidden_mark(news);
        };
        std::optional<bytes> reply;
        try {
            reply = server_.doc->answer(request, accept);
        } catch (const storage::store_failure&) {
            server_.restart();
        }
        if (has_changed) check_server();
        return reply;
    }
    void send_live(device& one, const board& delta) {
        const bytes message = one.doc->message(delta);
        const std::optional<bytes> reply = dice_.chance(1, 5) ? std::nullopt : serve(one, message);
        if (!reply) return;
        ++counts_["live messages that end as " +
                  std::string(name_of(gossip::reply_status(*reply)))];
        if (!dice_.chance(1, 5)) one.doc->receive(*reply);
    }
    void make_some_trips(device& one) {
        for (auto left = dice_.below(5); left > 0 && !one.has_crashed(); --left) make_trip(one);
    }
    sync_status make_trip(device& one) {
        if (!one.session) {
            one.session = one.doc->sync();
            one.had_at_start = one.state().marks;
            one.server_losses_at_start = server_losses_;
        }
        if (const auto request = one.session->request())
            if (const auto reply = serve(one, *request); reply && !dice_.chance(1, 20))
                one.session->receive(*reply);
        const sync_status status = one.session->status();
        if (status == sync_status::running) return status;
        ++counts_["sessions that end as " + std::string(name_of(status))];
        if (status == sync_status::done && one.server_losses_at_start == server_losses_)
            expect(crdt::leq(one.had_at_start, server_.state().marks),
                   "a session is done, but the server lacks an update");
        one.session.reset();
        return status;
    }
    sync_status sync(device& one) {
        one.session.reset();
        for (int trips = 0; trips < 2000; ++trips)
            if (const sync_status end = make_trip(one); end != sync_status::running) return end;
        throw std::runtime_error("a session does not end");
    }

    // Oracles

    bool has_lost_data() const { return is_damaged_ || server_losses_ > 0; }

    void check_server() const {
        const board& state = server_.state();
        if (!is_damaged_) check_rules(state);
        if (has_lost_data() || shares_nodes_ || has_discarded_accepted_) return;
        for (const std::string& node : state.nodes.hidden()) {
            const bool exists =
                outline(state.nodes).move({1}, node, state.nodes.gap({})) != outline{};
            expect(!exists || erased_nodes_.contains(node),
                   "the server hides a node that nobody has erased");
        }
    }
    void check_rules(const board& state) const {
        const std::vector<std::string> values = values_of(state, "locked");
        expect(!values.empty(), "the protected note is gone");
        const auto is_known = [&](const note_map& write) { return crdt::leq(write, state.notes); };
        const auto last = std::find_if(rules_.rbegin(), rules_.rend(), is_known);
        expect(last == rules_.rend() ||
                   std::ranges::count(values, last->find("locked")->value().at(0)) == 1,
               "a version of the protected note is cancelled, but not replaced");
    }
    void check_refused(const device& one) const {
        // After a loss, the device also uploads the protected changes of others.
        if (has_been_closed_ || server_losses_ > 0) return;
        for (const board& delta : one.doc->refused())
            for (const std::string& mark : delta.marks.elements()) {
                const auto made = updates_.find(mark);
                if (made == updates_.end()) continue;
                expect(!made->second.is_acceptable, "an acceptable update counts as refused");
            }
    }

    /// Syncs until no refusal is left that another sync would take back.
    void sync_all_that_passes(device& one) {
        for (std::vector<board> before; sync(one) != sync_status::done;)
            if (std::exchange(before, one.doc->refused()) == before) break;
        mark_set refused;
        for (const board& delta : one.doc->refused()) crdt::merge(refused, delta.marks);
        for (const std::string& mark : one.state().marks.elements()) {
            if (server_.state().marks.contains(mark)) continue;
            expect(refused.contains(mark),
                   "the server lacks an update that refused() does not list");
            expect(!updates_.at(mark).is_acceptable, "an acceptable update stays refused");
        }
    }
    void come_to_rest() {
        set_closed(false);
        server_.restart();
        for (device& each : devices_) restart(each);
        for (int round = 0; round < 2; ++round) {
            for (device& each : devices_) {
                sync_all_that_passes(each);
                for (int discards = 0; sync(each) != sync_status::done; ++discards) {
                    expect(discards < 5, "discards do not lead to a sync that is done");
                    discard(each);
                }
                expect(!each.doc->has_unsent(), "a sync is done, but an update is unsent");
            }
        }
        for (device& each : devices_) {
            restart(each);
            expect(each.state() == server_.state(), "a device at rest differs from its server");
        }
        check_updates();
        check_notes();
    }
    void check_updates() const {
        const board& state = server_.state();
        expect(!state.marks.contains("failed"), "the server has an update that has failed");
        for (const auto& [mark, made] : updates_) {
            expect(made.may_be_gone || state.marks.contains(mark), "an update is lost");
            if (!made.may_be_gone && !is_damaged_ && !has_undone_removals_)
                expect(crdt::leq(made.delta, state), "a part of an update is lost");
        }
    }
    void check_notes() const {
        if (has_lost_data()) return;
        const board& state = server_.state();
        for (const std::string& key : state.notes.keys()) {
            if (key.starts_with('l')) continue; // "locked" and "large" have several writers
            if (partly_discarded_notes_.contains(key)) continue;
            if (has_undone_removals_ && erased_notes_.contains(key)) continue;
            const std::vector<std::string> values = values_of(state, key);
            expect(values.size() == 1, "an overwritten value has returned");
            if (folds_) continue; // their updates can be accepted in part
            const made_update& writer = updates_.at(values.front());
            expect(writer.is_large || state.marks.contains(values.front()),
                   "the server has a part of a refused update");
            const auto eraser = erased_notes_.find(key);
            if (eraser == erased_notes_.end()) continue;
            const made_update& erasure = updates_.at(eraser->second);
            expect(erasure.may_be_gone || erasure.delta.notes == note_map{},
                   "an erased note has returned");
        }
        for (const auto& [key, mark] : erased_notes_) {
            const auto writer = [&](const auto& each) {
                return !each.second.may_be_gone && each.second.delta.notes.contains(key);
            };
            if (mark.starts_with("forbidden") && std::ranges::any_of(updates_, writer) && !folds_)
                expect(state.notes.contains(key), "a refused update has erased a note");
        }
    }

    gossip::random dice_;
    tally& counts_;
    bool folds_, restores_, damages_, shares_nodes_;
    machine server_;
    memory_place backup_;
    std::deque<device> devices_;
    int names_ = 0;
    bool is_closed_ = false; ///< the server refuses everything
    bool has_been_closed_ = false;
    int server_losses_ = 0; ///< by a restore, or by damage
    bool is_damaged_ = false;
    bool has_discarded_accepted_ = false;
    bool has_undone_removals_ = false; ///< a discard of refused leftovers may have

    std::vector<note_map> rules_; ///< the versions of the note "locked", oldest first
    std::map<std::string, made_update> updates_;           ///< by their marks
    std::map<std::string, std::string> erased_notes_;      ///< with the mark of that update
    std::multimap<std::string, std::string> erased_nodes_; ///< likewise
    names doubtful_nodes_, partly_discarded_notes_;
};

TEST_CASE("each acceptable change reaches the server, and refused() lists the others "
          "(rules D1, D7, D9, D10, D11, D13, D19, D20)") {
    tally counts;
    const auto seeds = gossip_test::seed_range(200);
    for (const std::uint64_t seed : seeds) {
        INFO("JOINERY_SEED=", seed);
        REQUIRE_NOTHROW(history(seed, counts).play());
    }
    if (seeds.size() < 100) return;
    std::string report;
    for (const auto& [name, count] : counts) report += "\n" + std::to_string(count) + " " + name;
    MESSAGE(seeds.size(), " histories", report);
    for (const char* each : {"crashes within a call", "restored servers", "salvages", "discards",
                             "live messages that end as rejected", "sessions that end as failed"}) {
        CAPTURE(each);
        CHECK(counts[each] >= seeds.size() / 10);
    }
}

} // namespace refusal_schedules_test
