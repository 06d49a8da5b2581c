// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/counter/register_block.hpp"
#include "detail/late.hpp"
#include "detail/value/element.hpp"
#include "detail/value/steady.hpp"
#include "entries.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <numeric>
#include <span>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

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
        const auto [index, rank] = register_of(value);
        if (has(index, rank)) return {};
        return raise(index, rank);
    }
    /// The same without the cost of a delta, for a sketch that is sent whole.
    void insert(const T& value) {
        const auto [index, rank] = register_of(value);
        if (!has(index, rank)) raise_in_place(index, rank);
    }

    /// The estimated number of distinct elements, 0 for bottom.
    double value() const {
        if (!all_) return 0;
        if (const double* known = all_->value.get()) return *known;
        std::array<std::uint64_t, 66> counts{};
        counts[0] = registers - all_->blocks.size() * block::size;
        for (const block& b : all_->blocks)
            for (const auto rank : b.ranks()) ++counts[rank];
        return *all_->value.offer(estimate(counts));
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
        bool grew = add_missing(*other.all_); // all that can fail
        for (std::size_t i = 0; i < other.all_->blocks.size(); ++i)
            grew |= all_->blocks[place(other.all_->indexes[i])].raise(other.all_->blocks[i]);
        if (grew) all_->note_growth();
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
        if (!all_) return;
        if (all_->blocks.size() == block_count &&
            (all_->floor != 0 || std::all_of(all_->blocks.begin(), all_->blocks.end(),
                                             [](const block& b) { return b.dense(); })))
            return w.raw(std::as_bytes(std::span(all_->blocks)));
        std::size_t floor = 0;
        for_each([&](std::size_t index, const block& b) {
            w.varint(index - floor);
            b.write(w);
            floor = index + 1;
        });
    }
    void read(wire::reader& r) {
        const auto n = r.count(4, 3 * (sizeof(block) + sizeof(std::uint32_t)));
        if (n == block_count && read_dense(r)) return;
        all_.reset();
        if (n > block_count) return r.fail(wire::errc::bad_value);
        std::size_t floor = 0;
        for (std::size_t i = 0; i < n && r.ok(); ++i) {
            const auto skip = r.varint();
            if (skip >= block_count - floor) return r.fail(wire::errc::bad_value);
            block b;
            b.read(r, max_rank);
            const auto index = floor + static_cast<std::size_t>(skip);
            if (r.ok()) put(index, b);
            floor = index + 1;
        }
        if (!r.ok()) all_.reset();
    }

    friend bool operator==(const hyperloglog& a, const hyperloglog& b) {
        if (!a.all_ || !b.all_) return !a.all_ && !b.all_;
        return a.all_->indexes == b.all_->indexes && a.all_->blocks == b.all_->blocks;
    }

