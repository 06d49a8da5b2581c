// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../lattice.hpp"
#include "../late.hpp"
#include "chunk_places.hpp"
#include "element_chunk.hpp"
#include "element_index.hpp"
#include "scattered_elements.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// Elements by dot in chunks, per replica in order, and an index of them by value.
///
/// State      chunks, whose numbers the index keeps; in a sparse body scattered elements too.
/// Invariant  no chunk is empty; a scattered element is in no chunk.
/// Cost       put, drop O(log chunks) plus the elements shifted in one chunk.
template <class T>
class element_body {
public:
    using chunk = element_chunk<T>;

    std::size_t dot_count() const { return count_; }
    /// Whether most of many chunks would hold one element. The directory may then lack elements, so
    /// callers work dot by dot.
    bool is_sparse() const {
        return scattered_ || (directory().size() >= few_chunks && count_ < 2 * directory().size());
    }
    const chunk_directory& directory() const { return chunks_.directory(); }
    const chunk& chunk_of(const chunk_directory::value_type& named) const {
        return chunks_[named.second];
    }
    /// The number of a chunk, which stays while it has elements. Precondition: it is one of these.
    std::uint32_t id_of(const chunk& c) const { return chunks_.id_of(c); }

    const chunk* find(replica_id replica, std::uint64_t number) const {
        return chunks_.find(replica, number);
    }
    const T* find(const dot& d) const {
        if (const auto row = row_of(d); row != no_row) return &scattered_->value_of(row);
        const auto* c = find(d.replica, chunk_bits::number_of(d.counter));
        const auto offset = chunk_bits::offset_of(d.counter);
        return c != nullptr && c->alive.test(offset) ? &c->at(offset) : nullptr;
    }
    bool holds(const dot& d) const {
        const auto* c = find(d.replica, chunk_bits::number_of(d.counter));
        return (c != nullptr && c->alive.test(chunk_bits::offset_of(d.counter))) ||
               row_of(d) != no_row;
    }

    /// Precondition: the dot is not held; `outside` is not denied of what may have been read from
    /// bytes.
    void put(const dot& d, const T& value, bool outside) {
        const auto hash = element_hash(value); // may fail: no chunk is made before it
        if (!is_sparse() || !scatter(d, value, hash)) put_in_chunk(d, value, hash, outside, false);
        ++count_;
    }
    /// The same unless the element is here; then false. Without calls: what they save on the stack
    /// would queue up behind the writes to the index, which wait for memory.
    [[gnu::flatten]] bool put_if_absent(const dot& d, const T& value) {
        const auto hash = element_hash(value);
        if (contains(value, hash)) return false;
        if (!is_sparse() || !scatter(d, value, hash)) put_in_chunk(d, value, hash, false, true);
        ++count_;
        return true;
    }

    /// Precondition: the dot is held.
    void replace(const dot& d, T value, bool outside) {
        const auto hash = element_hash(value);
        gather(row_of(d));
        gather(row_of(value, hash));
        const auto id = id_of(*find(d.replica, chunk_bits::number_of(d.counter)));
        const auto offset = chunk_bits::offset_of(d.counter);
        auto& c = chunks_[id];
        unindex(id, offset);
        if (outside) c.summed = false;
        try {
            c.replace(offset, std::move(value), hash);
        } catch (...) {
            index_ = {};
            throw;
        }
        keep_index([&](index_type& index) {
            index.insert(hash, c.at(offset), place(id, offset), standing());
        });
    }
    /// Precondition: the dot is held.
    void drop(const dot& d) {
        if (const auto row = row_of(d); row != no_row) return --count_, drop_row(row);
        const auto id = id_of(*find(d.replica, chunk_bits::number_of(d.counter)));
        const auto offset = chunk_bits::offset_of(d.counter);
        auto& c = chunks_[id];
        unindex(id, offset);
        --count_;
        c.drop(offset);
        if (c.items.empty()) chunks_.remove(id);
    }
    /// Precondition: all of `gone` is alive in the chunk of this number. Asks for no memory that it
    /// cannot do without.
    void drop(std::uint32_t id, const chunk_bits& gone) {
        auto& c = chunks_[id];
        keep_index([&](index_type& index) {
            gone.for_each([&](unsigned offset) {
                const T& value = c.at(offset);
                index.erase(element_hash(value), value, place(id, offset), standing());
            });
        });
        count_ -= gone.count();
        c.drop(gone);
        if (c.items.empty()) chunks_.remove(id);
    }

    /// Starts to load what drop() will ask for.
    void prefetch(std::uint32_t id, const chunk_bits& gone) const {
        const auto* index = index_.get();
        if constexpr (plain_element<T>)
            if (index != nullptr)
                gone.for_each([&](unsigned offset) {
                    index->prefetch(element_hash(chunks_[id].at(offset)), false);
                });
    }

