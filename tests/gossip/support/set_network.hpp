// SPDX-License-Identifier: Apache-2.0
// The machines and connections of a random history, and what must hold when they have come to rest.
#pragma once

#include "set_connection.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace set_histories {

class network {
public:
    static constexpr int devices = 3;

    explicit network(world& shared) : world_(shared) {
        for (int number = 0; number < shared.chosen.servers + devices; ++number)
            machines.emplace_back(shared, number);
    }

    std::deque<machine> machines; ///< the servers first
    std::list<connection> connections;

    /// Runs a call of the machine's app, and then looks. False if the call has failed.
    bool call(machine& at, const std::function<void()>& f) {
        const std::uint64_t errors = at.disk_errors();
        const auto has_fault = [&] { return at.disk.is_stopped() || at.disk_errors() != errors; };
        bool has_returned = false;
        try {
            f();
            has_returned = true;
        } catch (const storage::store_failure& failure) {
            expect(has_fault(), "a call fails on a sound disk", failure.what());
            ++world_.counts["failed calls"];
        }
        if (at.disk.is_stopped()) {
            ++world_.counts["crashes within a call"];
            restart(at);
        } else {
            check_links(at, has_fault());
            // A rest is one step. But only a look at a server tells what is saved.
            is_resting_ && !at.is_server ? at.note_changes() : at.look();
        }
        return has_returned;
    }
    void restart(machine& at) {
        world_.trace("    ", at.number, " restarts");
        for (connection& line : connections)
            for (endpoint* side : line.ends())
                if (&side->at == &at && side->is_open) line.cut(*side);
        at.restart();
    }
    void flush(machine& at) {
        call(at, [&] { at.set->flush(); });
    }
    void deliver(endpoint& to, std::size_t max_bytes) {
        if (!to.is_open || to.inbox.empty()) return;
        const std::string piece = to.inbox.substr(0, max_bytes);
        to.inbox.erase(0, piece.size());
        world_.trace("    ", to.at.number, " receives ", piece.size(), " bytes");
        call(to.at, [&] {
            const bool is_up = to.link.receive(std::as_bytes(std::span(piece)));
            expect(is_up == to.link.is_open(), "receive contradicts is_open");
        });
    }

    void connect(machine& client, machine& server, const policy& rights) {
        call(server, [&] { connections.emplace_back(world_, client, server, rights); });
        ++world_.counts["links"];
        world_.trace("    ", client.number, " connects to ", server.number);
        if (client.is_server || links_from(client) < 2) return;
        ++world_.counts["second links of a device"];
        for (connection& line : connections)
            if (&line.client.at == &client) line.has_relayed = true;
    }
    std::ptrdiff_t links_from(const machine& client) const {
        return std::ranges::count_if(connections, [&](const connection& line) {
            return &line.client.at == &client && line.client.is_open;
        });
    }
    bool is_linked(const machine& client, const machine& server) const {
        return std::ranges::any_of(connections, [&](const connection& line) {
            return &line.client.at == &client && &line.server.at == &server && line.client.is_open;
        });
    }

    void set_faults(const testing::disk_faults& faults) {
        for (machine& each : machines) {
            each.disk.faults = faults;
            each.disk.stop_after(UINT64_MAX);
        }
    }
    /// Stops all faults. The connections that are up must then agree, without a reconnect.
    void come_to_rest() {
        ++world_.counts["rests"];
        world_.trace("    all come to rest");
        set_faults({});
        connections.remove_if([](const connection& line) { return !line.is_up(); });
        is_resting_ = true;
        drain();
        for (machine& each : machines) check_cache(each);
        read_states();
        // Only an opening finds what a failed write has left, or that a crash has lost a mark.
        while (drain()) {
            const auto before = states_;
            read_states();
            const bool has_errors = std::ranges::any_of(machines, &machine::disk_errors);
            expect(has_errors || states_ == before, "only an opening has led to agreement");
        }
        is_resting_ = false;
        for (machine& each : machines) each.look();
        for (connection& line : connections) check_agreement(line);
        for (machine& each : machines) {
            check_view(each);
            if (!each.is_server) check_cursors(each);
        }
    }
    /// As the last rest has left it.
    const app& state(const machine& at, std::string_view name) { return states_[{&at, name}]; }

private:
    void check_links(machine& at, bool has_fault) {
        for (connection& line : connections)
            for (endpoint* side : line.ends()) {
                if (&side->at != &at || !side->is_open) continue;
                line.check_queue(*side);
                if (side->link.is_open()) continue;
                const std::string_view reason = side->link.reason();
                const bool is_told = reason.contains("has ended") && !line.is_up();
                expect(has_fault || is_told, "a link has ended without cause", reason);
                if (has_fault) ++world_.counts["links ended by a disk fault"];
                side->close();
            }
    }

