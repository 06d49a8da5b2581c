// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "checkpointer_events.hpp"
#include "detail/outbox/batch_queue.hpp"
#include "detail/outbox/chunk_codec.hpp"
#include "keyed_state.hpp"
#include "live_step.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

// Qt defines emit as a macro.
#pragma push_macro("emit")
#undef emit

namespace joinery::stream {

namespace detail {
struct outbox_access;
}

struct outbox_options {
    /// is_full() holds while the rows that are not delivered have more bytes.
    std::size_t max_undelivered_bytes = std::size_t{32} << 20U;
    /// For one start on a new or restored sink: go on from whatever key it has, with a warning.
    /// Output since the older of sink and checkpoint is then missing or repeated.
    bool accepts_any_sink = false;
};

/// Exactly-once output for a processor with a keyed_state. Rows travel in the checkpoint, and go to
/// an extras::live_sink once their epoch has committed. This class has no I/O;
/// extras::threaded_outbox runs it with threads. `Row` is anything that wire::encode takes.
///
///     restore     after the state's: outbox.restore(restore). Emit only once is_restored().
///     committed   outbox.commit(committed.epoch)
///     each turn   outbox.report_to(checkpoints), which makes both confirm calls
///
/// Invariant  each key group has a slot of the sink, which compares and sets its key. A group's
///            rows arrive once and in order, an epoch's in one transaction. A backlog shares
///            transactions.
/// Cost       each row is written to the checkpoint once more.
template <class Row>
class outbox {
public:
    /// Answer it with the sink's key, as extras::perform returns it. Retry after a failure.
    struct step : live_step<Row> {
        std::uint64_t ticket = 0;
    };

    /// A state has one outbox, which it must outlive.
    explicit outbox(keyed_state& state, const outbox_options& options = {})
        : state_(state), options_(options), tables_(state) {}
    outbox(const outbox&) = delete;
    outbox& operator=(const outbox&) = delete;

    void emit(std::uint32_t group, const Row& row) { add(group, codec_.entry(row)); }
    /// Another name for emit, and the one to use with Qt.
    void send(std::uint32_t group, const Row& row) { emit(group, row); }
    /// The sink stores it with the rows.
    void reject(std::uint32_t group, const dead_letter& letter) {
        add(group, codec_.entry(letter), codec_.details(letter));
    }
    /// While this holds, pause the sources, but go on aligning barriers.
    bool is_full() const { return tables_.bytes > options_.max_undelivered_bytes; }
    std::size_t undelivered_bytes() const { return tables_.bytes; }

