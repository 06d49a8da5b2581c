// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "growing_text.hpp"
#include "known_log.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace joinery::extras::detail {

/// Computes the digests of the first bytes of files, and caches them in the files' entries.
///
/// Cost       a plain file is read from the nearest cached digest on, another from its start.
class prefix_digests {
public:
    /// Thrown once a poll has read enough. The same call continues where this one has stopped.
    struct paused {};

    prefix_digests(inflater::factory gunzip, text_reading reading)
        : gunzip_(gunzip), reading_(std::move(reading)) {}

    void begin_poll() { reads_ = 0; }
    /// Of the text up to `end`, or of all of a shorter one, with zeros in the gaps. Throws paused
    /// or a source_failure.
    text_digest of(log_copy& copy, std::uint64_t end, const zero_gaps& gaps) {
        end = (std::min)(end, copy.reach());
        checked_prefix found;
        for (const checked_prefix& each : copy.checked.digests) {
            const std::uint64_t length = each.digest.length();
            if (length <= end && length > found.digest.length() &&
                each.gaps == hash_of_gaps(gaps, length))
                found = each;
        }
        try {
            if (found.digest.length() < end) {
                found.digest = read(copy, found.digest, end, gaps);
                found.may_change = found.may_change || copy.checked.has_met_zeros;
            }
        } catch (const stream::source_failure&) {
            copy.checked.text.reset();
            copy.stale = true;
            throw;
        }
        copy.checked.add(found.digest, gaps, found.may_change);
        return found.digest;
    }

private:
    static constexpr std::size_t most_reads = 128;

    text_digest read(log_copy& copy, const text_digest& from, std::uint64_t end,
                     const zero_gaps& gaps) {
        const growing_text* begun = copy.checked.text.get();
        if (begun == nullptr || begun->position() > end || begun->blanked() != gaps)
            open(copy, gaps);
        growing_text& text = *copy.checked.text;
        text.advance_to(from.length(), from);
        for (;;) {
            if (text.find_gap() < end - text.position()) copy.checked.has_met_zeros = true;
            text.advance(std::min<std::uint64_t>(text.ahead().size(), end - text.position()));
            if (text.end() > end || (text.end() == end && text.is_plain())) break;
            count_read();
            if (text.read_on()) continue;
            if (text.is_plain()) throw file_replaced("a file was truncated");
            text.finish();
            text.advance(std::min<std::uint64_t>(text.ahead().size(), end - text.position()));
            copy.checked.length = text.end();
            if (text.flaw().empty()) copy.length = text.end();
            break;
        }
        if (!text.file().extend(copy.checked.tail)) throw file_replaced("a file was replaced");
        return std::exchange(copy.checked.text, nullptr)->digest();
    }
    void open(log_copy& copy, const zero_gaps& gaps) {
        count_read();
        readable_file file(copy.path);
        if (copy.has_left(file)) throw file_replaced("a file has moved");
        copy.checked.text =
            std::make_shared<growing_text>(copy.path, std::move(file), gunzip_, true, reading_);
        copy.checked.text->blank(gaps);
        copy.checked.has_met_zeros = false;
    }
    void count_read() {
        if (++reads_ > most_reads) throw paused{};
    }

    inflater::factory gunzip_;
    text_reading reading_;
    std::size_t reads_ = 0;
};

} // namespace joinery::extras::detail
