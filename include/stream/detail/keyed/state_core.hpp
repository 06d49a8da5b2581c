// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "group_copies.hpp"
#include "group_state.hpp"
#include "sweeper.hpp"
#include "table_dropper.hpp"
#include "table_id.hpp"
#include "undo_log.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::stream::detail::keyed {

[[noreturn]] inline void refuse_call(const std::string& why) {
    throw std::logic_error("keyed_state: " + why);
}

/// A table's changes since the last seal, as the core sees them.
class open_layer {
public:
    virtual ~open_layer() = default;
    /// Throws unless the group's entries of this table have its type.
    virtual void check_type(std::uint32_t group) = 0;
    virtual void seal(std::uint32_t group, change_list& into) = 0;
    virtual void forget() = 0;
};

/// All of a keyed_state that does not depend on the types of its tables.
///
/// Invariant  after an exception from the store, no group counts as restored, and none is kept,
///            not even a copy.
class state_core {
public:
    state_core(std::unique_ptr<local_store> store, std::size_t max_pending_bytes)
        : store_(std::move(store)),
          max_pending_bytes_(max_pending_bytes),
          sweeper_(max_pending_bytes / 64 + 1),
          dropper_(max_pending_bytes / 16 + 1) {}

    std::size_t open_memory = 0;      ///< the tables' estimate
    std::uint64_t writes = 0;         ///< counts the calls that may change a table
    bool checks_newer_values = false; ///< see keyed_state_options
    /// The tables note in `other_group` each use of a group that is not the expected one.
    std::uint32_t expected_group = 0, other_group = 0;
    undo_log transaction;

    /// Whether the program has opened a table, beside the reserved ones.
    bool has_program_tables() const {
        return !tables_.empty() && tables_.begin()->first <= table_id::max_own;
    }
    bool is_restored() const { return phase_ == phase::running; }
    /// Each epoch decodes a value again, so ending one frees nothing if a single value fills it.
    /// The value that expands most therefore counts only with its encoding and its growth.
    bool is_full() const {
        const std::size_t pending = open_memory + layer_memory_;
        return pending > max_pending_bytes_ && pending - max_pending_bytes_ > largest_expansion_;
    }
    /// Whether a value with this encoded size may take much of the limit once it is decoded.
    bool is_large(std::size_t encoded) const { return encoded > max_pending_bytes_ / 1024; }
    void on_decoded(std::size_t expansion) {
        largest_expansion_ = (std::max)(largest_expansion_, expansion);
    }
    std::uint64_t generation() const { return generation_; }
    std::uint64_t open_epoch() const { return sealed_ + 1; }
    std::uint64_t committed_epoch() const { return committed_; }
    bool has(std::uint32_t id) const { return id < by_id_.size() && by_id_[id] != nullptr; }
    const std::vector<group_state*>& groups() const { return groups_; }

    void require_restored(const char* call) const {
        if (is_restored()) return;
        refuse_call(std::string(call) + (phase_ == phase::failed ? " after an error needs a restore"
                                         : phase_ == phase::loading
                                             ? " comes before the restore is complete"
                                             : " comes before restore"));
    }
    group_state& group(std::uint32_t id) const {
        if (!has(id))
            refuse_call("key group " + std::to_string(id) + " is not in the last restore");
        return *by_id_[id];
    }
    /// For all that uses the store.
    decltype(auto) guarded(auto action) {
        try {
            return action();
        } catch (...) {
            phase_ = phase::failed;
            throw;
        }
    }

    template <class Table>
    Table& add_table(std::uint8_t id) {
        if (tables_.contains(id)) refuse_call("table " + std::to_string(id) + " is opened twice");
        require_not_dropping(id);
        auto table = std::make_unique<Table>(*this, id);
        if (is_restored())
            for (const group_state* each : groups_) table->check_type(each->id());
        return static_cast<Table&>(*tables_.emplace(id, std::move(table)).first->second);
    }

