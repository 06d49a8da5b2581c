// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/posix_locks.hpp"
#include "file_system.hpp"

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <span>
#include <string>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <vector>

namespace joinery::storage {

/// The file system of the machine.
class posix_files {
public:
    int make_directory(const std::filesystem::path& path) {
        return result(::mkdir(path.c_str(), 0700));
    }
    int create(const std::filesystem::path& path) {
        return result(
            ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
    }
    int open(const std::filesystem::path& path) {
        // Without O_NONBLOCK opening a FIFO waits for a writer.
        return result(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
    }
    std::int64_t read(int handle, std::span<std::byte> to) {
        return result(::read(handle, to.data(), to.size()));
    }
    int seek(int handle, std::uint64_t offset) {
        return ::lseek(handle, static_cast<::off_t>(offset), SEEK_SET) < 0 ? -errno : 0;
    }
    std::int64_t write(int handle, std::span<const std::byte> from) {
        return result(::write(handle, from.data(), from.size()));
    }
    std::int64_t size(int handle) {
        struct stat file{};
        if (::fstat(handle, &file) != 0) return -errno;
        return S_ISREG(file.st_mode) ? std::int64_t{file.st_size} : -EINVAL;
    }
    int sync(int handle) {
#ifdef F_FULLFSYNC // on macOS fsync leaves the bytes in the drive's cache
        if (::fcntl(handle, F_FULLFSYNC) != -1) return 0;
        // Only a file system without that call gets fsync, which could hide a failed write.
        if (errno != ENOTSUP && errno != ENOTTY && errno != EINVAL) return -errno;
#endif
        return result(::fsync(handle));
    }
    void close(int handle) { ::close(handle); }
    int rename(const std::filesystem::path& from, const std::filesystem::path& to) {
        return result(std::rename(from.c_str(), to.c_str()));
    }
    int remove(const std::filesystem::path& path) { return result(::unlink(path.c_str())); }
    int exists(const std::filesystem::path& path) {
        struct stat found{};
        if (::lstat(path.c_str(), &found) == 0) return 1;
        return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
    }
    int list(const std::filesystem::path& folder, std::vector<std::string>& names) {
        std::error_code failed;
        std::filesystem::directory_iterator at(folder, failed);
        for (; !failed && at != std::filesystem::directory_iterator(); at.increment(failed))
            names.push_back(at->path().filename().string());
        return -failed.value();
    }
    /// Locks the folder itself. The users in one process share that lock.
    int lock(const std::filesystem::path& folder) {
        return detail::posix_locks::all().take(folder, detail::lock_format::folder);
    }
    void unlock(int handle) { detail::posix_locks::all().release(handle); }

private:
    template <class T>
    static T result(T returned) {
        return returned < 0 ? static_cast<T>(-errno) : returned;
    }
};

static_assert(file_system<posix_files>);

} // namespace joinery::storage
