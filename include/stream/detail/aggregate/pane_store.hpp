// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../timestamp.hpp"
#include "../../window_options.hpp"
#include "key_list.hpp"
#include "key_pool.hpp"
#include "keys.hpp"
#include "row_format.hpp"
#include "row_marks.hpp"
#include "row_table.hpp"
#include "row_values.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The panes of one partition, and their bytes.
///
/// State      a table for each pane, by its end; running totals are one pane that ends at 0.
/// Invariant  no pane is empty. Rows keep their numbers, also through a restore, so an increment
///            names an old row by its number and has keys only for new ones.
template <class Key, class Row>
class pane_store {
public:
    struct pane {
        timestamp end;
        row_marks changed;                 ///< saved rows, since the last increment
        std::uint32_t saved = 0;           ///< rows at the last increment
        std::uint64_t adds = 0;            ///< so far, restored rows included
        std::uint64_t next_review = 0;     ///< in adds; see review_keys
        std::vector<std::uint16_t> shards; ///< of the first rows, once they were asked for
        std::vector<std::uint32_t> ids;    ///< caches table().ids_from(0) between shards

        std::size_t changes() const { return changed.count() + (table().size() - saved); }
        const row_table<Row>& table() const { return lent_ ? *lent_ : table_; }
        [[gnu::always_inline]] row_table<Row>& edit() {
            if (lent_) copy_lent();
            return table_;
        }
        /// An immutable snapshot, which costs a copy only if the pane changes afterwards.
        std::shared_ptr<const row_table<Row>> lend() {
            if (!lent_) lent_ = std::make_shared<row_table<Row>>(std::move(table_));
            return lent_;
        }

    private:
        [[gnu::noinline]] void copy_lent() {
            table_ = *lent_;
            lent_.reset();
        }

        row_table<Row> table_;
        std::shared_ptr<const row_table<Row>> lent_;
    };

    pane_store(const window_options& windows, std::shared_ptr<key_pool> pool)
        : windows_(windows), pool_(std::move(pool)) {}

    /// The pane that contains `time`; the caller fills a new one, or calls erase_if_empty.
    pane& at(timestamp time) {
        for (const recent_pane& each : recent_)
            if (each.start <= time && time < each.end) return *each.found;
        return look_up(time);
    }
    void erase_if_empty(timestamp time) {
        if (at(time).table().size() != 0) return;
        panes_.erase(end_of(time));
        recent_ = {};
    }

    /// The ids of the running totals that the open batch has changed.
    row_marks& in_batch() { return in_batch_; }

    /// Moves a pane to the worker's shared dictionary or out of it, if that saves memory. Call it
    /// before adds, since it changes ids.
    void review_keys(const key_hasher& hash, pane& of, std::size_t adds) {
        of.adds += adds;
        of.ids.clear();
        if (of.table().is_sparse())
            of.edit().move_to(hash, key_dictionary::make_shared({}), in_batch_);
        if (of.adds < of.next_review || of.table().size() < min_shared) return;
        of.next_review = of.adds + of.adds / 4;
        auto shared = pool_->offer(hash, of.end, of.edit().share());
        if (shared.get() != &of.table().keys() && of.table().should_share(hash, *shared))
            of.edit().move_to(hash, std::move(shared), in_batch_);
    }

    std::uint64_t rows() const {
        std::uint64_t all = 0;
        for (const auto& [end, each] : panes_) all += each.table().size();
        return all;
    }
    std::optional<timestamp> after(timestamp time) const {
        const auto next = panes_.upper_bound(time);
        if (!windows_.has_windows() || next == panes_.end()) return std::nullopt;
        return next->first;
    }
    void drop(timestamp end) {
        if (!windows_.has_windows()) return;
        for (; !panes_.empty() && panes_.begin()->first <= end; panes_.erase(panes_.begin()))
            dropped_ = (std::max)(dropped_, panes_.begin()->first);
        recent_ = {};
    }
    /// The greatest magnitude of a sum.
    std::uint64_t largest_sum() const {
        std::uint64_t largest = 0;
        for (const auto& [end, each] : panes_)
            for (std::uint32_t number = 0; number < each.table().size(); ++number)
                largest = (std::max)(largest, detail::largest_sum(each.table().row(number)));
        return largest;
    }

    void write_image(wire::writer& w) const {
        format::write_head(w, rows_kind::image, windows_);
        std::size_t bytes = 0;
        for (const auto& [end, each] : panes_) bytes += each.table().size() * row_bytes(each);
        w.reserve(bytes);
        w.varint(panes_.size());
        for (const auto& [end, each] : panes_) {
            w.svarint(end.time_since_epoch().count());
            write_rows_from(w, each.table(), 0);
        }
    }

