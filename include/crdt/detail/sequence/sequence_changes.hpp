// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_store.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

namespace joinery::crdt::detail {

/// What it will do to a sequence if some of its elements leave, and some of another one arrive. The
/// changes go from the end to the start, so that each offset holds once those before are done.
template <class Items>
class sequence_changes {
    using store = sequence_store<Items>;
    using piece = typename Items::piece;

public:
    struct splice {
        std::size_t offset = 0;
        std::size_t erased = 0;
        piece inserted = {}; ///< in the other sequence
    };

    sequence_changes(const store& live, const dot_blocks& leaving, const store& other,
                     const dot_blocks& arriving) {
        std::vector<splice> erased, inserted;
        live.with_body([&](const auto& body) {
            for (const auto& run : live.runs_of(leaving)) {
                const auto at = body.find(run.first, compare_near);
                erased.push_back({body.in_order().elements_before(at), run.count});
            }
            for (auto run : other.runs_of(arriving))
                while (run.count != 0) {
                    const auto at = body.find(run.first, compare_places);
                    const auto some = body.fitting(run.first, run.count, at, compare_places);
                    inserted.push_back(
                        {body.in_order().elements_before(at), 0, run.part(0, some).items});
                    run = run.behind(some);
                }
        });
        gather(erased, inserted);
    }

    auto begin() { return all_.begin(); }
    auto end() { return all_.end(); }

private:
    /// Both ascend; those of one offset go in the order: erased, then inserted from the last one.
    void gather(std::vector<splice>& erased, std::vector<splice>& inserted) {
        while (!erased.empty() || !inserted.empty()) {
            const std::size_t insertion = inserted.empty() ? 0 : inserted.back().offset;
            const std::size_t end =
                erased.empty() ? 0 : erased.back().offset + erased.back().erased;
            if (end <= insertion) {
                insert(inserted.back());
                inserted.pop_back();
                continue;
            }
            const std::size_t from = (std::max)(erased.back().offset, insertion);
            erase(from, end - from);
            erased.back().erased -= end - from;
            if (erased.back().erased == 0) erased.pop_back();
        }
    }
    /// The last splice, if it has only erased so far and begins at an offset; else null.
    splice* erasure_at(std::size_t offset) {
        const bool is_there =
            !all_.empty() && all_.back().inserted.empty() && all_.back().offset == offset;
        return is_there ? &all_.back() : nullptr;
    }
    void insert(const splice& next) {
        if (splice* const last = erasure_at(next.offset))
            last->inserted = next.inserted;
        else
            all_.push_back(next);
    }
    void erase(std::size_t offset, std::size_t n) {
        if (splice* const last = erasure_at(offset + n))
            *last = {offset, n + last->erased};
        else
            all_.push_back({offset, n});
    }

    std::vector<splice> all_;
};

} // namespace joinery::crdt::detail