    /// Compares the elements under dots that both chunks hold, of which `mine` is one of these: the
    /// greater bytes stay, and the dot is reported; true if one was replaced.
    bool reconcile(const chunk& mine, const chunk& theirs, report* found) {
        chunk_bits greater;
        mine.compare(theirs, [&](unsigned offset, const T& a, const T& b) {
            const auto order = compare_bytes(a, b);
            if (order != 0 && found != nullptr) found->double_spent.push_back(mine.dot_at(offset));
            if (order < 0) greater.set(offset);
        });
        greater.for_each([&](unsigned offset) {
            replace(mine.dot_at(offset), theirs.at(offset), !theirs.summed);
        });
        return !greater.none();
    }

    /// Puts the elements of another chunk under `fresh`, none of which is alive here.
    /// Precondition: no element is scattered.
    void take(const chunk& other, const chunk_bits& fresh) {
        const auto id = chunks_.make(other.replica, other.number);
        auto& c = chunks_[id];
        const auto before = c.items.size();
        if (!other.summed) c.summed = false;
        try {
            if (before == 0 && fresh == other.alive)
                c.take_all(other);
            else
                fresh.for_each([&](unsigned offset) {
                    const T& value = other.at(offset);
                    c.put(offset, value, c.summed ? element_hash(value) : 0);
                });
        } catch (...) { // memory ran out: some have been put
            index_ = {};
            count_ += c.items.size() - before;
            if (c.items.empty()) chunks_.remove(id);
            throw;
        }
        count_ += fresh.count();
        keep_index([&](index_type& index) { enter_all(index, id, fresh); });
    }
    element_body() = default;
    /// What these chunks hold, which are in order and not empty.
    explicit element_body(containers::column<chunk>&& chunks) : chunks_(std::move(chunks)) {
        for_chunks([&](const chunk& c) { count_ += c.items.size(); });
    }

    /// Calls f(dot, element) in dot order.
    template <class F>
    void for_each(F f) const {
        auto row = first_row();
        const auto scattered_until = [&](const dot* end) {
            for (; row != no_row && (end == nullptr || scattered_->dot_of(row) < *end);
                 row = scattered_->next(row))
                f(scattered_->dot_of(row), scattered_->value_of(row));
        };
        for (const auto& named : directory()) {
            const chunk& c = chunk_of(named);
            std::size_t i = 0;
            c.alive.for_each([&](unsigned offset) {
                const dot d = c.dot_at(offset);
                if (row != no_row) scattered_until(&d);
                f(d, c.items[i++]);
            });
        }
        scattered_until(nullptr);
    }
    /// The scattered element with a dot in this interval, and that dot; or null.
    const T* scattered_in(const causal_context::interval& i, dot& d) const {
        const auto row = scattered_ ? scattered_->find(i.replica) : no_row;
        if (row == no_row) return nullptr;
        d = scattered_->dot_of(row);
        return i.first <= d.counter && d.counter <= i.last ? &scattered_->value_of(row) : nullptr;
    }

    /// Calls f(element) once an element, however many dots it has.
    template <class F>
    void for_each_element(F f) const {
        for (auto row = first_row(); row != no_row; row = scattered_->next(row))
            f(scattered_->value_of(row));
        containers::tree_map<std::uint32_t, chunk_bits> again; // of elements met elsewhere
        index().for_repeats([&](element_place p) {
            again[static_cast<std::uint32_t>(p >> chunk_bits::shift)].set(p % chunk_bits::size);
        });
        for_chunks([&](const chunk& c) {
            const auto met = again.find(id_of(c));
            std::size_t i = 0;
            c.alive.for_each([&](unsigned offset) {
                const T& value = c.items[i++];
                if (met == again.end() || !met->second.test(offset)) f(value);
            });
        });
    }
    /// Calls f(element) for the copies that for_each_element leaves out.
    template <class F>
    void for_each_repeat(F f) const {
        index().for_repeats([&](element_place p) { f(standing()(p)); });
    }
    /// Calls f(dot) for the dots of one element, not in order.
    template <class F>
    void for_dots(const T& value, F f) const {
        const auto hash = element_hash(value);
        if (const auto row = row_of(value, hash); row != no_row) f(scattered_->dot_of(row));
        index().prefetch(hash, true);
        index().for_places(hash, value, standing(), [&](element_place p) {
            const auto& c = chunks_[p >> chunk_bits::shift];
            f(c.dot_at(p % chunk_bits::size));
        });
    }
    bool contains(const T& value) const {
        const auto hash = element_hash(value);
        index().prefetch(hash, false); // mostly needed, so it does not wait for the marks
        return contains(value, hash);
    }
    std::size_t element_count() const { return index().size() + scattered_count(); }

    /// Precondition: neither is sparse.
    friend bool operator==(const element_body& a, const element_body& b) {
        if (a.count_ != b.count_ || a.directory().size() != b.directory().size()) return false;
        auto other = b.directory().begin();
        for (const auto& named : a.directory()) {
            if (named.first != other->first || a.chunk_of(named) != b.chunk_of(*other))
                return false;
            ++other;
        }
        return true;
    }

private:
    using index_type = element_index<T, exact_hash<T>>;
    using scattered = scattered_elements<T>;
    static constexpr std::uint32_t no_row = scattered::none;
    static constexpr std::size_t few_chunks = 512;

