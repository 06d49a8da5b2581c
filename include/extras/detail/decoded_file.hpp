// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "file_form.hpp"
#include "partition_files.hpp"

#include <cstddef>
#include <cstdint>
#include <new>
#include <string>
#include <system_error>
#include <zlib.h>

namespace joinery::extras::detail {

/// The bytes of a file, unpacked if it is gzip, and as UTF-8 if it is UTF-16. A byte-order mark and
/// the line ends stay. Whatever cannot be read throws a source_failure, after which this is useless.
class decoded_file {
public:
    decoded_file(const std::string& path, const file_stamp& stamp)
        : path_(path), stamp_(stamp), file_(path) {
        if (file_.error() != 0) fail(std::generic_category().message(file_.error()));
        read(packed_, head_size);
        gzip_ = packed_.starts_with(gzip_mark);
        if (gzip_) {
            if (::inflateInit2(&zip_.state, MAX_WBITS + 16) != Z_OK) throw std::bad_alloc();
            offer();
            while (bytes_.size() < head_size && unpack(bytes_, head_size - bytes_.size())) {}
        } else {
            bytes_.swap(packed_);
        }
        refusal_ = not_text(bytes_);
        utf16_ = is_utf16(bytes_);
        big_endian_ = bytes_.starts_with('\xfe');
    }

    /// Why this is no text; empty if it is.
    std::string_view refusal() const { return refusal_; }
    /// Continues at that byte, if this needs no decoding of the ones before.
    bool jump(std::uint64_t to) {
        if (gzip_ || utf16_) return false;
        bytes_.clear();
        at_ = to;
        return true;
    }
    /// Appends the next bytes; false at the end.
    bool more(std::string& to) {
        if (utf16_) {
            const bool any = fetch(bytes_);
            const std::size_t before = to.size();
            transcode(to);
            if (!any && !bytes_.empty()) fail("its UTF-16 ends within a character");
            return any || to.size() > before;
        }
        if (bytes_.empty()) return fetch(to);
        to += bytes_;
        bytes_.clear();
        return true;
    }

private:
    static constexpr std::size_t block = std::size_t{64} * 1024;

    struct inflater {
        inflater() = default;
        inflater(const inflater&) = delete;
        inflater& operator=(const inflater&) = delete;
        ~inflater() { ::inflateEnd(&state); }
        ::z_stream state{};
    };

    [[noreturn]] void fail(const std::string& why) const {
        throw stream::source_failure("cannot read " + path_ + ": " + why);
    }
    bool fetch(std::string& to) { return gzip_ ? unpack(to, block) : read(to, block); }

    bool read(std::string& to, std::size_t most) {
        const std::size_t had = to.size();
        to.resize(had + most);
        const ::ssize_t got = file_.read(to.data() + had, most, at_);
        if (got < 0) fail(std::generic_category().message(static_cast<int>(-got)));
        if (!file_.still_is(stamp_)) fail("it changed while it was read");
        to.resize(had + static_cast<std::size_t>(got));
        at_ += static_cast<std::uint64_t>(got);
        return got > 0;
    }

    void offer() {
        zip_.state.next_in = reinterpret_cast<Bytef*>(packed_.data());
        zip_.state.avail_in = static_cast<uInt>(packed_.size());
    }
    bool unpack(std::string& to, std::size_t most) {
        ::z_stream& zip = zip_.state;
        const std::size_t had = to.size();
        to.resize(had + most);
        zip.next_out = reinterpret_cast<Bytef*>(to.data() + had);
        zip.avail_out = static_cast<uInt>(most);
        while (zip.avail_out == most) {
            if (zip.avail_in == 0) {
                packed_.clear();
                if (!read(packed_, block) && !in_member_) break;
                offer();
            }
            const int result = ::inflate(&zip, Z_NO_FLUSH);
            in_member_ = result != Z_STREAM_END;
            if (!in_member_)
                ::inflateReset(&zip);
            else if (result == Z_BUF_ERROR)
                fail("its gzip data is truncated");
            else if (result != Z_OK)
                fail(std::string("its gzip data is damaged: ") +
                     (zip.msg != nullptr ? zip.msg : ::zError(result)));
        }
        to.resize(had + most - zip.avail_out);
        return to.size() > had;
    }

    std::uint32_t unit(std::size_t at) const {
        const std::uint32_t first = static_cast<unsigned char>(bytes_[at]);
        const std::uint32_t second = static_cast<unsigned char>(bytes_[at + 1]);
        return big_endian_ ? first << 8U | second : second << 8U | first;
    }
    // Leaves an incomplete character in bytes_. Half a surrogate pair becomes U+FFFD.
    void transcode(std::string& to) {
        std::size_t at = 0;
        for (; at + 2 <= bytes_.size(); at += 2) {
            std::uint32_t code = unit(at);
            if (code >> 10U == 0x36) {
                if (at + 4 > bytes_.size()) break;
                if (unit(at + 2) >> 10U == 0x37) {
                    at += 2;
                    code = 0x10000 + ((code & 0x3ffU) << 10U | (unit(at) & 0x3ffU));
                }
            }
            append(to, code >> 11U == 0x1b ? 0xfffd : code);
        }
        bytes_.erase(0, at);
    }
    static void append(std::string& to, std::uint32_t code) {
        if (code < 0x80) return to.push_back(static_cast<char>(code));
        unsigned rest = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
        to += static_cast<char>(0xff80U >> rest | code >> (6 * rest));
        while (rest-- > 0) to += static_cast<char>(0x80U | (code >> (6 * rest) & 0x3fU));
    }

    std::string path_;
    file_stamp stamp_;
    readable_file file_;
    std::uint64_t at_ = 0;
    inflater zip_;
    std::string packed_;
    std::string bytes_; ///< unpacked, and not yet handed out
    std::string_view refusal_;
    bool gzip_ = false;
    bool in_member_ = false;
    bool utf16_ = false;
    bool big_endian_ = false;
};

} // namespace joinery::extras::detail
