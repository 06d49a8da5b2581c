// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"
#include "../../../../wire/hash.hpp"
#include "../formats/framing.hpp"
#include "growing_text.hpp"
#include "log_block.hpp"
#include "log_note.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// A file's identity, or the reason to skip it, as found from its first record.
struct log_head {
    std::uint64_t id = 0;     ///< 0: it has no record yet, or is refused
    bool provisional = false; ///< id and refusal hold only if nothing is appended
    std::string refusal;
    std::string sample;     ///< some of the text behind the first record
    bool has_zeros = false; ///< before its text, or early in it
};

/// The records of one open file.
///
/// Value      a function of the file's text, and of where `last` has ended a record.
/// Cost       memory: a block and a record up to max_line; twice that for the head.
class log_reader {
public:
    enum class result { record, cut_record, busy, dry, at_gap };
    static constexpr std::uint64_t no_limit = ~std::uint64_t{0};

    /// Reads up to the first record. Throws a source_failure, as next() does.
    log_reader(const std::string& path, readable_file file, std::unique_ptr<framing> format,
               std::size_t max_line, std::uint64_t name_hash, inflater::factory gunzip,
               const text_reading& reading = {}, bool zeros_are_text = false)
        : rules_(reading.rules),
          text_(path, std::move(file), gunzip, rules_ != stream::job_rules::v0_3, reading),
          format_(std::move(format)),
          max_line_(std::min<std::size_t>(max_line, std::size_t{1} << 30U)),
          too_long_("a record of more than " + std::to_string(max_line_) + " bytes"),
          passes_zeros_(rules_ >= stream::job_rules::v0_5 && !zeros_are_text) {
        head_.has_zeros = (rules_ >= stream::job_rules::v0_5 && text_.file().hole() > 0) ||
                          (passes_zeros_ && text_.ahead().find('\0') != std::string_view::npos);
        try {
            if (!text_.form().refusal.empty())
                throw std::invalid_argument("it holds " + std::string(text_.form().refusal));
            while (!identify(false, name_hash)) {
                if (text_.end() > 2 * max_line_ + growing_text::largest_block)
                    throw std::invalid_argument("no record begins in its first " +
                                                std::to_string(text_.end()) + " bytes");
                if (text_.read_on()) continue;
                head_.provisional = true;
                const bool begins_gzip = gzip_mark.starts_with(text_.ahead());
                if (!text_.flaw().empty() || begins_gzip) break;
                text_.finish();
                identify(true, name_hash);
                break;
            }
        } catch (const std::invalid_argument& refused) {
            head_.refusal = refused.what();
        }
    }

    const log_head& head() const { return head_; }
    const growing_text& text() const { return text_; }
    /// Precondition: next() was not called.
    void start_at(std::uint64_t position, const text_digest& read, const zero_gaps& gaps) {
        text_.blank(gaps);
        text_.advance_to(position, read);
    }
    /// next() answers at_gap for one that ends behind this, and must not be called again.
    void pass_gaps_until(std::uint64_t position) { settled_ = position; }
    /// The last gaps that were passed since the record before.
    std::optional<record_gaps> take_gaps() { return std::exchange(gaps_, std::nullopt); }
    bool has_gap() const { return gaps_.has_value(); }
    /// After `dry`: whether a record has begun.
    bool has_tail() const { return held_ != held::nothing || has_text(text_.ahead()); }
    /// Where the last record began.
    std::uint64_t record_at() const { return record_at_; }
    bool has_converted() const { return converted_; }
    std::optional<std::string> take_warning() { return format_->take_warning(); }
    /// Whether another record is seen to follow the last one.
    [[gnu::always_inline]] bool has_more() {
        return text_.end() > text_.position() + head_size || is_record_near();
    }

    /// Sets all of `to` but its offset and the file of its bookmark. With `last` the end of the
    /// file ends a record; with a limit the file ends there. Precondition: the head has an id.
    result next(stream::message& to, bool last, std::uint64_t limit = no_limit) {
        for (std::size_t blocks = 0;; ++blocks) {
            if (!stuck_ && !provisional_head_ && take(to, false, limit)) return result::record;
            if (is_at_gap_) return result::at_gap;
            if (text_.end() >= limit) break;
            if (blocks == most_blocks) return result::busy;
            stuck_ = !text_.read_on();
            if (stuck_) break;
        }
        if (last && text_.end() < limit) text_.finish();
        const bool at_end = limit == no_limit ? text_.flaw().empty() : text_.end() >= limit;
        if (!last || !at_end) return result::dry;
        stuck_ = false;
        if (take(to, true, limit)) return result::cut_record;
        return is_at_gap_ ? result::at_gap : result::dry;
    }

