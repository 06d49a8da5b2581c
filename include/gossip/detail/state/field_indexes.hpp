// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/function_ref.hpp"
#include "../../../crdt/entries.hpp"
#include "../../../merkle/detail/shared/digest.hpp"
#include "../../../merkle/index.hpp"
#include "../../../wire/fields.hpp"
#include "../../../wire/hash.hpp"
#include "entry_locator.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What the ids of all entries of a cluster are hashed under: so nobody without its secret knows
/// which names have what ids.
inline crdt::entry_id first_path(const wire::keyed_hasher& hasher) {
    return merkle::leaf_digest(hasher, 0, 2).lo;
}

/// The id of a struct's field, if the struct lies in the field `outer`; that is 0 for the state.
inline std::uint32_t field_below(std::uint32_t outer, std::uint32_t wire_id) {
    return outer == 0 ? wire_id : static_cast<std::uint32_t>(wire::mix(outer, wire_id));
}

/// An index for each field of a state, so that two whose types differ can compare the fields that
/// both have. Fields of structs inside are told apart, also of those in the values of a container
/// that names their type as `fields_of`. A state without any is one field with the id 0.
///
/// The sums of ranges and the locator serve only repair, and can be suspended. Roots, sizes and
/// versions are current after flush().
template <class State>
class field_indexes {
public:
    explicit field_indexes(const wire::keyed_hasher& hasher)
        : parts_(fields().size(), merkle::keyed_index(hasher)) {}

    /// The ids of the fields: of one of the outermost struct its own, below that a hash of those on
    /// the way.
    static const std::vector<std::uint32_t>& fields() {
        static const std::vector<std::uint32_t> ids = [] {
            std::vector<std::uint32_t> made;
            collect<State>(0, made);
            return made;
        }();
        return ids;
    }

    /// The ids of the fields below one of the outermost struct.
    template <class Field>
    static std::vector<std::uint32_t> fields_below() {
        return fields_in<typename Field::template type<State>>(Field::wire_id);
    }
    /// The same for a value of the type S that lies in this field.
    template <class S>
    static std::vector<std::uint32_t> fields_in(std::uint32_t field) {
        std::vector<std::uint32_t> ids;
        collect<S>(field, ids);
        return ids;
    }

    /// A visitor of entries that calls f(index, field, entry id, versions...) for each.
    template <class F>
    auto visitor(F f) {
        return router<F>(*this, f);
    }

    /// To be called by such an f: the entry that it is told of can be found by its id from now on.
    void locate(crdt::entry_id id, bool is_new = true) {
        ++changes_;
        // A change can move an entry into the part of the state that resume() has passed.
        if (phase_ == phase::resuming || (phase_ == phase::current && is_new))
            locator_.add(id, trail_);
    }
    /// To be called by such an f: see key_trail.
    std::size_t entry_bytes() const { return trail_.entry_bytes; }
    /// To be called by such an f; a zero version is no entry. While suspended, changes are applied
    /// in batches: those of one entry replace each other, and cache misses overlap.
    void set(merkle::keyed_index& index, crdt::entry_id id, const wire::digest& version) {
        const pending change{static_cast<std::size_t>(&index - parts_.data()), id, version};
        if (phase_ != phase::suspended) return apply(change);
        if (latest_.empty()) latest_.resize(4 * max_pending);
        std::uint16_t& at = latest_[wire::as_size(id % (4 * max_pending))];
        if (at < pending_.size() && pending_[at].id == id && pending_[at].part == change.part) {
            pending_[at] = change;
            return;
        }
        pending_.push_back(change);
        at = static_cast<std::uint16_t>(pending_.size() - 1);
        if (pending_.size() >= (index.size() < 4 * max_pending ? max_pending : 64)) flush();
    }
    /// Adds a version to an entry. While suspended, that waits for a batch, which is sorted in.
    void add(merkle::keyed_index& index, crdt::entry_id id, const wire::digest& version) {
        if (!is_suspended() && !is_loading_) return index.add(id, version);
        const auto part = static_cast<std::size_t>(&index - parts_.data());
        if (part != added_part_ || added_.size() >= max_added || !pending_.empty()) flush();
        added_part_ = part;
        added_.push_back({id, merkle::kept_version(version)});
    }
    void flush() {
        if (!added_.empty()) parts_[added_part_].add_all(added_);
        added_.clear();
        for (const pending& each : pending_) parts_[each.part].prefetch(each.id);
        for (const pending& each : pending_) apply(each);
        pending_.clear();
    }
    bool is_flushed() const { return pending_.empty() && added_.empty(); }
    /// After an entry has left its index.
    void forget(crdt::entry_id id) { locator_.erase(id); }
    const entry_locator& locator() const { return assert(is_current()), locator_; }

