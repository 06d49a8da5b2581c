// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// Appends one ordered_chunks to another without touching the entries.
template <class Map>
class chunk_splice {
public:
    /// Takes the chunks of `tail`, whose keys are behind all others, and calls added(value) for
    /// each entry. False unless both are trees. If memory runs out, it has taken the first chunks.
    /// The tail can then only be destroyed.
    template <class Added>
    static bool take(Map& into, Map& tail, Added& added) {
        if (!into.tree_ || !tail.tree_) return false;
        for (twig& from : tail.tree_->twigs)
            for (chunk& each : from.chunks)
                for (const auto& slot : append(*into.tree_, each)) added((*slot).second);
        return true;
    }

private:
    using tree = typename Map::tree;
    using twig = typename Map::twig;
    using chunk = typename Map::chunk;
    using head = typename Map::head;

    /// If memory runs out, nothing has changed.
    static const chunk& append(tree& to, chunk& taken) {
        head first((*taken.front()).first);
        if (to.twigs.back().chunks.size() == Map::twig_room) begin_twig(to, first);
        twig& last = to.twigs.back();
        Map::make_room(last.firsts, Map::twig_room);
        Map::make_room(last.chunks, Map::twig_room);
        to.size += taken.size();
        last.firsts.insert_reserved(last.firsts.size(), std::move(first));
        last.chunks.insert_reserved(last.chunks.size(), std::move(taken));
        return last.chunks.back();
    }
    /// It has room for all its chunks, so nothing can fail while it is empty.
    static void begin_twig(tree& in, head first) {
        twig next;
        next.firsts.reserve(Map::twig_room);
        next.chunks.reserve(Map::twig_room);
        Map::make_room(in.firsts, SIZE_MAX);
        Map::make_room(in.twigs, SIZE_MAX);
        in.firsts.insert_reserved(in.firsts.size(), std::move(first));
        in.twigs.insert_reserved(in.twigs.size(), std::move(next));
    }
};

} // namespace joinery::crdt::detail
