// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "file_system.hpp"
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

/// Makes a folder and those above it, durably. All folders above are synced, not only the new ones:
/// a process that made them may have been killed before it synced them.
template <file_system Files>
void make_folders(Files& files, const std::filesystem::path& folder) {
    std::vector<std::filesystem::path> above;
    for (auto at = folder; at.has_relative_path(); at = at.parent_path())
        if (at.has_filename()) above.push_back(at);
    for (auto at = above.rbegin(); at != above.rend(); ++at) make_folder(files, *at);
    for (const auto& each : above) {
        const std::filesystem::path parent = each.has_parent_path() ? each.parent_path() : ".";
        const int handle = files.open(parent / ".");
        if (handle == -EACCES || handle == -EPERM) continue; // not ours, and not new
        const int result = open_file<Files>(files, handle, parent).sync();
        if (!is_unsupported(result)) succeed(result, "sync", parent);
    }
}

} // namespace joinery::storage
