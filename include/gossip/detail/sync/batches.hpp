// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

// Cuts entries and dots into batches that fit into a message.
namespace joinery::gossip::detail {

/// The ids of a delta's entries. The index keeps a key once for each entry below it, and pages of
/// the context repeat it, so this refuses keys that would take far more room than they came in.
inline std::vector<crdt::entry_id> checked_ids(const sync_part& delta, const sync_sizes& sizes) {
    std::vector<crdt::entry_id> ids;
    std::uint64_t room = sizes.longest_message() + sizes.max_ids() * sync_sizes::max_piece;
    delta.for_each_entry([&](crdt::entry_id id, std::size_t key_bytes) {
        if (key_bytes > room) throw sync_refusal{sync_outcome::key_too_long};
        room -= key_bytes;
        ids.push_back(id);
    });
    delta.dots()->split(sync_sizes::max_piece, [](sync_part::pointer piece) {
        if (piece->bytes() > sync_sizes::max_piece) throw sync_refusal{sync_outcome::key_too_long};
    });
    return ids;
}

/// Cuts whole entries out of a document, under one budget of work.
class entry_cutter {
public:
    struct batch {
        std::size_t count = 0; ///< of the ids, from the first
        sync_blob entries;
        sync_outcome outcome = sync_outcome::ok; ///< else why the first entry cannot be sent
    };
    /// Turns the entries under some ids into what is to be sent.
    using finisher = containers::function_ref<sync_part::pointer(sync_part::pointer, id_span)>;

    entry_cutter(const sync_port& port, const sync_sizes& sizes) : port_(port), sizes_(sizes) {}

    bool has_budget() const { return steps_ < max_steps; }

    /// As many entries as fit into their share of a message, or a single larger one.
    /// Precondition: there is an id.
    batch cut(id_span ids, finisher finish) {
        for (std::size_t count = estimate(ids); count > 0; count /= 2) {
            const id_span chosen = ids.first(count);
            const sync_part::pointer part = finish(port_.entries(chosen, steps_), chosen);
            const sync_outcome keys = sync_guarded([&] { checked_ids(*part, sizes_); });
            if (keys != sync_outcome::ok && count == 1) return {0, {}, keys};
            sync_blob entries = part->encode();
            const std::uint64_t room =
                count == 1 ? sizes_.lone_entry_bytes() : sizes_.entry_bytes();
            if (keys == sync_outcome::ok && entries.size() <= room)
                return {count, std::move(entries)};
        }
        return {0, {}, sync_outcome::entry_too_large};
    }

private:
    static constexpr std::size_t max_steps = std::size_t{1} << 20U;
    static constexpr std::size_t max_probe = 32;

    // Only a copy tells the size of an entry, so they are probed a few at a time.
    std::size_t estimate(id_span ids) {
        std::size_t count = 0;
        std::size_t total = 0;
        for (std::size_t probe = 1; count < ids.size() && (count == 0 || has_budget());) {
            probe = (std::min)(probe, ids.size() - count);
            const std::size_t bytes = port_.entries(ids.subspan(count, probe), steps_)->bytes();
            const bool has_room = count == 0 || total + bytes <= sizes_.entry_bytes();
            if (has_room && bytes <= sizes_.max_entry) {
                count += probe;
                total += bytes;
                probe = (std::min)(2 * probe, max_probe);
            } else if (probe > 1) {
                probe = 1;
            } else {
                break;
            }
        }
        return count;
    }

    const sync_port& port_;
    sync_sizes sizes_;
    std::size_t steps_ = 0;
};

/// Dots in their canonical order, divided into pages.
///
/// A page's cursor is its last range of dots. A context only grows, so any later one has a piece
/// that covers the cursor, and paging can go on from there while others write.
struct dot_pages {
    struct page {
        sync_blob dots;
        sync_blob cursor; ///< empty on the last page
    };
    containers::column<page> pages;
    sync_outcome outcome = sync_outcome::ok; ///< else some dots were left out

    /// Begins with the piece that covers `cursor`. There is no page if none does.
    static dot_pages of(const sync_part& dots, const sync_part& cursor, std::size_t room) {
        dot_pages result;
        sync_part::pointer joined;
        sync_part::pointer last;
        std::size_t used = 0;
        dots.split(sync_sizes::max_piece, [&](sync_part::pointer piece) {
            if (!joined && !cursor.without(*piece)->is_bottom()) return;
            const std::size_t bytes = piece->bytes();
            if (bytes > sync_sizes::max_piece) {
                result.outcome = sync_outcome::key_too_long;
                return;
            }
            if (joined && used + bytes <= room) {
                joined->merge(*piece);
                used += bytes;
            } else {
                if (joined) result.pages.push_back({joined->encode(), last_range(*last)});
                joined = piece->dots();
                used = bytes;
            }
            last = std::move(piece);
        });
        if (joined) result.pages.push_back({joined->encode(), {}});
        return result;
    }

private:
    static sync_blob last_range(const sync_part& piece) {
        sync_blob last;
        piece.split(0, [&](sync_part::pointer range) { last = range->encode(); });
        return last;
    }
};

} // namespace joinery::gossip::detail
