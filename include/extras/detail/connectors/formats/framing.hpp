// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"
#include "../../../../stream/message.hpp"
#include "../../system/byte_scan.hpp"

#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// The record at the start of a text.
struct frame {
    std::size_t size = 0; ///< without its line end
    std::size_t next = 0; ///< where the next one begins; at least 1
    bool skip = false;    ///< it is not handed out: an empty row, a comment
};

/// What tells the records of one read_block apart.
struct block_row {
    std::string_view bytes; ///< in the text
    std::span<const stream::header> headers;
    std::size_t length = 0; ///< with its line end
    std::optional<stream::timestamp> timestamp = {};
};

/// Whether a line begins like a byte-order mark.
constexpr bool may_have_mark(const char* line) { return *line == '\xEF'; }

/// The first line, which ends with LF, CRLF or CR, or with the text if that is the `last`.
inline std::optional<frame> first_line(std::string_view text, bool last) {
    for (std::size_t from = 0; from < text.size(); from += byte_scan::width) {
        const std::uint64_t ends = byte_scan(text.substr(from)).equal('\n', '\r');
        if (ends == 0) continue;
        const std::size_t size = from + static_cast<std::size_t>(std::countr_zero(ends));
        if (text[size] == '\n') return frame{size, size + 1};
        if (size + 1 == text.size()) return last ? frame{size, size + 1} : std::optional<frame>();
        return frame{size, size + (text[size + 1] == '\n' ? 2 : 1)};
    }
    if (last && !text.empty()) return frame{text.size(), text.size()};
    return std::nullopt;
}

/// How one file of `logs` is cut into records; as it stands, into lines. Each opening of a file
/// makes one and calls read_head, also if reading continues in the middle.
///
/// A text is UTF-8 except in lines that do not decode, and has no byte-order mark at its start.
/// `last` says that nothing follows it. A replay must find the same records in a grown file, so:
/// - An answer without `last` stays the same for every longer text. Else answer nothing.
/// - A frame that needed `last` is found again, with `last`, in the text up to its `next`.
/// - Only read_head changes what later calls answer.
class framing {
public:
    framing() = default;
    framing(const framing&) = delete;
    framing& operator=(const framing&) = delete;
    virtual ~framing() = default;

    /// Before read_head, if the options of the source say that its files are finished: no record
    /// is delayed if read_head asks for more of the file.
    virtual void expect_finished_file() {}
    /// Where the records begin, behind a title and a header row. It is called with more of the
    /// file's start until it answers. Throws std::invalid_argument to leave the file out.
    virtual std::optional<std::size_t> read_head(std::string_view /*text*/, bool /*last*/) {
        return 0;
    }
    /// The text is not empty. If no record ends within max_line, the first line is a bad record.
    virtual std::optional<frame> find_record(std::string_view text, bool last) {
        return first_line(text, last);
    }
    /// Completes a record that is about to be handed out: headers, timestamp, problem. Its bytes
    /// are valid UTF-8. Views into this object must be valid until the next call of parse.
    virtual void parse(stream::message& /*record*/) {}

    /// find_record without `last`, and parse, in one call: a format may need only one pass for
    /// both. The text is valid UTF-8 and begins with no byte-order mark. Returns where the next
    /// record begins; or 0, and `record` is unchanged, if none ends in the text or it is skipped.
    virtual std::size_t read_record(std::string_view text, stream::message& record) {
        const std::optional<frame> found = find_record(text, false);
        if (!found || found->skip) return 0;
        record.bytes = text.substr(0, found->size);
        parse(record);
        return found->next;
    }
    /// The same for up to `most` consecutive records, or none. `common` gets what their rows do not
    /// have. The caller may leave all but the first unread, so only that may cause a warning.
    virtual std::span<const block_row> read_block(std::string_view text, std::size_t /*most*/,
                                                  stream::message& common) {
        return block_of(read_record(text, common), common);
    }

    /// What read_head or parse had to guess, with the option that settles it, but without the name
    /// of the file. Cheap enough to ask after each record.
    std::optional<std::string> take_warning() {
        if (!warning_) return std::nullopt;
        return std::exchange(warning_, std::nullopt);
    }

protected:
    void warn(const std::string& text) { warning_ = warning_ ? *warning_ + "; " + text : text; }
    /// The result of read_record as that of read_block.
    std::span<const block_row> block_of(std::size_t length, const stream::message& record) {
        single_ = {record.bytes, record.headers, length, record.timestamp};
        return {&single_, length == 0 ? 0U : 1U};
    }

private:
    block_row single_;
    std::optional<std::string> warning_;
};

using make_framing = std::function<std::unique_ptr<framing>(stream::job_rules)>;

} // namespace joinery::extras::detail
