// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Random histories of three devices and up to three servers, against plain merge. Each step is
// followed by a look at memory and disk; the files support/set_*.hpp say what must hold.
#include "../support/seeds.hpp"
#include "../support/set_network.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace set_schedules_test {

using namespace set_histories;

class history {
public:
    history(std::uint64_t seed, tally& counts) : world_(seed, counts), net_(world_) {
        for (machine& each : net_.machines)
            policies_[&each] = each.is_server ? policy{{}, right::erase} : policy::drawn(dice());
    }

    void play() {
        net_.set_faults({});
        if (!world_.chosen.shares_server_id) introduce_servers();
        net_.set_faults(world_.chosen.faults);
        for (; step_ < steps; ++step_) take_a_step();
        net_.come_to_rest();
        converge();
        check_the_end();
    }

private:
    static constexpr int steps = 400;

    struct action {
        std::uint64_t per_mille;
        void (history::*run)(machine&);
    };

    gossip::random& dice() { return world_.dice; }
    void count(std::string_view what) { ++world_.counts[what]; }
    std::string_view any_name() { return names[dice().below(names.size())]; }
    /// Most steps go to a few documents, so that they meet.
    std::string_view busy_name() {
        return dice().chance(3, 4) ? names[dice().below(3)] : any_name();
    }
    connection* any_connection() {
        auto& all = net_.connections;
        if (all.empty()) return nullptr;
        return &*std::next(all.begin(), static_cast<std::ptrdiff_t>(dice().below(all.size())));
    }

    void take_a_step() {
        static constexpr std::array<action, 17> actions{{
            {472, &history::deliver},
            {70, &history::flush},
            {130, &history::reconnect},
            {8, &history::cut},
            {8, &history::stall},
            {6, &history::change_rights},
            {190, &history::update},
            {20, &history::import},
            {30, &history::discard},
            {4, &history::erase},
            {6, &history::forget},
            {20, &history::announce},
            {8, &history::hold},
            {6, &history::write_through_handle},
            {14, &history::plan_crash},
            {6, &history::restart},
            {2, &history::rest},
        }};
        machine& at = net_.machines[dice().below(net_.machines.size())];
        std::uint64_t drawn = dice().below(1000);
        const action* chosen = actions.data();
        for (; drawn >= chosen->per_mille; ++chosen) drawn -= chosen->per_mille;
        world_.trace("step ", step_);
        std::invoke(chosen->run, this, at);
        net_.connections.remove_if(
            [](const connection& line) { return !line.client.is_open && !line.server.is_open; });
    }

    // The network

    void deliver(machine& idle) {
        std::vector<std::pair<connection*, endpoint*>> ready;
        for (connection& line : net_.connections)
            for (endpoint* side : line.ends()) {
                const bool has_event = !side->inbox.empty() || !line.is_up();
                if (side->is_open && has_event && side->stalled_until <= step_)
                    ready.emplace_back(&line, side);
            }
        if (ready.empty()) return net_.flush(idle);
        const auto [line, side] = ready[dice().below(ready.size())];
        net_.deliver(*side, dice().chance(1, 4) ? 1 + dice().below(200) : SIZE_MAX);
        if (!line->is_up() && dice().chance(1, 2)) side->close();
        if (dice().chance(4, 5)) net_.flush(side->at);
    }
    void flush(machine& at) { net_.flush(at); }
    /// Three servers form a ring. The last device connects to two servers.
    void reconnect(machine& at) {
        const auto servers = static_cast<std::size_t>(world_.chosen.servers);
        const auto number = static_cast<std::size_t>(at.number);
        if (at.is_server && servers < 3 && number == servers - 1) return;
        machine& to = net_.machines[at.is_server ? (number + 1) % servers : dice().below(servers)];
        const int most = &at == &net_.machines.back() ? 2 : 1;
        if (net_.links_from(at) >= most || net_.is_linked(at, to)) return;
        net_.connect(at, to, policies_[&at]);
        net_.flush(to);
    }
    void cut(machine&) {
        connection* const line = any_connection();
        if (line == nullptr) return;
        count("cut links");
        line->cut(*line->ends()[dice().below(2)]);
    }
    void stall(machine&) {
        connection* const line = any_connection();
        if (line == nullptr) return;
        count("stalled readers");
        line->ends()[dice().below(2)]->stalled_until = step_ + static_cast<int>(dice().below(200));
    }
    /// A link that is not cut keeps the old rights.
    void change_rights(machine& at) {
        if (at.is_server) return;
        count("changes of rights");
        policies_[&at] = policy::drawn(dice());
        for (connection& line : net_.connections)
            if (&line.client.at == &at && dice().chance(3, 4)) line.cut(line.server);
    }
    void rest(machine&) {
        net_.come_to_rest();
        net_.set_faults(world_.chosen.faults);
    }

