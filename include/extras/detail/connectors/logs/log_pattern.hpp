// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/hash.hpp"
#include "../files/partition_files.hpp"
#include "rotation.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fnmatch.h>
#include <span>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Device and inode.
using file_key = std::pair<std::uint64_t, std::uint64_t>;

struct log_listing {
    struct file {
        std::string path;
        file_key key;
        file_stamp stamp;
        std::uint64_t name_hash; ///< in a drop folder; else 0
    };
    std::vector<file> files;
    std::vector<std::string> left_out;                       ///< links, pipes and devices
    std::vector<std::pair<std::string, file_stamp>> ignored; ///< for their names
    std::string error;                                       ///< why there may be more files
    std::size_t entries = 0;                                 ///< how many names were looked at
    bool has_other_shares = false; ///< a drop folder has files of other partitions
};

/// The files of one partition: those that match a glob, those below a folder, or a share of those
/// below a drop folder. As in a shell, a name that begins with a dot must be asked for. Only a
/// symbolic link that is named without wildcards is followed.
class log_pattern {
public:
    explicit log_pattern(std::string text, std::uint32_t share = 0, std::uint32_t shares = 0)
        : text_(std::move(text)), share_(share), shares_(shares) {}

    const std::string& text() const { return text_; }
    bool is_drop_folder() const { return shares_ > 0; }
    /// The id of a log, whatever folder the pattern begins with on this machine.
    std::uint64_t id_of(std::string_view series) const {
        const std::string folder = text_ + '/';
        const std::string_view common(series.begin(), std::ranges::mismatch(series, folder).in1);
        series.remove_prefix(common.rfind('/') + 1);
        return wire::content_hash64(std::as_bytes(std::span(series))) | 1U;
    }

    log_listing list() {
        log_listing found;
        std::error_code failed;
        const path whole(text_);
        const auto status = std::filesystem::status(whole, failed);
        is_folder_ = is_folder_ || is_drop_folder() || std::filesystem::is_directory(status);
        if (is_folder_)
            below(whole, "", found);
        else if (std::filesystem::exists(status))
            add(std::filesystem::canonical(whole, failed), 0, found);
        else
            match({}, whole.begin(), whole.end(), true, found);
        return found;
    }

private:
    using path = std::filesystem::path;

    // A folder that was found by a wildcard may vanish. One that the user has named must be there.
    template <class F>
    static void for_each_in(const path& folder, bool named, log_listing& found, F f) {
        std::error_code failed;
        const path listed = folder.empty() ? "." : folder;
        std::filesystem::directory_iterator at(listed, failed);
        for (; !failed && at != std::filesystem::directory_iterator(); at.increment(failed)) {
            ++found.entries;
            f(*at, at->path().filename().string());
        }
        if (failed && (named || (failed != std::errc::no_such_file_or_directory &&
                                 failed != std::errc::not_a_directory)))
            found.error = "cannot read " + listed.string() + ": " + failed.message();
    }

    static void match(const path& folder, path::iterator part, const path::iterator& end,
                      bool named, log_listing& found) {
        if (part == end) return add(folder, 0, found);
        const std::string glob = part->string();
        if (++part != end && glob.find_first_of("*?[\\") == std::string::npos)
            return match(folder / glob, part, end, named, found);
        for_each_in(folder, named, found, [&](const auto&, const std::string& name) {
            if (::fnmatch(glob.c_str(), name.c_str(), FNM_PERIOD) == 0)
                match(folder / name, part, end, false, found);
        });
    }

    void below(const path& folder, const std::string& prefix, log_listing& found) const {
        for_each_in(folder, prefix.empty(), found, [&](const auto& entry, const std::string& name) {
            const bool is_ignored =
                name.starts_with('.') || (is_drop_folder() && is_unfinished(name));
            if (is_ignored) return ignore(entry.path(), found);
            std::error_code unknown;
            if (!entry.is_symlink(unknown) && entry.is_directory(unknown))
                return below(entry.path(), prefix + name + '/', found);
            if (!is_drop_folder()) return add(entry.path(), 0, found);
            const std::string hashed = prefix + std::string(without_gz(name));
            const std::uint64_t hash = wire::content_hash64(std::as_bytes(std::span(hashed)));
            if (hash % shares_ == share_) return add(entry.path(), hash, found);
            found.has_other_shares = true;
        });
    }
    void ignore(const path& file, log_listing& found) const {
        struct stat is{};
        if (share_ == 0 && ::lstat(file.c_str(), &is) == 0)
            found.ignored.emplace_back(file.string(), readable_file::stamp_of(is));
    }
    static bool is_unfinished(std::string_view name) {
        constexpr std::array endings{".tmp", ".part", ".partial", ".filepart", ".crdownload"};
        return std::ranges::any_of(endings, [&](const char* each) { return name.ends_with(each); });
    }

    static void add(const path& file, std::uint64_t name_hash, log_listing& found) {
        struct stat is{};
        if (::lstat(file.c_str(), &is) != 0) {
            if (const int error = errno; error != ENOENT)
                found.error =
                    "cannot read " + file.string() + ": " + std::generic_category().message(error);
        } else if (S_ISREG(is.st_mode)) {
            found.files.push_back(
                {file.string(), {is.st_dev, is.st_ino}, readable_file::stamp_of(is), name_hash});
        } else if (!S_ISDIR(is.st_mode)) {
            found.left_out.push_back(file.string() + (S_ISLNK(is.st_mode)
                                                          ? ": a symbolic link"
                                                          : ": neither a file nor a folder"));
        }
    }

    std::string text_;
    std::uint32_t share_;
    std::uint32_t shares_;
    bool is_folder_ = false; ///< it was one once, so its absence is an error
};

} // namespace joinery::extras::detail
