// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "frame_search.hpp"
#include "log_frame.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>

namespace joinery::storage::detail {

enum class log_end : std::uint8_t {
    whole,
    torn,   ///< as after a crash: the last write is cut short, or has zeros for what is missing
    damaged ///< anything else, which may hide acknowledged frames
};

struct log_scan {
    std::size_t good_bytes = 0; ///< before the first bad frame
    std::uint64_t link = 0;     ///< the one that a further frame must follow
    log_end end = log_end::whole;
};

/// A power failure leaves zeros for any sectors of the last write.
inline constexpr std::size_t sector = 512;

/// Whether the frame has all its bytes, and zeros do not explain why it does not follow `previous`.
inline bool is_changed(const log_frame& frame, bytes_view stored, std::uint64_t previous) {
    if (std::search_n(stored.begin(), stored.end(), sector, std::byte{0}) != stored.end())
        return false;
    std::uint64_t right = link_after(previous, frame.body);
    for (std::uint64_t link = frame.link; link != 0; link >>= 8U, right >>= 8U)
        if ((link & 0xffU) != (right & 0xffU)) return true;
    return false;
}

/// Whether no crash explains the log from `offset` on, where a frame should follow `previous` and
/// does not. If too many bytes look like frames to check them all, the answer is the safe one.
inline bool is_damage(bytes_view log, std::size_t offset, std::uint64_t previous,
                      const log_format& format) {
    const bytes_view tail = log.subspan(offset);
    const auto is_written = [](std::byte each) { return each != std::byte{0}; };
    if (const auto frame = log_frame::at(tail, 0)) {
        if (is_changed(*frame, tail.first(frame->end), previous)) return true;
        if (format.has_single_writes && std::ranges::any_of(tail.subspan(frame->end), is_written))
            return true;
    }
    const bytes_view first_sector = tail.first((std::min)(tail.size(), sector - offset % sector));
    const bool has_wrong_length = log_frame::between(tail, 0, tail.size(), previous).has_value();
    if (has_wrong_length && std::ranges::any_of(first_sector, is_written)) return true;
    frame_search search(tail, format);
    return search.frame_with_bad_link(0, previous) || search.next_after(0) != tail.size() ||
           search.has_given_up();
}

/// Calls f(body) for each frame before the first bad one, and says how the log ends. A repeated
/// frame counts once. An empty log is whole.
///
/// Cost       O(bytes), and O(log frames) for each frame if writes may repeat.
/// Source     the log reader of LevelDB, which also serves all of its logs.
inline log_scan scan_log(bytes_view log, const log_format& format,
                         containers::function_ref<void(bytes_view)> f) {
    log_scan scan{.link = format.first_link};
    std::set<std::uint64_t> links;
    while (const auto frame = log_frame::at(log, scan.good_bytes)) {
        if (frame->follows(scan.link)) {
            if (!format.has_single_writes) links.insert(frame->link);
            scan.link = frame->link;
            f(frame->body);
        } else if (!links.contains(frame->link)) {
            break;
        }
        scan.good_bytes = frame->end;
    }
    if (scan.good_bytes == log.size()) return scan;
    const bool is_damaged = is_damage(log, scan.good_bytes, scan.link, format);
    scan.end = is_damaged ? log_end::damaged : log_end::torn;
    return scan;
}

} // namespace joinery::storage::detail
