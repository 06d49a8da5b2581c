// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "event_runs.hpp"

#include <algorithm>
#include <cstddef>
#include <tuple>
#include <vector>

namespace joinery::crdt::detail {

/// The events of all runs by (stamp, origin, sequence): a k-way merge of pieces in which stamps do
/// not fall. A run whose stamps come from one clock is one piece.
template <class T>
class event_order {
public:
    event_order() = default;
    explicit event_order(const event_runs<T>& runs) {
        for (const auto& run : runs.all()) {
            std::size_t begin = pieces_.size();
            stamp_t previous = 0;
            for (const auto& b : run.blocks) {
                const auto* record = b.records.data();
                for_bits(b.alive, [&](unsigned bit) {
                    if (pieces_.size() == begin || record->stamp < previous)
                        pieces_.push_back({run.origin, &b, record, bit, 0});
                    ++pieces_.back().left;
                    previous = record++->stamp;
                });
            }
        }
        std::make_heap(pieces_.begin(), pieces_.end(), later);
    }

    bool empty() const { return pieces_.empty(); }
    /// f(origin, sequence, removal, record) of the next event. Precondition: there is one.
    template <class F>
    decltype(auto) next(F f) const {
        const auto& first = pieces_.front();
        return f(first.origin, first.sequence(), first.block->removal(first.bit), *first.record);
    }
    /// Goes past it.
    void pass() {
        std::pop_heap(pieces_.begin(), pieces_.end(), later);
        if (pieces_.back().advance())
            std::push_heap(pieces_.begin(), pieces_.end(), later);
        else
            pieces_.pop_back();
    }

    /// Calls f(origin, sequence, removal, record) in order.
    template <class F>
    void for_each(F f) {
        for (; !empty(); pass()) next(f);
    }

private:
    struct piece {
        replica_id origin;
        const event_block<T>* block;
        const event_block<T>::record* record;
        unsigned bit;
        std::size_t left;

        std::uint64_t sequence() const { return sequence_of(block->index, bit); }
        bool advance() {
            if (--left == 0) return false;
            const auto rest = bit == 63 ? 0 : block->alive & mask_between(bit + 1, 63);
            record = rest != 0 ? record + 1 : (++block)->records.data();
            bit = static_cast<unsigned>(std::countr_zero(rest != 0 ? rest : block->alive));
            return true;
        }
    };

    static constexpr auto later = [](const piece& a, const piece& b) {
        if (a.record->stamp != b.record->stamp) return b.record->stamp < a.record->stamp;
        return std::tuple(b.origin, b.sequence()) < std::tuple(a.origin, a.sequence());
    };

    std::vector<piece> pieces_;
};

} // namespace joinery::crdt::detail
