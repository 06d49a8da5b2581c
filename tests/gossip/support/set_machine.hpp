// SPDX-License-Identifier: Apache-2.0
// A device or a server of a random history, and what must hold for its memory and its disk.
#pragma once

#include "../../support/disk.hpp"
#include "set_ledger.hpp"

#include <joinery/gossip/document_set.hpp>
#include <joinery/storage/file_backend.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace set_histories {

using gossip::document_status;
using gossip::right;
using gossip::detail::sets::set_access;
using app_set = gossip::document_set<app>;

/// What differs between histories. The limits are tiny, so that a short history reaches them.
struct settings {
    int servers = 2;
    bool shares_server_id = false; ///< else the servers are linked before any device
    testing::disk_faults faults = {};
    std::size_t window = 0;
    std::size_t max_queue = 0;
    std::size_t sessions = 0;
    bool has_cache = false;
    bool folds = false;

    static settings drawn(gossip::random& dice) {
        settings chosen;
        if (dice.chance(1, 2)) chosen.servers = dice.chance(1, 2) ? 1 : 3;
        chosen.shares_server_id = dice.chance(1, 2);
        if (dice.chance(1, 2))
            chosen.faults = {.read_errors = 3,
                             .write_errors = 5,
                             .sync_errors = 15,
                             .interrupted = 20,
                             .cut_short = 20};
        chosen.window = dice.chance(1, 2) ? 300 : 9000;
        chosen.max_queue = dice.chance(1, 2) ? 256 : 20'000;
        chosen.sessions = 1 + dice.below(3);
        chosen.has_cache = dice.chance(1, 3);
        chosen.folds = dice.chance(1, 4);
        return chosen;
    }
};

/// What all parts of one history share.
struct world {
    world(std::uint64_t seed, tally& total)
        : dice(seed), counts(total), chosen(settings::drawn(dice)), edits(dice, counts) {}

    gossip::random dice;
    tally& counts;
    settings chosen;
    ledger edits;

    /// Prints a line if JOINERY_VERBOSE is set.
    void trace(const auto&... parts) const {
        static const bool is_verbose = std::getenv("JOINERY_VERBOSE") != nullptr;
        if (is_verbose) (std::cout << ... << parts) << '\n';
    }
};

/// What is known of one document on one machine.
struct copy {
    app floor;              ///< the app has seen it, so it must stay
    std::set<mark> written; ///< here, by calls that have returned
    document_status shown = document_status::absent;
    bool may_shrink = false; ///< a call that drops data has failed, and a start may find it done
    bool has_asked_to_erase = false;
    bool is_erased_for_good = false;
    right highest = right::none; ///< of all its links so far
    bool has_lacked_write = false;
    std::string cursor;
};

/// A handle that the app keeps, with a watch.
struct view {
    std::string_view name;
    app_set::handle document;
    std::set<mark> seen = {};
    std::optional<gossip::watch_handle> watch = {};
};

class machine {
public:
    machine(world& shared, int its_number)
        : number(its_number),
          is_server(its_number < shared.chosen.servers),
          disk(shared.dice.next()),
          world_(shared) {
        start();
    }

    const int number;
    const bool is_server;
    testing::disk disk;
    std::optional<app_set> set;
    std::map<std::string_view, copy> copies;
    std::optional<view> held;

    std::string user() const { return is_server ? "" : "user" + std::to_string(number); }
    std::uint64_t disk_errors() const {
        const testing::disk_counts& counts = disk.counts();
        return counts.read_errors + counts.write_errors + counts.sync_errors;
    }
    std::size_t open_count() const { return inside(*set).cache().size(); }
    /// Null if it is closed. This does not count as a use.
    const gossip::stored_document<app>* peek(std::string_view name) const {
        const auto* const found = inside(*set).cache().find(name);
        return found ? static_cast<const gossip::stored_document<app>*>(found->typed()) : nullptr;
    }
    bool has_folded(std::string_view name) const {
        const auto* const found = inside(*set).cache().find(name);
        return found && found->store().outbox().has(&gossip::detail::unsent_update::is_folded);
    }
    bool lists_as_unsent(std::string_view name) const {
        return std::ranges::contains(set->unsent(), name);
    }

    /// The process is killed, or the power fails. Its links must have been destroyed.
    void restart() {
        set.reset();
        held.reset();
        end_process();
        start();
    }

    /// Checks the documents that have changed, and sometimes another.
    void look() {
        note_changes();
        if (world_.dice.chance(1, 100)) unchecked_.insert(names[world_.dice.below(names.size())]);
        if (!unchecked_.empty()) look_at(std::exchange(unchecked_, {}));
    }
    /// Leaves the disk to the next look().
    void note_changes() {
        std::set<std::string_view> changed;
        while (const auto name = set->poll_changed())
            changed.insert(*std::ranges::find(names, *name));
        for (auto& [name, its] : copies) {
            const document_status now = set->status(name);
            if (now != its.shown) world_.trace("    ", number, ": ", name, " is ", now);
            expect(changed.contains(name) || now == its.shown, "poll_changed has missed a status",
                   gossip::name_of(now));
            its.shown = now;
        }
        unchecked_.merge(changed);
    }
    /// A start removes the files that a fault has left.
    void check_that_erased_files_are_gone() {
        restart();
        disk.stop_after(UINT64_MAX);
        for (const auto& record : backend_on(disk).read_all()) {
            const std::string_view bytes = gossip::detail::sets::text_of(record.bytes);
            for (const std::string_view name : world_.edits.erased)
                expect(record.name == "catalogue" || !bytes.contains(name),
                       "the file of an erased document is left", name);
        }
    }

private:
    using backend = storage::basic_file_backend<testing::disk_files>;

