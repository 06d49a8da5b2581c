// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/detail/shared/open_file.hpp"
#include "../../../storage/posix_files.hpp"
#include "tool.hpp"

#include <cerrno>
#include <cstddef>
#include <fcntl.h>
#include <filesystem>
#include <ostream>
#include <span>
#include <stdexcept>
#include <string>
#include <system_error>

namespace joinery::extras::detail {

/// Throws unless the stream has taken all that was written to it.
inline void expect_written(std::ostream& out) {
    if (!out.flush()) throw std::runtime_error("cannot write to the standard output");
}

/// The operand OUT of a tool: a file, a pipe, a character device, or `-` for the standard output.
///
/// Invariant  only a regular file is replaced, in one step. A symbolic link is followed.
class tool_output {
public:
    /// Throws std::runtime_error for anything else.
    tool_output(const std::string& operand, std::ostream& standard)
        : path_(operand), standard_(standard) {
        namespace fs = std::filesystem;
        if (operand == "-") return;
        std::error_code why;
        const fs::file_status found = fs::status(path_, why);
        if (!fs::status_known(found))
            throw std::runtime_error("cannot write " + operand + ": " + why.message());
        if (fs::is_fifo(found) || fs::is_character_file(found)) return;
        is_stream_ = false;
        replaces_ = fs::is_regular_file(found);
        if (!replaces_ && fs::exists(fs::symlink_status(path_)))
            throw std::runtime_error(operand + " is neither a file nor a pipe");
        path_ = replaces_ ? fs::canonical(path_) : fs::absolute(path_);
    }

    std::string name() const { return path_.string(); }
    bool is_stream() const { return is_stream_; }
    /// Whether a file is there already.
    bool replaces() const { return replaces_; }
    bool lies_in(const std::string& folder) const {
        std::error_code absent;
        return !is_stream_ && std::filesystem::equivalent(path_.parent_path(), folder, absent);
    }

    /// Waits for the reader of a pipe. Throws std::runtime_error.
    void write(std::span<const std::byte> bytes) const {
        if (!is_stream_) return replace_file(path_, bytes);
        if (path_ == "-") {
            standard_.write(reinterpret_cast<const char*>(bytes.data()), std::ssize(bytes));
            return expect_written(standard_);
        }
        storage::posix_files files;
        const int handle = ::open(path_.c_str(), O_WRONLY | O_NOCTTY | O_CLOEXEC);
        storage::open_file(files, handle < 0 ? -errno : handle, path_).write(bytes);
    }

private:
    std::filesystem::path path_;
    std::ostream& standard_;
    bool is_stream_ = true;
    bool replaces_ = false;
};

} // namespace joinery::extras::detail