    bool is_current() const { return phase_ == phase::current; }
    bool is_suspended() const { return phase_ == phase::suspended; }
    /// It is not suspended again before release().
    void hold() { is_held_ = true; }
    /// Each call frees a part of a locator that is no longer used.
    void release() {
        is_held_ = false;
        suspend_if_due();
        retired_.release_some();
    }
    /// Suspends once enough changes have paid for resuming.
    void suspend_if_due() {
        if (is_held_ || !is_current() || changes_ < suspend_after_ || !retired_.release_some())
            return;
        std::swap(retired_, locator_);
        for (auto& part : parts_) part.suspend();
        phase_ = phase::suspended;
    }
    /// One step towards is_current(): `step` entries, or twice those changed since the last step,
    /// so that it overtakes a growing state. locate_all(piece) calls locate() for each entry.
    void resume(const State& state, containers::function_ref<void(const State&)> locate_all) {
        if (is_current()) return;
        if (std::exchange(phase_, phase::resuming) == phase::suspended) {
            located_ = {};
            changes_ = 0;
        }
        const std::uint64_t due = 2 * std::exchange(changes_, 0);
        for (std::size_t pieces = 0; !located_.done(); ++pieces) {
            if (changes_ >= due && (changes_ >= step || pieces >= max_pieces)) break;
            auto next = located_; // if anything throws, the piece is cut again
            locate_all(crdt::detail::next_piece(state, next, step / 4));
            located_ = std::move(next);
        }
        changes_ = 0;
        std::size_t budget = 2 * step + wire::as_size(due);
        for (auto& part : parts_)
            if (!part.resume(budget)) return;
        if (!located_.done()) return;
        phase_ = phase::current;
        suspend_after_ = 4 * (std::uint64_t{step} + size());
    }

    /// The contexts of one field alone.
    static State context_of(const State& state, std::uint32_t field) {
        return context_in(state, 0, field);
    }

    /// The sum of the roots of all fields, which tells two states apart as one root would.
    wire::digest root() const {
        wire::digest sum;
        for (const auto& part : parts_) sum += part.root();
        return sum;
    }
    std::size_t size() const {
        std::size_t all = 0;
        for (const auto& part : parts_) all += part.size();
        return all;
    }
    /// The entries of a field; null if there is no such field.
    const merkle::keyed_index* find(std::uint32_t field) const {
        const std::size_t at = position(field);
        return at == parts_.size() ? nullptr : &parts_[at];
    }
    void clear() {
        for (auto& part : parts_) part.clear();
        locator_.clear();
        pending_.clear();
        added_.clear();
        phase_ = phase::current;
        is_loading_ = false;
    }
    /// Clears it and calls add_all(). If it is held, the sums of ranges are made once, at the end.
    void load(containers::function_ref<void()> add_all) {
        clear();
        if (!is_held_) return add_all();
        for (auto& part : parts_) part.suspend();
        is_loading_ = true;
        add_all();
        flush();
        added_ = {};
        is_loading_ = false;
        for (auto& part : parts_) {
            std::size_t budget = ~std::size_t{0};
            part.resume(budget);
        }
    }

private:
    enum class phase : std::uint8_t { current, suspended, resuming };
    static constexpr std::size_t step = 1024;
    static constexpr std::size_t max_pieces = 32; ///< of a step, where entries are large or sparse
    static constexpr std::size_t max_pending = 2048; ///< in a small index
    static constexpr std::size_t max_added = 16'384;