    void drop_table(std::uint8_t id, std::uint32_t number) {
        if (number == 0) throw std::invalid_argument("keyed_state: drops are numbered from 1");
        if (tables_.contains(id))
            refuse_call("table " + std::to_string(id) + " is open, so it cannot be dropped");
        if (dropper_.request(id, number) && is_restored()) guarded([&] { dropper_.plan(groups_); });
    }
    bool is_dropped(std::uint8_t id) {
        if (!is_restored() || tables_.contains(id) || dropper_.is_dropping(id, committed_))
            return false;
        const std::string type_key = key_about(id, reserved_table::catalog);
        const auto has_table = [&](const group_state* each) {
            return each->find(type_key).has_value();
        };
        return guarded([&] { return std::ranges::none_of(groups_, has_table); });
    }

    /// Returns the groups whose journals it needs, and from where on.
    checkpointing::journal_offsets
    begin_restore(const std::map<std::uint32_t, checkpoint_journal>& journals,
                  std::uint64_t generation, std::uint64_t epoch, std::uint64_t lineage) {
        generation_ = generation;
        sealed_ = epoch;
        checkpointing::journal_offsets missing;
        guarded([&] {
            release_groups();
            phase_ = phase::loading;
            for (const auto& [id, journal] : journals) {
                if (id >= by_id_.size()) by_id_.resize(std::size_t{id} + 1);
                by_id_[id] = copies_.take(id);
                groups_.push_back(by_id_[id].get());
                by_id_[id]->restore(journal, lineage);
                if (!by_id_[id]->is_loaded()) missing[id] = by_id_[id]->played();
            }
            copies_.retain(is_following_ ? lineage : 0);
        });
        unloaded_ = missing.size();
        finish_restore_if_loaded();
        return missing;
    }
    void load(const checkpoint_part& part) {
        if (phase_ != phase::loading) refuse_call("load comes without begin_restore");
        group_state& loading = group(part.group);
        guarded([&] {
            loading.stage(part);
            while (loading.play(run_bytes()) != 0) {}
        });
        if (loading.is_loaded()) --unloaded_;
        finish_restore_if_loaded();
    }
    /// Does one large step on the copies, or some small ones. Returns false if there is none.
    bool follow(checkpointing::copy_source& source) {
        is_following_ = true;
        if (phase_ == phase::failed) copies_.cancel_catch_up();
        std::size_t cost = 0;
        while (const auto bytes = follow_step(source)) {
            cost += step_overhead + *bytes;
            if (cost > run_bytes() / 16) break;
        }
        return cost != 0;
    }

    std::map<std::uint32_t, checkpoint_append> seal(std::uint64_t epoch) {
        require_restored("seal");
        if (epoch != sealed_ + 1)
            refuse_call("seal has got epoch " + std::to_string(epoch) + ", but " +
                        std::to_string(sealed_ + 1) +
                        " is next: each epoch needs one seal, and each generation a restore");
        if (sealed_ - committed_ >= max_uncommitted)
            refuse_call("commit was not called since epoch " + std::to_string(committed_));
        std::map<std::uint32_t, checkpoint_append> appends;
        dropper_.begin_seal();
        guarded([&] {
            for (group_state* each : groups_) {
                change_list changes;
                dropper_.seal(*each, epoch, changes);
                for (const auto& table : tables_) table.second->seal(each->id(), changes);
                appends[each->id()] = each->seal(epoch, std::move(changes));
            }
        });
        sealed_ = epoch;
        open_memory = largest_expansion_ = 0;
        count_layers();
        return appends;
    }
    void commit(std::uint64_t epoch) {
        if (epoch <= committed_) return; // a late call, possibly of an earlier generation
        require_restored("commit");
        if (epoch > sealed_)
            refuse_call("commit of epoch " + std::to_string(epoch) + " comes before its seal");
        committed_ = epoch;
        guarded([&] {
            std::size_t changed = 0;
            for (group_state* each : groups_) changed += each->commit(epoch);
            sweeper_.on_commit(groups_, changed);
        });
        count_layers();
    }
    /// What exceeds max_pending_bytes is left to the next epoch, which lists it again.
    void repair(const std::vector<std::uint32_t>& damaged) {
        require_restored("repair");
        std::size_t swept = 0;
        for (const std::uint32_t id : damaged) {
            if (!has(id) || group(id).is_fresh() || swept > max_pending_bytes_) continue;
            if (!group(id).is_repairing()) group(id).begin_sweep(true);
            swept += guarded([&] { return group(id).sweep(max_pending_bytes_ - swept + 1); });
        }
    }

private:
    enum class phase : std::uint8_t { empty, loading, running, failed };
    static constexpr std::uint64_t max_uncommitted = 100;
    static constexpr std::size_t max_member_run = std::size_t{4} << 20U;
    static constexpr std::size_t step_overhead = 4096; ///< as if it were bytes