private:
    using block = detail::register_block;
    static constexpr std::size_t block_count = registers / block::size;

    /// Blocks with a register that is not 0, and which they are, in order.
    struct content {
        std::vector<block> blocks;
        std::vector<std::uint32_t> indexes;
        detail::late<double> value;  ///< the estimate, if it was asked for since the last change
        std::uint8_t floor = 0;      ///< no rank is below it, so most adds look at no register
        std::size_t above_floor = 0; ///< so many blocks are known to have greater ranks alone

        /// O(1) amortised, since ranks only grow.
        void note_growth() {
            value = {};
            while (blocks.size() == block_count && blocks[above_floor].is_above(floor)) {
                above_floor = (above_floor + 1) % block_count;
                if (above_floor == 0) ++floor;
            }
        }
    };

    static std::pair<std::size_t, std::uint8_t> register_of(const T& value) {
        const auto hash = detail::hash_of(value);
        const auto zeros =
            std::countl_zero(hash << Precision | std::uint64_t{1} << (Precision - 1));
        return {static_cast<std::size_t>(hash >> (64 - Precision)),
                static_cast<std::uint8_t>(zeros + 1)};
    }
    bool has(std::size_t index, std::uint8_t least) const {
        return (all_ && least <= all_->floor) || rank(index) >= least;
    }

    [[gnu::noinline]] void raise_in_place(std::size_t index, std::uint8_t rank) {
        const std::size_t which = index / block::size;
        const block raised(index % block::size, rank);
        if (find(which) != nullptr) {
            all_->blocks[place(which)].raise(raised);
        } else {
            const auto at = static_cast<std::ptrdiff_t>(all_ ? place(which) : 0);
            put(which, raised);
            const auto move_last = [at](auto& all) {
                const auto last = all.back();
                std::copy_backward(all.begin() + at, all.end() - 1, all.end());
                *(all.begin() + at) = last;
            };
            move_last(all_->blocks);
            move_last(all_->indexes);
        }
        writes_.add_one();
        all_->note_growth();
    }

    [[gnu::noinline]] hyperloglog raise(std::size_t index, std::uint8_t rank) {
        hyperloglog delta;
        delta.put(index / block::size, block(index % block::size, rank));
        delta.writes_.add_one();
        merge(delta);
        return delta;
    }

    static entry_id id_of(entry_id path, std::size_t index) {
        return detail::path_of(path, static_cast<std::uint32_t>(index));
    }
    template <class F>
    void for_each(F f) const {
        if (!all_) return;
        for (std::size_t i = 0; i < all_->blocks.size(); ++i)
            f(std::size_t{all_->indexes[i]}, all_->blocks[i]);
    }
    /// Where the first block is that is not before this one. Precondition: there are some.
    std::size_t place(std::size_t index) const {
        const auto& all = all_->indexes;
        if (all.size() == block_count) return index;
        return static_cast<std::size_t>(std::lower_bound(all.begin(), all.end(), index) -
                                        all.begin());
    }
    const block* find(std::size_t index) const {
        if (!all_) return nullptr;
        if (all_->indexes.size() == block_count) return &all_->blocks[index];
        const auto at = place(index);
        return at != all_->indexes.size() && all_->indexes[at] == index ? &all_->blocks[at]
                                                                        : nullptr;
    }
    /// Puts a block behind all others.
    void put(std::size_t index, const block& b) {
        if (!all_) {
            content first;
            first.blocks.push_back(b);
            first.indexes.push_back(static_cast<std::uint32_t>(index));
            all_ = std::move(first);
            return;
        }
        all_->blocks.push_back(b);
        try {
            all_->indexes.push_back(static_cast<std::uint32_t>(index));
        } catch (...) {
            all_->blocks.pop_back();
            throw;
        }
    }

    /// Puts the blocks of another one that are not here; true if there were any.
    bool add_missing(const content& other) {
        const auto here = [&](std::uint32_t index) { return find(index) != nullptr; };
        if (all_ && std::all_of(other.indexes.begin(), other.indexes.end(), here)) return false;
        content both;
        const content none;
        const content& mine = all_ ? *all_ : none;
        std::set_union(mine.indexes.begin(), mine.indexes.end(), other.indexes.begin(),
                       other.indexes.end(), std::back_inserter(both.indexes));
        both.blocks.resize(both.indexes.size());
        for (std::size_t i = 0, at = 0; i < mine.indexes.size(); ++i, ++at) {
            while (both.indexes[at] != mine.indexes[i]) ++at;
            both.blocks[at] = mine.blocks[i];
        }
        all_ = std::move(both);
        return true;
    }

    /// Reads all blocks at once if each of them has words. If not, the caller must drop the state.
    bool read_dense(wire::reader& r) {
        const auto bytes = block_count * sizeof(block);
        if (r.left() < bytes) return false;
        if (!all_ || all_->blocks.size() != block_count) {
            content all;
            all.blocks.resize(block_count);
            all.indexes.resize(block_count);
            std::iota(all.indexes.begin(), all.indexes.end(), 0U);
            all_ = std::move(all);
        }
        const bool full = block::copy_and_test(r.ahead().first(bytes), all_->blocks.data());
        if (!full && !block::are<max_rank>(r.ahead().first(bytes))) return false;
        r.raw(bytes);
        all_->value = {};
        all_->floor = full ? 1 : 0;
        all_->above_floor = 0;
        return true;
    }

    // counts[k] registers have rank k; those at max_rank may stand for any greater rank.
    static double estimate(const std::array<std::uint64_t, 66>& counts) {
        const auto m = static_cast<double>(registers);
        const auto count = [&](std::size_t k) { return static_cast<double>(counts[k]); };
        if (counts[0] == registers) return 0;
        double z = m * detail::ertl_tau(1 - count(max_rank) / m);
        for (std::size_t k = max_rank - 1U; k >= 1; --k) z = 0.5 * (z + count(k));
        z += m * detail::ertl_sigma(count(0) / m);
        return m * m / (2 * std::log(2.0) * z);
    }

    detail::boxed_optional<content> all_;
    detail::write_count writes_;
};

} // namespace joinery::crdt
