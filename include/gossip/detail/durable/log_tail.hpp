// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../../wire/reader.hpp"
#include "../own_bytes.hpp"

#include <cstddef>
#include <cstdint>
#include <span>

namespace joinery::gossip::detail {

/// A log from its first bad entry on. A crash leaves a last write that is cut short, or has zeros
/// for what did not reach the disk. Anything else is damage, and may hide acknowledged entries.
///
/// Cost  O(bytes).
struct log_tail {
    std::span<const std::byte> bytes;
    std::uint64_t chain = 0; ///< the link of the last good entry

    bool is_damaged() const { return has_changed_entry() || has_changed_length() || has_entry(); }

private:
    static constexpr std::size_t link_bytes = 8, max_length_bytes = 5, sector = 512;

    static std::uint64_t link_of(std::uint64_t previous, std::span<const std::byte> entry) {
        return wire::mix(previous, wire::content_hash64(entry));
    }

    /// Whether the bad entry has all its bytes, and zeros do not explain its wrong link.
    bool has_changed_entry() const {
        wire::reader r(bytes, limits_of_own_bytes({}));
        const auto entry = r.raw(r.length());
        std::uint64_t link = r.fixed64();
        if (!r.ok() || entry.empty()) return false;
        const auto all = bytes.first(r.offset());
        if (std::search_n(all.begin(), all.end(), sector, std::byte{0}) != all.end()) return false;
        for (auto right = link_of(chain, entry); link != 0; link >>= 8U, right >>= 8U)
            if ((link & 0xffU) != (right & 0xffU)) return true;
        return false;
    }

    /// Whether it is one good entry but for its length.
    bool has_changed_length() const {
        for (std::size_t at = 1; at <= max_length_bytes && at + link_bytes < bytes.size(); ++at) {
            const auto entry = bytes.subspan(at, bytes.size() - at - link_bytes);
            wire::reader r(bytes.last(link_bytes));
            if (r.fixed64() == link_of(chain, entry)) return true;
        }
        return false;
    }

    /// Whether an entry at any offset is chained to the 8 bytes before it. If too many bytes look
    /// like lengths to try them all, the answer is the safe one.
    bool has_entry() const {
        const wire::limits allowed = limits_of_own_bytes({});
        std::uint64_t budget = (std::uint64_t{256} << 20U) + std::uint64_t{256} * bytes.size();
        for (std::size_t at = 0; at + 2 * link_bytes < bytes.size(); ++at) {
            wire::reader r(bytes.subspan(at), allowed);
            const std::uint64_t previous = r.fixed64();
            const auto entry = r.raw(r.length());
            const std::uint64_t link = r.fixed64();
            if (!r.ok() || entry.empty()) continue;
            if (entry[0] != std::byte{1} && entry[0] != std::byte{2}) continue; // see log_entry
            if (entry.size() > budget || link == link_of(previous, entry)) return true;
            budget -= entry.size();
        }
        return false;
    }
};

} // namespace joinery::gossip::detail
