// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/detail/shared/folders.hpp"
#include "../../../storage/detail/shared/open_file.hpp"
#include "../../../storage/posix_files.hpp"
#include "../../../stream/store.hpp"
#include "../../../wire/random_seed.hpp"

#include <array>
#include <bit>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <span>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// New random bytes of the system. Throws std::system_error.
inline std::array<std::byte, 32> random_bytes() {
    std::array<std::uint64_t, 4> words{};
    for (std::uint64_t& each : words) each = wire::random_seed();
    return std::bit_cast<std::array<std::byte, 32>>(words);
}

/// The cluster's shared secret, a file of 32 bytes. The first process creates it atomically,
/// readable only by its owner. Throws stream::store_failure.
class secret_file {
public:
    explicit secret_file(std::filesystem::path path) : path_(std::move(path)) {}

    std::vector<std::byte> read_or_make() {
        if (files_.exists(path_) == 0) make();
        return read();
    }
    std::vector<std::byte> read() {
        storage::open_file<storage::posix_files> file(files_, open(), path_);
        std::vector<std::byte> bytes(size + 1);
        const auto got = file.size() < 0 ? file.size() : file.read(bytes);
        if (got != static_cast<std::int64_t>(size))
            throw stream::store_failure("no secret: " + path_.string() +
                                        " is not a file of 32 bytes");
        bytes.resize(size);
        return bytes;
    }
    /// Whether this object has made the file.
    bool is_new() const { return is_new_; }
    /// Whether other users of the machine may read it.
    bool is_open_to_others() const {
        const auto allowed = std::filesystem::status(path_).permissions();
        return (allowed & std::filesystem::perms(0077)) != std::filesystem::perms::none;
    }

private:
    static constexpr std::size_t size = 32;

    // A link is followed: the user has named it, and systems that hand out secrets make links.
    int open() {
        const int handle = ::open(path_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        return handle < 0 ? -errno : handle;
    }

    void make() {
        const std::filesystem::path folder = path_.has_parent_path() ? path_.parent_path() : ".";
        storage::make_folders(files_, folder);
        // A random name, as processes in two containers may have the same pid.
        const std::uint64_t chance = wire::random_seed();
        const std::filesystem::path beside = path_.string() + "." + std::to_string(chance) + ".new";
        {
            storage::open_file<storage::posix_files> file(files_, files_.create(beside), beside);
            file.write(random_bytes());
            storage::succeed(file.sync(), "sync", beside);
        }
        // Unlike rename, this does not replace a file that another process has just created.
        const int made = ::link(beside.c_str(), path_.c_str()) == 0 ? 0 : -errno;
        files_.remove(beside);
        if (made != -EEXIST) storage::succeed(made, "make", path_);
        storage::sync_folder(files_, folder);
        is_new_ = made == 0;
    }

    std::filesystem::path path_;
    storage::posix_files files_;
    bool is_new_ = false;
};

} // namespace joinery::extras::detail
