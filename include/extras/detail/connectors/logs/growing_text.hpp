// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../files/file_form.hpp"
#include "../files/text_decoder.hpp"
#include "../files/text_reading.hpp"
#include "../files/unpacked_file.hpp"
#include "../files/utf8.hpp"
#include "text_digest.hpp"
#include "zero_gap.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// A file was truncated or overwritten while it was open.
class file_replaced : public stream::source_failure {
public:
    using source_failure::source_failure;
};

/// A window on the text of an open file that may grow: unpacked, and converted to UTF-8. Positions
/// count the bytes of that text.
///
/// Invariant  after each read the file still began as it did, and had the last bytes of the read
///            before, so its bytes are of the same log.
/// After a source_failure this must not be used.
class growing_text {
public:
    growing_text(const std::string& path, readable_file file, inflater::factory gunzip,
                 bool skips_zeros, const text_reading& reading)
        : file_(path, std::move(file), std::nullopt, gunzip),
          text_(skips_zeros ? file_.head_behind_zeros() : file_.head()),
          guard_(file_.is_gzip() ? file_.stored(0, head_size) : text_),
          form_(reading.growing_form_of(text_)),
          decoder_(form_) {
        check_guard();
        if (!form_.problem.empty()) file_.fail(form_.problem);
        if (form_.is_converted()) {
            units_ = std::exchange(text_, {});
            decoder_.decode(units_, text_);
        }
    }

    const file_form& form() const { return form_; }
    const unpacked_file& file() const { return file_; }
    /// Whether positions are those of the file.
    bool is_plain() const { return !file_.is_gzip() && !form_.is_converted(); }
    bool has_valid_units() const { return !decoder_.has_replaced(); }
    /// Why the text read so far is incomplete; else empty.
    std::string_view flaw() const {
        if (!file_.flaw().empty()) return file_.flaw();
        return units_.empty() ? "" : "it ends within a character";
    }

    std::uint64_t position() const { return position_; }
    /// The position behind what is read.
    std::uint64_t end() const { return begin_ + text_.size(); }
    /// What is read from position() on. Valid until read_on or advance_to.
    std::string_view ahead() const { return std::string_view(text_).substr(passed()); }
    /// Of the text up to position().
    const text_digest& digest() const { return digest_; }
    [[gnu::always_inline]] void advance(std::size_t bytes) {
        digest_.add({text_.data() + passed(), bytes});
        position_ += bytes;
    }
    /// `read` is the digest of the text up to there, if digest() is to be right.
    void advance_to(std::uint64_t position, const text_digest& read) {
        if (position > position_) digest_ = read;
        position_ = (std::max)(position_, position);
        if (!is_plain() || position_ <= end()) return;
        text_.clear();
        file_.jump(begin_ = position_);
    }
    /// Whether so many bytes of ahead() are UTF-8. Checks the whole window at once.
    bool is_utf8(std::size_t bytes) {
        valid_ = (std::max)(valid_, position_);
        if (valid_ < position_ + bytes) valid_ += utf8_prefix(ahead().substr(valid_ - position_));
        return valid_ >= position_ + bytes;
    }

    /// Where in ahead() the first gap begins, or npos.
    std::size_t find_gap() {
        no_zero_ = position_ + before(gap_start.substr(0, 1), no_zero_.value_or(0));
        if (*no_zero_ >= end()) return std::string_view::npos;
        const std::size_t at = before(gap_start, (std::max)(no_gap_, *no_zero_));
        const bool is_found = at < ahead().size();
        no_gap_ = position_ + (is_found ? at : at - (std::min)(at, gap_start.size()));
        return is_found ? at : std::string_view::npos;
    }
    /// From now on these read as zeros. Precondition: nothing of them was looked at.
    void blank(const zero_gaps& gaps) {
        blanked_ = gaps;
        blank_text();
    }
    const zero_gaps& blanked() const { return blanked_; }
    /// Throws file_replaced if text has arrived at the start of a gap since it was read.
    void check_gap(const zero_gap& gap) const {
        if (is_plain() && std::ranges::count(blanked_, gap) == 0 &&
            file_.stored(gap.begin, gap_start.size()) != gap_start)
            throw file_replaced("zeros were overwritten");
    }

    /// As much of ahead() as is_utf8 has found valid, and find_gap, if it is used, without zeros.
    std::string_view valid_ahead() const {
        const std::uint64_t valid = (std::min)(valid_, no_zero_.value_or(valid_));
        if (valid <= position_) return {};
        return {text_.data() + (position_ - begin_), wire::as_size(valid - position_)};
    }

    /// False if the file has no more at the moment. Throws file_replaced.
    bool read_on() {
        const std::size_t dropped = passed();
        text_.erase(0, dropped);
        begin_ += dropped;
        const file_tail before = file_.tail();
        const bool more = file_.more(form_.is_converted() ? units_ : text_, block_);
        block_ = more ? (std::min)(2 * block_, largest_block) : head_size;
        if (more) check_guard();
        if (more && !file_.has(before)) throw file_replaced("a file was overwritten");
        if (form_.is_converted()) decoder_.decode(units_, text_);
        blank_text();
        return more;
    }
    /// Takes the end of the file for that of its text.
    void finish() { decoder_.finish(text_); }
    /// From now on, a change in so many bytes at the start of the text counts as a replacement.
    void guard(std::size_t bytes) {
        if (bytes * form_.units.width <= guard_.size()) return;
        std::string longer = file_.stored(0, bytes * form_.units.width);
        check_guard();
        guard_ = std::move(longer);
    }

    static constexpr std::size_t largest_block = std::size_t{128} << 10U;

private:
    static constexpr std::string_view gap_start{"\0\0\0\0", zero_gap::least};

    // How much of ahead() comes before these bytes, which do not begin before `from`.
    std::size_t before(std::string_view bytes, std::uint64_t from) const {
        const std::size_t known = wire::as_size((std::max)(from, position_) - position_);
        return (std::min)(ahead().find(bytes, known), ahead().size());
    }
    void blank_text() {
        const auto at = [&](std::uint64_t position) {
            return text_.data() + (std::clamp(position, begin_, end()) - begin_);
        };
        for (const zero_gap& each : blanked_) std::fill(at(each.begin), at(each.end), '\0');
    }
    std::size_t passed() const { return std::min<std::uint64_t>(position_ - begin_, text_.size()); }
    void check_guard() const {
        if (file_.stored(0, guard_.size()) != guard_) throw file_replaced("a file was replaced");
    }

    unpacked_file file_;
    std::string text_;
    std::string guard_; ///< the first bytes on the disk
    text_digest digest_;
    file_form form_;
    text_decoder decoder_;
    std::string units_;                    ///< read, and not yet a character
    std::uint64_t begin_ = 0;              ///< of text_
    std::uint64_t position_ = 0;           ///< may be behind end()
    std::uint64_t valid_ = 0;              ///< from position_ to here all is UTF-8
    std::optional<std::uint64_t> no_zero_; ///< there is no zero
    std::uint64_t no_gap_ = 0;             ///< no gap begins
    zero_gaps blanked_;
    std::size_t block_ = head_size;
};

} // namespace joinery::extras::detail
