// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../files/partition_files.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <sys/stat.h>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Keeps the paths of a log's rotated files while nothing in their folder can have been renamed.
///
/// Invariant  they were listed when the folder had had its modification time for `granularity`,
///            so any later change gives it another one.
class rotated_names {
public:
    using paths = std::vector<std::filesystem::path>;
    using clock = std::chrono::steady_clock;

    static constexpr std::chrono::seconds granularity{2}; ///< of the coarsest file system, FAT
    static constexpr std::chrono::seconds lifetime{10};   ///< some mounts have no times for folders

    /// `list()` returns the paths, or nothing if it cannot read the folder.
    template <class List>
    const paths& of(const std::filesystem::path& current, clock::time_point now, List list) {
        const state seen{current, stamp_of(current)[0], stamp_of(current.parent_path())};
        if (seen != state_) {
            state_ = seen;
            changed_at_ = now;
            valid_until_ = {};
        }
        if (now < valid_until_) return paths_;
        std::optional<paths> found = list();
        if (found && now >= changed_at_ + granularity) valid_until_ = now + lifetime;
        paths_ = std::move(found).value_or(paths());
        return paths_;
    }

private:
    struct state {
        std::filesystem::path current;
        std::uint64_t inode = 0; ///< of the current file
        file_stamp folder{};
        friend bool operator==(const state&, const state&) = default;
    };

    static file_stamp stamp_of(const std::filesystem::path& path) {
        struct stat is{};
        const bool exists = ::stat(path.empty() ? "." : path.c_str(), &is) == 0;
        return exists ? readable_file::stamp_of(is) : file_stamp{};
    }

    state state_;
    paths paths_;
    clock::time_point changed_at_;
    clock::time_point valid_until_;
};

} // namespace joinery::extras::detail
