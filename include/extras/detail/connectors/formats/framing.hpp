// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"
#include "../../../../stream/message.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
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

/// The first line, which ends with LF, CRLF or CR, or with the text if that is the `last`.
inline std::optional<frame> first_line(std::string_view text, bool last) {
    // In pieces, so that a file without any LF is not searched to its end for each line.
    constexpr std::size_t piece = 512;
    for (std::size_t from = 0; from < text.size(); from += piece) {
        const std::string_view some = text.substr(from, piece);
        const std::size_t lf = some.find('\n');
        const std::size_t cr = some.substr(0, lf).find('\r');
        if (cr != std::string_view::npos) {
            const std::size_t size = from + cr;
            if (size + 1 == text.size())
                return last ? frame{size, size + 1} : std::optional<frame>();
            return frame{size, size + (text[size + 1] == '\n' ? 2 : 1)};
        }
        if (lf != std::string_view::npos) return frame{from + lf, from + lf + 1};
    }
    if (last && !text.empty()) return frame{text.size(), text.size()};
    return std::nullopt;
}

/// How one file of `logs` is cut into records; as it stands, into lines. Each opening of a file
/// makes one and calls read_head, also if reading continues in the middle.
///
/// A text is UTF-8 or Windows-1252, and has no byte-order mark at its start. `last` says that
/// nothing follows it. A replay must find the same records in a file that has grown, so:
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

    /// What read_head or parse had to guess, with the option that settles it, but without the name
    /// of the file. Cheap enough to ask after each record.
    std::optional<std::string> take_warning() {
        if (!warning_) return std::nullopt;
        return std::exchange(warning_, std::nullopt);
    }

protected:
    void warn(const std::string& text) { warning_ = warning_ ? *warning_ + "; " + text : text; }

private:
    std::optional<std::string> warning_;
};

using make_framing = std::function<std::unique_ptr<framing>(stream::job_rules)>;

} // namespace joinery::extras::detail