    /// With `groups`, only these of the member's have output.
    template <class Summary>
    void restore(const checkpoint_restore<Summary>& from,
                 const std::optional<std::vector<std::uint32_t>>& groups = {}) {
        if (state_.generation() != from.generation || state_.open_epoch() != from.epoch + 1)
            throw std::logic_error("outbox: restore comes before that of the keyed state");
        suspend();
        run_ = {.generation = from.generation, .committed = from.epoch, .confirmed = from.epoch};
        for (const auto& each : from.journals) {
            if (groups && std::ranges::count(*groups, each.first) == 0) continue;
            slots_.emplace(each.first, slot{{tables_, each.first}});
            due_.insert(each.first);
        }
        run_.unread = slots_.size();
    }
    /// Whether the sink has told the key of each group.
    bool is_restored() const { return is_current() && run_.unread == 0; }
    /// The generation for which it delivers; 0 if there is none.
    std::uint64_t generation() const { return is_delivering() ? run_.generation : 0; }
    /// Stops delivering until the next restore. Call it on `standby`.
    void suspend() {
        slots_.clear();
        due_.clear();
        tables_.bytes = 0;
        run_ = {};
    }
    void commit(std::uint64_t epoch) {
        if (epoch <= run_.committed || !is_current()) return;
        if (epoch >= state_.open_epoch())
            throw std::logic_error("outbox: commit comes before the keyed state's seal");
        run_.committed = epoch;
        for (const auto& [group, each] : slots_) note_if_due(group, each);
    }
    /// The sink has all output up to this epoch.
    std::uint64_t delivered_epoch() const {
        std::uint64_t epoch = run_.committed;
        for (const auto& [group, each] : slots_)
            if (each.queue.has_batch_until(epoch)) epoch = each.queue.first_epoch() - 1;
        return epoch;
    }
    /// Confirms the restore once the sink's keys are read, and each commit once it is delivered.
    /// Fails the generation if the sink does not fit the checkpoint.
    template <class Checkpointer>
    void report_to(Checkpointer& checkpoints) {
        if (!run_.failure.empty()) {
            if (!std::exchange(run_.has_reported_failure, true))
                checkpoints.fail(run_.generation, run_.failure);
            return;
        }
        if (is_restored() && !std::exchange(run_.has_reported_restore, true))
            checkpoints.confirm_restore(run_.generation);
        if (run_.confirmed != run_.committed && delivered_epoch() == run_.committed)
            checkpoints.confirm_commit(run_.generation, run_.confirmed = run_.committed);
    }
    std::optional<std::string> poll_warning() { return std::exchange(warning_, std::nullopt); }
    /// A warning, once in the life of the outbox: it has delivered rows of another program without
    /// the fields that `Row` lacks.
    std::optional<std::string> poll_skipped_fields() {
        if (!group_with_skipped_fields_ || std::exchange(has_reported_skipped_fields_, true))
            return std::nullopt;
        return "key group " + std::to_string(*group_with_skipped_fields_) +
               " has rows of another program, which are delivered without the fields that this "
               "program does not know";
    }

    // The sink. Each group has one step under way at most; those of different groups may overlap.
    std::optional<step> poll_step() {
        if (due_.empty() || !is_delivering()) return std::nullopt;
        const std::uint32_t group = due_.extract(due_.begin()).value();
        slot& own = slots_.at(group);
        step next;
        next.slot = sink_slot::partition(group);
        next.kind = own.is_read ? step_kind::commit : step_kind::acquire;
        if (own.is_read) {
            const auto decode = [&](const std::string& chunk, const auto& notes) {
                own.sent_bytes += chunk.size();
                const bool has_skipped_fields = codec_.decode(chunk, notes, next);
                if (has_skipped_fields) group_with_skipped_fields_ = group;
            };
            own.sent_bytes = 0;
            next.from = own.queue.first_key();
            std::tie(next.to, own.sent_batches) = own.queue.read(run_.committed, decode);
        }
        own.ticket = next.ticket = ++tickets_;
        return next;
    }
    /// Whether the step still needs its answer. One of an earlier generation does not.
    bool awaits(const step& asked) const {
        const auto found = slots_.find(asked.slot.index());
        return found != slots_.end() && found->second.ticket == asked.ticket && is_delivering();
    }
    void answered(const step& asked, sink_key key) {
        if (!awaits(asked)) return;
        const std::uint32_t group = asked.slot.index();
        slot& own = slots_.at(group);
        own.ticket = 0;
        if (own.is_read && key == asked.to)
            own.queue.pop(own.sent_batches, std::move(key));
        else if (!own.queue.skip_to(key, run_.committed) && !restart(group, own, key))
            return;
        if (!std::exchange(own.is_read, true)) --run_.unread;
        note_if_due(group, own);
    }

private:
    friend detail::outbox_access;

    struct slot {
        detail::outboxes::batch_queue queue;
        bool is_read = false;     ///< the sink's key, in this generation
        std::uint64_t ticket = 0; ///< of the step under way
        std::size_t sent_batches = 0, sent_bytes = 0;
    };
    struct generation_state {
        std::uint64_t generation = 0;
        std::uint64_t committed = 0, confirmed = 0; ///< epochs
        std::size_t unread = 0;                     ///< keys
        std::string failure = {};
        bool has_reported_restore = false, has_reported_failure = false;
    };

