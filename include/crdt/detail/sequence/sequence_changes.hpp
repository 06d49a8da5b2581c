// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_store.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

namespace joinery::crdt::detail {

/// What it will do to a sequence if some of its elements leave, and some of another one arrive. The
/// changes go from the end to the start, so that each offset holds once those before are done. At
/// least one element stays between two of them.
template <class Items>
class sequence_changes {
    using store = sequence_store<Items>;

public:
    struct splice {
        std::size_t offset = 0;
        std::size_t erased = 0;
        typename Items::column inserted = {};
    };

    sequence_changes(const store& live, const dot_blocks& leaving, const store& other,
                     const dot_blocks& arriving) {
        live.with_body([&](const auto& body) {
            const auto offset_of = [&](const auto& gap) {
                return body.in_order().elements_before(gap);
            };
            small_column<erasure, 2> erased;
            for (const auto& run : live.runs_of(leaving))
                erased.push_back({offset_of(body.find(run.first, compare_near)), run.count});

            const erasure* next = erased.begin();
            const auto erase_up_to = [&](std::size_t offset) {
                for (; next != erased.end() && next->offset <= offset; ++next)
                    splice_at(next->offset).erased += next->count;
            };
            for (auto run : other.runs_of(arriving))
                while (run.count != 0) {
                    const auto gap = body.find(run.first, compare_places);
                    const std::size_t offset = offset_of(gap);
                    const auto some = body.fitting(run.first, run.count, gap, compare_places);
                    erase_up_to(offset);
                    auto& inserted = splice_at(offset).inserted;
                    Items::insert(inserted, inserted.size(), run.part(0, some).items);
                    run = run.behind(some);
                }
            erase_up_to(live.dot_count());
        });
        std::reverse(all_.begin(), all_.end());
    }

    auto begin() { return all_.begin(); }
    auto end() { return all_.end(); }

private:
    struct erasure {
        std::size_t offset = 0;
        std::size_t count = 0;
    };

    /// The last splice if it reaches an offset, or else a new one there.
    splice& splice_at(std::size_t offset) {
        if (all_.empty() || all_.back().offset + all_.back().erased < offset)
            all_.push_back({offset});
        return all_.back();
    }

    std::vector<splice> all_;
};

} // namespace joinery::crdt::detail
