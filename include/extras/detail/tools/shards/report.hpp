// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the tool prints about a cluster.

#include "../../../../containers/function_ref.hpp"
#include "../../../../gossip/peer.hpp"
#include "../../../../shards/census.hpp"
#include "../../../../shards/status.hpp"
#include "../../system/text.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail::shards_tool {

using table = std::vector<std::vector<std::string>>;

inline std::string joined(const std::vector<std::string>& words) {
    std::string all;
    for (const std::string& each : words) all += (all.empty() ? "" : ", ") + printable(each);
    return all;
}

inline std::string count_of(std::uint64_t count, const std::string& noun) {
    return std::to_string(count) + ' ' + noun + (count == 1 ? "" : "s");
}

/// Precondition: the rows have the same length.
inline void print_table(const table& rows, std::ostream& out) {
    std::vector<std::size_t> widths(rows.front().size());
    for (const auto& row : rows)
        for (std::size_t i = 0; i < row.size(); ++i)
            widths[i] = (std::max)(widths[i], row[i].size());
    for (const auto& row : rows) {
        for (std::size_t i = 0; i + 1 < row.size(); ++i)
            out << printable(row[i].empty() ? "-" : row[i])
                << std::string(widths[i] + 2 - (std::max<std::size_t>)(row[i].size(), 1), ' ');
        out << printable(row.back()) << '\n';
    }
}

/// The latest process of that name; a dead one if none is known.
inline gossip::peer process_of(const std::string& name, const std::vector<gossip::peer>& all) {
    gossip::peer best;
    best.status = gossip::member_status::dead;
    for (const gossip::peer& each : all)
        if (each.name == name &&
            std::pair(each.live(), each.incarnation) > std::pair(best.live(), best.incarnation))
            best = each;
    return best;
}

inline void print_members(const shards::status& now, const std::vector<gossip::peer>& processes,
                          const std::map<std::string, std::vector<std::string>>& strangers,
                          std::ostream& out) {
    table rows{{"NAME", "ADDRESS", "ZONE", "WEIGHT", "SHARDS", "STATE"}};
    for (const shards::member_status& each : now.members) {
        const gossip::peer its = process_of(each.name, processes);
        const std::string health = each.reachable ? "up" : its.live() ? "suspect" : "down";
        rows.push_back({each.name, its.address, each.zone, std::to_string(each.weight),
                        std::to_string(each.shards), health + (each.draining ? ", draining" : "")});
    }
    for (const auto& [name, layout] : strangers) {
        const gossip::peer its = process_of(name, processes);
        rows.push_back({name, its.address, its.zone, "", "0", "ignored: " + joined(layout)});
    }
    for (const gossip::peer& each : processes) {
        const auto is_it = [&](const auto& row) { return row[0] == each.name; };
        if (each.live() && std::ranges::none_of(rows, is_it))
            rows.push_back({each.name, each.address, each.zone, "0", "0", "unlisted"});
    }
    print_table(rows, out);
    if (now.zones_unequal) out << "the zones differ in size\n";
    if (!now.unavailable.empty())
        out << "no live owner for " << count_of(now.unavailable.size(), "shard") << '\n';
}

inline void print_shards(const shards::status& now,
                         const shards::scatter_result<shards::census::answer>& found, bool all,
                         containers::function_ref<std::string(std::uint32_t)> owners_of,
                         std::ostream& out) {
    std::vector<std::string> states(now.shards, "current");
    for (const std::uint32_t shard : found.missing) states[shard] = "missing";
    for (const std::uint32_t shard : found.partial) states[shard] = "partial";
    for (const std::uint32_t shard : found.stale) states[shard] = "stale";
    table rows{{"SHARD", "STATE", "OWNERS"}};
    for (std::uint32_t shard = 0; shard < states.size(); ++shard)
        if (all || states[shard] != "current")
            rows.push_back({std::to_string(shard), states[shard], owners_of(shard)});
    if (rows.size() > 1) print_table(rows, out);
    shards::census::answer sum;
    for (const auto& each : found.answers) sum = {sum.spaces + each.spaces, sum.bytes + each.bytes};
    out << found.missing.size() + found.partial.size() << " of " << count_of(now.shards, "shard")
        << " without a complete copy, " << found.stale.size() << " stale; "
        << count_of(now.replicas, "replica") << "; " << count_of(sum.spaces, "space") << ", "
        << count_of(sum.bytes, "byte") << '\n';
}

inline void print_accepted(const std::vector<std::uint32_t>& lost, std::ostream& out) {
    if (lost.empty()) {
        out << "no shard is lost\n";
        return;
    }
    out << "accepted the loss of " << count_of(lost.size(), "shard") << ':';
    for (const std::uint32_t shard : lost) out << ' ' << shard;
    out << "\nThey are in service again, without the writes that only lost members had. If such a "
           "member\nor its backup joins later, those writes are merged back in.\n";
}

} // namespace joinery::extras::detail::shards_tool
