// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/job_rules.hpp"
#include "../../../stream/source.hpp"
#include "../../detail/connectors/files/file_form.hpp"
#include "../../detail/connectors/files/guessed_text.hpp"
#include "../../detail/connectors/files/text_decoder.hpp"
#include "../../detail/connectors/files/unpacked_file.hpp"
#include "../../detail/connectors/files/utf8.hpp"
#include "zlib_inflater.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A text file in a partition, and the offsets that are set aside for it.
struct text_part {
    std::string path;
    file_stamp stamp{};
    file_form form{};
    bool gzip = false;
    std::uint64_t size = 0; ///< on the disk
    std::uint64_t begin = 0;
    bool warned = false;

    bool is_plain() const { return !gzip && !form.is_converted(); }
    /// Deflate unpacks a byte to 1032 at most. UTF-16 grows by half at most, and a byte of another
    /// encoding becomes one character.
    std::uint64_t end() const {
        const std::uint64_t growth = !form.encoding.empty() ? 4 : form.units.width == 2 ? 2 : 1;
        return begin + size * (gzip ? 1032 : 1) * growth;
    }
};

/// The lines of some text files, one after the other.
///
/// Value      the offset of a line is the begin of its file, plus the bytes before it there:
///            unpacked, and converted to UTF-8.
/// Invariant  the next record is the first line that begins at wanted_ or later. All else is a
///            cache, which a seek backwards or a failure drops.
/// Cost       no byte is searched twice. Memory: a block and the longest line up to max_line.
class alignas(64) text_lines { // so that the threads of two partitions share no cache line
public:
    text_lines(std::vector<text_part> parts, std::size_t max_line, stream::job_rules rules,
               std::size_t block = std::size_t{64} << 10U)
        : parts_(std::move(parts)), max_line_(max_line), rules_(rules), block_(block) {
        // At the first poll and not at that file, since another encoding makes a job begin again.
        for (const text_part& each : parts_)
            if (problem_.empty() && !each.form.problem.empty())
                problem_ = "cannot read " + each.path + ": " + each.form.problem;
    }

    std::uint64_t end() const { return parts_.empty() ? 0 : parts_.back().end(); }
    bool is_plain() const { return std::ranges::all_of(parts_, &text_part::is_plain); }
    bool ended() const { return wanted_ >= end() && problem_.empty(); }
    /// Each poll throws this as a source_failure.
    void set_problem(std::string text) { problem_ = std::move(text); }

    void seek(std::uint64_t offset) {
        const bool goes_on = file_ && offset >= wanted_ && offset < part().end() &&
                             (!part().is_plain() || offset <= begin_ + buffer_.size());
        if (!goes_on) file_.reset();
        wanted_ = offset;
    }
    /// Calls warn(text) at most once for each file.
    template <class Warn>
    std::optional<stream::record> poll(Warn warn) {
        try {
            passed_ = 0;
            while (!ended()) {
                if (!file_) open();
                const auto found = next_line(warn);
                if (found || more_) return found;
                seek(part().end());
            }
            file_.reset();
            return std::nullopt;
        } catch (const stream::unreadable_record&) {
            throw;
        } catch (...) {
            file_.reset();
            throw;
        }
    }
    std::string place(std::uint64_t offset) const {
        if (offset >= end()) return "the end of the input";
        const text_part& file = parts_[index_of(offset)];
        return file.path + ", byte " + std::to_string(offset - file.begin) +
               (file.is_plain() ? "" : " of the decoded text");
    }

private:
    // A poll gives up after passing over so much, so that its thread can answer its peers.
    static constexpr std::size_t pass_most = std::size_t{16} << 20U;

    std::size_t index_of(std::uint64_t offset) const {
        const auto behind = std::ranges::upper_bound(parts_, offset, {}, &text_part::begin);
        return static_cast<std::size_t>(behind - parts_.begin()) - 1;
    }
    text_part& part() { return parts_[open_]; }

