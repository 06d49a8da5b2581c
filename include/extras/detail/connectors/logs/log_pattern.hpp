// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/hash.hpp"
#include "../files/partition_files.hpp"
#include "../files/unread_files.hpp"
#include "rotated_names.hpp"
#include "rotation.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fnmatch.h>
#include <optional>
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
    struct rotated_file {
        file found;
        std::string origin; ///< the path that it had, which the pattern matches
    };
    std::vector<file> files;
    std::vector<rotated_file> rotated;                       ///< under names that do not match
    std::vector<std::string> links;                          ///< which are left out
    std::vector<std::string> left_out;                       ///< pipes and devices
    std::vector<std::pair<std::string, file_stamp>> ignored; ///< for their names
    std::string error;                                       ///< why there may be more files
    std::size_t entries = 0;                                 ///< how many names were looked at
    bool has_other_shares = false; ///< a drop folder has files of other partitions
};

/// The files of one partition: those that match a glob, those below a folder, or a share of those
/// below a drop folder. As in a shell, a name that begins with a dot must be asked for. Only a
/// symbolic link that is named without wildcards is followed. The files that rotation has renamed
/// out of a glob are listed apart.
class log_pattern {
public:
    explicit log_pattern(std::string text, std::uint32_t share = 0, std::uint32_t shares = 0)
        : text_(std::move(text)), share_(share), shares_(shares) {}

    const std::string& text() const { return text_; }
    bool is_drop_folder() const { return shares_ > 0; }
    /// Whether its files still match after rotation has added to their names.
    bool matches_rotated() const { return is_folder_ || text_.ends_with('*'); }
    /// The id of a log, whatever folder the pattern begins with on this machine.
    std::uint64_t id_of(std::string_view series) const {
        const std::string folder = text_ + '/';
        const std::string_view common(series.begin(), std::ranges::mismatch(series, folder).in1);
        series.remove_prefix(common.rfind('/') + 1);
        return id_of_relative(series);
    }
    static std::uint64_t id_of_relative(std::string_view series) {
        return wire::content_hash64(std::as_bytes(std::span(series))) | 1U;
    }

    log_listing list(bool with_rotated) {
        log_listing found;
        std::error_code failed;
        const path whole(text_);
        const auto status = std::filesystem::status(whole, failed);
        is_folder_ = is_folder_ || is_drop_folder() || std::filesystem::is_directory(status);
        const bool exists = std::filesystem::exists(status);
        if (is_folder_)
            below(whole, "", found);
        else if (exists)
            add(std::filesystem::canonical(whole, failed), 0, found);
        else
            match({}, whole.begin(), whole.end(), true, with_rotated && is_glob(text_), found);
        if (with_rotated && !is_folder_ && (exists || !is_glob(text_))) list_rotated(found);
        return found;
    }
    /// Whether records may lie behind one of the listing's links, and nowhere else in the listing.
    bool lacks_target(const std::string& link, const log_listing& found) const {
        struct stat is{};
        const bool exists = ::stat(link.c_str(), &is) == 0;
        if (exists && S_ISREG(is.st_mode) && !is_drop_folder())
            return !std::ranges::contains(found.files, file_key(is.st_dev, is.st_ino),
                                          &log_listing::file::key);
        if (is_folder_) return leads_out_of(link, text_);
        return !exists && leads_out_of(link, path(link).parent_path());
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

    static std::string_view before_wildcards(std::string_view text) {
        return text.substr(0, text.find_first_of("*?[\\"));
    }
    static bool is_glob(std::string_view text) { return before_wildcards(text) != text; }
    static void match(const path& folder, path::iterator part, const path::iterator& end,
                      bool named, bool with_rotated, log_listing& found) {
        if (part == end) return add(folder, 0, found);
        const std::string glob = part->string();
        if (++part != end && !is_glob(glob))
            return match(folder / glob, part, end, named, with_rotated, found);
        const auto matches = [&](const std::string& name) {
            return ::fnmatch(glob.c_str(), name.c_str(), FNM_PERIOD) == 0;
        };
        const std::string_view start = before_wildcards(glob);
        for_each_in(folder, named, found, [&](const auto&, const std::string& name) {
            if (matches(name)) {
                match(folder / name, part, end, false, with_rotated, found);
            } else if (with_rotated && part == end && may_have_begun_with(name, start)) {
                if (const auto origin = former_name(name, matches))
                    add_rotated(folder / name, folder / *origin, found);
            }
        });
    }

    // Of a pattern without wildcards.
    void list_rotated(log_listing& found) {
        const path origin = real_path(text_);
        const auto list = [&] { return find_rotated(origin, found.entries); };
        for (const path& each : rotated_.of(origin, rotated_names::clock::now(), list))
            add_rotated(each, origin, found);
    }
    // If the pattern is a link to the newest of some dated files, as cronolog keeps one, the
    // earlier ones were that file too.
    std::optional<rotated_names::paths> find_rotated(const path& origin,
                                                     std::size_t& entries) const {
        const std::string current = origin.filename().string();
        std::error_code unknown;
        const bool is_link = std::filesystem::is_symlink(text_, unknown);
        const rotation newest(current, true);
        const auto was_current = [&](const std::string& name) {
            return may_have_begun_with(name, current) &&
                   std::ranges::contains(names_before_rotation(name), current);
        };
        const auto was_target = [&](const std::string& name) {
            if (!is_link || !may_have_begun_with(name, newest.series())) return false;
            const rotation earlier(name, true);
            return earlier.series() == newest.series() && earlier < newest;
        };
        // The file may be readable in a folder that cannot be listed, so that is no error.
        log_listing folder;
        rotated_names::paths all;
        for_each_in(origin.parent_path(), false, folder,
                    [&](const auto& entry, const std::string& name) {
                        if (was_current(name) || was_target(name)) all.push_back(entry.path());
                    });
        entries += folder.entries;
        return folder.error.empty() ? std::optional(std::move(all)) : std::nullopt;
    }
    template <class Matches>
    static std::optional<std::string> former_name(const std::string& name, Matches matches) {
        for (const std::string& each : names_before_rotation(name))
            if (matches(each)) return each;
        return std::nullopt;
    }
    static void add_rotated(const path& file, const path& origin, log_listing& found) {
        log_listing one;
        add(file, 0, one);
        if (!one.files.empty())
            found.rotated.push_back({std::move(one.files.front()), origin.string()});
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
        } else if (S_ISLNK(is.st_mode)) {
            found.links.push_back(file.string());
        } else if (!S_ISDIR(is.st_mode)) {
            found.left_out.push_back(file.string() + ": neither a file nor a folder");
        }
    }

    std::string text_;
    std::uint32_t share_;
    std::uint32_t shares_;
    rotated_names rotated_;
    bool is_folder_ = false; ///< it was one once, so its absence is an error
};

} // namespace joinery::extras::detail