    static gossip::detail::sets::library& inside(const app_set& of) {
        return set_access::hub_of(of).documents();
    }
    static backend backend_on(testing::disk& place) {
        return backend("/set", backend::default_max_record, place.files());
    }
    app_set set_on(testing::disk& place) {
        const settings& chosen = world_.chosen;
        gossip::detail::sets::set_setup setup(gossip::test_seed{world_.dice.next()});
        setup.window = chosen.window;
        setup.max_queue = chosen.max_queue;
        setup.sessions = chosen.sessions;
        setup.documents.min_log = 700;
        if (chosen.folds) {
            setup.documents.max_outbox = 100;
            setup.documents.outbox_percent = 0;
        }
        gossip::set_options options{.sync = {.max_message = 8192}};
        if (is_server && chosen.shares_server_id) options.sync.server_id = 7;
        if (!chosen.has_cache) options.cache_bytes = 0;
        return {backend_on(place), setup, options};
    }

    void end_process() {
        if (world_.dice.chance(1, 2))
            disk.kill(1);
        else
            disk.cut_power();
    }
    void start() {
        while (!set) {
            const std::uint64_t errors = disk_errors();
            if (world_.dice.chance(1, 8)) disk.stop_after(1 + world_.dice.below(20));
            try {
                set.emplace(set_on(disk));
            } catch (const storage::store_failure& failure) {
                expect(disk.is_stopped() || disk_errors() != errors, "a start fails",
                       failure.what());
            }
            if (!disk.is_stopped()) continue;
            ++world_.counts["crashes within a start"];
            set.reset();
            end_process();
        }
        for (auto& [name, its] : copies) {
            its.may_shrink = false;
            its.cursor.clear();
        }
        look_at(names);
    }

    /// Cuts the power of a copy of the disk, and opens that. So the look changes nothing.
    void look_at(const auto& some_names) {
        ++world_.counts["looks at a disk"];
        testing::disk snapshot = disk;
        snapshot.faults = {};
        snapshot.cut_power();
        app_set restarted = set_on(snapshot);
        for (const std::string_view name : some_names) {
            const auto listed = inside(restarted).current(name).fingerprint;
            const document_status stored = restarted.status(name);
            const app_set::handle durable = restarted.open(name);
            // A crash may lose the mark of a sent update (rule S14). check_saved() judges the row.
            expect(restarted.status(name) == stored || durable->has_unsent(),
                   "the catalogue has a wrong status", gossip::name_of(stored));
            expect(inside(restarted).current(name).fingerprint == listed,
                   "the catalogue has a wrong fingerprint", name);

            copies[name].shown = set->status(name);
            check_origins(name, durable->state());
            check_erasure(name, stored, durable->state());
            check_saved(name, stored);
            if (stored != document_status::erased && copies[name].shown != document_status::erased)
                check_durable(name, durable->state());
        }
        snapshot.stop_after(0); // spares the writes of closing
    }

    void check_origins(std::string_view name, const app& durable) {
        expect(crdt::leq(durable, world_.edits.join_of_all(name)), "nobody has written this", name);
        for (const mark each : durable.marks.keys()) {
            edit& its = world_.edits[each];
            expect(its.is_admitted || its.author == number, "a refused edit has spread", name);
            if (is_server) its.is_on_server = true;
        }
    }
    void check_erasure(std::string_view name, document_status stored, const app& durable) {
        copy& its = copies[name];
        const bool is_erased = its.shown == document_status::erased;
        expect(is_erased || !its.is_erased_for_good, "an erased document is back", name);
        if (!is_erased) return;
        its.floor = {};
        const bool may_be_denied = !is_server && its.has_asked_to_erase && lists_as_unsent(name);
        expect(stored == document_status::erased || (may_be_denied && disk_errors() != 0),
               "an erasure is not durable", name);
        if (may_be_denied) return;

        its.is_erased_for_good = true;
        expect(world_.edits.may_be_erased.contains(name), "it is erased without the right", name);
        if (is_server) world_.edits.erased.insert(name);
        expect(world_.edits.erased.contains(name), "no server has this erasure", name);
        expect(durable == app{} || lists_as_unsent(name), "an erased document has content", name);
        for (const mark each : its.written)
            expect(world_.edits[each].is_on_server || durable.marks.contains(each),
                   "an erasure has dropped an unsent edit", name);
    }
    void check_saved(std::string_view name, document_status stored) {
        const copy& its = copies[name];
        if (its.shown != document_status::saved && stored != document_status::saved) return;
        for (const mark each : its.written) {
            expect(world_.edits[each].is_on_server, "it is saved, but on no server's disk", name);
            world_.edits[each].is_saved = true;
        }
    }
    void check_durable(std::string_view name, const app& durable) {
        copy& its = copies[name];
        for (const mark each : its.written)
            expect(its.may_shrink || durable.marks.contains(each), "an edit is lost", name);
        if (its.may_shrink) return;
        if (const auto* const document = peek(name); document && document->state() != its.floor) {
            expect(crdt::leq(its.floor, document->state()), "a state has shrunk", name);
            its.floor = document->state();
        }
        expect(crdt::leq(its.floor, durable), "what was visible is not durable", name);
    }

    world& world_;
    std::set<std::string_view> unchecked_;
};

} // namespace set_histories