    void open() {
        if (!problem_.empty()) throw stream::source_failure(problem_);
        open_ = index_of(wanted_);
        file_ = std::make_unique<unpacked_file>(part().path, part().stamp, &zlib_inflater::make);
        decoder_ = text_decoder(part().form);
        buffer_.clear();
        units_.clear();
        at_ = lf_ = cr_ = valid_ = 0;
        more_ = true;
        // Whether a line begins at an offset shows in the byte before it.
        midline_ = part().is_plain() && wanted_ > part().begin;
        begin_ = midline_ ? wanted_ - 1 : part().begin;
        if (midline_) file_->jump(begin_ - part().begin);
    }
    template <class Warn>
    void read_on(Warn& warn) {
        buffer_.erase(0, at_);
        begin_ += at_;
        for (std::size_t* each : {&lf_, &cr_, &valid_}) *each -= (std::min)(*each, at_);
        at_ = 0;
        const bool converts = part().form.is_converted();
        more_ = file_->more(converts ? units_ : buffer_, block_);
        if (converts) decoder_.decode(units_, buffer_);
        if (!more_) decoder_.finish(buffer_);
        if (decoder_.has_replaced() && !std::exchange(part().warned, true))
            warn(part().path + " has invalid code units, which are read as U+FFFD");
        if (!more_ && !units_.empty()) file_->fail("it ends within a character");
        if (begin_ + buffer_.size() > part().end()) file_->fail("it is longer than its size says");
    }

    // The next `end`, or the size of the buffer.
    std::size_t find(char end, std::size_t& known) const {
        known = (std::max)(known, at_);
        if (known < buffer_.size() && buffer_[known] != end)
            known = (std::min)(std::string_view(buffer_).find(end, known), buffer_.size());
        return known;
    }
    bool is_utf8(std::size_t from, std::size_t to) {
        valid_ = (std::max)(valid_, from);
        if (valid_ < to) valid_ += utf8_prefix(std::string_view(buffer_).substr(valid_));
        return valid_ >= to;
    }

    // Nothing at the end of the file, and when enough was passed over.
    template <class Warn>
    std::optional<stream::record> next_line(Warn& warn) {
        for (;;) {
            const std::size_t from = at_;
            const std::size_t stop = (std::min)(find('\n', lf_), find('\r', cr_));
            const std::uint64_t offset = begin_ + from;
            const bool skip = midline_ || offset < wanted_;
            // Also behind the first line: files with marks get concatenated.
            std::string_view line = without_mark({buffer_.data() + from, stop - from});
            // One byte behind the line end tells CR from CRLF.
            const bool whole = !more_ || stop + 1 < buffer_.size();
            if (!skip && line.size() > max_line_ && (whole || line.size() >= utf8_mark.size()))
                throw stream::unreadable_record(place(offset) + ": a line of more than " +
                                                    std::to_string(max_line_) + " bytes",
                                                offset);
            if (!whole) {
                if (skip) {
                    midline_ = true;
                    at_ = stop;
                    if (passed_ += at_; passed_ > pass_most) return std::nullopt;
                }
                read_on(warn);
                continue;
            }
            if (stop == buffer_.size() && (skip || line.empty())) return std::nullopt;
            if (!skip && !is_utf8(from, stop)) line = not_utf8(line, offset, warn);
            const bool crlf = stop == cr_ && stop + 1 == lf_ && lf_ < buffer_.size();
            at_ = (std::min)(stop + (crlf ? 2 : 1), buffer_.size());
            midline_ = false;
            if (skip) continue;
            wanted_ = offset + 1;
            return stream::record{offset, line};
        }
    }
    template <class Warn>
    std::string_view not_utf8(std::string_view line, std::uint64_t offset, Warn& warn) {
        if (!guesses_encoding(rules_))
            throw stream::unreadable_record(place(offset) + ": " + std::string(not_decoded),
                                            offset);
        if (!std::exchange(part().warned, true))
            warn(place(offset) + ": lines that are not UTF-8 are read as Windows-1252");
        return line_ = text_under(rules_, line);
    }

    std::vector<text_part> parts_;
    std::size_t max_line_;
    stream::job_rules rules_;
    std::size_t block_;
    std::string problem_;
    std::uint64_t wanted_ = 0;
    std::size_t open_ = 0;
    std::unique_ptr<unpacked_file> file_;
    text_decoder decoder_;
    std::string units_; ///< read, and not yet a character
    std::string buffer_;
    std::string line_;
    std::uint64_t begin_ = 0; ///< offset of the first byte in the buffer
    std::size_t at_ = 0;
    std::size_t lf_ = 0;    ///< from at_ to here there is no LF
    std::size_t cr_ = 0;    ///< no CR
    std::size_t valid_ = 0; ///< only UTF-8
    std::size_t passed_ = 0;
    bool more_ = true;
    bool midline_ = false; ///< at_ may be within a line that is not wanted
};

} // namespace joinery::extras::detail