    /// Runs until nothing is under way; false if nothing was.
    bool drain() {
        for (int round = 0;; ++round) {
            expect(round < 1000, "the links never come to rest");
            for (machine& each : machines) flush(each);
            bool is_busy = false;
            for (connection& line : connections)
                for (endpoint* side : line.ends()) {
                    is_busy = is_busy || !side->inbox.empty();
                    deliver(*side, SIZE_MAX);
                    side->inbox.clear(); // of a side that has closed
                }
            if (!is_busy) return round != 0;
        }
    }
    void read_states() {
        for (machine& at : machines)
            call(at, [&] {
                for (const std::string_view name : names)
                    states_[{&at, name}] = at.set->open(name)->state();
            });
    }

    void check_cache(machine& at) const {
        const settings& chosen = world_.chosen;
        expect(chosen.has_cache || at.open_count() <= chosen.sessions, "documents stay open");
    }
    void check_agreement(const connection& line) {
        expect(line.client.link.is_synced(), "a link at rest is not synced",
               line.client.link.reason());
        for (const std::string_view name : names) {
            expect(line.client.link.right_on(name) == line.rights.on(name), "a right differs",
                   name);
            if (!line.may_read(name)) continue;
            const bool is_excused = has_excuse(line, name);
            ++world_.counts[is_excused ? "copies at rest with a problem" : "copies at rest"];
            if (!is_excused) check_copies(line, name);
        }
    }
    /// Whether the link reports a problem, for which there is a cause.
    bool has_excuse(const connection& line, std::string_view name) const {
        const auto& problems = line.client.link.problems();
        const auto found = problems.find(name);
        if (found == problems.end()) return false;
        const std::string& problem = found->second;
        if (problem.contains("denied")) {
            expect(line.rights.on(name) != right::erase, "an erasure is denied in vain", name);
            return line.client.at.set->status(name) == document_status::erased;
        }
        const bool has_cause = line.client.has_had_disk_errors() ||
                               line.server.has_had_disk_errors() ||
                               problem.contains("discarded or folded");
        expect(has_cause, "a problem has no cause", problem);
        return true;
    }
    void check_copies(const connection& line, std::string_view name) {
        machine& client = line.client.at;
        const document_status status = client.set->status(name);
        const bool is_erased = line.server.at.set->status(name) == document_status::erased;
        expect((status == document_status::erased) == is_erased, "one side has erased it", name);
        if (is_erased) return;

        const app& here = state(client, name);
        const app& there = state(line.server.at, name);
        expect(status != document_status::unsent, "an edit stays unsent", name);
        expect(crdt::leq(there, here), "a client lacks a change", name);
        if (line.rights.on(name) < right::write) return;
        app with_refused = there;
        if (status == document_status::refused)
            for (const app& delta : client.set->open(name)->refused())
                crdt::merge(with_refused, delta);
        expect(crdt::leq(here, with_refused), "a server lacks a change", name);
    }

    void check_view(const machine& at) {
        if (!at.held || at.peek(at.held->name) != at.held->document.get()) return;
        expect(at.held->seen == marks_of(state(at, at.held->name)), "a watch has missed a change",
               at.held->name);
    }

    void check_cursors(machine& device) {
        for (const std::string_view name : names) {
            std::set<std::string> found;
            for (const auto& each : device.set->announcements(name))
                if (each.user != device.user()) found.insert(each.user + each.value);
            std::set<std::string> expected;
            for (machine& other : machines) {
                const std::string& cursor = other.copies[name].cursor;
                if (&other != &device && !cursor.empty() && hears(device, other, name))
                    expected.insert(other.user() + cursor);
            }
            world_.counts["announcements at rest"] += found.size();
            expect(found == expected, "the announcements are wrong", name);
        }
    }
    /// An announcement crosses at most one link between servers.
    bool hears(const machine& device, const machine& other, std::string_view name) const {
        for (const machine* near : servers_of(device, name))
            for (const machine* far : servers_of(other, name))
                if (near == far || is_linked(*near, *far) || is_linked(*far, *near)) return true;
        return false;
    }
    std::set<const machine*> servers_of(const machine& at, std::string_view name) const {
        if (at.is_server) return {&at};
        std::set<const machine*> servers;
        for (const connection& line : connections)
            if (&line.client.at == &at && line.may_read(name)) servers.insert(&line.server.at);
        return servers;
    }

    world& world_;
    bool is_resting_ = false;
    std::map<std::pair<const machine*, std::string_view>, app> states_;
};

} // namespace set_histories
