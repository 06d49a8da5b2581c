// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../epoch/own_limits.hpp"
#include "sealed_pane.hpp"
#include "value_codec.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A request for one shard of a partition's first sealed pane that ends after a time. Every owner
/// of the partition gives the same response, or none.
struct pane_request {
    using bytes = std::vector<std::byte>;
    using pane = std::pair<timestamp, sealed_pane>; ///< its end and its rows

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

    static bytes encode_response(const pane& found) {
        wire::writer w;
        put_time(w, found.first);
        w.raw(found.second.bytes);
        return w.take();
    }
    static std::optional<pane> decode_response(bytes response) {
        wire::reader r(response, limits_for(response));
        const timestamp end = get_time(r);
        if (!r.ok()) return std::nullopt;
        response.erase(response.begin(),
                       response.begin() + static_cast<std::ptrdiff_t>(r.offset()));
        return pane{end, sealed_pane{std::move(response)}};
    }
};

} // namespace joinery::stream::detail
