// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "journal_player.hpp"
#include "layer.hpp"
#include "local_store.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// One key group as of its last seal, in bytes: its part of the local store, the layers that await
/// their commit, and its journal.
///
/// Invariant  only committed bytes reach the store. It holds the journal of `lineage_` up to the
///            offset `played_`, and has a version unless it is being loaded. The journal, played
///            from its beginning, gives the store with all layers on top.
class group_state {
public:
    group_state(local_store& store, std::uint32_t id) : store_(store), id_(id) {}

    std::uint32_t id() const { return id_; }
    std::uint64_t live_bytes() const { return live_bytes_; }
    /// As the next seal leaves it, but for that epoch's changes.
    std::uint64_t journal_bytes() const { return journal_.end + swept_.size() - trim_; }
    bool is_loaded() const { return stored_version_.has_value(); }
    std::size_t layer_memory() const {
        std::size_t sum = 0;
        for (const layer& each : layers_) sum += each.memory();
        return sum;
    }

    // Reading
    /// The value is valid until the next call to any group.
    std::optional<std::string_view> find(std::string_view key) const {
        for (auto each = layers_.rbegin(); each != layers_.rend(); ++each) {
            const record* found = each->find(key);
            if (found != nullptr)
                return found->is_tombstone() ? std::nullopt : std::optional(found->value);
        }
        return store_.get(id_, key);
    }
    void scan(std::string_view from, std::string_view to, visitor visit) const {
        layer_cursor changes(layers_, from);
        bool goes_on = true;
        const auto visit_changes_before = [&](std::string_view key) {
            for (; goes_on && changes.current() && changes.current()->key < key; changes.advance())
                if (changes.current()->is_tombstone())
                    ++passed_tombstones_;
                else
                    goes_on = visit(*changes.current());
        };
        store_.scan(id_, from, to, [&](const record& stored) {
            visit_changes_before(stored.key);
            const bool is_replaced = changes.current() && changes.current()->key == stored.key;
            goes_on = goes_on && (is_replaced || visit(stored));
            return goes_on;
        });
        visit_changes_before(to);
    }
    // The same without the layers.
    std::optional<std::string_view> find_committed(std::string_view key) const {
        return store_.get(id_, key);
    }
    void scan_committed(std::string_view from, std::string_view to, visitor visit) const {
        store_.scan(id_, from, to, visit);
    }
    /// How many tombstones of layers all scans have stepped over.
    std::uint64_t passed_tombstones() const { return passed_tombstones_; }

    // Epochs
    checkpoint_append seal(std::uint64_t epoch, change_list changes) {
        live_bytes_ += changes.added;
        live_bytes_ -= (std::min)(changes.replaced, live_bytes_);
        if (swept_.empty() && changes.bytes.empty() && trim_ == journal_.begin)
            return journal_.append(epoch, {});
        layer& sealed = layers_.emplace_back(checkpoint_version{journal_.token, epoch}, live_bytes_,
                                             std::move(changes.bytes));
        checkpoint_append made = journal_.append(epoch, bytes_to_append(sealed), trim_);
        sealed.journal_end = journal_.end;
        std::string().swap(swept_);
        return made;
    }
    /// Returns the bytes of the changes that it has applied.
    std::size_t commit(std::uint64_t epoch) {
        std::size_t applied = 0;
        for (; !layers_.empty() && layers_.front().version.epoch <= epoch; layers_.pop_front()) {
            store_.apply(id_, layers_.front().records());
            stored_version_ = layers_.front().version;
            played_ = layers_.front().journal_end;
            stored_live_bytes_ = layers_.front().live_bytes;
            applied += layers_.front().size();
        }
        return applied;
    }

    // Sweeping appends all entries again. The journal before the sweep's first epoch is then dead.
    bool is_sweeping() const { return sweep_.has_value(); }
    bool is_repairing() const { return sweep_ && sweep_->is_repair; }
    /// Whether the next seal trims all that the journal has now.
    bool is_fresh() const { return trim_ == journal_.end; }
    void begin_sweep(bool is_repair) { sweep_ = {journal_.end, {}, is_repair}; }
    /// Goes on for about so many bytes, and returns their number. Precondition: is_sweeping().
    std::size_t sweep(std::size_t slice) {
        const std::size_t before = swept_.size();
        std::optional<std::string> next_key;
        scan(sweep_->cursor, end_of_keys, [&](const record& entry) {
            if (swept_.size() - before >= slice) next_key = entry.key;
            if (!next_key) append(swept_, entry);
            return !next_key;
        });
        if (next_key) {
            sweep_->cursor = std::move(*next_key);
        } else {
            trim_ = sweep_->mark;
            sweep_.reset();
        }
        return swept_.size() - before;
    }

