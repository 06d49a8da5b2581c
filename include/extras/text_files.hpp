// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/source.hpp"
#include "detail/file_list.hpp"
#include "detail/text_lines.hpp"
#include "files.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras {

/// A text file, or all below a folder, as the input of a job. Each line is a record, without its LF,
/// CRLF or CR and without a byte-order mark. gzip is unpacked, and UTF-16 with a mark becomes UTF-8.
/// Other archives and binary files are left out with a warning. Link with zlib.
///
/// State      what files there were when this was made. They must stay as they are.
/// Value      partitions and order are those of `files`; offsets and generations are not.
/// Cost       making it decodes the first 4 KiB of each file. A seek into gzip or UTF-16 decodes that
///            file up to the offset.
class text_files {
public:
    using left_out_path = files::left_out_path;

    /// Throws a source_failure if the input cannot be read, or all of its files are refused.
    explicit text_files(const std::filesystem::path& input, const files_options& options = {})
        : list_(input, options.partitions) {
        const std::size_t unreadable = left_out().size();
        bool any = false;
        for (std::uint32_t p = 0; p < options.partitions; ++p) {
            std::vector<detail::text_lines::part> parts;
            for (const auto& each : list_.of(p)) {
                const std::string why(detail::decoded_file(each.path, each.stamp).refusal());
                if (why.empty())
                    parts.push_back({each.path, each.stamp});
                else
                    list_.leave_out(p, each.path, "it holds " + why);
            }
            any = any || !parts.empty();
            partitions_.emplace_back(std::move(parts), options.max_line);
            generations_.push_back(list_.generation(p, "text"));
        }
        if (!any && left_out().size() > unreadable)
            throw stream::source_failure("cannot read " + left_out().back().path + ": " +
                                         left_out().back().reason);
    }

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(partitions_.size()); }
    void seek(std::uint32_t p, std::uint64_t offset) { partitions_.at(p).seek(offset); }
    /// Throws an unreadable_record for a line above max_line, and a source_failure if a file cannot be
    /// read, is damaged or has changed.
    std::optional<stream::record> poll(std::uint32_t p) { return partitions_.at(p).poll(); }
    /// True once a poll has found no further record.
    bool ended(std::uint32_t p) const { return partitions_.at(p).ended(); }
    std::uint64_t generation(std::uint32_t p) const { return generations_.at(p); }

    const std::vector<left_out_path>& left_out() const { return list_.left_out(); }
    /// Names each file that was left out.
    std::optional<std::string> poll_warning(std::uint32_t p) { return list_.poll_warning(p); }
    /// The file and the byte of its decoded text that an offset means.
    std::string place(std::uint32_t p, std::uint64_t offset) const {
        return partitions_.at(p).place(offset);
    }

private:
    detail::file_list<left_out_path> list_;
    std::vector<detail::text_lines> partitions_;
    std::vector<std::uint64_t> generations_;
};

static_assert(stream::source<text_files>);

} // namespace joinery::extras
