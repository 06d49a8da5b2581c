// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../record_files.hpp"
#include "record_end.hpp"
#include "shared/open_file.hpp"

#include <concepts>
#include <cstdint>
#include <filesystem>
#include <span>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace joinery::storage::detail {

/// A record's file, opened for appends.
template <record_file_system Files>
class open_record {
public:
    /// The paths and handles of a file system with its own append() may not be the machine's.
    static constexpr bool may_stay_open = requires {
        requires std::same_as<decltype(&Files::append), decltype(&record_files::append)>;
    };

    /// Takes what append() returned.
    open_record(Files& files, int opened, std::filesystem::path at)
        : path(std::move(at)),
          handle(opened),
          file(files, handle, path),
          size(static_cast<std::uint64_t>(succeed(file.size(), "append to", path))),
          born(files.born(handle)),
          has_status_(may_stay_open && ::fstat(handle, &status_) == 0) {}

    /// Whether opening the path again would give this file; updates `size` if so. Writes and syncs
    /// of a deleted file succeed, although no restart would find them.
    bool revalidate() {
        struct stat now{};
        if (!has_status_ || ::lstat(path.c_str(), &now) != 0) return false;
        size = static_cast<std::uint64_t>(now.st_size);
        return now.st_dev == status_.st_dev && now.st_ino == status_.st_ino &&
               now.st_mode == status_.st_mode;
    }

    /// Whether the file has those last bytes at that place. True where it cannot be read.
    /// Precondition: it is long enough.
    bool has_last_bytes(const record_end& end) const {
        if (!has_status_) return true;
        record_end found{end.size};
        const std::span<std::byte> to = std::span(found.last).last(end.count());
        const auto offset = static_cast<::off_t>(end.size - to.size());
        return ::pread(handle, to.data(), to.size(), offset) < 0 || found == end;
    }

    std::filesystem::path path;
    int handle;
    open_file<Files> file;
    std::uint64_t size;
    std::uint64_t born;

private:
    struct stat status_{};
    bool has_status_;
};

} // namespace joinery::storage::detail
