// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../file_system.hpp"
#include "open_file.hpp"

#include <cstddef>
#include <filesystem>
#include <initializer_list>
#include <span>
#include <string_view>

namespace joinery::storage {

/// The bytes of a file, one piece after the other.
using file_pieces = std::initializer_list<std::span<const std::byte>>;

/// Puts a file in the place of `path` in one step: writes it under that name with `suffix`, syncs
/// it, calls on_synced(handle), and renames it. The new name is durable after sync_folder(), which
/// is left to the caller because one sync serves many files. Throws store_failure and leaves no
/// temporary file; `path` then has its old bytes or, if the rename failed, perhaps the new ones.
/// Source: Pillai et al., OSDI 2014.
template <file_system Files, class OnSynced>
void replace_file(Files& files, const std::filesystem::path& path, std::string_view suffix,
                  file_pieces pieces, OnSynced on_synced) {
    const auto beside = std::filesystem::path(path).concat(suffix);
    files.remove(beside); // whatever it is, it is not followed
    try {
        {
            const int handle = files.create(beside);
            open_file<Files> file(files, handle, beside);
            for (const auto each : pieces) file.write(each);
            succeed(file.sync(), "sync", beside);
            on_synced(handle);
        }
        succeed(files.rename(beside, path), "rename", beside);
    } catch (...) {
        files.remove(beside);
        throw;
    }
}
template <file_system Files>
void replace_file(Files& files, const std::filesystem::path& path, std::string_view suffix,
                  file_pieces pieces) {
    replace_file(files, path, suffix, pieces, [](int) {});
}

} // namespace joinery::storage
