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

enum class sync_direction : std::uint8_t { upload, download };

/// Refuses dots whose keys are so long that no page of a context has room for them.
inline void check_dots(const sync_part& delta, sync_direction direction) {
    // The numbers of a piece can still grow on the server, and it must be able to pass that on.
    const std::size_t margin = direction == sync_direction::upload ? 64 : 0;
    const std::size_t max_piece = sync_sizes::max_piece - margin;
    const sync_part::pointer dots = delta.dots();
    if (dots->bytes() <= max_piece) return;
    dots->split(max_piece, [&](sync_part::pointer piece) {
        if (piece->bytes() > max_piece) throw sync_refusal{sync_outcome::key_too_long};
    });
}

/// The ids of a delta's entries. Refuses what would cost far more than the bytes that it came in:
/// the index keeps a key once for each entry below it, the pieces of a context repeat their keys,
/// and each element of a sequence is compared along its whole path.
inline std::vector<crdt::entry_id> checked_ids(const sync_port& port, const sync_part& delta,
                                               const sync_sizes& sizes, sync_direction direction) {
    std::vector<crdt::entry_id> ids;
    std::uint64_t room = sizes.longest_message() + sizes.max_ids() * sync_sizes::max_piece;
    delta.for_each_entry([&](const sync_part::entry& each) {
        if (each.key_bytes > room || each.nesting > port.options().max_nesting)
            throw sync_refusal{sync_outcome::key_too_long};
        room -= each.key_bytes;
        ids.push_back(each.id);
    });
    check_dots(delta, direction);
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

    entry_cutter(const sync_port& port, const sync_sizes& sizes, sync_direction direction)
        : port_(port), sizes_(sizes), direction_(direction) {}

    bool has_budget() const { return steps_ < max_steps; }

    /// As many entries as fit into their share of a message, or a single larger one.
    /// Precondition: there is an id.
    batch cut(id_span ids, finisher finish) {
        for (std::size_t count = estimate(ids); count > 0; count /= 2) {
            const id_span chosen = ids.first(count);
            const sync_part::pointer part = finish(port_.entries(chosen, steps_), chosen);
            const sync_outcome keys = check(*part);
            if (keys != sync_outcome::ok && count == 1) return {0, {}, keys};
            sync_blob entries = part->encode();
            const std::uint64_t room =
                count == 1 ? sizes_.lone_entry_bytes() : sizes_.entry_bytes();
            if (keys == sync_outcome::ok && entries.size() <= room && port_.fits_in_memory(entries))
                return {count, std::move(entries)};
        }
        return {0, {}, sync_outcome::entry_too_large};
    }

private:
    static constexpr std::size_t max_steps = std::size_t{1} << 20U;
    static constexpr std::size_t usual_probe = 32;
    static constexpr std::size_t max_probe = 1024;

    sync_outcome check(const sync_part& entries) const {
        return sync_guarded([&] { checked_ids(port_, entries, sizes_, direction_); });
    }

    // Only a copy tells the size of an entry, so they are probed a few at a time.
    std::size_t estimate(id_span ids) {
        const std::size_t room = sizes_.entry_bytes();
        std::size_t count = 0;
        std::size_t total = 0;
        for (std::size_t probe = 1; count < ids.size() && (count == 0 || has_budget());) {
            probe = (std::min)(probe, ids.size() - count);
            const std::size_t steps_before = steps_;
            const sync_part::pointer entries = port_.entries(ids.subspan(count, probe), steps_);
            const std::size_t bytes = entries->bytes();
            if (bytes > sizes_.max_entry || (count > 0 && total + bytes > room)) {
                if (probe == 1 || total > room / 4 * 3) break;
                probe = 1;
                continue;
            }
            count += probe;
            total += bytes;
            // Where many entries fail the check, each must not cost a whole batch.
            if (count < usual_probe && check(*entries) != sync_outcome::ok) break;
            // Some types visit all their entries for each probe, which then has to be larger.
            const bool is_walk = steps_ - steps_before > 4 * max_probe;
            probe = is_walk ? (std::min)(8 * probe, max_probe) : (std::min)(2 * probe, usual_probe);
        }
        return count;
    }

    const sync_port& port_;
    sync_sizes sizes_;
    sync_direction direction_;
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
