// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../error.hpp"
#include "batches.hpp"
#include "port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace joinery::gossip::detail {

/// Refuses writes after which other clients could not sync the document.
///
/// State      the bytes of the context when it was last measured, plus what peers have sent since.
/// Cost       it copies, encodes and decodes the entries that a write changes, unless they are new
///            or a short delta replaces them whole or types into them. The context is measured only
///            for the first write, and when it may have reached its limit.
class sync_admission {
public:
    /// Throws sync_refusal unless a delta that came in so many bytes may be merged. It may leave a
    /// forecast of that merge in the delta.
    void check(const sync_port& port, sync_part& delta, std::size_t bytes) {
        if (!is_far_below_limits(port.options(), bytes) ||
            !port.keeps_entries_small(delta, small_entry(port.options()) - bytes))
            check_merged_entries(port, delta, bytes);
        if (delta.may_have_dots()) check_context(port, delta, bytes);
    }

    /// Whether a delta of so many bytes needs check_alone(). Each level of nesting takes a byte.
    static bool may_exceed_limits(const sync_options& options, std::size_t bytes) {
        return bytes > options.max_nesting || !is_far_below_limits(options, bytes);
    }
    /// Why a server with these limits refuses an entry of the delta, whatever it holds; else ok.
    static sync_outcome check_alone(const sync_port& port, const sync_part& delta,
                                    std::size_t bytes) {
        const sync_options& options = port.options();
        if (delta.nesting() > options.max_nesting) return sync_outcome::key_too_long;
        try {
            check_dots(delta, sync_direction::upload);
            if (bytes > small_entry(options)) check_entries(port, delta, delta.ids());
            return sync_outcome::ok;
        } catch (const sync_refusal& refusal) {
            return refusal.outcome;
        }
    }

    /// Throws value_too_large, which names the limit, unless check_alone() passes.
    static void require_syncable(const sync_port& port, const sync_part& delta, std::size_t bytes) {
        const sync_options& options = port.options();
        const sync_outcome why = check_alone(port, delta, bytes);
        if (why == sync_outcome::entry_too_large)
            throw value_too_large(
                "of its " + std::to_string(bytes) + " bytes, one entry exceeds max_entry (" +
                std::to_string(options.max_entry) + " bytes) or sync_options::limits");
        if (why != sync_outcome::ok && delta.nesting() > options.max_nesting)
            throw value_too_large("a text or list is nested deeper than max_nesting (" +
                                  std::to_string(options.max_nesting) + ")");
        if (why != sync_outcome::ok) throw value_too_large("a key of a g_map exceeds 900 bytes");
    }

private:
    /// Whether no key, range of dots or entry of a delta of so many bytes can be too large.
    static bool is_far_below_limits(const sync_options& options, std::size_t bytes) {
        // Cut out on its own, an entry can take more than it did in the delta.
        return bytes <= sync_sizes::max_piece / 2 && 64 * bytes <= small_entry(options);
    }
    /// An entry of so many bytes is sure to decode within the limits.
    static std::size_t small_entry(const sync_options& options) {
        const wire::limits& limits = options.limits;
        return (std::min)({options.max_entry, limits.max_bytes, limits.max_items,
                           limits.max_memory / 1024});
    }

    static void check_merged_entries(const sync_port& port, const sync_part& delta,
                                     std::size_t bytes) {
        // A new entry is what the delta has of it, and that has been decoded within the limits.
        const bool do_new_ones_fit = bytes <= port.sizes().max_entry / 2;
        std::vector<crdt::entry_id> ids;
        std::size_t count = 0;
        const auto note = [&](const sync_part::entry& each) {
            ++count;
            if (!do_new_ones_fit || port.holds(each)) ids.push_back(each.id);
        };
        check_keys(port, delta, port.sizes(), sync_direction::upload, note);
        if (ids.empty()) return;
        const bool is_mostly_new = ids.size() < count / 2 && !delta.removes();
        const sync_part::pointer news = port.news_in(is_mostly_new ? *delta.entries(ids) : delta);
        if (news->is_bottom()) return;
        const sync_part::pointer merged = port.fragment(ids);
        merged->merge(*news);
        check_entries(port, *merged, ids);
    }

    // Concurrent values add up, so it is the merged entry that counts.
    static void check_entries(const sync_port& port, const sync_part& from, id_span ids) {
        if (ids.empty() || fits_as_one_entry(port, from)) return;
        const sync_part::pointer entries = from.entries(ids);
        if (ids.size() > 1) {
            check_entries(port, *entries, ids.first(ids.size() / 2));
            check_entries(port, *entries, ids.subspan(ids.size() / 2));
        } else if (!fits_as_one_entry(port, *entries)) {
            throw sync_refusal{sync_outcome::entry_too_large};
        }
    }
    static bool fits_as_one_entry(const sync_port& port, const sync_part& part) {
        const sync_blob blob = part.encode();
        return blob.size() <= port.sizes().max_entry && port.fits_in_memory(blob);
    }

    void check_context(const sync_port& port, const sync_part& delta, std::size_t bytes) {
        const std::size_t limit = port.options().max_context;
        if (context_bytes_) {
            *context_bytes_ += delta.may_have_keyed_dots() ? paged_bytes(*delta.dots()) : bytes;
            if (*context_bytes_ <= limit) return;
        }
        const sync_part::pointer context = port.context();
        const std::uint64_t before = paged_bytes(*context);
        context->merge(*delta.dots());
        const std::uint64_t after = paged_bytes(*context);
        context_bytes_ = (std::max)(before, after);
        if (after > limit && after > before) throw sync_refusal{sync_outcome::context_too_large};
    }

    static std::uint64_t paged_bytes(const sync_part& dots) {
        if (!dots.may_have_keyed_dots()) return dots.bytes();
        std::uint64_t bytes = 0;
        dots.split(sync_sizes::max_piece,
                   [&](sync_part::pointer piece) { bytes += piece->bytes(); });
        return bytes;
    }

    std::optional<std::uint64_t> context_bytes_;
};

} // namespace joinery::gossip::detail
