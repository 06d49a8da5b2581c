// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/job_rules.hpp"
#include "../../stream/source.hpp"
#include "../../wire/hash.hpp"
#include "../detail/connectors/files/file_form.hpp"
#include "../detail/connectors/files/file_list.hpp"
#include "../detail/connectors/files/text_reading.hpp"
#include "../detail/connectors/files/unpacked_file.hpp"
#include "../detail/connectors/files/unread_files.hpp"
#include "../files.hpp"
#include "detail/text_lines.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras {

/// A text file, or all below a folder, as the input of a job. Each line is a record of valid UTF-8,
/// without its LF, CRLF or CR and without a byte-order mark. gzip is unpacked, and the option
/// `encoding` converts other text. Other archives are refused, and binary files are left out with a
/// warning. Link with zlib.
///
/// State      what files there were when this was made. They must stay as they are.
/// Value      partitions and order are those of `files`; generations are not.
/// Cost       making it decodes the first 4 KiB of each file. A partition holds one file open, and
///            about 256 KiB and its longest line. A seek into gzip or another encoding decodes
///            that file up to the offset.
class text_files {
public:
    using left_out_path = files::left_out_path;

    /// Throws a source_failure if the input or a part of it cannot be read (see skips_unreadable),
    /// or all of its files are left out; std::invalid_argument for an unknown encoding.
    explicit text_files(const std::filesystem::path& input, const files_options& options = {})
        : list_(input, options.partitions, options.skips_unreadable) {
        const std::size_t unreadable = left_out().size();
        const detail::text_reading reading(options.encoding);
        for (std::uint32_t p = 0; p < options.partitions; ++p)
            add_partition(p, reading, options.max_line);
        if (left_out().size() > unreadable) require_some_text();
    }

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(partitions_.size()); }
    /// Rules before v1_0 ignore `encoding`, and guess it. A seek must follow.
    void set_rules(std::uint32_t p, stream::job_rules rules) {
        partition& own = partitions_.at(p);
        const bool guesses = detail::guesses_encoding(rules);
        if (std::exchange(own.guesses, guesses) == guesses) return;
        std::swap(own.current, own.other);
        for (const std::string& each : std::exchange(own.current.warnings, {})) list_.warn(p, each);
    }
    void seek(std::uint32_t p, std::uint64_t offset) {
        partitions_.at(p).current.lines.seek(offset);
    }
    /// Throws an unreadable_record for a line that is above max_line or does not decode, and a
    /// source_failure if a file cannot be read, is damaged, has changed, or has the byte-order mark
    /// of another encoding. Gives nothing for some calls while it passes over more than 16 MiB: see
    /// ended().
    std::optional<stream::record> poll(std::uint32_t p) {
        return partitions_.at(p).current.lines.poll(
            [&](const std::string& text) { list_.warn(p, text); });
    }
    /// True once a poll has found no further record.
    bool ended(std::uint32_t p) const { return partitions_.at(p).current.lines.ended(); }
    /// Made from the encoding, and the names, lengths and first 4 KiB of the partition's files.
    std::uint64_t generation(std::uint32_t p) const { return partitions_.at(p).current.generation; }

    const std::vector<left_out_path>& left_out() const { return list_.left_out(); }
    /// Names each file that was left out.
    std::optional<std::string> poll_warning(std::uint32_t p) { return list_.poll_warning(p); }
    /// Unknown if a file of the partition is gzip or in another encoding.
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const {
        return partitions_.at(p).current.end;
    }
    /// The file and the byte of its decoded text that an offset means.
    std::string place(std::uint32_t p, std::uint64_t offset) const {
        return partitions_.at(p).current.lines.place(offset);
    }

private:
    /// A partition as some rules read it.
    struct layout {
        detail::text_lines lines;
        std::uint64_t generation = 0;
        std::vector<std::string> warnings = {}; ///< for when it becomes the current one
        std::optional<std::uint64_t> end =
            lines.is_plain() ? std::optional(lines.end()) : std::nullopt;
    };
    /// A job names its rules only later, so both layouts are made from one reading of the heads.
    struct partition {
        layout current;
        layout other;
        bool guesses = false;
    };

    void add_partition(std::uint32_t p, const detail::text_reading& reading, std::size_t max_line) {
        std::vector<detail::text_part> parts;
        std::vector<detail::text_part> guessed_parts;
        std::vector<std::string> guessed_warnings;
        std::string heads = "text";
        for (const auto& each : list_.of(p)) {
            detail::unpacked_file file(each.path, each.stamp, &detail::zlib_inflater::make);
            const std::string head = file.head();
            heads += std::to_string(wire::content_hash64(std::as_bytes(std::span(head)))) + ' ';
            const auto add = [&](std::vector<detail::text_part>& to,
                                 const detail::file_form& form) {
                to.push_back({each.path, each.stamp, form, file.is_gzip(), each.size,
                              to.empty() ? 0 : to.back().end()});
            };
            const std::string holds = file.is_gzip() ? "unpacked, it holds " : "it holds ";
            const detail::file_form form = reading.form_of(head);
            if (form.refusal.empty())
                add(parts, form);
            else if (detail::may_hide_records(form.refusal))
                list_.skip_unreadable(p, each.path, holds + std::string(form.refusal));
            else
                list_.leave_out(p, each.path, holds + std::string(form.refusal));

            const detail::file_form guessed = detail::guess_form(head);
            if (guessed.refusal.empty()) add(guessed_parts, guessed);
            if (guessed.refusal.empty() != form.refusal.empty())
                guessed_warnings.push_back(
                    "by its older rules, the job " +
                    std::string(guessed.refusal.empty() ? "reads " : "leaves out ") + each.path);
        }
        partitions_.push_back({{{std::move(parts), max_line, reading.rules},
                                list_.generation(p, heads + reading.encoding())},
                               {{std::move(guessed_parts), max_line, stream::job_rules::v0_6},
                                list_.generation(p, heads),
                                std::move(guessed_warnings)}});
    }

    // If older rules find text in the files, only the polls under the newest ones may fail.
    void require_some_text() {
        const auto has_text = [this](layout partition::* which) {
            return std::ranges::any_of(
                partitions_, [&](const partition& each) { return !(each.*which).lines.ended(); });
        };
        if (has_text(&partition::current)) return;
        const std::string why =
            "cannot read " + left_out().back().path + ": " + left_out().back().reason;
        if (!has_text(&partition::other)) throw stream::source_failure(why);
        for (partition& each : partitions_) each.current.lines.set_problem(why);
    }

    detail::file_list<left_out_path> list_;
    std::vector<partition> partitions_;
};

static_assert(stream::source<text_files>);

} // namespace joinery::extras
