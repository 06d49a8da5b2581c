// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../epoch/own_limits.hpp"
#include "checkpoint_index.hpp"
#include "job_checkpoint.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A request for a track's checkpoints from `base` to `top`, and for the chain that restores
/// `base`.
///
/// Invariant  a response is ordered oldest first and reaches the base, so all of it is usable. It
///            omits what the requester has, and what an image at or before the base replaces.
template <class Index = checkpoint_index>
struct checkpoint_request {
    using bytes = std::vector<std::byte>;

    stream::track track;
    stable_cut top; ///< a zero root matches any checkpoint at that offset
    std::uint64_t base = 0;
    wire::digest newest_known; ///< the requester's newest checkpoint before `top`

    static checkpoint_request of(const Index& index, const stream::track& which,
                                 const stable_cut& top, std::uint64_t base) {
        checkpoint_request made{which, top, base, {}};
        const auto& local = index.of(which);
        if (const auto at = local.lower_bound(top.offset); at != local.begin())
            made.newest_known = std::prev(at)->second.checkpoint.root();
        return made;
    }

    bytes encode() const {
        wire::writer w;
        track.write(w);
        top.write(w);
        w.varint(base);
        newest_known.write(w);
        return w.take();
    }

    /// The response to an encoded request; empty if the index lacks `top`.
    static bytes respond(const Index& index, std::span<const std::byte> encoded) {
        checkpoint_request request;
        wire::reader r(encoded);
        request.track.read(r);
        request.top.read(r);
        request.base = r.varint();
        request.newest_known.read(r);
        if (!r.ok() || r.left() != 0) return {};
        std::vector<const job_checkpoint*> all = request.chain(index);
        std::size_t size = 0;
        const auto end = std::ranges::find_if(all, [&](const job_checkpoint* each) {
            if (size >= response_limit && each->offset() > request.base) return true;
            size += each->all().size() + 10;
            return false;
        });
        all.erase(end, all.end());
        wire::writer w;
        w.reserve(size);
        for (const job_checkpoint* each : all) {
            w.varint(each->all().size());
            w.raw(each->all());
        }
        return w.take();
    }

    /// Empty if the response is malformed or belongs to another track.
    static std::vector<job_checkpoint> decode_response(std::span<const std::byte> response,
                                                       const stream::track& which) {
        std::vector<job_checkpoint> all;
        wire::reader r(response, limits_for(response));
        while (r.left() != 0) {
            const auto part = r.raw(r.length());
            auto next = job_checkpoint::read({part.begin(), part.end()});
            if (!r.ok() || !next || next->head().track != which) return {};
            all.push_back(std::move(*next));
        }
        return all;
    }

private:
    static constexpr std::size_t response_limit = std::size_t{4} << 20U; ///< a soft limit, in bytes

    std::vector<const job_checkpoint*> chain(const Index& index) const {
        const job_checkpoint* next = index.find(track, top.offset);
        if (next != nullptr && top.root != wire::digest{} && top.root != next->root()) return {};
        std::vector<const job_checkpoint*> all;
        for (; next != nullptr && next->root() != newest_known; next = index.before(*next)) {
            all.push_back(next);
            if (next->has_image() && next->offset() <= base) break;
        }
        std::reverse(all.begin(), all.end());
        return all;
    }
};

} // namespace joinery::stream::detail