    struct pending {
        std::size_t part = 0;
        crdt::entry_id id = 0;
        wire::digest version;
    };
    void apply(const pending& change) {
        merkle::keyed_index& index = parts_[change.part];
        const std::size_t before = index.size();
        if (!change.version.zero()) {
            index.set(change.id, change.version);
            locate(change.id, index.size() > before);
        } else if (index.erase(change.id)) {
            forget(change.id);
        }
    }

    template <class F>
    class router {
    public:
        router(field_indexes& of, F f) : of_(of), f_(std::move(f)) {}

        std::uint32_t enter(std::uint32_t id) { return go(field_below(field_, id)); }
        void leave(std::uint32_t outer) { go(outer); }
        crdt::detail::key_trail* trail() { return &of_.trail_; }

        void operator()(crdt::entry_id id, const wire::digest& version) {
            f_(index(), field_, id, version);
        }
        void operator()(crdt::entry_id id, const wire::digest& old, const wire::digest& now) {
            f_(index(), field_, id, old, now);
        }

    private:
        static constexpr std::size_t unknown = ~std::size_t{0};

        auto& index() {
            if (at_ == unknown) at_ = of_.position(field_);
            return of_.parts_[at_];
        }
        std::uint32_t go(std::uint32_t to) {
            at_ = unknown;
            return std::exchange(field_, to);
        }

        field_indexes& of_;
        F f_;
        std::uint32_t field_ = 0;
        std::size_t at_ = unknown;
    };

    /// Whether there are structs in it.
    template <class S>
    static consteval bool has_fields() {
        if constexpr (wire::reflected<S>)
            return true;
        else if constexpr (requires { typename S::fields_of; })
            return has_fields<typename S::fields_of>();
        else
            return false;
    }

    static void add_field(std::uint32_t field, std::vector<std::uint32_t>& into) {
        if (std::find(into.begin(), into.end(), field) != into.end())
            throw std::logic_error("gossip: two fields have one id: rename one");
        into.push_back(field);
    }
    template <class S>
    static void collect(std::uint32_t field, std::vector<std::uint32_t>& into) {
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>([&]<class Field>(Field) {
                collect<typename Field::template type<S>>(field_below(field, Field::wire_id), into);
            });
        } else if constexpr (has_fields<S>()) {
            if constexpr (requires { S::own_entries; }) add_field(field, into);
            collect<typename S::fields_of>(field, into);
        } else {
            add_field(field, into);
        }
    }

    template <class S>
    static S context_in(const S& s, std::uint32_t field, std::uint32_t wanted) {
        if constexpr (!crdt::detail::is_causal<S>()) {
            return S{};
        } else if constexpr (wire::reflected<S>) {
            S part{};
            wire::for_each_field<S>([&]<class Field>(Field) {
                Field::get(part) =
                    context_in(Field::get(s), field_below(field, Field::wire_id), wanted);
            });
            return part;
        } else if constexpr (has_fields<S>()) {
            return s.map_values([&](const auto&, const typename S::fields_of& value) {
                return context_in(value, field, wanted);
            });
        } else {
            return field == wanted ? crdt::context(s) : S{};
        }
    }

    std::size_t position(std::uint32_t field) const {
        const auto& ids = fields();
        return static_cast<std::size_t>(std::find(ids.begin(), ids.end(), field) - ids.begin());
    }

    containers::column<merkle::keyed_index> parts_;
    entry_locator locator_, retired_;
    containers::column<pending> pending_;
    containers::column<std::uint16_t> latest_;         ///< by id: where its pending change may be
    containers::column<merkle::detail::record> added_; ///< by id; older than all that is pending
    std::size_t added_part_ = 0;
    phase phase_ = phase::current;
    bool is_held_ = false;
    bool is_loading_ = false; ///< the sums alone are suspended
    crdt::detail::piece_cursor located_;
    std::uint64_t changes_ = 0; ///< calls of locate() since the last step
    std::uint64_t suspend_after_ = 4 * step;
    mutable crdt::detail::key_trail trail_; ///< of the visit under way
};

} // namespace joinery::gossip::detail
