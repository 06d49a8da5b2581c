// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/hash.hpp"
#include "../../../../wire/writer.hpp"
#include "../../system/text.hpp"
#include "partition_files.hpp"
#include "unread_files.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The files of an input, dealt to partitions by the hash of their names, and the warnings about
/// them. LeftOut is an aggregate of path and reason.
template <class LeftOut>
class file_list {
public:
    struct entry {
        std::string name; ///< below the folder
        std::string path;
        std::uint64_t size = 0;
        file_stamp stamp{};
    };

    file_list(const std::filesystem::path& input, std::uint32_t partitions, bool skips_unreadable)
        : input_(input),
          skips_unreadable_(skips_unreadable),
          files_(partitions),
          warnings_(partitions) {
        if (partitions == 0) throw std::invalid_argument("an input needs a partition");
        std::vector<entry> found;
        std::error_code failed;
        const auto status = std::filesystem::status(input, failed);
        if (std::filesystem::is_directory(status)) {
            list(input, "", found);
        } else if (std::filesystem::is_regular_file(status)) {
            // The one path that may be a link, since the user has named it.
            add(std::filesystem::canonical(input), input.filename().string(), found);
        } else {
            throw stream::source_failure("cannot read " + input.string() + ": " +
                                         (failed ? failed.message() : not_a_file));
        }
        std::ranges::sort(found, {}, &entry::name);
        for (entry& each : found) {
            const std::uint64_t hash = wire::content_hash64(std::as_bytes(std::span(each.name)));
            if (each.size > 0) files_[wire::as_size(hash % partitions)].push_back(std::move(each));
        }
    }

    const std::vector<entry>& of(std::uint32_t p) const { return files_.at(p); }
    const std::vector<LeftOut>& left_out() const { return left_out_; }
    /// Made from the names and lengths of the partition's files, and from `more`.
    std::uint64_t generation(std::uint32_t p, std::string_view more) const {
        wire::writer contents;
        for (const entry& each : of(p)) {
            contents.varint(each.name.size());
            contents.raw(std::as_bytes(std::span(each.name)));
            contents.varint(each.size);
        }
        if (!more.empty()) contents.raw(std::as_bytes(std::span(more)));
        return std::max<std::uint64_t>(wire::content_hash64(contents.bytes()), 1);
    }

    void leave_out(std::uint32_t p, const std::string& path, const std::string& why) {
        left_out_.push_back({path, why});
        warn(p, "left out " + path + ": " + why);
    }
    /// For what may have records. Throws a source_failure, unless the input may lack it.
    void skip_unreadable(std::uint32_t p, const std::string& path, const std::string& why) {
        if (path == input_.string())
            throw stream::source_failure("cannot read " + path + ": " + why);
        if (!skips_unreadable_) refuse_unread(path, why);
        leave_out(p, path, why);
    }
    void warn(std::uint32_t p, std::string_view text) {
        warnings_.at(p).push_back(printable(text));
    }
    std::optional<std::string> poll_warning(std::uint32_t p) {
        if (warnings_.at(p).empty()) return std::nullopt;
        std::string next = std::move(warnings_[p].front());
        warnings_[p].pop_front();
        return next;
    }

private:
    static constexpr const char* not_a_file = "neither a file nor a folder";

    void add(const std::filesystem::path& path, std::string name, std::vector<entry>& to) {
        const detail::readable_file file(path.string());
        if (file.error() != 0)
            skip_unreadable(0, path.string(), std::generic_category().message(file.error()));
        else
            to.push_back({std::move(name), path.string(), file.size(), file.stamp()});
    }

    void list(const std::filesystem::path& folder, const std::string& prefix,
              std::vector<entry>& to) {
        std::error_code failed;
        std::filesystem::directory_iterator at(folder, failed);
        for (; !failed && at != std::filesystem::directory_iterator(); at.increment(failed)) {
            std::error_code unknown;
            const auto status = at->symlink_status(unknown);
            const std::string name = prefix + at->path().filename().string();
            if (std::filesystem::is_directory(status))
                list(at->path(), name + "/", to);
            else if (std::filesystem::is_regular_file(status))
                add(at->path(), name, to);
            else if (unknown)
                skip_unreadable(0, at->path().string(), unknown.message());
            else if (!std::filesystem::is_symlink(status))
                leave_out(0, at->path().string(), not_a_file);
            else if (leads_out_of(at->path(), input_))
                skip_unreadable(0, at->path().string(), "a symbolic link out of the folder");
            else
                leave_out(0, at->path().string(), "a symbolic link");
        }
        if (failed) skip_unreadable(0, folder.string(), failed.message());
    }

    std::filesystem::path input_;
    bool skips_unreadable_;
    std::vector<std::vector<entry>> files_;
    std::vector<std::deque<std::string>> warnings_;
    std::vector<LeftOut> left_out_;
};

} // namespace joinery::extras::detail