    // The app

    mark plan_edit(machine& at, std::string_view name, bool is_import) {
        const bool is_forbidden = !at.is_server && dice().chance(1, 16);
        count(is_import ? "imports" : "updates");
        if (is_forbidden) count("forbidden edits");
        const mark number = world_.edits.add({.name = name,
                                              .author = at.number,
                                              .is_forbidden = is_forbidden,
                                              .may_split = is_import || world_.chosen.folds,
                                              .is_admitted = at.is_server});
        world_.trace("    ", at.number, is_import ? " imports " : " writes ", number, " into ",
                     name, is_forbidden ? ", which is forbidden" : "");
        return number;
    }
    /// Calls f, which has to throw document_erased if and only if the document is gone.
    void write(machine& at, mark number, bool is_gone, const std::function<void()>& f) {
        const std::string_view name = world_.edits[number].name;
        world_.edits[number].is_futile = is_gone;
        net_.call(at, [&] {
            try {
                f();
            } catch (const gossip::document_erased&) {
                expect(is_gone, "a write is refused as erased", name);
                return count("writes to erased documents");
            }
            expect(!is_gone, "an erased document takes a write", name);
            at.copies[name].written.insert(number);
            at.copies[name].may_shrink = false;
            if (at.has_folded(name)) count("writes with folded updates");
        });
        if (dice().chance(1, 2)) net_.flush(at);
    }
    void perform(mark number, const app_set::handle& document) {
        document->update([&](app& state, crdt::replica_id self) {
            return world_.edits.perform(number, state, self);
        });
    }
    static bool is_erased(machine& at, std::string_view name) {
        return at.set->status(name) == document_status::erased;
    }

    void update(machine& at) {
        if (at.is_server && dice().chance(2, 3)) return;
        const std::string_view name = busy_name();
        const mark number = plan_edit(at, name, false);
        write(at, number, is_erased(at, name), [&] { perform(number, at.set->open(name)); });
    }
    void import(machine& at) {
        const std::string_view name = busy_name();
        const mark number = plan_edit(at, name, true);
        app elsewhere;
        world_.edits.perform(number, elsewhere, {dice().next()});
        write(at, number, is_erased(at, name), [&] { at.set->open(name)->merge(elsewhere); });
    }
    void hold(machine& at) {
        const std::string_view name = busy_name();
        net_.call(at, [&] {
            view& its = at.held.emplace(name, at.set->open(name));
            its.seen = marks_of(its.document->state());
            its.watch = its.document->watch(&app::marks, [&its](const auto& change) {
                if (its.document->state().marks.contains(change.key))
                    its.seen.insert(change.key);
                else
                    its.seen.erase(change.key);
            });
        });
    }
    void write_through_handle(machine& at) {
        if (!at.held) return;
        const std::string_view name = at.held->name;
        const bool is_gone = is_erased(at, name) || at.peek(name) != at.held->document.get();
        const mark number = plan_edit(at, name, false);
        write(at, number, is_gone, [&] { perform(number, at.held->document); });
    }
    void announce(machine& at) {
        count("announcements");
        const std::string_view name = busy_name();
        std::string& cursor = at.copies[name].cursor;
        cursor = dice().chance(1, 5) ? "" : "@" + std::to_string(step_);
        at.set->announce(name, cursor);
    }