    /// The text before `limit` that needs no special care, as nearly all does. Precondition: the
    /// last call of next() has handed out a record.
    buffered_text buffered(std::uint64_t limit = no_limit) const {
        const std::string_view text = provisional_head_ ? "" : text_.valid_ahead();
        return {text.substr(0, std::min<std::uint64_t>(text.size(), limit - text_.position())),
                format_.get(), max_line_};
    }
    /// Passes records of that text.
    [[gnu::always_inline]] void advance_to(std::uint64_t end) {
        text_.advance(wire::as_size(end - text_.position()));
    }
    /// next() for the first record of that text. False leaves it to next().
    [[gnu::always_inline]] bool next_at_once(stream::message& to) {
        const std::string_view text = buffered().text.substr(0, max_line_);
        if (text.empty() || may_have_mark(text.data())) return false;
        const std::size_t length = format_->read_record(text, to);
        if (length == 0) return false;
        record_at_ = text_.position();
        advance_to(to.bookmark.end = record_at_ + length);
        return true;
    }

private:
    // A call gives up after reading so much, so that its thread can answer its peers.
    static constexpr std::size_t most_blocks = 16;
    static constexpr std::size_t sample_size = 256;
    /// What line_ has while the gap behind it is passed.
    enum class held : std::uint8_t { nothing, record, fragment };

    // Room for the longest record and its CRLF.
    std::size_t window() const { return max_line_ + 2; }
    std::optional<frame> find(std::string_view text, bool last) {
        if (text.empty()) return std::nullopt;
        return format_->find_record(text.substr(0, window()), last && text.size() < window());
    }

    bool is_record_near() {
        if (text_.file().has_unread()) return true;
        std::string_view text = text_.ahead();
        for (auto found = find(text, true); found && found->skip; found = find(text, true))
            text.remove_prefix(found->next);
        return has_text(text);
    }
    bool has_text(std::string_view text) const {
        return passes_zeros_ ? text.find_first_not_of('\0') != text.npos : !text.empty();
    }

    // The id is the digest of all up to the end of the first record that is not empty.
    bool identify(bool last, std::uint64_t name_hash) {
        std::string_view text = text_.ahead();
        const std::size_t mark = text.starts_with(utf8_mark) ? utf8_mark.size() : 0;
        text.remove_prefix(mark);
        if (!records_at_) {
            provisional_head_ = last;
            if (!text.empty()) records_at_ = format_->read_head(text, last);
            if (!records_at_) return false;
        }
        for (std::size_t at = *records_at_; at < text.size();) {
            const std::optional<frame> first = find(text.substr(at), last);
            if (!first && text.size() - at < window()) return false;
            if (first && (first->skip || first->size == 0)) {
                at += first->next;
                continue;
            }
            const std::size_t end = at + (first ? first->size : window());
            const auto hash = wire::content_hash64(std::as_bytes(std::span(text.data(), end)));
            head_.id = (std::max)((hash ^ name_hash) & ~cut_bits, cut_bits + 1);
            head_.sample = text.substr(end, sample_size);
            text_.guard(mark + end + 1);
            text_.advance(mark + *records_at_);
            return true;
        }
        return false;
    }

    bool take(stream::message& to, bool last, std::uint64_t limit) {
        while (text_.position() < limit || in_gap_) {
            std::string_view text = text_.ahead().substr(
                0, std::min<std::uint64_t>(limit - text_.position(), text_.ahead().size()));
            if (in_gap_) {
                if (!pass_gap(text, last)) return false;
                if (held_ == held::nothing) continue;
                hand_out_held(to);
                return true;
            }
            const bool meets_gap = passes_zeros_ && cut_at_zeros(text, last);
            if (in_long_line_ && (!meets_gap || first_line(text, false)))
                return pass_long_line(to, text, last);
            if (!in_long_line_) record_at_ = text_.position();
            std::optional<frame> found =
                in_long_line_ ? std::nullopt : find(text, last && !meets_gap);
            if (in_long_line_ || (meets_gap && !found && text.size() < window())) {
                found = find_before_gap(text);
                if (!found) continue;
            }
            if (!found && text.size() < window()) return false;
            if (!found) {
                keep_start(text.substr(0, first_line(text.substr(0, window()), true)->size));
                in_long_line_ = true;
            } else if (found->skip) {
                text_.advance(found->next);
            } else {
                hand_out(to, text.substr(0, found->size), found->next);
                return true;
            }
        }
        return false;
    }

