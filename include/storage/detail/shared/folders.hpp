// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../file_system.hpp"
#include "open_file.hpp"

#include <cerrno>
#include <filesystem>
#include <vector>

namespace joinery::storage {

/// Whether a file system answers that it has no such call.
inline bool is_unsupported(int result) {
    return result == -EINVAL || result == -ENOTSUP || result == -EOPNOTSUPP || result == -ENOSYS;
}

/// Makes the names in a folder durable. Returns false on a file system that cannot; throws
/// store_failure if it fails.
template <file_system Files>
bool sync_folder(Files& files, const std::filesystem::path& folder) {
    const int result = open_file<Files>(files, files.open(folder / "."), folder).sync();
    if (is_unsupported(result)) return false;
    succeed(result, "sync", folder);
    return true;
}

/// Makes one folder, unless there is something of that name.
template <file_system Files>
void make_folder(Files& files, const std::filesystem::path& folder) {
    const int made = files.make_directory(folder);
    if (made != -EEXIST) succeed(made, "make the directory", folder);
}

namespace detail {
/// Makes the names durable that lead to a folder which exists.
template <file_system Files>
void sync_folders_above(Files& files, const std::filesystem::path& folder) {
    for (auto at = folder; at.has_relative_path(); at = at.parent_path()) {
        if (!at.has_filename()) continue;
        const std::filesystem::path parent = at.has_parent_path() ? at.parent_path() : ".";
        const int handle = files.open(parent / ".");
        // A folder that is forbidden, hidden or read-only has no name that this program has made.
        const bool is_hidden = handle == -ENOENT || handle == -ENOTDIR || handle == -EXDEV;
        if (handle == -EACCES || handle == -EPERM || is_hidden || is_unsupported(handle)) continue;
        const int result = open_file<Files>(files, handle, parent).sync();
        if (!is_unsupported(result) && result != -EROFS) succeed(result, "sync", parent);
    }
}
} // namespace detail

/// Makes a folder and those above it, durably. All folders above are synced, not only the new ones:
/// a process that made them may have been killed before it synced them.
template <file_system Files>
void make_folders(Files& files, const std::filesystem::path& folder) {
    std::vector<std::filesystem::path> above;
    for (auto at = folder; at.has_relative_path(); at = at.parent_path())
        if (at.has_filename()) above.push_back(at);
    for (auto at = above.rbegin(); at != above.rend(); ++at) make_folder(files, *at);
    detail::sync_folders_above(files, folder);
}

} // namespace joinery::storage
