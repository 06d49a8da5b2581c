// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/folder_lock.hpp"
#include "../../../storage/record_files.hpp"
#include "../../../stream/keyed_state_error.hpp"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>

namespace joinery::extras::detail {

/// A folder whose content is disposable.
///
/// Invariant  it erases only below a folder that it has locked, and that it had marked while that
///            was empty.
class scratch_folder {
public:
    explicit scratch_folder(std::filesystem::path root) : root_(std::move(root)) {
        try {
            std::filesystem::create_directories(root_);
            if (!std::filesystem::exists(root_ / marker)) mark();
            lock_.emplace(files_, root_);
            if (!lock_->is_held()) throw std::runtime_error("its file system has no locks");
            std::filesystem::remove_all(path());
            std::filesystem::create_directory(path());
            // RocksDB's files follow the umask, and have the state in plain text.
            std::filesystem::permissions(path(), std::filesystem::perms::owner_all);
        } catch (const std::runtime_error& failed) {
            fail(failed.what());
        }
    }
    scratch_folder(const scratch_folder&) = delete;
    scratch_folder& operator=(const scratch_folder&) = delete;
    ~scratch_folder() {
        std::error_code ignored; // the next start tries again
        std::filesystem::remove_all(path(), ignored);
    }

    std::filesystem::path path() const { return root_ / "state"; }

    [[noreturn]] void fail(const std::string& why) const {
        throw stream::keyed_state_error("keyed_state: the local store in " + root_.string() +
                                        " has failed: " + why +
                                        ". It is scratch space, so nothing is lost");
    }
    /// After an operation on a file stream.
    void check(const std::ios& file) const {
        if (!file)
            fail(errno != 0 ? std::generic_category().message(errno) : "a file is too short");
    }

private:
    static constexpr const char* marker = "JOINERY_SCRATCH";

    // The root of a volume has lost+found.
    void mark() const {
        for (const auto& each : std::filesystem::directory_iterator(root_))
            if (each.path().filename() != "lost+found")
                throw std::runtime_error("the folder has other files; name a new or empty one");
        if (!std::ofstream(root_ / marker))
            throw std::system_error(errno, std::generic_category(), "cannot write");
    }

    std::filesystem::path root_;
    storage::record_files files_; ///< its lock also keeps out other states of this process
    std::optional<storage::folder_lock<storage::record_files>> lock_;
};

} // namespace joinery::extras::detail
