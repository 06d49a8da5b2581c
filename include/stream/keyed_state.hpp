// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "checkpointer_events.hpp"
#include "detail/keyed/block_store.hpp"
#include "detail/keyed/committed_reads.hpp"
#include "detail/keyed/state_core.hpp"
#include "detail/keyed/table_id.hpp"
#include "expiring_table.hpp"
#include "keyed_state_error.hpp"
#include "keyed_table.hpp"
#include "ordered_table.hpp"
#include "timer_table.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::stream {

namespace detail::keyed {
struct access;
}

struct keyed_state_options {
    /// is_full() holds while the changes that are not committed take about this much memory.
    /// What decoding adds to an epoch's largest value comes on top.
    /// A restore sorts half as much at a time.
    std::size_t max_pending_bytes = std::size_t{64} << 20U;
    /// If a table has stored fields that this program lacks, the restore reads all its values, and
    /// throws if it cannot read one. Otherwise only the use of such an entry throws.
    bool checks_newer_values = false;
};

/// Typed tables for a checkpointer with has_journals. A checkpoint costs what has changed, and a
/// restore loads only the key groups that this worker does not have. It outlives generations.
///
///     restore     if (state.restore(checkpoints, restore)) checkpoints.confirm_restore(...)
///     begin       state.repair(begin.damaged_groups)
///     barrier     snapshot.journals = state.seal(epoch)
///     committed   state.commit(committed.epoch)
///     each turn   state.follow(checkpoints), for the option warm_up_timeout
///
/// A call out of this order throws std::logic_error. A failure of the local store, and stored
/// entries of another type, throw keyed_state_error. One thread at a time may use a state and its
/// tables; parallel tasks each have one, for different groups.
///
/// State      a local store with the committed entries, and above it a layer for each open epoch.
/// Cost       about four bytes written for each that changes; docs/checkpointer/keyed-state.md.
class keyed_state {
    using table_id = detail::keyed::table_id;
    using group_list = std::vector<std::uint32_t>;

public:
    /// In memory.
    keyed_state() : keyed_state(keyed_state_options()) {}
    explicit keyed_state(const keyed_state_options& options)
        : keyed_state(std::make_unique<detail::keyed::block_store>(), options) {}
    /// On what extras::rocksdb_state returns; null means memory.
    template <class Store>
    explicit keyed_state(std::unique_ptr<Store> store, const keyed_state_options& options = {})
        : core_(std::make_unique<detail::keyed::state_core>(or_memory(std::move(store)),
                                                            options.max_pending_bytes)) {
        core_->checks_newer_values = options.checks_newer_values;
    }

    // Each table is opened once, before or after a restore. Its id is 1 to 100, and names it in the
    // checkpoint. The entries of tables that a program does not open are kept.
    template <class Key, class Value>
    keyed_table<Key, Value> table(table_id id) {
        return open<keyed_table<Key, Value>>(id.byte);
    }
    template <class Key, class Value = std::monostate>
    stream::ordered_table<Key, Value> ordered_table(table_id id) {
        return open<stream::ordered_table<Key, Value>>(id.byte);
    }
    template <class Key>
    timer_table<Key> timers(table_id id) {
        return open<timer_table<Key>>(id.byte);
    }
    template <class Key, class Value = std::monostate>
    stream::expiring_table<Key, Value> expiring_table(table_id id) {
        using layer = typename stream::expiring_table<Key, Value>::layer;
        layer& entries = core_->add_table<layer>(id.byte);
        return {entries, open<timer_table<Key>>(id.byte | table_id::index_bit)};
    }

    /// Erases a table with its type, a slice with each seal, in all groups of this and later
    /// restores. Call it before or after a restore. An open table throws std::logic_error, and
    /// opening one that is being dropped throws keyed_state_error.
    /// A group carries out each drop only once, so the call spares a later table with this id. To
    /// drop that one too, pass a higher `number`.
    void drop_table(table_id id, std::uint32_t number = 1) { core_->drop_table(id.byte, number); }
    /// Whether none of this state's groups has the table, as of the last commit. False for an open
    /// table, and until the restore is complete.
    bool is_dropped(table_id id) const { return core_->is_dropped(id.byte); }

