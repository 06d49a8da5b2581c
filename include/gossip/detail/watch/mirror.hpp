// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../wire/codec.hpp"
#include "../../key_change.hpp"
#include "../../watch_options.hpp"
#include "../own_bytes.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Turns the deltas of a field into calls of a watch's callback. Mutators work in place and deltas
/// lack the old values, so it replays them on a copy of the field.
///
/// State      that copy; the deltas to replay, and then perhaps a snapshot to resync with; the
///            changes of the current delta.
/// Invariant  after an exception, step() resumes without losing or repeating a call.
/// Cost       a delta O(|δ| log n) and two copies of each value that it names; a resync O(n log n).
///            In an ordered_tree, as much as merge_reporting.
template <class Field>
class mirror {
public:
    using change = key_change<Field>;
    using callback = std::function<void(const change&)>;

    mirror(const Field& now, callback f, const watch_options& options)
        : callback_(std::move(f)), on_resync_(options.on_resync) {
        if (options.initial)
            snapshot_ = now;
        else
            field_ = now;
    }

    /// A delta did not decode, so the next load() must bring a snapshot.
    bool is_broken() const { return is_broken_; }
    /// Precondition: step() has returned false.
    void load(std::span<const std::byte> deltas, const Field* snapshot) {
        deltas_.reserve(deltas.size());
        if (snapshot != nullptr) snapshot_ = *snapshot;
        deltas_.assign(deltas.begin(), deltas.end());
        unread_ = deltas_.size();
        announces_resync_ = snapshot != nullptr && on_resync_;
        is_broken_ = false;
    }

    /// Makes at most one call. False if there was nothing left to do.
    bool step() {
        if (undelivered_ != 0)
            deliver();
        else if (unread_ != 0)
            replay();
        else if (std::exchange(announces_resync_, false))
            on_resync_();
        else if (snapshot_)
            resync();
        else
            return false;
        return true;
    }

private:
    using key = typename change::key_type;
    static constexpr std::size_t max_spare = 256;

    void deliver() {
        change& next = changes_[changes_.size() - undelivered_];
        next.after = value_under(field_, next.key);
        const change made = std::move(next);
        if (--undelivered_ == 0) changes_.clear();
        if (!crdt::equal(made.before, made.after) || differs_in_bytes(made)) callback_(made);
    }
    /// The == of a last-writer-wins value may ignore a part that a later write has replaced.
    static bool differs_in_bytes(const change& made) {
        if constexpr (requires(const Field& map) { map.stamp(made.key); })
            return !crdt::detail::spelled_alike(made.before, made.after);
        else
            return false;
    }
    void replay() {
        const std::span<const std::byte> all = deltas_;
        wire::reader r(all.last(unread_), limits_of_own_bytes({}));
        Field delta{};
        wire::get(r, delta);
        if (!r.ok()) {
            is_broken_ = true;
            unread_ = 0;
            return;
        }
        prepare([&](auto& note) { for_each_candidate(delta, note); });
        crdt::merge(field_, delta);
        unread_ = r.left();
        begin_delivery();
    }
    void resync() {
        prepare([&](auto& note) {
            for (const Field* side : {&field_, &*snapshot_}) for_each_key_of(*side, note);
        });
        field_ = std::move(*snapshot_);
        snapshot_.reset();
        begin_delivery();
    }

    /// Calls note(key) for each key that a delta may change.
    template <class Note>
    void for_each_candidate(const Field& delta, Note& note) const {
        if constexpr (ordered_tree_field<Field>) {
            // Found through its arguments, so that only the users of that type compile it.
            for_each_affected(field_, delta, note);
        } else {
            crdt::detail::for_each_named(field_, delta, note);
        }
    }
    template <class Note>
    static void for_each_key_of(const Field& field, Note& note) {
        if constexpr (ordered_tree_field<Field>) {
            for (const auto& each : field.value()) note(each.first);
        } else {
            field.for_each([&](const auto& each, const auto&...) { note(key(each)); });
        }
    }
    /// Notes the old values of the keys that may change.
    template <class ForEachKey>
    void prepare(ForEachKey for_each_key) {
        if (is_prepared_) return; // a retry, after a merge that may have done a part
        keys_.clear();
        changes_.clear();
        if (changes_.capacity() > max_spare) changes_ = {};
        auto note = [this](const key& each) { keys_.push_back(each); };
        for_each_key(note);
        std::sort(keys_.begin(), keys_.end());
        for (const key& each : keys_)
            if (changes_.empty() || changes_.back().key < each)
                changes_.push_back({each, value_under(field_, each), {}});
        if (keys_.capacity() > max_spare) keys_ = {};
        is_prepared_ = true;
    }
    void begin_delivery() {
        is_prepared_ = false;
        undelivered_ = changes_.size();
    }

    callback callback_;
    std::function<void()> on_resync_;
    Field field_{};
    std::vector<std::byte> deltas_;
    std::size_t unread_ = 0; ///< at the end of deltas_
    std::optional<Field> snapshot_;
    containers::column<key> keys_;
    containers::column<change> changes_;
    std::size_t undelivered_ = 0; ///< at the end of changes_
    bool is_prepared_ = false;
    bool announces_resync_ = false;
    bool is_broken_ = false;
};

} // namespace joinery::gossip::detail
