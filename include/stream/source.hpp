// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace joinery::stream {

/// One record of a partition of the input.
struct record {
    std::uint64_t offset = 0; ///< ascending within the partition; gaps are fine
    std::string_view bytes;   ///< until the partition is polled or sought again
};

/// A source cannot read its input, or the input is no longer what it was.
class source_failure : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

/// The offsets from first() to before end() were removed before they were read, for example by
/// retention. Some of them may never have had a record. The next poll continues behind them.
class records_lost : public source_failure {
public:
    records_lost(const std::string& what, std::uint64_t first, std::uint64_t end)
        : source_failure(what), first_(first), end_(end) {}

    std::uint64_t first() const { return first_; }
    std::uint64_t end() const { return end_; }

private:
    std::uint64_t first_;
    std::uint64_t end_;
};

/// The record at offset() cannot be handed out, for every reader alike: a line above the limit, for
/// example. seek(p, offset() + 1) continues behind it.
class unreadable_record : public source_failure {
public:
    unreadable_record(const std::string& what, std::uint64_t offset)
        : source_failure(what), offset_(offset) {}

    std::uint64_t offset() const { return offset_; }

private:
    std::uint64_t offset_;
};

/// Where records come from. A partition gives the same records in the same order to everybody and
/// every time, from any offset on.
///
///     partitions        how many there are, from 0 on
///     seek(p, offset)   the next record of p is the first one at `offset` or later
///     poll(p)           the next record, or nothing if there is none at the moment; does not wait
///     ended(p)          no record will ever follow; in an empty partition from the start. A source
///                       may learn this some time after the last record.
///     generation(p)     another number if the partition was made anew; 0 where nobody can tell
///
/// A source may also have:
///
///     poll_warning(p)   optional<string>: the next thing that an operator should know, each once
///     end_offset(p)     optional<uint64_t>: the offset behind the newest record; does not wait
///     place(p, offset)  string: where a record is, such as a file and a line
///
/// Nothing is skipped silently: poll throws records_lost for offsets that were removed, an
/// unreadable_record for one record, and a source_failure for whatever else cannot be read.
/// Different partitions may be used by different threads at the same time.
/// testing/source_suite.hpp checks a source.
template <class S>
concept source = requires(S& from, const S& known, std::uint32_t p, std::uint64_t offset) {
    { known.partitions() } -> std::convertible_to<std::uint32_t>;
    from.seek(p, offset);
    { from.poll(p) } -> std::same_as<std::optional<record>>;
    { from.ended(p) } -> std::same_as<bool>;
    { from.generation(p) } -> std::same_as<std::uint64_t>;
};

} // namespace joinery::stream