    /// Goes back to the checkpoint of a `restore` of an extras::shared_checkpointer, and waits for
    /// the journals that it lacks. False if the generation ends meanwhile. With `groups` it takes
    /// only these of the member's; such calls for several states must come one after another.
    template <class Checkpointer, class Summary>
    bool restore(Checkpointer& checkpoints, const checkpoint_restore<Summary>& from,
                 const std::optional<group_list>& groups = {}) {
        begin_warm_restore(checkpoints, from, groups);
        while (!is_restored()) {
            if (const auto part = checkpoints.poll_part(from.generation, std::chrono::seconds(1)))
                load(*part);
            else if (!checkpoints.is_fetching(from.generation))
                return false;
        }
        return true;
    }
    /// The same without waiting: `fetch` the groups that this returns, and load each part until
    /// is_restored().
    template <class Summary>
    group_list begin_restore(const checkpoint_restore<Summary>& from,
                             const std::optional<group_list>& groups = {}) {
        group_list missing;
        for (const auto& each : restore_groups(from, groups, 0)) missing.push_back(each.first);
        return missing;
    }
    /// begin_restore and `fetch` in one call, which fetches only what the copies of follow() lack.
    template <class Checkpointer, class Summary>
    void begin_warm_restore(Checkpointer& checkpoints, const checkpoint_restore<Summary>& from,
                            const std::optional<group_list>& groups = {}) {
        if (auto* source = detail::checkpointing::find_copy_source(checkpoints))
            source->fetch_from(from.generation,
                               restore_groups(from, groups, source->lineage_of(from.generation)));
        else
            checkpoints.fetch(from.generation, begin_restore(from, groups));
    }
    void load(const checkpoint_part& part) { core_->load(part); }
    bool is_restored() const { return core_->is_restored(); }
    /// Of the last restore; 0 until that is complete.
    std::uint64_t generation() const { return is_restored() ? core_->generation() : 0; }

    /// Keeps copies of the groups that this worker may get next. Call it in each turn, also on
    /// standby, and for only one state of a worker. It does a bounded piece of work and never waits
    /// for the store. False if there was none, as always without the option warm_up_timeout.
    /// On standby it gives up the groups of the last restore.
    template <class Checkpointer>
    bool follow(Checkpointer& checkpoints) {
        auto* source = detail::checkpointing::copy_access::of(checkpoints);
        return source != nullptr && core_->follow(*source);
    }

    /// Ends an epoch, at its barrier. Each epoch needs this call, even if nothing has changed.
    [[nodiscard]] std::map<std::uint32_t, checkpoint_append> seal(std::uint64_t epoch) {
        return core_->seal(epoch);
    }
    /// The epoch that the next seal ends.
    std::uint64_t open_epoch() const { return core_->open_epoch(); }
    /// Moves the epochs up to this one to the local store, and shortens long journals.
    void commit(std::uint64_t epoch) { core_->commit(epoch); }
    /// Writes these groups anew with the next seals. It passes over groups that it does not have.
    void repair(const group_list& damaged_groups) { core_->repair(damaged_groups); }

    /// While this holds, call request_epoch and pause the sources, but go on aligning barriers.
    bool is_full() const { return core_->is_full(); }
    /// The encoded entries of all its groups, as of the last seal.
    std::uint64_t live_bytes() const {
        std::uint64_t sum = 0;
        for (const auto* each : core_->groups()) sum += each->live_bytes();
        return sum;
    }

private:
    friend detail::keyed::access;
    using store_pointer = std::unique_ptr<detail::keyed::local_store>;

    static store_pointer or_memory(store_pointer store) {
        return store ? std::move(store) : std::make_unique<detail::keyed::block_store>();
    }
    template <class Table>
    Table open(std::uint8_t id) {
        return Table(core_->add_table<typename Table::layer>(id));
    }
    template <class Summary>
    detail::checkpointing::journal_offsets restore_groups(const checkpoint_restore<Summary>& from,
                                                          const std::optional<group_list>& groups,
                                                          std::uint64_t lineage) {
        if (from.journals.size() < from.groups.size())
            detail::keyed::refuse_call("the checkpointer needs the option has_journals");
        if (!groups)
            return core_->begin_restore(from.journals, from.generation, from.epoch, lineage);
        std::map<std::uint32_t, checkpoint_journal> chosen;
        for (const std::uint32_t each : *groups) {
            if (!from.journals.contains(each))
                detail::keyed::refuse_call("restore has got a key group of another member");
            chosen[each] = from.journals.at(each);
        }
        return core_->begin_restore(chosen, from.generation, from.epoch, lineage);
    }

    std::unique_ptr<detail::keyed::state_core> core_;
};

/// For the consumer.
struct detail::keyed::access {
    static const state_core& core_of(const keyed_state& state) { return *state.core_; }
    static state_core& core_of(keyed_state& state) { return *state.core_; }
};

} // namespace joinery::stream
