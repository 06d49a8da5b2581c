// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <span>
#include <string>
#include <vector>

namespace joinery::storage {

/// What a store of files needs of a file system, so that its logic also runs on a simulated disk.
/// The calls are those of POSIX, but return -errno where POSIX sets errno:
///
///     make_directory  one folder, for its owner alone; -EEXIST if there is something
///     create          a new file to write, for its owner alone; -EEXIST if there is something
///     open            a file to read, or a folder to sync; never waits and follows no link
///     read, write     how many bytes; 0 at the end
///     size            of a regular file; -EINVAL if it is something else
///     sync            what was written through any handle, or the names in a folder
///     rename          replaces what is there, in one step
///     exists          1 or 0; a link exists, wherever it leads
///     list            appends the names in a folder
///     seek            where the next read begins; without it, what comes before is read, too
///     lock            a handle that no other process gets; -EWOULDBLOCK while another has it
template <class F>
concept file_system =
    requires(F& files, const std::filesystem::path& path, int handle, std::span<std::byte> to,
             std::span<const std::byte> from, std::vector<std::string>& names) {
        { files.make_directory(path) } -> std::same_as<int>;
        { files.create(path) } -> std::same_as<int>;
        { files.open(path) } -> std::same_as<int>;
        { files.read(handle, to) } -> std::same_as<std::int64_t>;
        { files.write(handle, from) } -> std::same_as<std::int64_t>;
        { files.size(handle) } -> std::same_as<std::int64_t>;
        { files.sync(handle) } -> std::same_as<int>;
        files.close(handle);
        { files.rename(path, path) } -> std::same_as<int>;
        { files.remove(path) } -> std::same_as<int>;
        { files.exists(path) } -> std::same_as<int>;
        { files.list(path, names) } -> std::same_as<int>;
        { files.lock(path) } -> std::same_as<int>;
        files.unlock(handle);
    };

} // namespace joinery::storage
