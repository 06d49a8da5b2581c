// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/source.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <fcntl.h>
#include <optional>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Inode, size and time of the last write, in seconds and nanoseconds.
using file_stamp = std::array<std::uint64_t, 4>;

/// A file that was opened for reading: a regular one, and no symbolic link.
class readable_file {
public:
    readable_file() = default;
    explicit readable_file(const std::string& path)
        : handle_(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC)) {
        struct stat found{};
        if (handle_ < 0 || ::fstat(handle_, &found) != 0) {
            error_ = errno;
        } else if (!S_ISREG(found.st_mode)) {
            error_ = EINVAL;
        } else {
            size_ = static_cast<std::uint64_t>(found.st_size);
            stamp_ = stamp_of(found);
        }
    }
    readable_file(readable_file&& other) noexcept
        : handle_(std::exchange(other.handle_, -1)),
          error_(other.error_),
          size_(other.size_),
          stamp_(other.stamp_) {}
    readable_file& operator=(readable_file&& other) noexcept {
        std::swap(handle_, other.handle_);
        std::swap(error_, other.error_);
        std::swap(size_, other.size_);
        std::swap(stamp_, other.stamp_);
        return *this;
    }
    ~readable_file() {
        if (handle_ >= 0) ::close(handle_);
    }

    int error() const { return error_; }
    std::uint64_t size() const { return size_; }
    file_stamp stamp() const { return stamp_; }
    /// To be asked after a read: a write sets the time before it changes the bytes.
    bool still_is(const file_stamp& known) const {
        struct stat found{};
        return ::fstat(handle_, &found) == 0 && stamp_of(found) == known;
    }
    /// How many bytes, or -errno.
    ::ssize_t read(char* to, std::size_t size, std::uint64_t at) const {
        for (;;) {
            const ::ssize_t got = ::pread(handle_, to, size, static_cast<::off_t>(at));
            if (got >= 0) return got;
            if (errno != EINTR) return -errno;
        }
    }
    /// Where the hole at its start ends; 0 if it has none, or the system does not tell.
    std::uint64_t first_data() const {
#ifdef SEEK_DATA
        if (const ::off_t at = ::lseek(handle_, 0, SEEK_DATA); at > 0)
            return static_cast<std::uint64_t>(at);
#endif
        return 0;
    }
    static file_stamp stamp_of(const struct stat& file) {
#ifdef __APPLE__
        const auto& written = file.st_mtimespec;
#else
        const auto& written = file.st_mtim;
#endif
        return {file.st_ino, static_cast<std::uint64_t>(file.st_size),
                static_cast<std::uint64_t>(written.tv_sec),
                static_cast<std::uint64_t>(written.tv_nsec)};
    }

private:
    int handle_ = -1;
    int error_ = 0;
    std::uint64_t size_ = 0;
    file_stamp stamp_{};
};

/// The lines of some files, one after the other.
///
/// State      the files, each with the offset of its first byte; the open one; the bytes read
///            ahead.
/// Value      the offset of a line counts the bytes before it. Each file ends its last line.
/// Cost       a seek: O(log files), and reading one line.
class alignas(64) partition_files { // so that the threads of two partitions share no cache line
public:
    struct part {
        std::string path;
        std::uint64_t begin = 0;
        std::uint64_t size = 0;
        file_stamp stamp{};
        std::uint64_t end() const { return begin + size; }
    };

    partition_files(std::vector<part> parts, std::size_t max_line)
        : parts_(std::move(parts)), max_line_(max_line) {}

    std::uint64_t end() const { return parts_.empty() ? 0 : parts_.back().end(); }
    bool ended() const { return next_ >= end(); }

    void seek(std::uint64_t offset) {
        next_ = (std::min)(offset, end());
        if (ended() || at(next_).begin == next_) return;
        // A line begins here if the byte before ends one; else the rest of this one is passed over.
        --next_;
        const part& file = at(next_);
        while (next_ < file.end()) {
            const std::string_view have = ahead();
            const std::size_t line = have.find('\n');
            next_ += line == std::string_view::npos ? have.size() : line + 1;
            if (line != std::string_view::npos) return;
            if (next_ < file.end()) read_on(file);
        }
    }

    std::optional<stream::record> poll() {
        if (ended()) return std::nullopt;
        const part& file = at(next_);
        for (std::size_t searched = 0;;) {
            const std::string_view have = ahead();
            const std::size_t line = have.find('\n', searched);
            const bool whole = line != std::string_view::npos || next_ + have.size() == file.end();
            const std::size_t length = (std::min)(line, have.size());
            if (length > max_line_)
                throw stream::unreadable_record(place(next_) + ": a line of more than " +
                                                    std::to_string(max_line_) + " bytes",
                                                next_);
            if (whole) {
                const stream::record found{next_, have.substr(0, length)};
                next_ += length + (length < have.size() ? 1 : 0);
                return found;
            }
            searched = have.size();
            read_on(file);
        }
    }

    /// The file name and byte offset, for messages.
    std::string place(std::uint64_t offset) const {
        if (offset >= end()) return "the end of the input";
        const part& file = at(offset);
        return file.path + ", byte " + std::to_string(offset - file.begin);
    }

private:
    static constexpr std::size_t block = 128 * 1024;

    const part& at(std::uint64_t offset) const {
        return *std::prev(std::ranges::upper_bound(parts_, offset, {}, &part::begin));
    }

    // The bytes from next_ on that are in memory, all of one file.
    std::string_view ahead() const {
        if (next_ < begin_ || next_ >= begin_ + used_) return {};
        return std::string_view(buffer_).substr(next_ - begin_, begin_ + used_ - next_);
    }

    // Reads more, and keeps what ahead() gave. Precondition: there is more.
    void read_on(const part& file) {
        if (open_ != &file) {
            opened_ = readable_file(file.path);
            open_ = &file;
        }
        if (opened_.error() != 0) fail("cannot read", file, opened_.error());
        if (opened_.size() != file.size) fail("changed while it was read:", file, 0);
        const std::size_t kept = ahead().size();
        if (kept > 0) std::memmove(buffer_.data(), buffer_.data() + (next_ - begin_), kept);
        begin_ = next_;
        used_ = kept;
        if (buffer_.size() < kept + block) buffer_.resize((std::max)(2 * kept, kept + block));
        const std::uint64_t from = begin_ + kept;
        const std::size_t most = std::min<std::uint64_t>(buffer_.size() - kept, file.end() - from);
        const ::ssize_t got = opened_.read(buffer_.data() + kept, most, from - file.begin);
        if (got < 0) fail("cannot read", file, static_cast<int>(-got));
        if (got == 0 || !opened_.still_is(file.stamp)) fail("changed while it was read:", file, 0);
        used_ += static_cast<std::size_t>(got);
    }

    [[noreturn]] void fail(const std::string& what, const part& file, int error) {
        open_ = nullptr;
        const std::string why = error == 0 ? "" : ": " + std::generic_category().message(error);
        throw stream::source_failure(what + " " + file.path + why);
    }

    std::vector<part> parts_;
    std::size_t max_line_;
    std::uint64_t next_ = 0; ///< offset of what comes next
    const part* open_ = nullptr;
    readable_file opened_;
    std::string buffer_;
    std::uint64_t begin_ = 0; ///< offset of the first byte in the buffer
    std::size_t used_ = 0;
};

} // namespace joinery::extras::detail
