// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "decoded_file.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The lines of some text files, one after the other.
///
/// Value      an offset is the number of the file times 2^40, plus the decoded bytes before the line.
/// Invariant  the next record is the first line that begins at wanted_ or later. All else is a
///            cache, which a seek or a failure drops.
class text_lines {
public:
    static constexpr unsigned file_bits = 40;
    struct part {
        std::string path;
        file_stamp stamp{};
    };

    text_lines(std::vector<part> parts, std::size_t max_line)
        : parts_(std::move(parts)), max_line_(max_line) {}

    bool ended() const { return number(wanted_) >= parts_.size(); }
    void seek(std::uint64_t offset) {
        if (offset < wanted_ || number(offset) != number(wanted_)) file_.reset();
        wanted_ = offset;
    }
    std::optional<stream::record> poll() {
        try {
            while (!ended()) {
                if (!file_) open();
                if (const auto found = next_line()) return found;
                seek((number(wanted_) + 1) << file_bits);
            }
            return std::nullopt;
        } catch (const stream::unreadable_record&) {
            throw;
        } catch (...) {
            file_.reset();
            throw;
        }
    }
    std::string place(std::uint64_t offset) const {
        if (number(offset) >= parts_.size()) return "the end of the input";
        return part_at(offset).path + ", byte " + std::to_string(within(offset));
    }

private:
    static std::uint64_t number(std::uint64_t offset) { return offset >> file_bits; }
    static std::uint64_t within(std::uint64_t offset) {
        return offset - (number(offset) << file_bits);
    }
    const part& part_at(std::uint64_t offset) const {
        return parts_[static_cast<std::size_t>(number(offset))];
    }

    void open() {
        file_ = std::make_unique<decoded_file>(part_at(wanted_).path, part_at(wanted_).stamp);
        buffer_.clear();
        at_ = lf_ = cr_ = 0;
        more_ = true;
        // Whether a line begins at an offset shows in the byte before it.
        midline_ = within(wanted_) > 0 && file_->jump(within(wanted_) - 1);
        begin_ = midline_ ? wanted_ - 1 : wanted_ - within(wanted_);
    }
    void read_on() {
        buffer_.erase(0, at_);
        begin_ += at_;
        lf_ -= (std::min)(lf_, at_);
        cr_ -= (std::min)(cr_, at_);
        at_ = 0;
        more_ = file_->more(buffer_);
        if (number(begin_ + buffer_.size() + 1) != number(begin_))
            throw stream::source_failure(part_at(begin_).path + " holds 1 TiB of text or more");
    }
    // The next `end`, or the size of the buffer. No byte is searched twice.
    std::size_t find(char end, std::size_t& known) const {
        known = (std::max)(known, at_);
        if (known < buffer_.size() && buffer_[known] != end)
            known = (std::min)(std::string_view(buffer_).find(end, known), buffer_.size());
        return known;
    }

    std::optional<stream::record> next_line() {
        for (;;) {
            const std::size_t stop = (std::min)(find('\n', lf_), find('\r', cr_));
            const std::uint64_t offset = begin_ + at_;
            const bool skip = midline_ || offset < wanted_;
            std::string_view line(buffer_.data() + at_, stop - at_);
            // Also behind the first line: files with marks get concatenated.
            if (line.starts_with(utf8_mark)) line.remove_prefix(utf8_mark.size());
            if (!skip && line.size() > max_line_)
                throw stream::unreadable_record(place(offset) + ": a line of more than " +
                                                    std::to_string(max_line_) + " bytes",
                                                offset);
            // One byte behind the line end tells CR from CRLF.
            if (more_ && stop + 1 >= buffer_.size()) {
                if (skip) {
                    midline_ = true;
                    at_ = stop;
                }
                read_on();
                continue;
            }
            if (stop == buffer_.size() && (skip || line.empty())) return std::nullopt;
            const bool crlf = stop == cr_ && stop + 1 == lf_ && lf_ < buffer_.size();
            at_ = (std::min)(stop + (crlf ? 2 : 1), buffer_.size());
            midline_ = false;
            if (skip) continue;
            wanted_ = offset + 1;
            return stream::record{offset, line};
        }
    }

    std::vector<part> parts_;
    std::size_t max_line_;
    std::uint64_t wanted_ = 0;
    std::unique_ptr<decoded_file> file_;
    std::string buffer_;
    std::uint64_t begin_ = 0; ///< offset of the first byte in the buffer
    std::size_t at_ = 0;
    std::size_t lf_ = 0;
    std::size_t cr_ = 0;
    bool more_ = true;
    bool midline_ = false; ///< at_ may be within a line that is not wanted
};

} // namespace joinery::extras::detail
