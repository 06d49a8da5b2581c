// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/source.hpp"
#include "../wire/hash.hpp"
#include "../wire/writer.hpp"
#include "detail/connectors/files/file_form.hpp"
#include "detail/connectors/files/file_list.hpp"
#include "detail/connectors/files/partition_files.hpp"
#include "detail/connectors/files/unread_files.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras {

struct files_options {
    std::uint32_t partitions = 16;
    std::size_t max_line = std::size_t{1} << 20; ///< bytes; a longer line throws
    /// Leave out, with a warning, what may have records and is not read: an unreadable file or
    /// folder, a symbolic link out of the folder, an archive. Otherwise the constructor throws.
    /// `files` then reads an archive as it is.
    bool skips_unreadable = false;
    /// For `text_files`: that of all files, by a name that `iconv -l` lists.
    std::string_view encoding = "UTF-8";
};

/// A file, or all files below a folder, as the input of a job. Each line is a record, without its
/// '\n', and otherwise as its bytes are. For text as people save it there is `text_files`.
///
/// State      what files there were, and how long, when this was made. They must stay as they are.
/// Value      a file belongs to the partition that the hash of its path below the folder says, and
///            the files of a partition come in the order of these paths, by bytes. The offset of a
///            line counts the bytes of the partition before it. So all machines with the same files
///            have the same input.
/// Cost       making it reads the first 4 KiB of each file. A partition holds one file open, and
///            128 KiB or its longest line.
/// Symbolic links below the folder are not followed, and pipes, sockets and devices not opened.
class files {
public:
    struct left_out_path {
        std::string path;
        std::string reason;
    };

    /// Throws a source_failure if the input or a part of it cannot be read: see skips_unreadable.
    explicit files(const std::filesystem::path& input, const files_options& options = {})
        : list_(input, options.partitions, options.skips_unreadable) {
        if (options.encoding != files_options().encoding)
            throw std::invalid_argument("extras::files converts nothing: for the option .encoding, "
                                        "use extras::text_files");
        for (std::uint32_t p = 0; p < options.partitions; ++p) {
            std::vector<detail::partition_files::part> parts;
            for (const auto& each : list_.of(p)) {
                parts.push_back(
                    {each.path, parts.empty() ? 0 : parts.back().end(), each.size, each.stamp});
                check_head(p, each.path, options.skips_unreadable);
            }
            partitions_.push_back({detail::partition_files(std::move(parts), options.max_line),
                                   list_.generation(p, "")});
        }
    }

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(partitions_.size()); }
    void seek(std::uint32_t p, std::uint64_t offset) { partitions_.at(p).lines.seek(offset); }
    /// Throws an unreadable_record if the next line is too long, which goes on until the partition
    /// is sought behind its offset; a source_failure if a file cannot be read or has changed.
    std::optional<stream::record> poll(std::uint32_t p) { return partitions_.at(p).lines.poll(); }
    bool ended(std::uint32_t p) const { return partitions_.at(p).lines.ended(); }
    /// Made from the names and lengths of the partition's files.
    std::uint64_t generation(std::uint32_t p) const { return partitions_.at(p).generation; }

    /// The paths that are not read: links within the folder, special files such as pipes, and
    /// those that skips_unreadable leaves out.
    const std::vector<left_out_path>& left_out() const { return list_.left_out(); }
    /// Names each file that was left out, or whose first 4 KiB are not plain text with LF line
    /// ends.
    std::optional<std::string> poll_warning(std::uint32_t p) { return list_.poll_warning(p); }
    std::optional<std::uint64_t> end_offset(std::uint32_t p) const {
        return partitions_.at(p).lines.end();
    }
    /// The file and the byte in it that an offset means, to be shown to people.
    std::string place(std::uint32_t p, std::uint64_t offset) const {
        return partitions_.at(p).lines.place(offset);
    }

private:
    struct partition {
        detail::partition_files lines;
        std::uint64_t generation = 0;
    };

    void check_head(std::uint32_t p, const std::string& path, bool reads_archives) {
        std::string head(detail::head_size, '\0');
        const auto got = detail::readable_file(path).read(head.data(), head.size(), 0);
        head.resize(got < 0 ? 0 : static_cast<std::size_t>(got));
        const std::string container(detail::container_of(head));
        if (!reads_archives && !container.empty() && detail::may_hide_records(container))
            throw stream::source_failure(detail::printable(
                "cannot read " + path + ": it holds " + container +
                "; extras::text_files unpacks gzip, and skips_unreadable takes the raw bytes"));
        if (const std::string why(detail::not_plain(head)); !why.empty())
            list_.warn(p, path + " holds " + why +
                              ", which extras::files reads as raw bytes; see extras::text_files");
    }

    detail::file_list<left_out_path> list_;
    std::vector<partition> partitions_;
};

static_assert(stream::source<files>);

} // namespace joinery::extras