    /// How much of a journal is sorted at a time. A member's records wait meanwhile.
    std::size_t run_bytes() const {
        const std::size_t most = max_pending_bytes_ / 2 + 1;
        return is_restored() ? (std::min)(most, max_member_run) : most;
    }
    /// Turns all groups into copies.
    void release_groups() {
        for (const auto& each : tables_) each.second->forget();
        dropper_.forget();
        open_memory = layer_memory_ = largest_expansion_ = 0;
        committed_ = sealed_;
        groups_.clear();
        copies_.cancel_catch_up();
        for (auto& each : by_id_)
            if (each) copies_.add(std::move(each));
        if (phase_ == phase::failed) copies_.clear();
        phase_ = phase::empty;
    }
    /// Returns the bytes that it has handled; nothing if there was no work.
    std::optional<std::size_t> follow_step(checkpointing::copy_source& source) {
        if (const std::size_t bytes = guarded([&] { return copies_.work(run_bytes()); }))
            return bytes;
        const auto event = source.poll_copy();
        if (!event) return std::nullopt;
        if (const auto* part = std::get_if<checkpoint_part>(&*event)) {
            guarded([&] { copies_.stage(*part); });
            return part->bytes.size();
        }
        begin_catch_up(std::get<checkpointing::catch_up>(*event), source);
        return 0;
    }
    void begin_catch_up(const checkpointing::catch_up& target, checkpointing::copy_source& source) {
        const auto is_owned = [&](const auto& each) { return has(each.first); };
        const bool stands_by =
            target.generation != generation_ || std::ranges::any_of(target.journals, is_owned);
        if (stands_by) guarded([&] { release_groups(); });
        if (phase_ == phase::failed) return;
        source.fetch_copies(target.generation,
                            guarded([&] { return copies_.begin_catch_up(target); }));
    }
    void finish_restore_if_loaded() {
        if (unloaded_ != 0) return;
        phase_ = phase::running;
        guarded([&] {
            dropper_.plan(groups_);
            for (const auto& [id, table] : tables_) {
                require_not_dropping(id);
                for (const group_state* each : groups_) table->check_type(each->id());
            }
        });
    }
    void require_not_dropping(std::uint8_t id) const {
        const std::string name = "table " + std::to_string(id);
        if (const auto group = dropper_.unfinished_group(id))
            throw keyed_state_error("keyed_state: " + name + " of key group " +
                                    std::to_string(*group) +
                                    " is being dropped; a program that does not open it must run "
                                    "until is_dropped holds");
        if (is_restored() ? dropper_.is_dropping(id, committed_) : dropper_.is_requested(id))
            throw keyed_state_error("keyed_state: " + name +
                                    " is being dropped; open it once is_dropped holds");
    }
    void count_layers() {
        layer_memory_ = 0;
        for (const group_state* each : groups_) layer_memory_ += each->layer_memory();
    }

    std::unique_ptr<local_store> store_;
    std::size_t max_pending_bytes_, layer_memory_ = 0;
    std::size_t largest_expansion_ = 0; ///< of a value that the open epoch has decoded
    std::vector<std::unique_ptr<group_state>> by_id_;
    std::vector<group_state*> groups_;
    group_copies copies_{*store_};
    bool is_following_ = false; ///< otherwise nothing would drop the copies
    std::map<std::uint8_t, std::unique_ptr<open_layer>> tables_;
    sweeper sweeper_;
    table_dropper dropper_;
    phase phase_ = phase::empty;
    std::uint64_t generation_ = 0;             ///< of the last restore
    std::size_t unloaded_ = 0;                 ///< groups
    std::uint64_t sealed_ = 0, committed_ = 0; ///< epochs
};

} // namespace joinery::stream::detail::keyed
