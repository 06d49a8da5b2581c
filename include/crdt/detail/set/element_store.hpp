// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../causal/dot_store.hpp"
#include "../causal/spellings.hpp"
#include "../container/cursors.hpp"
#include "../container/payload_column.hpp"
#include "element_body.hpp"
#include "element_codec.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// Live dots below elements, for sets: what dot_map<T, dot_set> is, in columns by dot.
///
/// State      a few elements by dot, or chunks of elements per replica.
/// Cost       contains, put, drop near O(1); join, lacking: bitmaps scanned, what differs touched.
/// Source     columns by dot as in the wire form; the shape does not show.
template <element T>
class element_store {
public:
    using view = keyed_view<T, dot_set::view>;
    static constexpr std::size_t tables = 0;
    using body = element_body<T>;
    using chunk = element_chunk<T>;
    static constexpr std::size_t dot_memory =
        2 * sizeof(chunk) + sizeof(body) + 2 * sizeof(T) + wire::detail::block_memory;

    element_store() = default;
    element_store(const element_store&) = default;
    element_store(element_store&&) noexcept = default;
    element_store& operator=(const element_store& other) {
        if (this != &other) *this = element_store(other);
        return *this;
    }
    element_store& operator=(element_store&&) noexcept = default;
    ~element_store() = default;

    bool contains(const T& value) const {
        return body_ ? body_->contains(value) : few_.contains(value);
    }
    /// The number of elements.
    std::size_t size() const {
        if (body_) return body_->element_count();
        std::size_t n = 0;
        few_.for_each_element([&](const T&) { ++n; });
        return n;
    }
    bool empty() const { return dot_count() == 0; }
    /// The elements in order.
    std::vector<T> elements() const {
        std::vector<T> all;
        all.reserve(dot_count());
        for_each([&](const dot&, const view& v) { all.push_back(*v.key); });
        std::sort(all.begin(), all.end());
        all.erase(std::unique(all.begin(), all.end()), all.end());
        return all;
    }
    /// The same as a range; valid until the set changes. begin() sorts.
    auto begin() const {
        std::vector<const T*> all;
        all.reserve(dot_count());
        for_each([&](const dot&, const view& v) { all.push_back(v.key); });
        return sorted_cursor<T>(std::move(all));
    }
    auto end() const { return sorted_cursor<T>(); }
    /// The live dots of one element, in order.
    std::vector<dot> dots_of(const T& value) const {
        std::vector<dot> dots;
        for_dots(value, [&](const dot& d) { dots.push_back(d); });
        return dots;
    }
    /// Calls f(dot) for the live dots of one element, in order.
    template <class F>
    void for_dots(const T& value, F f) const {
        small_column<dot, 2> dots;
        for_dots_unordered(value, [&](const dot& d) { dots.push_back(d); });
        if (dots.size() > 1) std::sort(dots.begin(), dots.end());
        for (const auto& d : dots) f(d);
    }
    template <class F>
    void for_dots_unordered(const T& value, F f) const {
        if (body_) return body_->for_dots(value, f);
        for (const auto& row : few_.rows())
            if (row.value() == value) f(row.first);
    }

    std::size_t dot_count() const { return body_ ? body_->dot_count() : few_.size(); }
    bool holds(const dot& d) const { return body_ ? body_->holds(d) : few_.find(d) != nullptr; }
    std::optional<view> at(const dot& d) const {
        const T* value = find(d);
        return value == nullptr ? std::nullopt : std::optional(view_of(*value));
    }
    /// Precondition: d is not held.
    void put(const dot& d, const view& v) { put(d, *v.key, true); }
    /// The same; `outside` is not denied of what may have been read from bytes.
    void put(const dot& d, const T& value, bool outside = false) {
        if (!body_ && few_.size() < few_elements<T>::most)
            few_.put(d, value, outside);
        else
            grown().put(d, value, outside);
    }
    /// The same for a store that is as it was made.
    void put_first(const dot& d, const T& value) { few_.append().emplace(d, value, false); }
    /// The same unless the element is here; then false.
    bool put_if_absent(const dot& d, const T& value) {
        if (body_) return body_->put_if_absent(d, value);
        if (few_.contains(value)) return false;
        put(d, value);
        return true;
    }

    /// Precondition: d is held.
    void replace(const dot& d, const view& v) {
        T copy = *v.key;
        if (body_)
            body_->replace(d, std::move(copy), true);
        else
            few_.replace(d, std::move(copy), true);
    }
    /// Precondition: d is held.
    void drop(const dot& d) {
        if (body_)
            body_->drop(d);
        else
            few_.drop(d);
    }

