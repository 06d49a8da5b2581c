// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/event.hpp"
#include "../../../../gossip/peer.hpp"
#include "../../../../stream/worker_event.hpp"
#include "../../../describe.hpp"
#include "../../../host_settings.hpp"
#include "../component/component_port.hpp"
#include "clocks.hpp"
#include "event_labels.hpp"
#include "host_disk.hpp"
#include "host_log.hpp"
#include "host_network.hpp"
#include "sleeper.hpp"
#include "stop_signals.hpp"
#include "voter_service.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// The host's event loop: the order in which each turn calls the component.
struct host_loop {
    using clock = std::chrono::steady_clock;

    component_port& component;
    const gossip::identity& who;
    host_network& network;
    host_disk& disk;
    sleeper& sleep;
    const host_log& log;
    const std::function<void(const gossip::event&)>& on_event; ///< none: events go to the log
    optional_calls has = component.calls();
    voter_service endpoint{component, who, log};
    bool has_begun_hand_over = false;
    std::optional<gossip::event> handed_over = {};

    /// Runs one turn without blocking. Returns whether there was anything to send or store.
    bool turn() {
        network.receive(endpoint);
        const bool had_results = has.store && disk.deliver_results(component);
        if (has.observe_wall) component.observe_wall(wall_ms());
        component.tick(steady_now());
        return flush() || had_results;
    }

    /// Drains the component's writes, datagrams and events.
    bool flush() {
        const bool had_writes = has.store && disk.take_writes(component);
        const bool had_datagrams = network.send(endpoint);
        while (const auto event = component.poll_event()) report(*event);
        if (has.poll_failure)
            while (const auto why = component.poll_failure())
                log.warn("output_waits", "the output waits: " + *why);
        return had_writes || had_datagrams;
    }

    /// Sleeps until there is work, for at most 200 ms.
    void wait() {
        const auto now = clock::now();
        const auto due = clock::time_point(component.next_deadline().time_since_epoch());
        const auto latest = network.may_have_more() ? now : now + std::chrono::milliseconds(200);
        sleep.sleep_until((std::min)(latest, due));
    }

    /// Graceful shutdown: lingers for peers, hands the state over, leaves the cluster and flushes.
    /// A signal cuts it short.
    void shut_down(const host_settings& settings, const stop_signals& signals) {
        const int before = signals.count();
        const auto await = [&](bool (component_port::*is_done)()) {
            const auto limit = clock::now() + settings.farewell;
            for (turn(); !(component.*is_done)(); turn()) {
                if (signals.count() != before || clock::now() >= limit) return;
                wait();
            }
        };
        if (has.drain) {
            component.drain();
            await(&component_port::is_drained);
            if (!component.is_drained())
                log.warn(
                    "not_drained",
                    "the run ends before its last checkpoint is in the sink, on its "
                    "other disks and in any archive: run it once more before raising job_version");
        }
        if (has.quiesce) {
            component.quiesce();
            await(&component_port::is_quiet);
        }
        const auto linger = clock::now() + settings.linger;
        while (component.has_live_peer() && signals.count() == before && clock::now() < linger) {
            turn();
            wait();
        }
        // The hand-over leaves at least half of the farewell to the goodbye and the last writes.
        const auto began = clock::now();
        if (has.hand_over) hand_over(settings.farewell / 2, signals, before);
        const auto spent = std::min<clock::duration>(clock::now() - began, settings.farewell / 2);
        component.leave();
        const auto farewell = clock::now() + settings.farewell - spent;
        while (signals.count() == before && clock::now() < farewell) {
            // A sleep ends when the next interval's datagrams are due, so only a second turn shows
            // whether anything is left. The sleep stays: it notices signals and room in the socket.
            turn();
            const bool is_stored = disk.is_idle();
            if (!turn() && is_stored) return;
            wait();
        }
    }

private:
    /// Waits until a member that stays has the whole state, for as long as there may be one.
    void hand_over(gossip::duration within, const stop_signals& signals, int signals_before) {
        const auto deadline = clock::now() + within;
        const auto must_wait = [&] {
            return !handed_over && component.find_successors() == successors::available &&
                   signals.count() == signals_before && clock::now() < deadline;
        };
        has_begun_hand_over = must_wait();
        if (has_begun_hand_over) {
            component.begin_hand_over(within);
            for (turn(); must_wait(); turn()) wait();
        }
        if (handed_over ? handed_over->name.empty() : may_leave_others_behind())
            log.warn("not_handed_over",
                     "stops before another member has confirmed all of its state: keep its data "
                     "until it has run again, or updates and removals may be lost");
        // An open hand-over would keep sending until its deadline, and so delay the exit.
        if (has_begun_hand_over && !handed_over) {
            component.begin_hand_over({});
            turn();
        }
    }
    bool may_leave_others_behind() {
        const successors found = component.find_successors();
        return found == successors::unknown ? who.expect > 1 : found != successors::stopping;
    }

    void report(const gossip::event& what) {
        if (what.kind == gossip::event_kind::handed_over) {
            handed_over = what;
            // Operators filter on the event's name, so a failure must not be logged under it.
            if (has_begun_hand_over && what.name.empty()) return;
        }
        if (!on_event) return write(label_of(what.kind), describe(what));
        on_event(what);
        sleep.wake(); // it may have made an update
    }
    void report(const stream::worker_event& what) {
        if (what.kind == stream::worker_event_kind::gossip) return report(what.from_gossip);
        write(label_of(what.kind), describe(what));
    }
    void write(event_label label, std::string message) const {
        log.write(label.level, label.name, std::move(message));
    }
};

} // namespace joinery::extras::detail