    bool contains(const T& value, std::uint64_t hash) const {
        return index().contains(hash, value, standing()) || row_of(value, hash) != no_row;
    }
    void put_in_chunk(const dot& d, const T& value, std::uint64_t hash, bool outside, bool absent) {
        const auto id = chunks_.make(d.replica, chunk_bits::number_of(d.counter));
        const auto offset = chunk_bits::offset_of(d.counter);
        if (outside) chunks_[id].summed = false;
        try {
            chunks_[id].put(offset, value, hash);
        } catch (...) {
            if (chunks_[id].items.empty()) chunks_.remove(id);
            throw;
        }
        keep_index([&](index_type& index) {
            if (absent)
                index.insert_absent(hash, place(id, offset), standing());
            else
                index.insert(hash, value, place(id, offset), standing());
        });
    }
    std::size_t scattered_count() const { return scattered_ ? scattered_->size() : 0; }
    std::uint32_t first_row() const { return scattered_ ? scattered_->first() : no_row; }
    std::uint32_t row_of(const T& value, std::uint64_t hash) const {
        return scattered_ ? scattered_->find(value, hash) : no_row;
    }
    std::uint32_t row_of(const dot& d) const {
        const auto row = scattered_ ? scattered_->find(d.replica) : no_row;
        return row != no_row && scattered_->dot_of(row) == d ? row : no_row;
    }

    /// False if the element belongs into a chunk.
    [[gnu::noinline]] bool scatter(const dot& d, const T& value, std::uint64_t hash) {
        gather(row_of(value, hash));
        // A set that has become dense returns to chunks step by step, since they join faster.
        if (count_ > 16 * (directory().size() + scattered_count())) {
            gather(first_row());
            return false;
        }
        // From its second element on, a replica has chunks alone.
        if (scattered_) gather(scattered_->find(d.replica));
        if (find(d.replica, 0) != nullptr || index().contains(hash, value, standing()))
            return false;
        if (!scattered_) scattered_ = scattered();
        const bool taken = scattered_->put(d, value, hash);
        if (scattered_->size() == 0) scattered_.reset();
        return taken;
    }
    /// Moves a scattered element, if there is that row, into a chunk.
    void gather(std::uint32_t row) {
        if (row == no_row) return;
        const T& value = scattered_->value_of(row);
        put_in_chunk(scattered_->dot_of(row), value, element_hash(value), true, true);
        drop_row(row);
    }
    void drop_row(std::uint32_t row) noexcept {
        scattered_->drop(row);
        if (scattered_->size() == 0) scattered_.reset();
    }

    static element_place place(std::uint32_t id, unsigned offset) {
        return (element_place{id} << chunk_bits::shift) + offset;
    }
    /// Calls f(chunk) in dot order.
    template <class F>
    void for_chunks(F f) const {
        for (const auto& named : directory()) f(chunk_of(named));
    }
    /// The element at a place, for the index.
    auto standing() const {
        return [this](element_place p) -> const T& {
            return chunks_[p >> chunk_bits::shift].at(p % chunk_bits::size);
        };
    }

    const index_type& index() const {
        const auto* made = index_.get();
        return made != nullptr ? *made : new_index();
    }
    [[gnu::noinline]] const index_type& new_index() const {
        index_type made;
        made.reserve(count_ - scattered_count(), standing());
        for_chunks([&](const chunk& c) { enter_all(made, id_of(c), c.alive); });
        return *index_.offer(std::move(made));
    }
    void enter_all(index_type& index, std::uint32_t id, const chunk_bits& which) const {
        const auto& c = chunks_[id];
        std::array<std::uint64_t, chunk_bits::size> hashes;
        std::size_t n = 0;
        which.for_each([&](unsigned offset) {
            hashes[n] = element_hash(c.at(offset));
            index.prefetch(hashes[n++], true);
        });
        n = 0;
        which.for_each([&](unsigned offset) {
            index.insert(hashes[n++], c.at(offset), place(id, offset), standing());
        });
    }
    void unindex(std::uint32_t id, unsigned offset) {
        keep_index([&](index_type& index) {
            const T& value = chunks_[id].at(offset);
            index.erase(element_hash(value), value, place(id, offset), standing());
        });
    }
    /// Changes the index, if there is one; one that cannot follow is made anew when it is needed.
    template <class Change>
    void keep_index(Change change) {
        auto* index = index_.get();
        if (index == nullptr) return;
        try {
            change(*index);
        } catch (...) {
            index_ = {};
        }
    }

    chunk_places<chunk> chunks_;
    containers::aside<scattered> scattered_;
    std::size_t count_ = 0;
    late<index_type> index_; ///< made when somebody first looks for an element
};

} // namespace joinery::crdt::detail