    /// Calls f(dot, view) in dot order.
    template <class F>
    void for_each(F f) const {
        if (body_)
            body_->for_each([&](const dot& d, const T& value) { f(d, view_of(value)); });
        else
            for (const auto& row : few_.rows()) f(row.first, view_of(row.value()));
    }
    /// The same for the dots in `seen`; those of a sparse set in no order.
    template <class F>
    void for_each_in(const causal_context& seen, F f) const {
        if (!body_) {
            for (const auto& row : few_.rows())
                if (seen.contains(row.first)) f(row.first, view_of(row.value()));
            return;
        }
        if (dot d; is_sparse())
            for (const auto& i : seen.intervals())
                if (const T* value = body_->scattered_in(i, d)) f(d, view_of(*value));
        for_chunks(seen, nullptr, body_.get(),
                   [&](const chunk*, const chunk* c, const chunk_bits& named) {
                       (c->alive & named).for_each([&](unsigned offset) {
                           f(c->dot_at(offset), view_of(c->at(offset)));
                       });
                   });
    }
    /// Calls f(view) once an element, as it is spelled under its first dot.
    template <class F>
    void for_each_leaf(F f) const {
        if constexpr (has_spellings<view> && !plain_element<T>)
            if (body_) return for_each_first_spelling(f);
        if (body_)
            body_->for_each_element([&](const T& value) { f(view_of(value)); });
        else
            few_.for_each_element([&](const T& value) { f(view_of(value)); });
    }
    bool has_leaf(const view& v) const { return contains(*v.key); }
    /// Calls f(dot, view) for the dots of the element that `v` names, in dot order.
    template <class F>
    void for_leaf(const view& v, F f) const {
        constexpr bool is_exact = plain_element<T> || std::same_as<T, std::string>;
        for_dots(*v.key, [&](const dot& d) { f(d, is_exact ? v : view_of(*find(d))); });
    }

    /// The elements of many dots as they come off the wire.
    struct columns {
        void read(wire::reader& r, std::size_t n) { items.read(r, n); }
        view at(std::size_t i) const { return view_of(items[i]); }
        payload_column<T> items;
    };
    static void write_columns(wire::writer& w, std::span<const view> views) {
        payload_column<T>::write(w, views, [](const view& v) { return v.key; });
    }
    static std::size_t view_bytes(const view& v) { return column_bytes(*v.key); }

    /// What a join has yet to drop, by the numbers of the chunks or dot by dot.
    struct received {
        bool changed = false;
        containers::column<std::pair<std::uint32_t, chunk_bits>> gone;
        small_column<dot, 1> dots;
    };
    /// The first half of the causal join of stores whose contexts are `seen` and `their_seen`: puts
    /// what is new here. forget() is the other half, which asks for no memory.
    received receive(const element_store& theirs, const causal_context& seen,
                     const causal_context& their_seen, report* found);
    void forget(const received& by) {
        // So many chunks ahead, what the index knows of the elements is asked for.
        constexpr std::size_t ahead = 4;
        const auto n = by.gone.size();
        for (const dot& d : by.dots) drop(d);
        for (std::size_t i = 0; n != 0 && i < n + ahead; ++i) {
            if (i < n) body_->prefetch(by.gone[i].first, by.gone[i].second);
            if (i >= ahead) body_->drop(by.gone[i - ahead].first, by.gone[i - ahead].second);
        }
    }
    /// Puts into `delta` what `known` lacks, `unknown` being the dots that only this side has seen;
    /// the dots returned are to be claimed beside those.
    causal_context lacking(const element_store& known, const causal_context& seen,
                           const causal_context& unknown, element_store& delta) const;

    /// The dots and then the elements, as dot_columns and write_columns() would.
    void write(wire::writer& w) const {
        if (body_)
            element_codec<T>::write(w, *body_);
        else
            element_codec<T>::write(w, few_.rows());
    }
    /// Fails the reader on dots outside `seen` and on any form but the canonical one.
    void read(wire::reader& r, const causal_context& seen) {
        if (body_ || !few_.is_new()) *this = {};
        const std::size_t memory = r.memory_left();
        auto chunks = element_codec<T>::read(r, seen, few_);
        std::size_t replicas = 0; // whose first counters are alive
        for (const auto& each : chunks) replicas += each.number == 0 ? 1U : 0U;
        if (!chunks.empty()) body_ = body(std::move(chunks));
        if (!is_sparse() || 8 * replicas < 7 * dot_count()) return;
        if (r.memory_left() / 2 < memory - r.memory_left()) return; // no room for a copy
        // Put one by one, the elements of many replicas take a sixth of the memory.
        element_store compact;
        compact.receive(*this, {}, {}, nullptr);
        *this = std::move(compact);
    }

