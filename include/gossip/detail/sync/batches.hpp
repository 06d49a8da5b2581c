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

/// Whether the dots of a delta can be divided into pieces of so many bytes, with their keys.
inline bool has_short_keys(const sync_part& delta, std::size_t max_piece) {
    if (!delta.may_have_keyed_dots()) return true;
    const sync_part::pointer dots = delta.dots();
    if (dots->bytes() <= max_piece) return true;
    try { // the first long key ends the walk, since each of its pieces would copy it
        dots->split(max_piece, [&](sync_part::pointer piece) {
            if (piece->bytes() > max_piece) throw sync_refusal{sync_outcome::key_too_long};
        });
        return true;
    } catch (const sync_refusal&) {
        return false;
    }
}

/// Refuses dots whose keys are so long that no page of a context has room for them.
inline void check_dots(const sync_part& delta, sync_direction direction) {
    // The numbers of a piece can still grow on the server, and it must be able to pass that on.
    const std::size_t margin = direction == sync_direction::upload ? 64 : 0;
    if (!has_short_keys(delta, sync_sizes::max_piece - margin))
        throw sync_refusal{sync_outcome::key_too_long};
}

/// Calls f(entry) for the entries of a delta. Refuses what would cost far more than the bytes that
/// it came in: the index keeps a key once for each entry below it, the pieces of a context repeat
/// their keys, and each element of a sequence is compared along its whole path.
inline void check_keys(
    const sync_port& port, const sync_part& delta, const sync_sizes& sizes,
    sync_direction direction,
    containers::function_ref<void(const sync_part::entry&)> f = [](const sync_part::entry&) {}) {
    std::uint64_t room = sizes.longest_message() + sizes.max_ids() * sync_sizes::max_piece;
    delta.for_each_entry([&](const sync_part::entry& each) {
        if (each.key_bytes > room || each.nesting > port.options().max_nesting)
            throw sync_refusal{sync_outcome::key_too_long};
        room -= each.key_bytes;
        f(each);
    });
    check_dots(delta, direction);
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
        if (ids.size() <= few) {
            sync_part::pointer all = port_.entries(ids, steps_);
            if (all->bytes() <= sizes_.piece_bytes()) {
                batch whole = checked(*finish(std::move(all), ids), ids.size());
                if (whole.count != 0) return whole;
            }
        }
        batch result{0, {}, sync_outcome::entry_too_large};
        for (std::size_t count = estimate(ids); count > 0 && result.count == 0; count /= 2) {
            const id_span chosen = ids.first(count);
            result = checked(*finish(port_.entries(chosen, steps_), chosen), count);
        }
        return result;
    }

private:
    static constexpr std::size_t max_steps = std::size_t{1} << 20U;
    static constexpr std::size_t few = 16; ///< ids, which are first tried without a probe
    static constexpr std::size_t usual_probe = 32;
    static constexpr std::size_t max_probe = 1024;

    /// Has no entries if these cannot be sent together.
    batch checked(const sync_part& part, std::size_t count) const {
        if (const sync_outcome keys = check(part); keys != sync_outcome::ok) return {0, {}, keys};
        sync_blob entries = part.encode();
        const std::uint64_t room = count == 1 ? sizes_.lone_entry_bytes() : sizes_.entry_bytes();
        if (entries.size() > room || !port_.fits_in_memory(entries))
            return {0, {}, sync_outcome::entry_too_large};
        return {count, std::move(entries)};
    }
    sync_outcome check(const sync_part& entries) const {
        return sync_guarded([&] { check_keys(port_, entries, sizes_, direction_); });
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
        if (dots.is_bottom()) return {};
        if (cursor.is_bottom()) {
            sync_blob all = dots.encode();
            if (all.size() <= room && has_short_keys(dots, sync_sizes::max_piece)) {
                dot_pages one;
                one.pages.push_back({std::move(all), {}});
                return one;
            }
        }
        return divided(dots, cursor, room);
    }

private:
    static dot_pages divided(const sync_part& dots, const sync_part& cursor, std::size_t room) {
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
    static sync_blob last_range(const sync_part& piece) {
        sync_blob last;
        piece.split(0, [&](sync_part::pointer range) { last = range->encode(); });
        return last;
    }
};

} // namespace joinery::gossip::detail
