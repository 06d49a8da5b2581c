// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/column.hpp"
#include "../../containers/search_tree.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace joinery::merkle::detail {

/// The positions that a session has reported, in sorted blocks. With a tree node for each, freeing
/// them at the end of a large session would stall the caller's loop.
class position_set {
public:
    /// False if it was present.
    bool insert(std::uint64_t position) {
        if (blocks_.empty()) blocks_.insert(~std::uint64_t{0});
        block& in = blocks_.lower_bound(position)->second;
        const std::uint64_t* at = std::lower_bound(in.begin(), in.end(), position);
        if (at != in.end() && *at == position) return false;
        in.insert(at, position);
        if (in.size() >= max_block) split(in);
        return true;
    }
    void clear() { blocks_.clear(); }
    std::size_t block_count() const { return blocks_.size(); }

private:
    using block = containers::column<std::uint64_t>;
    static constexpr std::size_t max_block = 256;

    void split(block& full) {
        const std::uint64_t* middle = full.begin() + max_block / 2;
        blocks_.try_emplace(middle[-1], block(full.begin(), middle));
        full.erase(full.begin(), middle);
    }

    containers::tree_map<std::uint64_t, block> blocks_; ///< by the greatest position they may hold
};

} // namespace joinery::merkle::detail
