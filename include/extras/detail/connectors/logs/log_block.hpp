// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"
#include "../formats/framing.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace joinery::extras::detail {

/// Buffered text that is valid UTF-8 and begins with a record, and how to split it.
struct buffered_text {
    std::string_view text;
    framing* format = nullptr;
    std::size_t max_line = 0;
};

/// A cursor over the buffered records that follow the last polled one in its file.
///
/// Value      the records that polls would return, but without the notes of their bookmarks. It
///            ends before one that is incomplete, skipped, too long or not UTF-8.
/// Invariant  only consume moves the partition, which must not be polled before that.
class log_block {
public:
    /// Before the first next(), it has the offset and the bookmark of the polled record.
    stream::message& record() { return record_; }

    [[gnu::always_inline]] bool next() {
        if (row_ == rows_end_ && !split_more()) return false;
        enter(row_);
        return true;
    }
    /// The row of record() and those that were split with it. They differ in nothing but the row.
    std::span<const block_row> rows() const { return {row_ - 1, rows_end_}; }
    /// next() for the second of rows().
    [[gnu::always_inline]] void enter(const block_row* row) {
        ++record_.offset;
        record_.bytes = row->bytes;
        record_.headers = row->headers;
        record_.timestamp = row->timestamp;
        record_at_ = record_.bookmark.end;
        record_.bookmark.end += row->length;
        row_ = row + 1;
    }

    /// Moves the partition behind record(), and returns its whole bookmark.
    stream::bookmark consume() { return advance(record_.offset, record_.bookmark.end); }
    /// The same for the record before it.
    stream::bookmark consume_previous() { return advance(record_.offset - 1, record_at_); }

protected:
    ~log_block() = default;

    void begin_block(const buffered_text& from, std::uint64_t offset, const stream::bookmark& read,
                     std::size_t most) {
        rest_ = from;
        record_.offset = offset;
        record_.bookmark = read;
        left_ = most;
        row_ = rows_end_ = nullptr;
    }
    virtual stream::bookmark advance(std::uint64_t offset, std::uint64_t end) = 0;

    stream::message record_;
    std::uint64_t record_at_ = 0; ///< also of a record that was polled

private:
    [[gnu::noinline]] bool split_more() {
        const std::string_view text = rest_.text.substr(0, rest_.max_line);
        if (left_ == 0 || text.empty() || may_have_mark(text.data())) return false;
        record_.timestamp.reset();
        record_.headers = {};
        record_.problem = {};
        const std::span<const block_row> rows = rest_.format->read_block(text, left_, record_);
        if (rows.empty()) return false;
        row_ = rows.data();
        rows_end_ = row_ + rows.size();
        left_ -= rows.size();
        rest_.text.remove_prefix(static_cast<std::size_t>(rows.back().bytes.data() - text.data()) +
                                 rows.back().length);
        return true;
    }

    buffered_text rest_; ///< not split yet
    std::size_t left_ = 0;
    const block_row* row_ = nullptr;
    const block_row* rows_end_ = nullptr;
};

} // namespace joinery::extras::detail
