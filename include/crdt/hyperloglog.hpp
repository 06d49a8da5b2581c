// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/counter/distinct_estimate.hpp"
#include "detail/counter/register_block.hpp"
#include "detail/counter/register_blocks.hpp"
#include "detail/counter/register_hash.hpp"
#include "detail/late.hpp"
#include "detail/value/element.hpp"
#include "detail/value/steady.hpp"
#include "entries.hpp"

#include <array>
#include <bit>
#include <cmath>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace joinery::crdt {

/// Counts distinct elements in constant space.
///
/// State      2^Precision registers; each the greatest rank (leading zeros + 1) of the hashes that
///            fall on it. The hash is content_hash64 of the element's canonical bytes.
/// Join       register by register, maximum.
/// Value      estimate of the number of distinct elements; standard error 1.04 / sqrt(registers).
/// Invariant  only blocks of 64 registers with one that is not 0 are kept, in order; no rank is
///            above 65 - Precision. So equal registers have equal bytes, few or many.
/// Cost       add O(log blocks), merge O(blocks), of a delta O(|δ| log blocks), value O(blocks)
///            once after a change.
/// Source     Flajolet et al. 2007; Ertl 2017, arXiv 1702.01284, improved raw estimator.
template <element T, unsigned Precision = 14>
class hyperloglog {
    static_assert(Precision >= 6 && Precision <= 18, "from one block of registers to 256 KiB");

public:
    static constexpr std::string_view schema_name = "hyperloglog";
    /// An array's length is part of its identity, so that precisions do not mix.
    using schema_parameters = std::tuple<T, std::array<std::uint8_t, Precision>>;

    static constexpr std::size_t registers = std::size_t{1} << Precision;
    static constexpr std::uint8_t max_rank = 65 - Precision;
    /// The standard error of value() beside the value itself, as the theory has it.
    static double standard_error() { return 1.04 / std::sqrt(static_cast<double>(registers)); }

    /// Counts an element and returns the delta, bottom if its register tells it already.
    hyperloglog add(replica_id, const T& value) {
        const auto [index, rank] = register_of(detail::hash_of(value));
        if (all_ && all_->blocks.has(index, rank)) return {};
        return raise_with_delta(index, rank);
    }
    /// The same without the cost of a delta, for a sketch that is sent whole.
    void insert(const T& value) {
        const auto [index, rank] = register_of(detail::hash_of(value));
        raise(index, rank);
    }
    /// The same for a sketch of strings, without making one.
    void insert(std::same_as<std::string_view> auto text)
        requires std::same_as<T, std::string>
    {
        const auto [index, rank] = register_of(detail::hash_of_text(text));
        raise(index, rank);
    }

    /// The estimated number of distinct elements, 0 for bottom.
    double value() const {
        if (!all_) return 0;
        if (const double* known = all_->value.get()) return *known;
        return *all_->value.offer(
            detail::distinct_estimate(all_->blocks.blocks(), registers, max_rank));
    }

    /// The rank in one register. Precondition: index < registers.
    std::uint8_t rank(std::size_t index) const {
        const block* found = find(index / block::size);
        return found != nullptr ? found->rank(index % block::size) : std::uint8_t{0};
    }

    /// See crdt::footprint.
    gauge footprint(replica_id) const { return writes_.footprint(); }
    bool explains(const gauge& earlier, const hyperloglog& delta, replica_id) const {
        return writes_.explains(earlier, delta.writes_, !delta.all_);
    }