    /// Returns how many of the bytes are new rows.
    std::size_t write_increment(wire::writer& w) {
        std::size_t new_bytes = 0;
        format::write_head(w, rows_kind::increment, windows_);
        std::size_t changed = 0;
        for (const auto& [end, each] : panes_) changed += each.changes() * row_bytes(each);
        w.reserve(changed);
        w.svarint(std::exchange(dropped_, start_of_time).time_since_epoch().count());
        w.varint(wire::as_size(
            std::ranges::count_if(panes_, [](const auto& p) { return p.second.changes() != 0; })));
        for (auto& [end, each] : panes_) {
            if (each.changes() == 0) continue;
            w.svarint(end.time_since_epoch().count());
            w.varint(each.saved);
            const auto old = each.changed.take();
            w.varint(old.size());
            std::uint64_t next = 0;
            for (const std::uint64_t number : old) {
                w.varint(number - std::exchange(next, number + 1));
                format::write_row(w, each.table().row(static_cast<std::uint32_t>(number)));
            }
            const std::size_t before = w.size();
            write_rows_from(w, each.table(), std::exchange(each.saved, each.table().size()));
            new_bytes += w.size() - before;
        }
        return new_bytes;
    }
    /// The same without writing.
    void skip_increment() {
        dropped_ = start_of_time;
        for (auto& [end, each] : panes_) {
            each.changed.clear();
            each.saved = each.table().size();
        }
    }

    /// Returns false, and has changed nothing, if the bytes are wrong or do not follow this state.
    bool restore(const key_hasher& hash, std::span<const std::byte> bytes, bool is_image) {
        timestamp dropped = end_of_time;
        std::vector<pane_change> changes;
        const auto kind = is_image ? rows_kind::image : rows_kind::increment;
        const auto read_body = [&](wire::reader& r, const format& in) {
            if (!is_image) dropped = timestamp(window_options::duration(r.svarint()));
            for (auto n = r.count(2, sizeof(pane_change)); n != 0 && r.ok(); --n) {
                pane_change next;
                next.end = timestamp(window_options::duration(r.svarint()));
                if (!is_end(next.end) || (!changes.empty() && next.end <= changes.back().end))
                    return r.fail(wire::errc::bad_value);
                const auto found = panes_.find(next.end);
                if (found != panes_.end() && next.end > dropped)
                    next.before = &found->second.table();
                if (!is_image) read_old_rows(r, in, next);
                read_new_rows(r, in, hash, next);
                changes.push_back(std::move(next));
            }
        };
        if (!format::read(bytes, kind, windows_, read_body)) return false;
        panes_.erase(panes_.begin(), panes_.upper_bound(dropped));
        for (pane_change& each : changes) apply(hash, each);
        dropped_ = start_of_time;
        recent_ = {};
        return true;
    }

    /// Precondition: the pane is there.
    std::vector<std::byte> pane_bytes(timestamp end, std::uint32_t shard) {
        pane& of = panes_.at(end);
        const std::uint32_t shards = windows_.shards;
        wire::writer w;
        format::write_head(w, rows_kind::pane, windows_);
        w.reserve(of.table().size() / shards * row_bytes(of));
        if (of.ids.size() != of.table().size()) of.ids = of.table().ids_from(0);
        write_rows(w, of.table(), 0, of.ids, [&](std::uint32_t number, std::uint32_t id) {
            if (shards > 1 && number == of.shards.size())
                of.shards.push_back(
                    static_cast<std::uint16_t>(shard_of(of.table().keys().key(id), shards)));
            return shards == 1 || of.shards[number] == shard;
        });
        if (shards == 1) of.ids = std::vector<std::uint32_t>();
        return w.take();
    }
    /// Precondition: the pane is there.
    std::shared_ptr<const row_table<Row>> lend(timestamp end) { return panes_.at(end).lend(); }

private:
    using format = row_format<Key, Row>;
    static constexpr std::uint32_t min_shared = 4096; ///< rows; a smaller pane keeps its own keys

    /// The pane of a recent add, which spares a division and a search. A copy has none.
    struct recent_pane {
        pane* found = nullptr;
        timestamp start;
        timestamp end;

        recent_pane() = default;
        recent_pane(const recent_pane&) noexcept {}
        recent_pane& operator=(const recent_pane& other) noexcept {
            if (this != &other) end = start;
            return *this;
        }
        ~recent_pane() = default;
    };

    /// What a checkpoint says of one pane.
    struct pane_change {
        timestamp end;
        const row_table<Row>* before = nullptr; ///< null if the pane is new
        std::vector<std::pair<std::uint32_t, Row>> old_rows;
        row_table<Row> new_rows;
    };

