// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "stored_apps.hpp"

#include "../../support/disk.hpp"
#include <gossip/random.hpp>
#include <storage/file_backend.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

// An app on a simulated disk, checked after each call against the plain merge of what it stored.
namespace stored_apps {

namespace testing = joinery::testing;

inline void expect(bool holds, std::string_view otherwise) {
    if (!holds) throw std::runtime_error(std::string(otherwise));
}

using tally = std::map<std::string, std::uint64_t>;

/// The notes' dots that a delta cancels. An update that overwrites the delta may inherit them.
inline app cancelled_notes(const app& delta) {
    app cancelled;
    cancelled.notes = gossip::detail::cancellations(delta.notes);
    return cancelled;
}

/// A change that a machine has tried to store.
struct written {
    app delta;
    std::string mark = {}; ///< empty if it is no local update
    bool is_sure = true;   ///< else the call has failed, and a restart may or may not find it
    int server_restores = 0;
};

/// A disk with the model of its contents: what a backup copies.
struct disk_image {
    testing::disk disk;
    std::vector<written> writes = {};
    app floor = {}; ///< what a restart must find

    app join_of_writes(bool only_sure) const {
        app all;
        for (const written& each : writes)
            if (each.is_sure || !only_sure) crdt::merge(all, each.delta);
        return all;
    }
};

struct machine_options {
    bool has_faults = false;
    bool has_id_cache = false;
    bool has_births = false;
    bool drops_cached_pages = false;
    bool has_two_versions = false;
    std::size_t max_outbox = 0;
    std::uint64_t server_id = 0;
};

class machine {
public:
    machine(std::uint64_t seed, const machine_options& chosen, tally& counts)
        : image{testing::disk(seed, chosen.has_faults ? testing::disk_faults::usual()
                                                      : testing::disk_faults())},
          cache(seed + 1, {.write_errors = 5, .sync_errors = 5}),
          options(chosen),
          dice_(seed + 2),
          counts_(&counts) {}

    disk_image image;
    testing::disk cache; ///< outside all backups
    machine_options options;
    std::unique_ptr<any_program> running;

    bool has_crashed() const { return image.disk.is_stopped() || cache.is_stopped(); }
    /// The part of a state that the running version knows.
    app known(app state) const {
        if (running->is_old()) state.new_marks = {};
        return state;
    }

    /// Returns the failed updates that it has found all the same.
    std::vector<written> start() {
        open();
        std::erase_if(image.writes, [&](const written& each) {
            return is_failed_update(each) && !running->marks().contains(each.mark);
        });
        const app found = running->state();
        expect(crdt::leq(known(image.floor), found), "a restart has lost what was acknowledged");
        expect(crdt::leq(found, image.join_of_writes(false)),
               "a restart has found what was never written, or was discarded");
        if (options.drops_cached_pages) crdt::merge(image.floor, found);
        (*counts_)["torn writes"] += running->torn_bytes() != 0 ? 1U : 0U;

        std::vector<written> survivors;
        for (const written& each : image.writes)
            if (is_failed_update(each)) survivors.push_back(each);
        return survivors;
    }
    void crash() {
        running.reset();
        const bool is_outage = dice_.chance(1, 2);
        for (testing::disk* each : {&image.disk, &cache})
            is_outage ? each->cut_power() : each->kill(1);
    }
    void restore(const disk_image& backup) {
        running.reset();
        cache.kill(1);
        image.disk.roll_back(backup.disk);
        image.writes = backup.writes;
        image.floor = backup.floor;
    }

    /// f(delta) makes one call, and sets what that tries to store. False if the call has thrown.
    template <class F>
    bool call(written change, F f) {
        const app before = running->state();
        try {
            f(change.delta);
        } catch (const planned_failure&) {
            expect(running->state() == before, "an update that throws has changed the state");
            return false;
        } catch (const storage::store_failure&) {
            change.is_sure = false;
            ++(*counts_)["failed writes"];
        }
        const app after = running->state();
        if (change.is_sure)
            expect(after == crdt::join(before, change.delta), "the state is not the plain merge");
        else
            expect(after == before, "a failed call has changed the state");
        if (change.delta == app{}) return change.is_sure;
        if (after != before) crdt::merge(image.floor, after);
        image.writes.push_back(change);
        return change.is_sure;
    }

