// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/posix_locks.hpp"
#include "file_system.hpp"
#include "posix_files.hpp"

#include <cerrno>
#include <concepts>
#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace joinery::storage {

/// What records need of a file system besides file_system:
///
///     append     a file to write at its end; -ENOENT if there is none
///     truncate   takes away what is beyond a size
///     born       nanoseconds of the file's birth; 0 if the file system does not know
///
/// It also needs this call if bytes whose sync has failed stay readable, as they do on Linux:
///
///     drop_cached_pages   the next reads of a synced file come from the disk
template <class F>
concept record_file_system =
    file_system<F> && requires(F& files, int handle, const std::filesystem::path& path) {
        { files.append(path) } -> std::same_as<int>;
        { files.truncate(handle, std::uint64_t{}) } -> std::same_as<int>;
        { files.born(handle) } -> std::same_as<std::uint64_t>;
    };

/// The file system of the machine. Its lock also keeps out a second user in the same process, and
/// holds on network file systems, which lock only files that are open for writing.
class record_files : public posix_files {
public:
    int append(const std::filesystem::path& path) {
        return checked(
            ::open(path.c_str(), O_RDWR | O_APPEND | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
    }
    int truncate(int handle, std::uint64_t size) {
        return checked(::ftruncate(handle, static_cast<::off_t>(size)));
    }
    std::uint64_t born(int handle) {
// Android defines STATX_BTIME at each API level, but has statx() only from 30.
#if defined(STATX_BTIME) && !(defined(__ANDROID__) && __ANDROID_API__ < 30)
        struct statx found{};
        if (::statx(handle, "", AT_EMPTY_PATH, STATX_BTIME, &found) != 0) return 0;
        if ((found.stx_mask & STATX_BTIME) == 0 || found.stx_btime.tv_sec < 0) return 0;
        return static_cast<std::uint64_t>(found.stx_btime.tv_sec) * 1'000'000'000U +
               found.stx_btime.tv_nsec;
#elif defined(__APPLE__)
        struct stat found{};
        if (::fstat(handle, &found) != 0 || found.st_birthtimespec.tv_sec < 0) return 0;
        return static_cast<std::uint64_t>(found.st_birthtimespec.tv_sec) * 1'000'000'000U +
               static_cast<std::uint64_t>(found.st_birthtimespec.tv_nsec);
#else
        static_cast<void>(handle);
        return 0;
#endif
    }
    void drop_cached_pages([[maybe_unused]] int handle) {
#ifdef __linux__
        ::posix_fadvise(handle, 0, 0, POSIX_FADV_DONTNEED);
#endif
    }
    int lock(const std::filesystem::path& folder) {
        return detail::posix_locks::all().take(folder, detail::lock_format::file);
    }

private:
    static int checked(int result) { return result < 0 ? -errno : result; }
};

static_assert(record_file_system<record_files>);

} // namespace joinery::storage
