// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../storage/detail/shared/folders.hpp"
#include "../../../../storage/detail/shared/open_file.hpp"
#include "../../../../storage/detail/shared/replace_file.hpp"
#include "../../../../storage/record_files.hpp"
#include "../../../../stream/store.hpp"

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// File operations on the output folder of one partition or shard, for finite and live jobs. The
/// caller holds the lock. All calls throw store_failure.
template <storage::record_file_system Files>
struct slot_folder {
    Files& files;
    const std::filesystem::path& path;

    /// The bytes of `keys`; nothing if there is no such file.
    std::optional<std::vector<std::byte>> read_keys() {
        const auto keys = path / "keys";
        const int handle = files.open(keys);
        if (handle == -ENOENT) return std::nullopt;
        storage::open_file<Files> file(files, handle, keys);
        std::vector<std::byte> bytes(
            static_cast<std::size_t>(storage::succeed(file.size(), "read", keys)));
        storage::succeed(file.read(bytes), "read", keys);
        return bytes;
    }
    /// Puts a new file in the place of `keys`, durably if the folder itself is.
    void replace_keys(std::span<const std::byte> bytes) {
        storage::replace_file(files, path / "keys", ".new", {bytes});
        storage::sync_folder(files, path);
    }
    /// The same for a folder that its parent may not have on the disk yet.
    void secure_keys(std::span<const std::byte> bytes) {
        replace_keys(bytes);
        storage::sync_folder(files, path.parent_path());
    }

    bool has(const std::string& name) {
        return storage::succeed(files.exists(path / name), "look for", path / name) != 0;
    }
    std::uint64_t size_of(const std::string& name) {
        const auto its = path / name;
        const int handle = files.open(its);
        if (handle == -ENOENT) return 0;
        storage::open_file<Files> file(files, handle, its);
        return static_cast<std::uint64_t>(storage::succeed(file.size(), "read", its));
    }
    /// For a folder without keys: throws if this file has output.
    void check_unused(const std::string& name) {
        if (size_of(name) != 0)
            throw stream::store_failure("the output has no keys any more: " +
                                        (path / name).string());
    }
    /// Throws if `there` are fewer bytes than have been committed.
    void check_size(const std::string& name, std::uint64_t there, std::uint64_t size) const {
        if (there < size)
            throw stream::store_failure("the output is shorter than it was: " +
                                        (path / name).string());
    }
    /// Truncates a file to `size` bytes, appends `text` and syncs.
    void append(const std::string& name, std::uint64_t size, std::string_view text) {
        const auto its = path / name;
        int handle = files.append(its);
        const bool fresh = handle == -ENOENT;
        if (fresh) handle = files.create(its);
        storage::open_file<Files> file(files, handle, its);
        const auto there = static_cast<std::uint64_t>(storage::succeed(file.size(), "read", its));
        check_size(name, there, size);
        if (there > size) storage::succeed(files.truncate(handle, size), "truncate", its);
        file.write(std::as_bytes(std::span(text)));
        storage::succeed(file.sync(), "sync", its);
        if (fresh || size == 0) storage::sync_folder(files, path);
    }
};

} // namespace joinery::extras::detail
