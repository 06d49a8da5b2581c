// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/live_source.hpp"
#include "../detail/connectors/formats/framing.hpp"
#include "../detail/connectors/logs/log_partitions.hpp"
#include "../logs_options.hpp"
#include "detail/zlib_inflater.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras {

/// Logs that grow, rotate and are gzipped, as the input of a live job. Each line is a record of
/// valid UTF-8, decoded as by `text_files`. Link with zlib. docs/extras/sources.md has the limits.
///
/// State      how far each file is read. A file is known by the digest of what was read, so
///            renaming and gzip change nothing. Nor does copying: see log_copies.
/// Value      each pattern is a partition, whose files are read oldest first. Offsets number the
///            records. A line is handed out once it has its line end, or its file is finished.
/// Cost       an open file takes about 256 KiB and its longest line. A partition has one, and up to
///            64 more in gzip or another encoding. A poll never waits. After a start each file is
///            read up to its bookmark once more, to compare it.
/// Different partitions may be used by different threads at the same time.
class logs {
public:
    /// A pattern is a glob as in a shell, or a folder, which stands for all files below it. It need
    /// not match anything yet. Unless they are `complete`, logs are followed into rotated files
    /// that a glob does not match. Throws std::invalid_argument if there is none, if one is
    /// repeated, or for an unknown encoding.
    explicit logs(const std::vector<std::string>& patterns, const logs_options& options = {})
        : partitions_(patterns, options, &detail::zlib_inflater::make) {}
    // Without this, two literals would be taken for the iterators of one string.
    explicit logs(std::initializer_list<std::string> patterns, const logs_options& options = {})
        : logs(std::vector<std::string>(patterns), options) {}

    /// A folder into which finished files are put. They are dealt to partitions by the hash of
    /// their path below it, and known by that path and their text.
    static logs drop_folder(const std::filesystem::path& folder, std::uint32_t partitions,
                            const logs_options& options = {}) {
        return logs(folder, partitions, options);
    }

    std::uint32_t partitions() const { return partitions_.size(); }
    /// Bookmarks that were made under older rules lower the rules to those.
    void resume(std::uint32_t p, const stream::resume_point& point) {
        partitions_.resume(p, point);
    }
    /// A record above max_line has a `problem`, and its first bytes. Throws input_changed if a
    /// replay is impossible, or a file that was read now belongs to another partition. Throws a
    /// source_failure if two patterns have one file. What cannot be read is a warning, or with
    /// `complete` a source_failure.
    std::optional<stream::message> poll_message(std::uint32_t p) { return partitions_.poll(p); }
    /// Only with `complete`: once a poll has found no further record.
    bool ended(std::uint32_t p) const { return partitions_.ended(p); }
    /// Whether a poll has just found no record, and could read all files and folders.
    bool caught_up(std::uint32_t p) const { return partitions_.caught_up(p); }
    /// A bookmark without a record, to be stored with the others. It tells the files that were
    /// rotated before the job from later ones. Nothing before the first poll, or if none is needed.
    std::optional<stream::bookmark> start_bookmark(std::uint32_t p) const {
        return partitions_.start_bookmark(p);
    }
    /// Whether the file has been missing for forget_after, while others were there. If it comes
    /// back after this has said so, it is read again.
    bool is_gone(std::uint32_t p, std::uint64_t file) { return partitions_.is_gone(p, file); }
    /// Bytes of text that are not read, as of the last poll; estimated unless it is plain UTF-8.
    std::optional<std::uint64_t> bytes_behind(std::uint32_t p) const {
        return partitions_.bytes_behind(p);
    }
    std::optional<std::string> poll_warning(std::uint32_t p) { return partitions_.poll_warning(p); }
    /// File and byte of the record that the last poll has handed out; for others, the pattern.
    std::string place(std::uint32_t p, std::uint64_t offset) const {
        return partitions_.place(p, offset);
    }
    /// A file that has vanished with records that were not read, or may have.
    std::optional<std::string> poll_loss(std::uint32_t p) { return partitions_.poll_loss(p); }
    /// Files that it cannot read, or takes for copies. A warning names each.
    std::uint64_t files_left_out(std::uint32_t p) const { return partitions_.files_left_out(p); }
    /// Whether a file or folder cannot be read, or the pattern has never matched.
    bool is_unreachable(std::uint32_t p) const { return partitions_.is_unreachable(p); }
    /// With `complete`, unless `in_order` is set.
    bool is_unordered(std::uint32_t p) const { return partitions_.is_unordered(p); }
    /// A log is the files whose paths differ only in a date, a last number and ".gz"; see also
    /// numbers_rotate.
    std::uint64_t log_of(std::uint32_t p) const { return partitions_.log_of(p); }
    std::vector<stream::log_status> list_logs(std::uint32_t p) const {
        return partitions_.list_logs(p);
    }
    void prefer_log(std::uint32_t p, std::uint64_t id) { partitions_.prefer_log(p, id); }

protected:
    /// The same files in another format.
    logs(logs&& files, const detail::make_framing& make) : logs(std::move(files)) {
        partitions_.set_framing(make);
    }

private:
    logs(const std::filesystem::path& folder, std::uint32_t partitions, const logs_options& options)
        : partitions_(folder.string(), partitions, options, &detail::zlib_inflater::make) {}

    // A worker reads blocks past poll_message, unless a derived class has its own.
    template <std::derived_from<logs> Source>
        requires std::same_as<decltype(&Source::poll_message), decltype(&logs::poll_message)>
    friend detail::log_block* open_record_block(Source& from, std::uint32_t p, std::size_t most) {
        return static_cast<logs&>(from).partitions_.open_block(p, most);
    }

    detail::log_partitions partitions_;
};

static_assert(stream::changing_source<logs> && stream::live_source<logs>);

} // namespace joinery::extras
