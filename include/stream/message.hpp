// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/text/field_text.hpp"
#include "detail/text/job_time.hpp"
#include "detail/text/time_pattern.hpp"
#include "notation.hpp"
#include "number.hpp"
#include "parse_time.hpp"
#include "time_options.hpp"
#include "timestamp.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::stream {

/// A header of a message, a column of a CSV row, or a member of a JSON object.
struct header {
    std::string_view name;
    std::string_view value;
};

/// How far a file is read. The source chooses the id, which is not 0 and survives a rename.
struct bookmark {
    std::uint64_t file = 0;
    std::uint64_t end = 0; ///< the byte behind a record
    /// What else the source needs to recognise the file. A job stores it and hands it back. It must
    /// be zero under job_rules::v0_3, and == ignores it.
    std::array<std::uint64_t, 3> note = {};

    friend constexpr bool operator==(const bookmark& a, const bookmark& b) noexcept {
        return a.file == b.file && a.end == b.end;
    }
};

/// A record of a live job, with all that its source knows of it. The views are valid until the
/// partition is polled or sought again.
struct message {
    std::uint64_t offset = 0; ///< ascending within the partition; gaps are fine
    std::string_view bytes = {};
    std::string_view key = {};
    std::optional<stream::timestamp> timestamp = {};
    std::span<const header> headers = {};
    /// If it is not empty, the record is bad for every reader alike, and this says why.
    std::string_view problem = {};
    stream::bookmark bookmark = {}; ///< set by sources of files that change
    stream::notation notation = {}; ///< what number() and time() assume without an argument
    detail::event_clock* job_clock = nullptr; ///< set by the worker, for time()
    /// Whether the key or the value is null, and not just empty. A null value is a tombstone.
    bool has_null_key = false;
    bool has_null_value = false;

    /// The header of this name, or null. Names match regardless of surrounding space and of the
    /// case of A to Z. An exact match comes before others, and then the first.
    [[gnu::always_inline]] const header* find(std::string_view name) const {
        // Inlined, the comparison with a literal takes a few instructions and no call.
        for (const header& each : headers)
            if (each.name.size() == name.size() &&
                std::char_traits<char>::compare(each.name.data(), name.data(), name.size()) == 0)
                return &each;
        return find_similar(name);
    }

    bool has(std::string_view name) const { return find(name) != nullptr; }

    /// The value of a header. These all throw bad_field if it is missing or cannot be read.
    [[gnu::always_inline]] std::string_view text(std::string_view name) const {
        return at(name).value;
    }

    [[gnu::always_inline]] stream::number number(std::string_view name) const {
        return number(name, notation.decimal);
    }
    [[gnu::always_inline]] stream::number number(std::string_view name, decimal_mark mark) const {
        const header& found = at(name);
        return stream::number(found.value, mark, found.name);
    }

    [[gnu::always_inline]] stream::timestamp time(std::string_view name) const {
        return time(name, notation.time);
    }
    [[gnu::always_inline]] stream::timestamp time(std::string_view name, time_format format) const {
        return read_time(at(name), format, ambiguous_time::by_watermark);
    }
    stream::timestamp time(std::string_view name, const time_options& how) const {
        return read_time(at(name), how);
    }
    /// The same for other text, such as a part of `bytes`, or a date and a time from two fields.
    stream::timestamp parse_time(std::string_view value, const time_options& how = {}) const {
        return read_time({{}, value}, how);
    }

private:
    [[gnu::always_inline]] stream::timestamp read_time(const header& field, time_format format,
                                                       ambiguous_time rule) const {
        if (std::int64_t since_1970 = 0; detail::read_unix_time(field.value, format, since_1970))
            return stream::timestamp(std::chrono::milliseconds(since_1970));
        detail::written_time found;
        if (!detail::read_fixed_time(field.value, found))
            check(field, detail::read_job_time(field.value, format, job_clock, found));
        if (found.is_doubtful) check(field, detail::refuse_short_date(field.value, job_clock));
        return in_utc(field, found, rule);
    }
    stream::timestamp read_time(const header& field, const time_options& how) const {
        if (how.pattern.empty())
            return read_time(field, how.format.value_or(notation.time), how.ambiguous);
        detail::written_time found;
        const char* cause = detail::read_by_pattern(field.value, how, job_clock, found);
        const bool checks_patterns = job_clock != nullptr && job_clock->rules >= job_rules::v0_5;
        if (cause != nullptr && checks_patterns && !has_text(how.pattern))
            detail::check_pattern(how.pattern);
        check(field, cause);
        return in_utc(field, found, how.ambiguous);
    }
    /// A pattern that comes with the record is the record's fault, and not the program's.
    bool has_text(std::string_view part) const {
        for (const header& each : headers)
            if (each.value.find(part) != std::string_view::npos) return true;
        return bytes.find(part) != std::string_view::npos ||
               key.find(part) != std::string_view::npos;
    }
    stream::timestamp in_utc(const header& field, detail::written_time& found,
                             ambiguous_time rule) const {
        if (found.is_local && job_clock != nullptr && job_clock->windows.has_zone())
            check(field, detail::resolve_local(found.time, rule, *job_clock));
        return found.time;
    }
    static void check(const header& field, const char* cause) {
        if (cause != nullptr) detail::refuse_value(field.name, field.value, cause);
    }

    [[gnu::always_inline]] const header& at(std::string_view name) const {
        if (const header* found = find(name)) return *found;
        refuse_missing(name);
    }

    const header* find_similar(std::string_view name) const {
        name = detail::without_spaces(name);
        for (const header& each : headers)
            if (detail::equal_but_for_case(detail::without_spaces(each.name), name)) return &each;
        return nullptr;
    }

    [[noreturn]] void refuse_missing(std::string_view name) const {
        std::string what = "no field ";
        detail::append_quoted(what, name);
        what += headers.empty() ? ": the record has no fields" : ": the record has ";
        for (std::size_t i = 0; i < headers.size() && i < 40; ++i) {
            if (i > 0) what += ", ";
            detail::append_quoted(what, headers[i].name);
        }
        if (headers.size() > 40) what += " and more";
        throw bad_field(what);
    }
};

} // namespace joinery::stream
