// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/shared/folders.hpp"
#include "detail/shared/open_file.hpp"
#include "file_system.hpp"
#include "store_failure.hpp"

#include <cerrno>
#include <filesystem>

namespace joinery::storage {

/// The lock of a folder, for as long as this object lives, in the format that `Files` uses.
template <file_system Files>
class folder_lock {
public:
    /// Never waits. Throws store_in_use if another has the lock, and store_failure.
    folder_lock(Files& files, const std::filesystem::path& folder)
        : files_(files), handle_(files.lock(folder)) {
        if (handle_ == -EWOULDBLOCK) throw store_in_use("another process uses " + folder.string());
        // NFS locks nothing that is open for reading only: EBADF.
        if (handle_ != -EBADF && handle_ != -ENOLCK && !is_unsupported(handle_))
            succeed(handle_, "lock", folder);
    }
    folder_lock(const folder_lock&) = delete;
    folder_lock& operator=(const folder_lock&) = delete;
    ~folder_lock() {
        if (is_held()) files_.unlock(handle_);
    }

    /// False on a file system without locks.
    bool is_held() const { return handle_ >= 0; }

private:
    Files& files_;
    int handle_;
};

} // namespace joinery::storage
