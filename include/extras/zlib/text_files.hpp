// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/source.hpp"
#include "../../wire/hash.hpp"
#include "../detail/connectors/files/file_form.hpp"
#include "../detail/connectors/files/file_list.hpp"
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
/// without its LF, CRLF or CR and without a byte-order mark. gzip is unpacked; UTF-16 and UTF-32
/// are converted, and so is, with a warning, Windows-1252. Other archives are refused, and binary
/// files are left out with a warning. Link with zlib.
///
/// State      what files there were when this was made. They must stay as they are.
/// Value      partitions and order are those of `files`; generations are not.
/// Cost       making it decodes the first 4 KiB of each file. A partition holds one file open, and
///            about 256 KiB and its longest line. A seek into gzip, UTF-16 or UTF-32 decodes that
///            file up to the offset.
class text_files {
public:
    using left_out_path = files::left_out_path;

    /// Throws a source_failure if the input or a part of it cannot be read (see skips_unreadable),
    /// or all of its files are left out.
    explicit text_files(const std::filesystem::path& input, const files_options& options = {})
        : list_(input, options.partitions, options.skips_unreadable) {
        const std::size_t unreadable = left_out().size();
        for (std::uint32_t p = 0; p < options.partitions; ++p) add_partition(p, options.max_line);
        if (left_out().size() > unreadable &&
            std::ranges::all_of(partitions_, &detail::text_lines::ended))
            throw stream::source_failure("cannot read " + left_out().back().path + ": " +
                                         left_out().back().reason);
    }

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(partitions_.size()); }
    void seek(std::uint32_t p, std::uint64_t offset) { partitions_.at(p).seek(offset); }
    /// Throws an unreadable_record for a line above max_line, and a source_failure if a file cannot
    /// be read, is damaged or has changed. Gives nothing for some calls while it passes over more
    /// than 16 MiB: see ended().
    std::optional<stream::record> poll(std::uint32_t p) {
        return partitions_.at(p).poll([&](const std::string& text) { list_.warn(p, text); });
    }
    /// True once a poll has found no further record.
    bool ended(std::uint32_t p) const { return partitions_.at(p).ended(); }
    /// Made from the names, lengths and first 4 KiB of the partition's files.
    std::uint64_t generation(std::uint32_t p) const { return generations_.at(p); }

    const std::vector<left_out_path>& left_out() const { return list_.left_out(); }
    /// Names each file that was left out, and each one whose text had to be guessed or replaced.
    std::optional<std::string> poll_warning(std::uint32_t p) { return list_.poll_warning(p); }
    /// Unknown if a file of the partition is gzip, UTF-16 or UTF-32.
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const { return ends_.at(p); }
    /// The file and the byte of its decoded text that an offset means.
    std::string place(std::uint32_t p, std::uint64_t offset) const {
        return partitions_.at(p).place(offset);
    }

private:
    void add_partition(std::uint32_t p, std::size_t max_line) {
        std::vector<detail::text_part> parts;
        std::string heads = "text";
        for (const auto& each : list_.of(p)) {
            detail::unpacked_file file(each.path, each.stamp, &detail::zlib_inflater::make);
            const std::string head = file.head();
            heads += std::to_string(wire::content_hash64(std::as_bytes(std::span(head)))) + ' ';
            const detail::file_form form = detail::form_of(head);
            const std::string why =
                (file.is_gzip() ? "unpacked, it holds " : "it holds ") + std::string(form.refusal);
            if (form.refusal.empty())
                parts.push_back({each.path, each.stamp, form.units, file.is_gzip(), each.size,
                                 parts.empty() ? 0 : parts.back().end()});
            else if (detail::may_hide_records(form.refusal))
                list_.skip_unreadable(p, each.path, why);
            else
                list_.leave_out(p, each.path, why);
        }
        const auto& lines = partitions_.emplace_back(std::move(parts), max_line);
        generations_.push_back(list_.generation(p, heads));
        ends_.push_back(lines.is_plain() ? std::optional(lines.end()) : std::nullopt);
    }

    detail::file_list<left_out_path> list_;
    std::vector<detail::text_lines> partitions_;
    std::vector<std::uint64_t> generations_;
    std::vector<std::optional<std::uint64_t>> ends_;
};

static_assert(stream::source<text_files>);

} // namespace joinery::extras
