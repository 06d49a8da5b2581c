// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cerrno>
#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <map>
#include <mutex>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace joinery::storage::detail {

/// What is locked to have a folder. Processes of different releases exclude each other only while
/// each kind of folder keeps its format.
enum class lock_format : std::uint8_t {
    folder, ///< the folder itself, shared within a process: directory stores
    file    ///< `.lock` in it, for one user, also on NFS: records and output
};

/// The folders that this process has locked. flock counts each opening as another owner, so those
/// who share a lock share its handle.
///
/// State      handle -> what it locks, how many use it, and the process: a forked one inherits
///            handles, not locks.
class posix_locks {
public:
    static posix_locks& all() {
        // Never destroyed: a static object, or a thread that waits for its disk, unlocks later.
        static posix_locks& only = *new posix_locks;
        return only;
    }

    /// Returns the handle to release, or -errno.
    int take(const std::filesystem::path& folder, lock_format format) {
        constexpr int usual = O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC;
        // NFS locks only files that are open for writing.
        const int handle = format == lock_format::file
                               ? ::open((folder / ".lock").c_str(), O_RDWR | O_CREAT | usual, 0600)
                               : ::open((folder / ".").c_str(), O_RDONLY | usual);
        if (handle < 0) return -errno;
        struct stat locked{};
        if (::fstat(handle, &locked) != 0) return refuse(handle);
        const std::lock_guard one_at_a_time(guard_);
        for (auto& [shared, its] : held_) {
            if (its.device != locked.st_dev || its.node != locked.st_ino) continue;
            if (its.process != ::getpid()) continue;
            ::close(handle);
            // flock would refuse it too, but under Emscripten that is a stub which always succeeds.
            if (format == lock_format::file) return -EWOULDBLOCK;
            ++its.users;
            return shared;
        }
        if (::flock(handle, LOCK_EX | LOCK_NB) != 0) return refuse(handle);
        held_[handle] = {locked.st_dev, locked.st_ino, 1, ::getpid()};
        return handle;
    }
    void release(int handle) {
        const std::lock_guard one_at_a_time(guard_);
        const auto at = held_.find(handle);
        if (at == held_.end() || --at->second.users > 0) return;
        // A child that was forked meanwhile may still have the handle.
        if (at->second.process == ::getpid()) ::flock(handle, LOCK_UN);
        ::close(handle);
        held_.erase(at);
    }

private:
    struct holder {
        ::dev_t device = 0;
        ::ino_t node = 0;
        int users = 0;
        ::pid_t process = 0;
    };
    static int refuse(int handle) {
        const int error = errno;
        ::close(handle);
        return -error;
    }

    std::mutex guard_;
    std::map<int, holder> held_;
};

} // namespace joinery::storage::detail