    /// The marks of the updates that are refused on their own, and not among the leftovers.
    std::set<std::string> refused_marks() const {
        std::set<std::string> marks;
        for (const app& delta : running->refused())
            if (const written* const update = update_of(delta)) marks.insert(update->mark);
        return marks;
    }
    void discard_refused() {
        const std::vector<app> listed = running->refused();
        if (listed.empty()) return;
        const std::set<std::string> refused = refused_marks();
        for (const app& delta : listed) {
            if (update_of(delta) == nullptr) doubt_parts_of(delta);
            image.writes.push_back({cancelled_notes(delta), {}, false});
        }
        const auto is_refused = [&](const written& each) { return refused.contains(each.mark); };
        const app before = running->state();
        try {
            running->discard_refused();
            std::erase_if(image.writes, is_refused);
            expect(crdt::leq(running->state(), image.join_of_writes(false)),
                   "a discard has left something");
            image.floor = crdt::join(image.join_of_writes(true), running->state());
            ++(*counts_)["discards"];
        } catch (const storage::store_failure&) {
            expect(running->state() == before, "a failed discard has changed the state");
            for (written& each : image.writes) each.is_sure = each.is_sure && !is_refused(each);
            image.floor = image.join_of_writes(true);
        }
        expect(crdt::leq(known(image.floor), running->state()), "a discard has erased too much");
    }

private:
    static constexpr std::size_t max_record = 1 << 30;

    /// A file system may lack birth times, and may not be able to drop cached pages.
    struct files : testing::disk_files {
        machine_options options;

        std::uint64_t born(int handle) { return options.has_births ? disk_files::born(handle) : 0; }
        void drop_cached_pages(int handle) {
            if (options.drops_cached_pages) disk_files::drop_cached_pages(handle);
        }
    };

    /// The local update that has just this delta; null if there is none.
    const written* update_of(const app& delta) const {
        for (const written& each : image.writes)
            if (!each.mark.empty() && known(each.delta) == delta) return &each;
        return nullptr;
    }
    /// A discard may take these parts out of any write.
    void doubt_parts_of(const app& delta) {
        ++(*counts_)["discards of leftovers"];
        const app all = image.join_of_writes(false);
        for (written& each : image.writes) {
            if (each.is_sure) each.delta = crdt::difference(each.delta, delta);
            if (!delta.marks.contains(each.mark)) continue;
            each.mark.clear();
            // An update that has inherited dots goes whole, also what this version cannot list.
            if (running->is_old()) each.delta.new_marks = {};
        }
        image.writes.push_back({all, {}, false});
    }

    static bool is_failed_update(const written& each) {
        return !each.is_sure && !each.mark.empty();
    }

    void open() {
        constexpr int faulty_attempts = 3;
        const testing::disk_faults faults = image.disk.faults;
        for (int attempt = 0; !running; ++attempt) {
            if (attempt == faulty_attempts) {
                image.disk.faults = {};
                image.disk.kill(1);
            }
            if (attempt < faulty_attempts && dice_.chance(1, 8))
                image.disk.stop_after(1 + dice_.below(12));
            try {
                running = new_program();
            } catch (const storage::store_failure&) {
                if (attempt == faulty_attempts) throw;
            }
            if (has_crashed()) crash();
        }
        image.disk.faults = faults;
    }
    storage::any_backend open_id_cache() {
        try {
            if (options.has_id_cache)
                return storage::basic_file_backend("/id", max_record, cache.files());
        } catch (const storage::store_failure&) { // the app starts without it
        }
        return {};
    }
    std::unique_ptr<any_program> new_program() {
        storage::basic_file_backend backend("/doc", max_record, files{image.disk.files(), options});
        storage::any_backend ids = open_id_cache();
        gossip::detail::document_setup setup(gossip::test_seed{dice_.next()});
        setup.min_log = 700;
        setup.max_outbox = options.max_outbox;
        setup.outbox_percent = 0;
        const gossip::sync_options chosen = with_server_id(options.server_id);
        if (options.has_two_versions && dice_.chance(1, 2))
            return std::make_unique<program<old_app>>(std::move(backend), setup, chosen,
                                                      std::move(ids));
        return std::make_unique<program<app>>(std::move(backend), setup, chosen, std::move(ids));
    }

    gossip::random dice_;
    tally* counts_;
};

} // namespace stored_apps