    /// False as soon as the state begins another restore.
    bool is_current() const {
        return run_.generation != 0 && run_.generation == state_.generation();
    }
    bool is_delivering() const { return is_current() && run_.failure.empty(); }

    void add(std::uint32_t group, std::string_view entry, std::string_view details = {}) {
        if (!is_restored())
            throw std::logic_error("outbox: emit comes before its restore is complete");
        const auto found = slots_.find(group);
        if (found == slots_.end())
            throw std::logic_error("outbox: key group " + std::to_string(group) +
                                   " is not in the last restore");
        auto& queue = found->second.queue;
        auto& transaction = detail::keyed::access::core_of(state_).transaction;
        if (!transaction.is_open())
            return queue.add(state_.open_epoch(), codec_.header(), entry, details);
        transaction.defer([this, &queue, row = std::string(entry), rest = std::string(details)] {
            queue.add(state_.open_epoch(), codec_.header(), row, rest);
        });
    }
    void note_if_due(std::uint32_t group, const slot& own) {
        if (own.is_read && own.ticket == 0 && own.queue.has_batch_until(run_.committed))
            due_.insert(group);
    }
    /// The sink has a key that the checkpoint does not know. Returns whether the group goes on.
    bool restart(std::uint32_t group, slot& own, const sink_key& key) {
        const std::string name = "key group " + std::to_string(group);
        const std::optional<std::uint64_t> epoch = detail::outboxes::epoch_of(key);
        if (!epoch) {
            run_.failure = "another job writes to the sink's slot of " + name;
            return false;
        }
        const std::uint64_t oldest = own.queue.epoch_of_first_key();
        const std::string both = "the sink has epoch " + std::to_string(*epoch) + " of " + name +
                                 ", and the checkpoint has epoch " +
                                 std::to_string(run_.committed) + " with output after epoch " +
                                 std::to_string(oldest);
        const bool is_rolled_back = oldest < *epoch && *epoch <= run_.committed;
        if (own.is_read || !(is_rolled_back || options_.accepts_any_sink)) {
            run_.failure =
                both +
                (*epoch <= oldest ? ": the sink has lost commits, or is another one"
                                  : ": this generation is over, or the store has lost commits") +
                ". A second job that writes to the same sink also causes this";
            return false;
        }
        warning_ = both + (is_rolled_back ? ": the job was rolled back, so output may repeat"
                                          : ": output may be missing or repeat");
        own.queue.restart_at(key, state_.open_epoch());
        return true;
    }

    keyed_state& state_;
    outbox_options options_;
    detail::outboxes::outbox_tables tables_;
    detail::outboxes::chunk_codec<Row> codec_;
    generation_state run_;
    std::map<std::uint32_t, slot> slots_;
    std::set<std::uint32_t> due_; ///< groups that have a step to make
    std::uint64_t tickets_ = 0;
    std::optional<std::string> warning_;
    std::optional<std::uint32_t> group_with_skipped_fields_;
    bool has_reported_skipped_fields_ = false;
};

/// What a sink that shares transactions has to know.
struct detail::outbox_access {
    /// Of the last restore, also once it is over; 0 after suspend().
    template <class Row>
    static std::uint64_t restored_generation(const outbox<Row>& output) {
        return output.run_.generation;
    }
    template <class Row>
    static std::vector<sink_slot> owned_slots(const outbox<Row>& output) {
        std::vector<sink_slot> owned;
        for (const auto& each : output.slots_) owned.push_back(sink_slot::partition(each.first));
        return owned;
    }
    /// The encoded size of a step's rows. Precondition: the outbox awaits the step.
    template <class Row>
    static std::size_t bytes_of(const outbox<Row>& output, const step_head& step) {
        return output.slots_.at(step.slot.index()).sent_bytes;
    }
};

} // namespace joinery::stream

#pragma pop_macro("emit")
