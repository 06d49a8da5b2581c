// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/source.hpp"
#include "../wire/hash.hpp"
#include "../wire/writer.hpp"
#include "detail/partition_files.hpp"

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
};

/// A file, or all files below a folder, as the input of a job. Each line is a record, without its
/// '\n'.
///
/// State      what files there were, and how long, when this was made. They must stay as they are.
/// Value      a file belongs to the partition that the hash of its path below the folder says, and
///            the files of a partition come in the order of these paths, by bytes. The offset of a
///            line counts the bytes of the partition before it. So all machines with the same files
///            have the same input.
/// Cost       making it opens each file once. A partition holds one file open, and 128 KiB or its
///            longest line.
/// Symbolic links below the folder are not followed, and pipes, sockets and devices not opened.
class files {
public:
    struct left_out_path {
        std::string path;
        std::string reason;
    };

    /// Throws a source_failure if there is no such file or folder, or it cannot be read.
    explicit files(const std::filesystem::path& input, const files_options& options = {}) {
        if (options.partitions == 0) throw std::invalid_argument("an input needs a partition");
        std::vector<entry> found;
        std::error_code failed;
        const auto status = std::filesystem::status(input, failed);
        if (std::filesystem::is_directory(status)) {
            list(input, "", found);
        } else if (std::filesystem::is_regular_file(status)) {
            // The one path that may be a link, since the user has named it.
            add(std::filesystem::canonical(input), input.filename().string(), found);
        } else {
            left_out_.push_back({input.string(), failed ? failed.message() : not_a_file});
        }
        if (found.empty() && !left_out_.empty() && left_out_.front().path == input.string())
            throw stream::source_failure("cannot read " + input.string() + ": " +
                                         left_out_.front().reason);
        deal(std::move(found), options);
    }

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(partitions_.size()); }
    void seek(std::uint32_t p, std::uint64_t offset) { partitions_.at(p).lines.seek(offset); }
    /// Throws a source_failure if the next line is too long, which goes on until the partition is
    /// sought behind its offset; or if a file cannot be read or has changed.
    std::optional<stream::record> poll(std::uint32_t p) { return partitions_.at(p).lines.poll(); }
    bool ended(std::uint32_t p) const { return partitions_.at(p).lines.ended(); }
    /// Made from the names and lengths of the partition's files.
    std::uint64_t generation(std::uint32_t p) const { return partitions_.at(p).generation; }

    /// What was found and is no part of the input: links, pipes and the like, and files and folders
    /// that cannot be read.
    const std::vector<left_out_path>& left_out() const { return left_out_; }
    /// The file and the byte in it that an offset means, to be shown to people.
    std::string place(std::uint32_t p, std::uint64_t offset) const {
        return partitions_.at(p).lines.place(offset);
    }

private:
    static constexpr const char* not_a_file = "neither a file nor a folder";

    struct entry {
        std::string name; ///< below the folder
        std::string path;
        std::uint64_t size = 0;
    };
    struct partition {
        detail::partition_files lines;
        std::uint64_t generation = 0;
    };

    void add(const std::filesystem::path& path, std::string name, std::vector<entry>& to) {
        const detail::readable_file file(path.string());
        if (file.error() != 0)
            left_out_.push_back({path.string(), std::generic_category().message(file.error())});
        else
            to.push_back({std::move(name), path.string(), file.size()});
    }

    void list(const std::filesystem::path& folder, const std::string& prefix,
              std::vector<entry>& to) {
        std::error_code failed;
        std::filesystem::directory_iterator at(folder, failed);
        for (; !failed && at != std::filesystem::directory_iterator(); at.increment(failed)) {
            std::error_code unknown;
            const auto status = at->symlink_status(unknown);
            const std::string name = prefix + at->path().filename().string();
            if (std::filesystem::is_directory(status))
                list(at->path(), name + "/", to);
            else if (std::filesystem::is_regular_file(status))
                add(at->path(), name, to);
            else
                left_out_.push_back({at->path().string(), reason(status, unknown)});
        }
        if (failed) left_out_.push_back({folder.string(), failed.message()});
    }
    static std::string reason(std::filesystem::file_status status, std::error_code unknown) {
        if (unknown) return unknown.message();
        return std::filesystem::is_symlink(status) ? "a symbolic link" : not_a_file;
    }

    static std::uint64_t hash(std::string_view text) {
        return wire::content_hash64(std::as_bytes(std::span(text)));
    }

    void deal(std::vector<entry> found, const files_options& options) {
        std::ranges::sort(found, {}, &entry::name);
        std::vector<std::vector<detail::partition_files::part>> parts(options.partitions);
        std::vector<wire::writer> contents(options.partitions);
        for (entry& each : found) {
            if (each.size == 0) continue;
            const auto p = wire::as_size(hash(each.name) % options.partitions);
            const std::uint64_t begin = parts[p].empty() ? 0 : parts[p].back().end();
            parts[p].push_back({std::move(each.path), begin, each.size});
            contents[p].varint(each.name.size());
            contents[p].raw(std::as_bytes(std::span(each.name)));
            contents[p].varint(each.size);
        }
        for (std::uint32_t p = 0; p < options.partitions; ++p)
            partitions_.push_back(
                {detail::partition_files(std::move(parts[p]), options.max_line),
                 std::max<std::uint64_t>(wire::content_hash64(contents[p].bytes()), 1)});
    }

    std::vector<partition> partitions_;
    std::vector<left_out_path> left_out_;
};

static_assert(stream::source<files>);

} // namespace joinery::extras
