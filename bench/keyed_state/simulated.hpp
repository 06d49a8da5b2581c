// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "workload.hpp"

#include <testing/memory_store.hpp>
#include <testing/network.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::bench::keyed {

/// A store in memory that counts what checkpointers ask of it.
class counting_store {
public:
    struct counts {
        double object_bytes = 0, head_bytes = 0; ///< written
        double largest_head = 0;
        double object_requests = 0; ///< each erased key is one
    };

    counts counted;
    double stored_bytes = 0; ///< of the objects that it has now

    void perform(stream::checkpoint_request& request) {
        using kind = stream::checkpoint_request::kind;
        request.perform(data_);
        const bool is_object = request.key.find("/objects/") != std::string::npos;
        if (is_object) ++counted.object_requests;
        if (request.what == kind::erase) {
            counted.object_requests += static_cast<double>(request.keys.size());
            for (const std::string& key : request.keys)
                if (const auto erased = sizes_.extract(key)) stored_bytes -= erased.mapped();
        }
        if (request.what != kind::put) return;
        const auto size = static_cast<double>(request.value->size());
        if (is_object) {
            counted.object_bytes += size;
            stored_bytes += size - std::exchange(sizes_[request.key], size);
        } else {
            counted.head_bytes += size;
            counted.largest_head = std::max(counted.largest_head, size);
        }
    }

private:
    testing::memory_store data_{1, {1024, 16U << 20U, 1000, true, true, true}};
    std::map<std::string, double> sizes_;
};

/// Checkpointers with default options in virtual time, each with a keyed state in memory. The
/// caller changes the tables between two epochs.
class simulated_job {
public:
    static constexpr std::size_t first_members = 5;

    /// What the restores of one generation have read.
    struct restore_counts {
        double bytes = 0, most_gets = 0; ///< the latter of one member
        double moved_groups = 0, kept_groups_fetched = 0;
    };

    counting_store store;
    /// Without journals: the groups that the next epoch submits, and their sizes.
    std::map<std::uint32_t, std::size_t> whole_groups;

    simulated_job(std::uint32_t groups, bool has_journals)
        : options_{.job = "bench", .key_groups = groups, .has_journals = has_journals},
          trims_(groups),
          begins_(groups) {
        options_.min_members = first_members - 1;
        while (members_.size() < first_members) start_member();
        net_.observe([this](std::size_t index, checkpointer& it) { serve(it, members_[index]); });
        await_members(first_members);
    }
    simulated_job(const simulated_job&) = delete;
    simulated_job& operator=(const simulated_job&) = delete;

    std::uint64_t epoch() const { return epoch_; }
    /// How often each group has been swept at least.
    std::uint32_t full_sweeps() const { return std::ranges::min(trims_); }
    const stream::keyed_table<std::string, small_value>& table_of(std::uint32_t group) const {
        return owners_.at(group)->table;
    }

    /// Returns when the epoch's garbage is erased too.
    void run_epoch() {
        require(net_.run_until([&, last = epoch_] { return epoch_ > last; }, 2min),
                "an epoch is not committed");
        net_.run_for(options_.interval / 2);
    }
    restore_counts join() {
        start_member();
        return await_members(running_ + 1);
    }
    restore_counts kill(std::size_t index) {
        net_.stop(index);
        return await_members(running_ - 1);
    }

private:
    struct member {
        stream::keyed_state state;
        stream::keyed_table<std::string, small_value> table =
            state.table<std::string, small_value>(1);
        std::set<std::uint32_t> groups;
        std::uint64_t loading = 0; ///< the generation whose restore is not complete
        std::size_t peers = 0;     ///< of its generation, with itself
        double gets = 0;           ///< of its last restore
    };

    void start_member() {
        gossip::config settings;
        settings.name = settings.address = 'w' + std::to_string(members_.size());
        settings.seeds = {"w0", "w1"};
        members_.emplace_back();
        net_.add(settings.name, checkpointer(settings, members_.size(), options_));
    }
    restore_counts await_members(std::size_t count) {
        restored_ = {};
        while (running_ != count) run_epoch();
        return restored_;
    }

    void serve(checkpointer& checkpoints, member& own) {
        // Ticks that a call makes due happen here: the network would delay them by a millisecond.
        for (bool is_busy = true; std::exchange(is_busy, false);) {
            for (; auto event = checkpoints.poll(); is_busy = true)
                std::visit([&](auto& each) { handle(checkpoints, own, each); }, *event);
            if (own.loading != 0 && load(checkpoints, own)) is_busy = true;
            for (; auto request = checkpoints.poll_request(); is_busy = true) {
                store.perform(*request);
                if (own.loading != 0) count_read(own, *request);
                checkpoints.answered(std::move(*request));
            }
            if (is_busy) checkpoints.tick(net_.now());
        }
        while (checkpoints.poll_event()) {}
    }
    /// Returns whether it has made progress.
    bool load(checkpointer& checkpoints, member& own) const {
        if (!options_.has_journals || own.state.is_restored()) {
            checkpoints.confirm_restore(std::exchange(own.loading, 0));
            return true;
        }
        const auto part = checkpoints.poll_part(own.loading);
        if (part) own.state.load(*part);
        return part.has_value();
    }
    void count_read(member& own, const stream::checkpoint_request& request) {
        if (request.lane != stream::checkpoint_request::purpose::state || !request.value) return;
        restored_.bytes += static_cast<double>(request.value->size());
        restored_.most_gets = std::max(restored_.most_gets, ++own.gets);
    }

    void handle(checkpointer& checkpoints, member& own, const checkpointer::restore& from) {
        const std::set<std::uint32_t> former = std::exchange(own.groups, {});
        for (const auto& [group, bytes] : from.groups) {
            own.groups.insert(group);
            owners_[group] = &own;
            if (!former.contains(group)) ++restored_.moved_groups;
        }
        own.loading = from.generation;
        own.peers = from.members.size();
        own.gets = 0;
        if (!options_.has_journals) return;
        const std::vector<std::uint32_t> missing = own.state.begin_restore(from);
        for (const std::uint32_t group : missing)
            if (former.contains(group)) ++restored_.kept_groups_fetched;
        checkpoints.fetch(from.generation, missing);
    }
    void handle(checkpointer& checkpoints, member& own, const checkpointer::begin& next) {
        checkpointer::snapshot made;
        if (options_.has_journals) made.journals = own.state.seal(next.epoch);
        for (const auto& [group, append] : made.journals)
            if (std::exchange(begins_[group], append.begin) != append.begin) ++trims_[group];
        for (const std::uint32_t group : own.groups)
            if (const auto changed = whole_groups.extract(group))
                made.groups[group].resize(changed.mapped());
        checkpoints.submit(next.generation, next.epoch, std::move(made));
    }
    void handle(checkpointer& checkpoints, member& own, const checkpointer::committed& done) {
        if (options_.has_journals) own.state.commit(done.epoch);
        checkpoints.confirm_commit(done.generation, done.epoch);
        epoch_ = done.epoch;
        running_ = own.peers;
    }
    void handle(checkpointer&, member&, const auto&) {}

    stream::checkpointer_options options_;
    testing::network<checkpointer> net_{1};
    std::deque<member> members_;
    std::map<std::uint32_t, const member*> owners_;
    std::vector<std::uint32_t> trims_;  ///< by group
    std::vector<std::uint64_t> begins_; ///< of the journals
    std::uint64_t epoch_ = 0;
    std::size_t running_ = 0; ///< the members of the last commit
    restore_counts restored_;
};

} // namespace joinery::bench::keyed
