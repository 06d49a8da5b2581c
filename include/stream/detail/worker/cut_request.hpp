// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../epoch/own_limits.hpp"
#include "cut.hpp"
#include "cut_shelf.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Asks for the cuts of a track from `base` to `top`, and for those that restore the first.
///
/// Invariant  an answer has the oldest cuts first and reaches the base, so each one is of use. It
///            has nothing that the asker has, or that an image up to the base replaces.
template <class Shelf = cut_shelf>
struct cut_request {
    using bytes = std::vector<std::byte>;

    stream::track track;
    stable_cut top; ///< without a root: whichever is at that offset
    std::uint64_t base = 0;
    wire::digest has; ///< the asker's newest cut before `top`

    static cut_request of(const Shelf& shelf, const stream::track& which, const stable_cut& top,
                          std::uint64_t base) {
        cut_request made{which, top, base, {}};
        if (const auto row = shelf.rows().find(which); row != shelf.rows().end())
            if (const auto at = row->second.lower_bound(top.offset); at != row->second.begin())
                made.has = std::prev(at)->second.cut.root();
        return made;
    }

    bytes question() const {
        wire::writer w;
        track.write(w);
        top.write(w);
        w.varint(base);
        has.write(w);
        return w.take();
    }

    /// Empty if the shelf lacks `top`.
    static bytes answer(const Shelf& shelf, std::span<const std::byte> question) {
        cut_request asked;
        wire::reader r(question);
        asked.track.read(r);
        asked.top.read(r);
        asked.base = r.varint();
        asked.has.read(r);
        if (!r.ok() || r.left() != 0) return {};
        std::vector<const cut*> all = asked.chain(shelf);
        std::size_t size = 0;
        const auto end = std::ranges::find_if(all, [&](const cut* each) {
            if (size >= enough && each->offset() > asked.base) return true;
            size += each->all().size() + 10;
            return false;
        });
        all.erase(end, all.end());
        wire::writer w;
        w.reserve(size);
        for (const cut* each : all) {
            w.varint(each->all().size());
            w.raw(each->all());
        }
        return w.take();
    }

    /// The cuts of an answer; none if it is not one for this track.
    static std::vector<cut> cuts_in(std::span<const std::byte> answer, const stream::track& which) {
        std::vector<cut> all;
        wire::reader r(answer, limits_for(answer));
        while (r.left() != 0) {
            const auto part = r.raw(r.length());
            auto next = cut::read({part.begin(), part.end()});
            if (!r.ok() || !next || next->head().track != which) return {};
            all.push_back(std::move(*next));
        }
        return all;
    }

private:
    static constexpr std::size_t enough = std::size_t{4} << 20U; ///< for one answer

    std::vector<const cut*> chain(const Shelf& shelf) const {
        const cut* next = shelf.find(track, top.offset);
        if (next != nullptr && top.root != wire::digest{} && top.root != next->root()) return {};
        std::vector<const cut*> all;
        for (; next != nullptr && next->root() != has; next = shelf.before(*next)) {
            all.push_back(next);
            if (next->has_image() && next->offset() <= base) break;
        }
        std::reverse(all.begin(), all.end());
        return all;
    }
};

} // namespace joinery::stream::detail