    bool merge(const hyperloglog& other, report* = nullptr) {
        if (!other.all_) return false;
        writes_.add(other.writes_);
        if (!all_) {
            all_ = other.all_;
            return true;
        }
        const bool grew = all_->blocks.merge(other.all_->blocks);
        if (grew) all_->value = {};
        return grew;
    }
    bool leq(const hyperloglog& other) const {
        bool below = true;
        for_each([&](std::size_t index, const block& mine) {
            const block* theirs = other.find(index);
            below = below && theirs != nullptr && mine.leq(*theirs);
        });
        return below;
    }
    hyperloglog difference(const hyperloglog& known) const {
        hyperloglog delta;
        for_each([&](std::size_t index, const block& mine) {
            const block* theirs = known.find(index);
            const block news = theirs != nullptr ? mine.difference(*theirs) : mine;
            if (!news.empty()) delta.put(index, news);
        });
        return delta;
    }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        for_each([&](std::size_t index, const block& b) { f(id_of(path, index), b.version()); });
    }
    template <class F>
    void touched(const hyperloglog& delta, entry_id path, F& f) const {
        delta.for_each([&](std::size_t index, const block&) {
            if (const block* mine = find(index)) f(id_of(path, index), mine->version());
        });
    }
    template <class F>
    void changes(const hyperloglog& delta, entry_id path, F& f) const {
        delta.for_each([&](std::size_t index, const block& theirs) {
            const block* mine = find(index);
            const block before = mine != nullptr ? *mine : block();
            block after = before;
            if (after.raise(theirs)) f(id_of(path, index), before.version(), after.version());
        });
    }
    hyperloglog fragment(entry_id path, const id_set& ids) const {
        hyperloglog part;
        for_each([&](std::size_t index, const block& b) {
            if (ids.contains(id_of(path, index))) part.put(index, b);
        });
        return part;
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        detail::part_builder<hyperloglog, F> parts(detail::room_after(max_bytes, 5), f);
        for_each([&](std::size_t index, const block& b) {
            parts.add(b.max_bytes(), [&](hyperloglog& part) { part.put(index, b); });
        });
        parts.flush();
    }

    void write(wire::writer& w) const {
        w.varint(all_ ? all_->blocks.size() : 0);
        if (all_) all_->blocks.write(w);
    }
    void read(wire::reader& r) {
        const auto n = r.count(4, block_memory);
        if (n > block_count) r.fail(wire::errc::bad_value);
        auto all = std::move(all_); // its memory is used again, and an exception leaves bottom
        if (n == 0 || !r.ok()) return;
        if (!all) all = content();
        all->value = {};
        all->blocks.read(r, n);
        if (r.ok()) all_ = std::move(all);
    }

    friend bool operator==(const hyperloglog& a, const hyperloglog& b) {
        if (!a.all_ || !b.all_) return !a.all_ && !b.all_;
        return a.all_->blocks == b.all_->blocks;
    }

private:
    using block = detail::register_block;
    static constexpr std::size_t block_count = registers / block::size;

    struct content {
        detail::register_blocks<block_count, max_rank> blocks;
        detail::late<double> value; ///< the estimate, if it was asked for since the last change
    };
    /// What a reader is charged for each block. The first one brings the content with it.
    static constexpr std::size_t block_memory = sizeof(content) + wire::detail::block_memory;

    static std::pair<std::size_t, std::uint8_t> register_of(std::uint64_t hash) {
        const auto zeros =
            std::countl_zero(hash << Precision | std::uint64_t{1} << (Precision - 1));
        return {static_cast<std::size_t>(hash >> (64 - Precision)),
                static_cast<std::uint8_t>(zeros + 1)};
    }

    /// Precondition: the caller adds a block if there is none. The first one needs no memory.
    content& to_change() {
        if (!all_) [[unlikely]]
            all_ = content();
        return *all_;
    }
    void raise(std::size_t index, std::uint8_t rank) {
        if (!to_change().blocks.raise(index, rank)) return;
        writes_.add_one();
        all_->value = {};
    }
    [[gnu::noinline]] hyperloglog raise_with_delta(std::size_t index, std::uint8_t rank) {
        hyperloglog delta;
        delta.raise(index, rank);
        raise(index, rank);
        return delta;
    }

    static entry_id id_of(entry_id path, std::size_t index) {
        return detail::path_of(path, static_cast<std::uint32_t>(index));
    }
    template <class F>
    void for_each(F f) const {
        if (all_) all_->blocks.for_each(f);
    }
    const block* find(std::size_t index) const { return all_ ? all_->blocks.find(index) : nullptr; }
    /// Puts a block behind all others.
    void put(std::size_t index, const block& b) { to_change().blocks.append(index, b); }

    detail::boxed_optional<content> all_;
    detail::write_count writes_;
};

} // namespace joinery::crdt
