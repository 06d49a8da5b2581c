// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_store.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::crdt::detail {

/// What merging a delta will do to a sequence, from its end to its start, so that each offset holds
/// once the changes before are done.
template <class Items>
class sequence_changes {
    using store = sequence_store<Items>;
    using piece = typename Items::piece;

public:
    struct splice {
        std::size_t offset = 0;
        std::size_t erased = 0;
        piece inserted = {}; ///< in the delta
    };

    sequence_changes(const store& live, const causal_context& seen, const store& delta,
                     const causal_context& claimed) {
        std::vector<splice> erased, inserted;
        live.with_body([&](const auto& body) {
            if (claimed.size() != delta.dot_count() || !claimed.intersection(seen).empty())
                live.for_each_in(claimed, [&](const dot& d, const auto& mine) {
                    if (delta.holds(d) && !replaces(*delta.at(d), mine)) return;
                    const auto at = body.find(mine.below.place, compare_places);
                    erased.push_back({body.in_order().elements_before(at), 1});
                });
            const auto fresh = [&](const dot& d) {
                if (!seen.contains(d)) return true;
                const auto mine = live.at(d);
                return mine && replaces(*delta.at(d), *mine);
            };
            delta.for_runs([&](const sequence_place& first, piece all, std::size_t n) {
                find_inserted(body, fresh, first, all, n, inserted);
            });
        });
        std::sort(erased.begin(), erased.end(),
                  [](const splice& a, const splice& b) { return a.offset < b.offset; });
        gather(erased, inserted);
    }

    auto begin() { return all_.begin(); }
    auto end() { return all_.end(); }

private:
    static bool replaces(const typename store::view& theirs, const typename store::view& mine) {
        return compare_views(mine.below, theirs.below) < 0;
    }

    static piece behind(piece all, std::size_t units) {
        return Items::part(all, units, all.size() - units);
    }

    template <class Body, class Fresh>
    static void find_inserted(const Body& body, const Fresh& fresh, const sequence_place& first,
                              piece all, std::size_t n, std::vector<splice>& inserted) {
        const auto place = [&](std::size_t i) {
            return sequence_place{first.in, first.index + static_cast<std::int64_t>(i)};
        };
        const auto is_fresh = [&](std::size_t i) {
            return fresh(dot{first.owner(), place(i).counter()});
        };
        for (std::size_t i = 0; i < n;) {
            std::size_t end = i;
            while (end < n && is_fresh(end)) ++end;
            if (end == i) {
                all = behind(all, Items::units(all, 1));
                ++i;
                continue;
            }
            const auto at = body.find(place(i), compare_places);
            const auto some = body.fitting(place(i), end - i, at, compare_places);
            const auto units = Items::units(all, some);
            inserted.push_back(
                {body.in_order().elements_before(at), 0, Items::part(all, 0, units)});
            all = behind(all, units);
            i += some;
        }
    }

    /// Both ascend; those of one offset go in the order: erased, then inserted from the last one.
    void gather(std::vector<splice>& erased, std::vector<splice>& inserted) {
        while (!erased.empty() || !inserted.empty()) {
            const bool erases = !erased.empty() && (inserted.empty() ||
                                                    erased.back().offset >= inserted.back().offset);
            auto& from = erases ? erased : inserted;
            const splice next = from.back();
            from.pop_back();
            auto* const last = all_.empty() ? nullptr : &all_.back();
            if (last != nullptr && last->inserted.empty() && !erases &&
                last->offset == next.offset) {
                last->inserted = next.inserted;
            } else if (last != nullptr && last->inserted.empty() && erases &&
                       next.offset + next.erased == last->offset) {
                last->offset = next.offset;
                last->erased += next.erased;
            } else {
                all_.push_back(next);
            }
        }
    }

    std::vector<splice> all_;
};

} // namespace joinery::crdt::detail
