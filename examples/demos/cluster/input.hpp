// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "failure.hpp"

#include <joinery/extras/zlib/text_files.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>
#include <vector>

#include "descriptor.hpp"

namespace cluster {

// One file as README.md names it, and where it lies.
struct input_file {
    std::string name; // INDEX/PATH
    std::string path;
};

// A piece of one file: whole lines. A record of an unreadable file has no bytes.
struct input_record {
    std::size_t file = 0;
    std::size_t begin = 0;
    std::size_t size = 0;
    bool unreadable = false;
};

namespace detail {

namespace fs = std::filesystem;

inline bool counts_as_file(const fs::directory_entry& entry) {
    std::error_code failed;
    if (entry.is_symlink(failed)) {
        const bool leads_nowhere = !fs::exists(entry.path(), failed) || failed;
        return leads_nowhere || fs::is_regular_file(entry.path(), failed);
    }
    return entry.is_regular_file(failed);
}

inline bool list_into(std::vector<input_file>& files, const fs::path& below,
                      const std::string& name, int& reason) {
    std::error_code failed;
    for (fs::directory_iterator at(below, failed), end; !failed && at != end;
         at.increment(failed)) {
        const std::string inner = name + "/" + at->path().filename().string();
        std::error_code ignored;
        if (!at->is_symlink(ignored) && at->is_directory(ignored)) {
            // A directory that cannot be listed stays in the list and fails to open as a file.
            int unused = 0;
            if (!list_into(files, at->path(), inner, unused)) {
                files.push_back({inner, at->path().string()});
            }
        } else if (counts_as_file(*at)) {
            files.push_back({inner, at->path().string()});
        }
    }
    reason = failed.value();
    return !failed;
}

} // namespace detail

// All files below the roots, sorted by name; a root may be a file. Throws failure if one cannot be
// listed.
inline std::vector<input_file> list_files(const std::vector<std::string>& roots) {
    std::vector<input_file> files;
    for (std::size_t i = 0; i < roots.size(); ++i) {
        int reason = 0;
        std::error_code ignored;
        if (std::filesystem::is_regular_file(roots[i], ignored)) {
            files.push_back({std::to_string(i), roots[i]});
        } else if (!detail::list_into(files, roots[i], std::to_string(i), reason)) {
            throw failure("cannot list the directory " + roots[i] + ": " + std::strerror(reason));
        }
    }
    std::sort(files.begin(), files.end(),
              [](const input_file& a, const input_file& b) { return a.name < b.name; });
    return files;
}

inline bool can_be_read(const std::string& path) {
    const descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    char first = 0;
    return file.valid() && ::read(file.get(), &first, 1) >= 0;
}

// The lines of a file, each with LF as its end; nothing if it is no text in UTF-8.
inline std::optional<std::string> read_text(const std::string& path) try {
    joinery::extras::text_files lines(path, {.partitions = 1, .max_line = SIZE_MAX});
    std::string text;
    while (const auto line = lines.poll(0)) text.append(line->bytes).push_back('\n');
    if (text.contains('\0')) return std::nullopt;
    return text;
} catch (const joinery::stream::source_failure&) {
    return std::nullopt;
}

inline std::size_t partition_of(std::string_view name, std::size_t partitions) {
    std::uint64_t hash = 0xcbf29ce484222325U;
    for (const char each : name) {
        hash = (hash ^ static_cast<unsigned char>(each)) * 0x100000001b3U;
    }
    return static_cast<std::size_t>((hash ^ (hash >> 32U)) % partitions);
}

// The files of one partition that are text, cut into records of at least `record_bytes`; the text
// of the file being read is kept.
class partition_input {
public:
    partition_input(const std::vector<input_file>& files, std::size_t partition,
                    std::size_t partitions, std::size_t record_bytes = 4096)
        : record_bytes_(std::max<std::size_t>(record_bytes, 1)) {
        for (const input_file& each : files) {
            if (partition_of(each.name, partitions) == partition) cut(each);
        }
    }

    std::size_t records() const { return records_.size(); }
    const input_record& record(std::size_t offset) const { return records_[offset]; }
    const input_file& file_of(const input_record& record) const { return files_[record.file]; }
    std::uint64_t bytes() const { return bytes_; }
    // Paths of the files that are left out.
    const std::vector<std::string>& no_text() const { return no_text_; }

    // The text of a record. Throws failure if the file is no longer the one that was cut.
    std::string_view text(const input_record& record) {
        if (record.unreadable) return {};
        if (loaded_ != record.file || !content_) {
            content_ = read_text(files_[record.file].path);
            loaded_ = record.file;
        }
        if (!content_ || content_->size() != sizes_[record.file]) {
            throw failure("changed while it was counted: " + files_[record.file].path);
        }
        return std::string_view(*content_).substr(record.begin, record.size);
    }

private:
    void cut(const input_file& file) {
        const std::size_t index = files_.size();
        const bool readable = can_be_read(file.path);
        const auto read = readable ? read_text(file.path) : std::string();
        if (!read) return no_text_.push_back(file.path);
        const std::string& text = *read;
        files_.push_back(file);
        sizes_.push_back(text.size());
        bytes_ += text.size();
        if (!readable) records_.push_back({index, 0, 0, true});
        for (std::size_t begin = 0; begin < text.size();) {
            const std::size_t line = text.find('\n', begin + record_bytes_ - 1);
            const std::size_t end = line == std::string::npos ? text.size() : line + 1;
            records_.push_back({index, begin, end - begin, false});
            begin = end;
        }
    }

    std::size_t record_bytes_;
    std::vector<input_file> files_;
    std::vector<std::size_t> sizes_;
    std::vector<std::string> no_text_;
    std::vector<input_record> records_;
    std::uint64_t bytes_ = 0;
    std::size_t loaded_ = 0;
    std::optional<std::string> content_;
};

} // namespace cluster
