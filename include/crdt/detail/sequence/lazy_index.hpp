// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_element.hpp"

#include <atomic>
#include <cstddef>
#include <new>

namespace joinery::crdt::detail {

/// Items whose sequences keep an index, with add(element_run) and remove(element_run). Elements of
/// one unit must not matter to it.
template <class Items>
concept has_index = requires { typename Items::index; };

template <class Items>
class lazy_index {};

/// The index of a sequence, from the first time that it is read. Deltas, and states that are only
/// stored and passed on, never have one.
///
/// Invariant  several threads may call get() at once. A copy has no index yet. One that runs out of
///            memory during a change is dropped, so changes need no room for it.
template <has_index Items>
class lazy_index<Items> {
    using index = typename Items::index;
    using run = element_run<Items>;

public:
    lazy_index() = default;
    lazy_index(const lazy_index&) {}
    lazy_index& operator=(const lazy_index&) = delete;
    ~lazy_index() { delete held_.load(std::memory_order_relaxed); }

    /// for_runs(f) calls f(place of the first, elements, number) for all runs of the sequence.
    template <class ForRuns>
    const index& get(ForRuns for_runs) const {
        index* known = held_.load(std::memory_order_acquire);
        if (known != nullptr) return *known;
        lazy_index built;
        index* const fresh = built.held_ = new index;
        for_runs([&](const sequence_place& first, const auto& elements, std::size_t n) {
            fresh->add({first, elements, n});
        });
        if (!held_.compare_exchange_strong(known, fresh, std::memory_order_acq_rel)) return *known;
        return *built.held_.exchange(nullptr);
    }

    /// For a run that has come.
    void add(const run& added) noexcept {
        update([&](index& held) { held.add(added); });
    }
    /// For runs that are about to go.
    template <class ForRuns>
    void remove(ForRuns for_runs) noexcept {
        update([&](index& held) {
            for_runs([&](const sequence_place& first, const auto& elements, std::size_t n) {
                held.remove({first, elements, n});
            });
        });
    }

private:
    template <class F>
    void update(F f) noexcept {
        try {
            if (index* const held = held_.load(std::memory_order_relaxed)) f(*held);
        } catch (const std::bad_alloc&) {
            delete held_.exchange(nullptr);
        }
    }

    mutable std::atomic<index*> held_ = nullptr;
};

} // namespace joinery::crdt::detail