    friend bool operator==(const element_store& a, const element_store& b) {
        if (a.body_ && b.body_ && !a.is_sparse() && !b.is_sparse()) return *a.body_ == *b.body_;
        if (a.dot_count() != b.dot_count()) return false;
        bool equal = true;
        a.for_each([&](const dot& d, const view& v) {
            const T* there = b.find(d);
            equal = equal && there != nullptr && *there == *v.key;
        });
        return equal;
    }
    /// Charges the copies that the next put() makes of the few, as they become too many; false if
    /// the reader has failed.
    friend bool charge_growth(wire::reader& r, const element_store& of) {
        if (may_own_memory<T> && of.few_.size() == few_elements<T>::most) [[unlikely]]
            for (const auto& row : of.few_.rows()) detail::charge_copy(r, row.value());
        return r.ok();
    }
    /// The two rounds of cache misses in reading a small set: its rows, and what those point to.
    friend void prefetch_payload(const element_store& of) { of.few_.prefetch_rows(); }
    [[gnu::always_inline]] friend void prefetch_elements(const element_store& of) {
        for (const auto& row : of.few_.rows()) detail::prefetch_key(row.value());
    }

private:
    /// Only the elements that have several dots are looked up.
    template <class F>
    void for_each_first_spelling(F& f) const {
        containers::tree_map<const T*, const T*> first_of; // by copy
        body_->for_each_repeat([&](const T& value) {
            if (first_of.contains(&value)) return;
            const T* first = nullptr;
            for_leaf(view_of(value), [&](const dot&, const view& copy) {
                if (first == nullptr) first = copy.key;
                first_of[copy.key] = first;
            });
        });
        body_->for_each_element([&](const T& value) {
            const auto found = first_of.find(&value);
            f(view_of(found == first_of.end() ? value : *found->second));
        });
    }

    template <class>
    friend struct wire::detail::brief_form;

    static view view_of(const T& value) { return {&value, {&none}}; }
    static constexpr no_payload none{};

    bool is_sparse() const { return body_ && body_->is_sparse(); }

    const T* find(const dot& d) const {
        if (body_) return body_->find(d);
        const auto* row = few_.find(d);
        return row != nullptr ? &row->value() : nullptr;
    }

    body& grown() {
        if (!body_) {
            body made;
            for (const auto& row : few_.rows()) made.put(row.first, row.value(), row.outside);
            body_ = std::move(made);
            few_ = {};
        }
        return *body_;
    }

    /// Calls f(chunk or null, chunk or null, bits) for each chunk of two bodies, either of which
    /// may be null, that has counters in `named`, in dot order: no chunk is looked at in vain. f
    /// may change what stands in the first body's chunks, but make and remove none.
    template <class F>
    static void for_chunks(const causal_context& named, const body* first, const body* second, F f);

    bool receive(const dot& d, const T& theirs, bool outside, const causal_context& seen,
                 report* found);

    /// A dot is not gone if it lies in that chunk.
    static void keep(const dot& d, const chunk& c, chunk_bits& gone) {
        if (c.replica == d.replica && c.number == chunk_bits::number_of(d.counter))
            gone.reset(chunk_bits::offset_of(d.counter));
    }

    few_elements<T> few_;
    containers::aside<body> body_; ///< instead of the few
};

template <element T>
template <class F>
void element_store<T>::for_chunks(const causal_context& named, const body* first,
                                  const body* second, F f) {
    const auto all = named.intervals();
    const auto* const end = all.data() + all.size();
    std::uint64_t next = 0;
    for (const auto* at = all.data(); at != end; ++at) {
        if (at == all.data() || at->replica != (at - 1)->replica) next = 0;
        const auto last = chunk_bits::number_of(at->last);
        next = (std::max)(next, chunk_bits::number_of(at->first));
        if (next > last) continue; // with the interval before
        const auto* group_end = at + 1;
        while (group_end != end && group_end->replica == at->replica &&
               chunk_bits::number_of(group_end->first) <= last)
            ++group_end;
        chunk_walk a(first ? &first->directory() : nullptr, {at->replica, next});
        chunk_walk b(second ? &second->directory() : nullptr, {at->replica, next});
        for (std::uint64_t number = 0; (number = (std::min)(a.number, b.number)) <= last;) {
            f(a.number == number ? &first->chunk_of(a.take()) : nullptr,
              b.number == number ? &second->chunk_of(b.take()) : nullptr,
              bits_in(number, at, group_end));
            next = number + 1;
        }
    }
}

