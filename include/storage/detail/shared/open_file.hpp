// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../file_system.hpp"
#include "../../store_failure.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <span>
#include <string>
#include <system_error>

namespace joinery::storage {

/// Throws a store_failure unless `result` is one of success. Returns the result.
template <class T>
T succeed(T result, const char* what, const std::filesystem::path& path) {
    if (result >= 0) return result;
    throw store_failure("cannot " + std::string(what) + " " + path.string() + ": " +
                        std::generic_category().message(static_cast<int>(-result)));
}

/// An open file or folder that closes itself. Interrupted calls are made again.
template <file_system Files>
class open_file {
public:
    /// Takes what create or open returned.
    open_file(Files& files, int handle, const std::filesystem::path& path)
        : files_(files), handle_(succeed(handle, "open", path)), path_(path) {}
    open_file(const open_file&) = delete;
    open_file& operator=(const open_file&) = delete;
    ~open_file() { files_.close(handle_); }

    std::int64_t size() { return files_.size(handle_); }
    void write(std::span<const std::byte> bytes) {
        while (!bytes.empty()) {
            const auto put = again([&] { return files_.write(handle_, bytes); });
            bytes = bytes.subspan(static_cast<std::size_t>(succeed(put, "write", path_)));
        }
    }
    /// Fills `to` unless the file ends before. Returns the bytes read, or -errno.
    std::int64_t read(std::span<std::byte> to) {
        std::size_t filled = 0;
        while (filled < to.size()) {
            const auto got = again([&] { return files_.read(handle_, to.subspan(filled)); });
            if (got < 0) return got;
            if (got == 0) break;
            filled += static_cast<std::size_t>(got);
        }
        return static_cast<std::int64_t>(filled);
    }
    /// The next read begins there. Precondition: nothing was read yet, or files have seek.
    int seek(std::uint64_t offset) {
        if constexpr (requires { files_.seek(handle_, offset); }) {
            return files_.seek(handle_, offset);
        } else {
            std::array<std::byte, 4096> passed;
            while (offset != 0) {
                const auto size = std::min<std::uint64_t>(offset, passed.size());
                const auto got = read(std::span(passed).first(static_cast<std::size_t>(size)));
                if (got <= 0) return got < 0 ? static_cast<int>(got) : -EINVAL;
                offset -= static_cast<std::uint64_t>(got);
            }
            return 0;
        }
    }
    int sync() {
        return again([&] { return files_.sync(handle_); });
    }

private:
    template <class F>
    static auto again(F call) {
        auto result = call();
        while (result == -EINTR) result = call();
        return result;
    }

    Files& files_;
    int handle_;
    const std::filesystem::path& path_;
};

} // namespace joinery::storage
