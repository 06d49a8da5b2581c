// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../epoch/own_limits.hpp"
#include "codes.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A shard's part of the first sealed pane of a partition that ends after a time. Every owner of
/// the partition gives the same answer, or none.
struct pane_request {
    using bytes = std::vector<std::byte>;
    using pane = std::pair<timestamp, bytes>; ///< its end and its rows

    std::uint32_t partition = 0;
    std::uint32_t shard = 0;
    timestamp after;

    wire::digest name() const {
        return {std::uint64_t{partition} << 32U | shard,
                static_cast<std::uint64_t>(after.time_since_epoch().count())};
    }
    static pane_request named(const wire::digest& name) {
        return {static_cast<std::uint32_t>(name.hi >> 32U), static_cast<std::uint32_t>(name.hi),
                timestamp(std::chrono::milliseconds(static_cast<std::int64_t>(name.lo)))};
    }

    static bytes answer(const pane& found) {
        wire::writer w;
        put_time(w, found.first);
        w.raw(found.second);
        return w.take();
    }
    static std::optional<pane> pane_in(bytes answer) {
        wire::reader r(answer, limits_for(answer));
        const timestamp end = get_time(r);
        if (!r.ok()) return std::nullopt;
        answer.erase(answer.begin(), answer.begin() + static_cast<std::ptrdiff_t>(r.offset()));
        return pane{end, std::move(answer)};
    }
};

} // namespace joinery::stream::detail
