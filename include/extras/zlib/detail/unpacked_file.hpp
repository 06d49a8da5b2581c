// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/source.hpp"
#include "../../detail/file_form.hpp"
#include "../../detail/partition_files.hpp"

#include <cstddef>
#include <cstdint>
#include <new>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <zlib.h>

namespace joinery::extras::detail {

/// The bytes of a file, unpacked if it is gzip.
///
/// Invariant  with a stamp, no byte is handed out that was read after the file had changed.
/// Whatever cannot be read throws a source_failure, after which this must not be used.
class unpacked_file {
public:
    unpacked_file(const std::string& path, const file_stamp& stamp)
        : unpacked_file(path, readable_file(path), stamp) {}
    /// Without a stamp the file may grow, and gzip data that breaks off is a flaw(), not a failure.
    unpacked_file(std::string path, readable_file file, std::optional<file_stamp> stamp)
        : path_(std::move(path)), stamp_(stamp), file_(std::move(file)) {
        if (file_.error() != 0) fail(std::generic_category().message(file_.error()));
        read(packed_, gzip_mark.size());
        at_ = 0;
        gzip_ = packed_ == gzip_mark;
        if (gzip_ && ::inflateInit2(&zip_, MAX_WBITS + 16) != Z_OK) throw std::bad_alloc();
    }
    // zlib's state points back to zip_.
    unpacked_file(const unpacked_file&) = delete;
    unpacked_file& operator=(const unpacked_file&) = delete;
    ~unpacked_file() {
        if (gzip_) ::inflateEnd(&zip_);
    }

    bool is_gzip() const { return gzip_; }
    /// Why the last call of more() has not reached the end of the gzip data; else empty.
    const std::string& flaw() const { return flaw_; }
    /// Up to `most` bytes as they are on the disk.
    std::string stored(std::uint64_t from, std::size_t most) const {
        std::string bytes;
        append(bytes, most, from);
        return bytes;
    }
    /// Continues at that byte. Precondition: it is no gzip.
    void jump(std::uint64_t to) { at_ = to; }
    /// Appends 1 to `most` bytes; false at the end.
    bool more(std::string& to, std::size_t most) {
        return gzip_ ? unpack(to, most) : read(to, most);
    }
    /// What form_of() needs. Precondition: nothing was read.
    std::string head() {
        std::string bytes;
        while (bytes.size() < head_size && more(bytes, head_size - bytes.size())) {}
        return bytes;
    }

    [[noreturn]] void fail(const std::string& why) const {
        throw stream::source_failure("cannot read " + path_ + ": " + why);
    }

private:
    std::size_t append(std::string& to, std::size_t most, std::uint64_t from) const {
        const std::size_t had = to.size();
        to.resize(had + most);
        const ::ssize_t got = file_.read(to.data() + had, most, from);
        if (got < 0) fail(std::generic_category().message(static_cast<int>(-got)));
        if (stamp_ && !file_.still_is(*stamp_)) fail("it changed while it was read");
        to.resize(had + static_cast<std::size_t>(got));
        return static_cast<std::size_t>(got);
    }
    bool read(std::string& to, std::size_t most) {
        const std::size_t got = append(to, most, at_);
        at_ += got;
        return got > 0;
    }

    bool unpack(std::string& to, std::size_t most) {
        if (damaged_) return false;
        flaw_.clear();
        const std::size_t had = to.size();
        to.resize(had + most);
        zip_.next_out = reinterpret_cast<Bytef*>(to.data() + had);
        zip_.avail_out = static_cast<uInt>(most);
        while (zip_.avail_out == most && flaw_.empty()) {
            if (zip_.avail_in == 0) {
                packed_.clear();
                if (!read(packed_, most) && !in_member_) break;
                zip_.next_in = reinterpret_cast<Bytef*>(packed_.data());
                zip_.avail_in = static_cast<uInt>(packed_.size());
            }
            if (in_member_ || *zip_.next_in != 0) {
                inflate_some();
            } else { // padding to whole blocks
                ++zip_.next_in;
                --zip_.avail_in;
            }
        }
        to.resize(had + most - zip_.avail_out);
        return to.size() > had;
    }
    void inflate_some() {
        const int result = ::inflate(&zip_, Z_NO_FLUSH);
        in_member_ = result != Z_STREAM_END;
        if (result == Z_STREAM_END)
            ::inflateReset(&zip_);
        else if (result == Z_MEM_ERROR)
            throw std::bad_alloc();
        else if (result == Z_BUF_ERROR)
            flaw_ = "its gzip data is truncated";
        else if (result != Z_OK)
            flaw_ = std::string("its gzip data is damaged: ") +
                    (zip_.msg != nullptr ? zip_.msg : ::zError(result));
        damaged_ = !flaw_.empty() && result != Z_BUF_ERROR;
        if (stamp_ && !flaw_.empty()) fail(flaw_);
    }

    std::string path_;
    std::optional<file_stamp> stamp_;
    readable_file file_;
    std::uint64_t at_ = 0;
    std::string packed_;
    std::string flaw_;
    ::z_stream zip_{};
    bool gzip_ = false;
    bool in_member_ = false;
    bool damaged_ = false;
};

} // namespace joinery::extras::detail