template <element T>
bool element_store<T>::receive(const dot& d, const T& theirs, bool outside,
                               const causal_context& seen, report* found) {
    const T* mine = find(d);
    if (mine == nullptr) {
        if (seen.contains(d)) return false;
        put(d, theirs, outside);
        return true;
    }
    const auto order = compare_bytes(*mine, theirs);
    if (order != 0 && found != nullptr) found->double_spent.push_back(d);
    if (order >= 0) return false;
    replace(d, view_of(theirs));
    return true;
}

template <element T>
auto element_store<T>::receive(const element_store& from, const causal_context& seen,
                               const causal_context& their_seen, report* found) -> received {
    const auto rows = from.few_.rows();
    const body* const theirs = from.body_.get();
    received made;
    for (const auto& row : rows)
        made.changed |= receive(row.first, row.value(), row.outside, seen, found);
    // New elements, and no news of others.
    if (theirs == nullptr && !rows.empty() && their_seen.size() == rows.size()) return made;
    if (theirs == nullptr && their_seen.size() == 1) { // one removal
        const dot d{their_seen.intervals()[0].replica, their_seen.intervals()[0].first};
        made.changed = holds(d);
        if (made.changed) made.dots.push_back(d);
        return made;
    }
    if (is_sparse() || (theirs != nullptr ? theirs->is_sparse() : !body_)) {
        if (theirs != nullptr)
            theirs->for_each([&](const dot& d, const T& value) {
                made.changed |= receive(d, value, true, seen, found);
            });
        for_each_in(their_seen, [&](const dot& d, const view&) {
            for (const auto& row : rows)
                if (row.first == d) return;
            if (theirs == nullptr || !theirs->holds(d)) made.dots.push_back(d);
        });
        made.changed |= !made.dots.empty();
        return made;
    }
    auto& here = grown();
    containers::column<std::pair<const chunk*, chunk_bits>> added;
    for_chunks(their_seen, &here, theirs,
               [&](const chunk* mine, const chunk* other, const chunk_bits& named) {
                   chunk_bits gone, fresh;
                   if (mine != nullptr) gone = mine->alive & named;
                   if (other != nullptr) {
                       fresh = other->alive;
                       if (mine != nullptr) {
                           made.changed |= here.reconcile(*mine, *other, found);
                           fresh = fresh - mine->alive;
                           gone = gone - other->alive;
                       }
                       if (!fresh.none())
                           fresh = fresh - bits_in(other->replica, other->number, seen);
                   } else {
                       for (const auto& row : rows) keep(row.first, *mine, gone);
                   }
                   if (!gone.none()) made.gone.emplace_back(here.id_of(*mine), gone);
                   if (fresh.none()) return;
                   made.changed = true;
                   if (mine != nullptr)
                       here.take(*other, fresh);
                   else
                       added.emplace_back(other, fresh);
               });
    for (const auto& [other, fresh] : added) here.take(*other, fresh);
    return made;
}

template <element T>
causal_context element_store<T>::lacking(const element_store& known, const causal_context& seen,
                                         const causal_context& unknown,
                                         element_store& delta) const {
    causal_context cancelled;
    if (!body_ || !known.body_ || is_sparse() || known.is_sparse()) {
        for_each_in(unknown, [&](const dot& d, const view& v) { delta.put(d, v); });
        known.for_each_in(seen, [&](const dot& d, const view& v) {
            const T* mine = find(d);
            if (mine != nullptr && compare_bytes(*v.key, *mine) >= 0) return;
            cancelled.add(d);
            if (mine != nullptr) delta.put(d, *mine, true);
        });
        return cancelled;
    }
    for_chunks(unknown, body_.get(), nullptr,
               [&](const chunk* mine, const chunk*, const chunk_bits& named) {
                   const auto fresh = mine->alive & named;
                   if (!fresh.none()) delta.grown().take(*mine, fresh);
               });
    for_chunks(seen, body_.get(), known.body_.get(),
               [&](const chunk* mine, const chunk* theirs, const chunk_bits& named) {
                   if (theirs == nullptr) return;
                   auto gone = theirs->alive & named;
                   if (mine != nullptr) {
                       gone = gone - mine->alive;
                       mine->compare(*theirs, [&](unsigned offset, const T& a, const T& b) {
                           if (compare_bytes(b, a) >= 0) return;
                           cancelled.add(mine->dot_at(offset));
                           delta.put(mine->dot_at(offset), a, !mine->summed);
                       });
                   }
                   gone.for_each([&](unsigned offset) { cancelled.add(theirs->dot_at(offset)); });
               });
    return cancelled;
}

} // namespace joinery::crdt::detail
