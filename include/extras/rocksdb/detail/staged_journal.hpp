// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "scratch_folder.hpp"

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

namespace joinery::extras::detail {

/// A journal that waits in a file until it is played.
///
/// State      the file, and in memory a checksum for each block of it.
/// Invariant  read() hands out only what write() was given, or throws. Otherwise a sweep would put
///            the disk's damage into the checkpoint, under a valid digest.
class staged_journal {
public:
    staged_journal(const scratch_folder& folder, std::filesystem::path path)
        : folder_(folder), path_(std::move(path)) {}

    /// The parts may come in any order, but must not overlap.
    void write(std::uint64_t offset, std::string_view bytes) {
        errno = 0;
        std::ofstream file(path_,
                           std::ios::binary | (blocks_.empty() ? std::ios::trunc : std::ios::in));
        file.seekp(static_cast<std::streamoff>(offset));
        file.write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
        file.close();
        folder_.check(file);

        while (!bytes.empty()) {
            const std::string_view part = bytes.substr(0, block_bytes);
            blocks_[offset + part.size()] = {offset, checksum_of(part)};
            offset += part.size();
            bytes.remove_prefix(part.size());
        }
    }
    void read(std::uint64_t offset, std::span<char> into) const {
        errno = 0;
        std::ifstream file(path_, std::ios::binary);
        std::string bytes;
        while (!into.empty()) {
            const auto found = blocks_.upper_bound(offset);
            if (found == blocks_.end() || found->second.begin > offset) fail("lacks a part");
            const auto [begin, checksum] = found->second;
            bytes.resize(static_cast<std::size_t>(found->first - begin));
            file.seekg(static_cast<std::streamoff>(begin));
            folder_.check(file.read(bytes.data(), static_cast<std::streamsize>(bytes.size())));
            if (checksum_of(bytes) != checksum) fail("is damaged");

            const std::size_t copied =
                bytes.copy(into.data(), into.size(), static_cast<std::size_t>(offset - begin));
            into = into.subspan(copied);
            offset += copied;
        }
    }
    void remove() const {
        std::error_code error;
        std::filesystem::remove(path_, error);
        if (error) folder_.fail(error.message());
    }

private:
    static constexpr std::size_t block_bytes = std::size_t{128} << 10U;

    struct block {
        std::uint64_t begin = 0;
        std::uint64_t checksum = 0;
    };

    static std::uint64_t checksum_of(std::string_view bytes) {
        return wire::content_hash64(std::as_bytes(std::span(bytes)));
    }
    [[noreturn]] void fail(const char* what) const {
        folder_.fail("the file " + path_.filename().string() + ' ' + what);
    }

    const scratch_folder& folder_;
    std::filesystem::path path_;
    std::map<std::uint64_t, block> blocks_; ///< by their ends
};

} // namespace joinery::extras::detail