    /// Calls f, which may take anything from the copy. Such a call fails more often than others.
    void shrink(machine& at, std::string_view what, std::string_view name,
                const std::function<void()>& f) {
        count(what);
        world_.trace("    ", at.number, " ", what, " ", name);
        copy& its = at.copies[name];
        its.floor = {};
        const bool was_in_doubt = std::exchange(its.may_shrink, true);
        const testing::disk_faults usual = at.disk.faults;
        net_.call(at, [&] {
            if (usual.sync_errors != 0 && dice().chance(1, 2)) at.disk.faults.sync_errors = 400;
            f();
            its.may_shrink = was_in_doubt;
        });
        at.disk.faults = usual;
    }
    void erase(machine& at) {
        const std::string_view name = dice().chance(1, 3) ? busy_name() : any_name();
        copy& its = at.copies[name];
        its.has_asked_to_erase = true;
        its.written.clear();
        if (at.is_server || its.highest == right::erase) world_.edits.may_be_erased.insert(name);
        shrink(at, "erases", name, [&] { at.set->erase(name); });
    }
    void forget(machine& at) {
        if (at.is_server) return;
        const std::string_view name = busy_name();
        at.copies[name].written.clear();
        shrink(at, "forgets", name, [&] { at.set->forget(name); });
    }
    void discard(machine& at) { discard_refused(at, busy_name()); }
    void discard_refused(machine& at, std::string_view name) {
        if (at.set->status(name) != document_status::refused) return;
        copy& its = at.copies[name];
        shrink(at, "discards", name, [&] {
            const app_set::handle document = at.set->open(name);
            for (const app& delta : document->refused()) note_discard(its, delta);
            document->discard_refused();
        });
    }
    void note_discard(copy& from, const app& delta) {
        for (const mark number : from.written)
            if (!world_.edits[number].is_saved) world_.edits[number].may_be_cut = true;
        for (const mark node : nodes_of(delta)) world_.edits[node].was_discarded = true;
        for (const mark number : marks_of(delta)) {
            const edit& its = world_.edits[number];
            expect(its.is_forbidden || its.parent || from.has_lacked_write,
                   "an edit is refused without cause", its.name);
            from.written.erase(number);
        }
    }

    // Crashes

    void plan_crash(machine& at) { at.disk.stop_after(1 + dice().below(40)); }
    void restart(machine& at) {
        const bool is_clean = dice().chance(1, 2);
        count(is_clean ? "clean restarts" : "crashes between calls");
        if (!is_clean) at.disk.stop_after(0);
        net_.restart(at);
    }

    // The beginning and the end

    /// Without one server_id, servers learn each other's ids before a device meets them (rule S18).
    void introduce_servers() {
        for (machine& each : net_.machines)
            if (each.is_server) reconnect(each);
        net_.come_to_rest();
    }
    /// Connects all with the right to write, and discards what is refused.
    void converge() {
        net_.connections.clear();
        for (machine& each : net_.machines)
            if (dice().chance(1, 2)) net_.restart(each);
        net_.set_faults({});
        for (machine& each : net_.machines) {
            if (!each.is_server) policies_[&each].everywhere = right::write;
            reconnect(each);
        }
        for (int round = 0;; ++round) {
            net_.come_to_rest();
            const std::uint64_t before = world_.counts["discards"];
            for (machine& each : net_.machines)
                for (const std::string_view name : names) discard_refused(each, name);
            if (world_.counts["discards"] == before) return;
            expect(round < 3, "refusals come back after each discard");
        }
    }
    void check_the_end() {
        for (const std::string_view name : names) {
            if (world_.edits.erased.contains(name))
                check_erased(name);
            else
                check_merged(name);
        }
        net_.connections.clear();
        if (world_.edits.erased.empty()) return;
        for (machine& each : net_.machines) each.check_that_erased_files_are_gone();
    }
    void check_erased(std::string_view name) {
        count("final states, erased");
        for (machine& each : net_.machines) {
            expect(is_erased(each, name), "an erasure has not spread", name);
            each.copies[name].written.clear();
            each.set->erase(name); // gives up a copy that has stayed
        }
    }
    void check_merged(std::string_view name) {
        const app& final_state = net_.state(net_.machines.front(), name);
        world_.edits.check_final(name, final_state);
        for (machine& each : net_.machines) {
            expect(net_.state(each, name) == final_state, "the final states differ", name);
            for (const mark number : each.copies[name].written)
                expect(final_state.marks.contains(number), "an edit has not arrived", name);
        }
    }

    world world_;
    network net_;
    std::map<const machine*, policy> policies_; ///< for each one's next links
    int step_ = 0;
};

TEST_CASE("set: random histories keep what is saved, tell no secret, and end at the plain merge") {
    tally counts;
    const auto seeds = gossip_test::seed_range(110);
    for (const std::uint64_t seed : seeds) {
        INFO("JOINERY_SEED=", seed);
        CHECK_NOTHROW(history(seed, counts).play());
    }
    if (seeds.size() < 100) return;
    std::string report;
    for (const auto& [what, number] : counts)
        report.append("\n" + std::to_string(number) + " ").append(what);
    MESSAGE(seeds.size(), " histories", report);
    for (const std::string_view each :
         {"crashes within a call", "crashes within a start", "links ended by a disk fault",
          "full windows", "discards", "final states, erased", "writes to erased documents",
          "writes with folded updates", "updates above max_message", "second links of a device",
          "nodes sent after their parents", "announcements at rest"}) {
        CAPTURE(each);
        CHECK(counts[each] >= seeds.size() / 10);
    }
}

} // namespace set_schedules_test