    /// An estimate: what a key takes in memory usually suffices for its encoded row.
    static std::size_t row_bytes(const pane& of) {
        const auto held = of.table().keys().read_lock();
        return of.table().keys().bytes_per_key();
    }
    timestamp end_of(timestamp time) const {
        return windows_.has_windows() ? windows_.pane_end(time) : timestamp{};
    }
    bool is_end(timestamp end) const {
        if (end <= start_of_time || end > end_of_time) return false;
        if (windows_.has_windows() && windows_.zone != nullptr) return true; // by earlier rules
        return end == end_of(end - window_options::duration(1));
    }
    [[gnu::noinline]] pane& look_up(timestamp time) {
        const timestamp end = end_of(time);
        pane& found = panes_[end];
        found.end = end;
        recent_pane& entry = recent_[std::exchange(oldest_, 1 - oldest_)];
        entry.found = &found;
        entry.start = windows_.has_windows() ? windows_.floor(time) : start_of_time;
        entry.end = windows_.has_windows() ? end : end_of_time;
        return found;
    }

    /// Writes the rows from `first` on that satisfy is_wanted(number, id). See ids_from.
    static void write_rows(wire::writer& w, const row_table<Row>& table, std::uint32_t first,
                           std::span<const std::uint32_t> ids, auto is_wanted) {
        const key_dictionary& keys = table.keys();
        const auto held = keys.read_lock();
        key_list_writer list;
        group_ids numbers, group;
        for (std::uint32_t next = first; next < table.size();) {
            std::size_t count = 0;
            for (; next < table.size() && count < max_group; ++next) {
                numbers[count] = next;
                group[count] = ids.empty() ? next : ids[next - first];
                count += static_cast<std::size_t>(is_wanted(next, group[count]));
            }
            if (!ids.empty()) keys.warm({group.data(), count});
            for (std::size_t i = 0; i < count; ++i) touch(&table.row(numbers[i]));
            for (std::size_t i = 0; i < count; ++i) {
                list.write(w, keys.start_of_key(group[i]), keys.key(group[i]));
                format::write_row(w, table.row(numbers[i]));
            }
        }
    }
    static void write_rows_from(wire::writer& w, const row_table<Row>& table, std::uint32_t first) {
        w.varint(table.size() - first);
        write_rows(w, table, first, table.ids_from(first),
                   [](std::uint32_t, std::uint32_t) { return true; });
    }

    static void read_old_rows(wire::reader& r, const format& in, pane_change& change) {
        const std::uint32_t known = change.before != nullptr ? change.before->size() : 0;
        if (r.varint() != known) r.fail(wire::errc::bad_value);
        std::uint32_t next = 0;
        for (auto n = r.count(1, 0); n != 0 && r.ok(); --n) {
            const std::uint64_t skip = r.varint();
            if (skip >= known - next) return r.fail(wire::errc::bad_value);
            next += static_cast<std::uint32_t>(skip);
            in.read_row(r, change.old_rows.emplace_back(next++, Row{}).second);
        }
    }

    static void read_new_rows(wire::reader& r, const format& in, const key_hasher& hash,
                              pane_change& change) {
        const std::size_t n = r.count(1, 0);
        if (n == 0 && change.old_rows.empty()) r.fail(wire::errc::non_canonical);
        key_list_reader keys;
        key_lookup next;
        for (std::uint32_t number = 0; number < n && r.ok(); ++number) {
            next.key = keys.read(r, hash, next.long_key);
            if (!r.ok() || !is_key<Key>(next.text())) return r.fail(wire::errc::bad_value);
            if (!change.new_rows.find_or_add(hash, next).is_new ||
                (change.before != nullptr && change.before->contains(hash, next)))
                return r.fail(wire::errc::non_canonical);
            in.read_row(r, change.new_rows.row(number));
        }
    }

    void apply(const key_hasher& hash, pane_change& change) {
        pane& into = panes_[change.end];
        into.end = change.end;
        row_table<Row>& table = into.edit();
        for (auto& [number, row] : change.old_rows) table.row(number) = std::move(row);
        const auto append = [&](lookup_group group, const auto& numbers) {
            table.find_or_add(hash, group, [&](std::size_t i, row_place, Row& row) {
                row = std::move(change.new_rows.row(numbers[i]));
            });
        };
        if (change.before == nullptr)
            table = std::move(change.new_rows);
        else
            change.new_rows.for_each_group(hash, [](std::uint32_t) { return true; }, append);
        review_keys(hash, into, table.size() - std::exchange(into.saved, table.size()));
    }

    window_options windows_;
    std::shared_ptr<key_pool> pool_;
    row_marks in_batch_;
    std::map<timestamp, pane> panes_;
    timestamp dropped_ = start_of_time; ///< the last pane that went since the last increment
    std::array<recent_pane, 2> recent_; ///< records that are out of order alternate between two
    std::size_t oldest_ = 0;
};

} // namespace joinery::stream::detail
