// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "log_frame.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace joinery::storage::detail {

/// Finds good frames behind a bad one, where nothing tells at which offset a frame begins.
///
/// State      a log, which it does not own; how many bytes it has hashed.
/// Cost       O(bytes of the log) for all calls that move forward. Any byte can look like the start
///            of a long frame, so long frames are checked only within a budget. That grows with
///            the offset, so bytes that use it up do not hide the rest of the log.
class frame_search {
public:
    frame_search(bytes_view log, const log_format& format) : log_(log), format_(format) {}

    /// Whether it has passed over a frame that may be good.
    bool has_given_up() const { return has_given_up_; }

    /// The frame at `offset`, if it follows the link `previous`.
    std::optional<log_frame> good_frame(std::size_t offset, std::uint64_t previous) {
        const auto frame = log_frame::at(log_, offset);
        return frame && afford(*frame) && frame->follows(previous) ? frame : std::nullopt;
    }
    /// The frame at `offset`, if its link is wrong but the next frame follows the right one. The
    /// result has the right link.
    std::optional<log_frame> frame_with_bad_link(std::size_t offset, std::uint64_t previous) {
        auto frame = log_frame::at(log_, offset);
        if (!frame || !afford(*frame)) return std::nullopt;
        frame->link = link_after(previous, frame->body);
        return good_frame(frame->end, frame->link) ? frame : std::nullopt;
    }

    /// The offset of the first frame behind the bad one at `bad` that follows the link before it;
    /// else the log's size. It passes over a log that is stored in a body, as an attachment can be.
    std::size_t next_after(std::size_t bad) {
        for (std::size_t offset = bad + link_size; offset < log_.size();) {
            const auto frame = log_frame::at(log_, offset);
            if (frame && format_.may_be_body(frame->body) && afford(*frame)) {
                const std::uint64_t hash = wire::content_hash64(frame->body);
                if (frame->link == wire::mix(link_before(log_, offset), hash)) return offset;
                // Where writes repeat, such a frame may be the log's own first one.
                if (format_.has_single_writes &&
                    frame->link == wire::mix(format_.first_link, hash)) {
                    offset = end_of_chain(*frame);
                    continue;
                }
            }
            ++offset;
        }
        return log_.size();
    }

private:
    static constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20U;
    static constexpr std::size_t short_body = 256;

    bool afford(const log_frame& frame) {
        const std::size_t size = frame.body.size();
        if (size <= short_body) return true;
        const auto offset = static_cast<std::uint64_t>(frame.body.data() - log_.data());
        if (hashed_ + size > format_.search_effort * (mebibyte + log_.size() + offset)) {
            has_given_up_ = true;
            return false;
        }
        hashed_ += size;
        return true;
    }
    std::size_t end_of_chain(log_frame last) {
        while (const auto next = good_frame(last.end, last.link)) last = *next;
        return last.end;
    }

    bytes_view log_;
    log_format format_;
    std::uint64_t hashed_ = 0;
    bool has_given_up_ = false;
};

} // namespace joinery::storage::detail
