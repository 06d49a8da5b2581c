// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/source.hpp"
#include "../logs/file_tail.hpp"
#include "file_form.hpp"
#include "inflater.hpp"
#include "partition_files.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <utility>

namespace joinery::extras::detail {

/// The bytes of a file, unpacked if it is gzip.
///
/// Invariant  with a stamp, no byte is handed out that was read after the file had changed.
/// Whatever cannot be read throws a source_failure, after which this must not be used.
class unpacked_file {
public:
    unpacked_file(const std::string& path, const file_stamp& stamp, inflater::factory gunzip)
        : unpacked_file(path, readable_file(path), stamp, gunzip) {}
    /// Without a stamp the file may grow, and gzip data that breaks off is a flaw(), not a failure.
    unpacked_file(std::string path, readable_file file, std::optional<file_stamp> stamp,
                  inflater::factory gunzip)
        : path_(std::move(path)), stamp_(stamp), file_(std::move(file)) {
        if (file_.error() != 0) fail(std::generic_category().message(file_.error()));
        if (stored(0, gzip_mark.size()) == gzip_mark) gzip_ = gunzip();
    }
    // unread_ points into packed_.
    unpacked_file(const unpacked_file&) = delete;
    unpacked_file& operator=(const unpacked_file&) = delete;

    bool is_gzip() const { return gzip_ != nullptr; }
    /// Why the last call of more() has not reached the end of the gzip data; else empty.
    const std::string& flaw() const { return flaw_; }
    /// Up to `most` bytes as they are on the disk, counted from behind the hole.
    std::string stored(std::uint64_t from, std::size_t most) const {
        std::string bytes;
        append(bytes, most, hole_ + from);
        return bytes;
    }
    /// Continues at that byte. Precondition: it is no gzip.
    void jump(std::uint64_t to) {
        const std::size_t before = std::min<std::uint64_t>(to, file_tail::most);
        at_ = hole_ + to;
        tail_ = {at_, stored(to - before, before)};
    }
    /// Appends 1 to `most` bytes; false at the end.
    bool more(std::string& to, std::size_t most) {
        return gzip_ ? unpack(to, most) : read(to, most);
    }
    /// What text_reading::form_of needs. Precondition: nothing was read.
    std::string head() { return filled({}); }
    /// The same, behind the zeros that truncation leaves if the writer does not append.
    std::string head_behind_zeros() {
        std::string bytes = head();
        if (bytes.find_first_not_of('\0') < 4) return bytes; // UTF-32 begins with up to three
        if (!gzip_ && file_.first_data() > at_) {
            jump(file_.first_data());
            bytes = head();
        }
        while (bytes.starts_with('\0'))
            bytes = filled(bytes.erase(0, bytes.find_first_not_of('\0')));
        if (!gzip_) hole_ = at_ - bytes.size();
        return bytes;
    }
    /// How many zeros were skipped in a file that is no gzip.
    std::uint64_t hole() const { return hole_; }
    /// Whether it is no gzip, and had more than is read when it was opened.
    bool has_unread() const { return !gzip_ && at_ < file_.size(); }

    const file_tail& tail() const { return tail_; }
    bool has(const file_tail& known) const {
        std::string bytes(known.bytes.size(), '\0');
        const ::ssize_t got = file_.read(bytes.data(), bytes.size(), known.end - bytes.size());
        return got == std::ssize(bytes) && bytes == known.bytes;
    }
    /// Moves a tail on to what is read here. False if the file no longer has it.
    bool extend(file_tail& known) const {
        if (!has(known)) return false;
        if (tail_.end > known.end) known = tail_;
        return true;
    }

    [[noreturn]] void fail(const std::string& why) const {
        throw stream::source_failure("cannot read " + path_ + ": " + why);
    }

private:
    std::string filled(std::string bytes) {
        while (bytes.size() < head_size && more(bytes, head_size - bytes.size())) {}
        return bytes;
    }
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
        tail_.end = at_ += got;
        tail_.bytes.append(to, to.size() - (std::min)(got, file_tail::most));
        tail_.bytes.erase(0, tail_.bytes.size() - (std::min)(tail_.bytes.size(), file_tail::most));
        return got > 0;
    }

    bool unpack(std::string& to, std::size_t most) {
        if (damaged_) return false;
        flaw_.clear();
        const std::size_t had = to.size();
        to.resize(had + most);
        std::span<char> room(to.data() + had, most);
        while (room.size() == most && flaw_.empty()) {
            if (unread_.empty()) {
                packed_.clear();
                if (!read(packed_, most) && !in_member_) break;
                unread_ = packed_;
            }
            if (in_member_ || unread_.front() != 0)
                inflate_some(room);
            else // padding to whole blocks
                unread_ = unread_.subspan(1);
        }
        to.resize(had + most - room.size());
        return to.size() > had;
    }
    void inflate_some(std::span<char>& room) {
        const inflater::result result = gzip_->unpack(unread_, room);
        in_member_ = result != inflater::result::member_ends;
        damaged_ = result == inflater::result::damaged;
        if (result == inflater::result::truncated) flaw_ = "its gzip data is truncated";
        if (damaged_) flaw_.assign("its gzip data is damaged: ").append(gzip_->damage());
        if (stamp_ && !flaw_.empty()) fail(flaw_);
    }

    std::string path_;
    std::optional<file_stamp> stamp_;
    readable_file file_;
    std::uint64_t hole_ = 0;
    std::uint64_t at_ = 0;
    file_tail tail_;
    std::string packed_;
    std::span<char> unread_;
    std::string flaw_;
    std::unique_ptr<inflater> gzip_; ///< null if it is no gzip
    bool in_member_ = false;
    bool damaged_ = false;
};

} // namespace joinery::extras::detail