    // Restoring
    bool has_lineage(std::uint64_t lineage) const { return lineage != 0 && lineage == lineage_; }
    std::uint64_t played() const { return played_; }
    /// Goes to this version of the journal. Unless is_loaded() then, stage() needs its bytes from
    /// played() on. For the lineage 0 these are all.
    void restore(const checkpoint_journal& journal, std::uint64_t lineage) {
        // The commit of a layer may have gone unheard.
        if (std::ranges::count(layers_, journal.version, &layer::version) != 0)
            commit(journal.version.epoch);
        layers_.clear();
        sweep_.reset();
        std::string().swap(swept_);
        journal_ = journal;
        trim_ = journal.begin;
        if (stored_version_ == journal.version) {
            played_ = journal.end;
        } else if (!has_lineage(lineage) || played_ < journal.begin || played_ > journal.end) {
            store_.clear(id_);
            played_ = journal.begin;
            stored_live_bytes_.reset();
        }
        lineage_ = lineage;
        stored_version_.reset();
        drop_staged();
        finish_if_played();
    }
    void stage(const checkpoint_part& part) {
        if (is_loaded() || part.offset < staged_from_ || part.offset > journal_.end ||
            part.bytes.size() > journal_.end - part.offset)
            throw std::logic_error(
                "keyed_state: load has got a part that begin_restore did not ask for");
        store_.stage(id_, part.offset - staged_from_, text_of(part.bytes));
        staged_bytes_ += part.bytes.size();
    }
    /// Plays the next run, once all parts are staged. Returns its size, or 0 if there is none.
    std::size_t play(std::size_t run_bytes) {
        if (is_loaded() || staged_from_ + staged_bytes_ != journal_.end) return 0;
        const std::size_t size = play_run(store_, id_, played_ - staged_from_, staged_bytes_,
                                          run_bytes, stored_live_bytes_);
        played_ += size;
        finish_if_played();
        return size;
    }

private:
    struct sweep_state {
        std::uint64_t mark; ///< the journal's end when it began
        std::string cursor; ///< the next key
        bool is_repair;
    };

    // The sweep has not seen the epoch's changes, so they come last. It need not repeat a large
    // entry that has changed since, as the delivered rows of an outbox have.
    std::vector<std::byte> bytes_to_append(const layer& changes) const {
        constexpr std::size_t large = 512;
        std::vector<std::byte> bytes;
        if (swept_.empty() && changes.size() == 0) return bytes;
        const auto add = [&](std::string_view part) {
            bytes.insert(bytes.end(), bytes_of(part).begin(), bytes_of(part).end());
        };
        std::string header;
        append_header(header, live_bytes_);
        bytes.reserve(header.size() + swept_.size() + changes.size());
        add(header);
        std::string_view unadded = swept_;
        for (std::string_view rest = swept_; const auto next = take_record(rest);) {
            if (next->value.size() < large || changes.find(next->key) == nullptr) continue;
            add(unadded.substr(0, unadded.size() - rest.size() - size_of(*next)));
            unadded = rest;
        }
        add(unadded);
        add(changes.bytes());
        return bytes;
    }
    void drop_staged() {
        if (staged_bytes_ != 0) store_.drop_staged(id_);
        staged_bytes_ = 0;
        staged_from_ = played_;
    }
    void finish_if_played() {
        if (played_ != journal_.end) return;
        drop_staged();
        live_bytes_ = stored_live_bytes_.value_or(0);
        stored_version_ = journal_.version;
    }

    local_store& store_;
    std::uint32_t id_;
    std::optional<checkpoint_version> stored_version_;
    std::optional<std::uint64_t> stored_live_bytes_; ///< each append begins with them
    std::uint64_t lineage_ = 0, played_ = 0;
    std::uint64_t staged_from_ = 0, staged_bytes_ = 0;
    std::deque<layer> layers_;
    mutable std::uint64_t passed_tombstones_ = 0;

    checkpoint_journal journal_;
    std::uint64_t live_bytes_ = 0; ///< the records of all entries
    std::optional<sweep_state> sweep_;
    std::string swept_;      ///< records for the next append
    std::uint64_t trim_ = 0; ///< the journal's next beginning
};

} // namespace joinery::stream::detail::keyed