    // Passes the few zeros that a record may begin with. Ends the text before a gap, and then
    // returns true, or before zeros that may become one.
    bool cut_at_zeros(std::string_view& text, bool last) {
        const std::size_t gap = text_.find_gap();
        const bool meets_gap = gap < text.size() && gap + zero_gap::least <= text.size();
        if (meets_gap)
            text = text.substr(0, gap);
        else if (!last)
            text = text.substr(0, text.find_last_not_of('\0') + 1);
        for (; !in_long_line_ && text.starts_with('\0'); text.remove_prefix(1)) text_.advance(1);
        return meets_gap;
    }
    // The first of several records that only the gap ends. A single one is held, and the gap is
    // entered: that record ends with it, so that its bookmark has it.
    std::optional<frame> find_before_gap(std::string_view text) {
        if (std::exchange(in_long_line_, false)) {
            held_ = held::fragment;
        } else if (const std::optional<frame> found = find(text, true)) {
            if (found->skip || found->next < text.size()) return found;
            const std::string_view bytes = text.substr(0, found->size);
            const bool is_whole = found->size < found->next && is_utf8(bytes);
            held_ = is_whole ? held::record : held::fragment;
            if (is_whole)
                line_ = bytes;
            else
                keep_start(bytes);
        }
        text_.advance(text.size());
        gaps_ = {.last = {text_.position(), text_.position()},
                 .earlier = gaps_ ? std::optional(gaps_->last) : std::nullopt};
        in_gap_ = true;
        return std::nullopt;
    }
    // Zeros at the end of a file are no gap yet, since its writer may have reserved them.
    bool pass_gap(std::string_view text, bool last) {
        const std::size_t zeros = (std::min)(text.find_first_not_of('\0'), text.size());
        text_.advance(zeros);
        if (zeros == text.size() && (!last || held_ == held::nothing)) return false;
        gaps_->last.end = text_.position();
        is_at_gap_ = gaps_->last.end > settled_;
        if (is_at_gap_) return false;
        text_.check_gap(gaps_->last);
        in_gap_ = false;
        return true;
    }
    void hand_out_held(stream::message& to) {
        to.bytes = line_;
        to.bookmark.end = text_.position();
        if (std::exchange(held_, held::nothing) == held::record) return format_->parse(to);
        to.problem = "the record breaks off in zero bytes, as after a crash";
    }

    void hand_out(stream::message& to, std::string_view bytes, std::size_t next) {
        if (bytes.size() > max_line_) {
            keep_start(bytes);
            return hand_out_long(to, next);
        }
        const bool is_valid = text_.is_utf8(bytes.size());
        // Also behind the first line: files with marks get concatenated.
        to.bytes = without_mark(bytes);
        text_.advance(next);
        to.bookmark.end = text_.position();
        if (is_valid) return format_->parse(to);
        if (!guesses_encoding(rules_)) {
            to.problem = not_decoded;
            return;
        }
        converted_ = true;
        to.bytes = line_ = text_under(rules_, to.bytes);
        format_->parse(to);
    }

    void keep_start(std::string_view line) {
        line = line.substr(0, (std::min)(max_line_, sample_size));
        line_ = line.substr(0, utf8_prefix(line));
    }
    bool pass_long_line(stream::message& to, std::string_view text, bool last) {
        const std::optional<frame> rest = first_line(text, last);
        if (rest)
            hand_out_long(to, rest->next);
        else if (!text.empty())
            text_.advance(text.size() - 1); // the last byte may be a CR
        return rest.has_value();
    }
    void hand_out_long(stream::message& to, std::size_t next) {
        in_long_line_ = false;
        text_.advance(next);
        to.bytes = line_;
        to.problem = too_long_;
        to.bookmark.end = text_.position();
    }

    stream::job_rules rules_;
    growing_text text_;
    std::unique_ptr<framing> format_;
    std::size_t max_line_;
    std::string too_long_;
    bool passes_zeros_;
    log_head head_;
    std::optional<std::size_t> records_at_;
    std::string line_;
    std::uint64_t record_at_ = 0;
    bool provisional_head_ = false; ///< read_head has needed `last`
    bool stuck_ = false;            ///< no record ends in what is read
    bool in_long_line_ = false;
    bool converted_ = false;
    std::optional<record_gaps> gaps_;
    std::uint64_t settled_ = no_limit;
    held held_ = held::nothing;
    bool in_gap_ = false;
    bool is_at_gap_ = false;
};

} // namespace joinery::extras::detail
