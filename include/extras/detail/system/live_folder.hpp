// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/detail/shared/folders.hpp"
#include "../../../storage/detail/shared/open_file.hpp"
#include "../../../storage/record_files.hpp"
#include "../../../storage/records.hpp"
#include "../../../storage/store_failure.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Reads the folder of a file backend that another process may be writing, without a lock and
/// without changing it. `Files` are record_files, or derived from them.
///
/// Invariant  what is returned is durable. Otherwise a power failure could make the writer forget
///            an update that the reader keeps, and use its dot again.
/// Source     the double collect of Afek et al., JACM 1993. An open file keeps its bytes when its
///            name is replaced or erased, so only opening has to be repeated, never reading.
template <class Files = storage::record_files>
class live_folder {
public:
    using records = std::vector<storage::stored_record>;
    using filter = bool (*)(std::string_view);

    explicit live_folder(std::filesystem::path path, Files files = Files())
        : path_(std::move(path)), files_(std::move(files)) {}

    /// Of the records that are wanted, ascending. Throws store_failure, as all below.
    std::vector<std::string> names(filter wanted) {
        std::vector<std::string> all;
        storage::succeed(files_.list(path_, all), "list", path_);
        std::erase_if(all,
                      [&](auto& name) { return !storage::is_record_name(name) || !wanted(name); });
        std::sort(all.begin(), all.end());
        return all;
    }

    /// The records as they all were at one moment during the call.
    records read_at_once(filter wanted) {
        for (int tries = 0; tries < 10'000; ++tries) {
            if (auto all = try_at_once(wanted)) return std::move(*all);
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
        throw storage::store_failure("the records change too fast to be read: " + path_.string());
    }
    /// Each record as it was at some moment, with one open file at a time.
    records read_each(filter wanted) {
        records all;
        for (const std::string& name : names(wanted)) {
            held one(files_, path_ / name);
            if (one.handle == -ENOENT) continue;
            one.measure();
            all.push_back(read(one).value_or(storage::stored_record{name, {}, 0, false}));
        }
        return all;
    }

private:
    struct held {
        held(Files& files, std::filesystem::path at)
            : path(std::move(at)), handle(files.open(path)) {
            // A link or a failing disk is an unreadable record; other errors are the reader's.
            if (handle != -ENOENT && handle != -ELOOP && handle != -ENXIO && handle != -EIO)
                file.emplace(files, handle, path);
        }
        /// Returns whether the size has changed.
        bool measure() {
            const std::int64_t before = std::exchange(size, file ? file->size() : -1);
            return size != before;
        }
        bool has_its_name() const {
            struct stat opened{}, named{};
            if (!file) return handle != -ENOENT;
            return ::fstat(handle, &opened) == 0 && ::lstat(path.c_str(), &named) == 0 &&
                   opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
        }
        std::filesystem::path path;
        int handle;
        std::optional<storage::open_file<Files>> file;
        std::int64_t size = -1;
    };

    std::optional<records> try_at_once(filter wanted) {
        const auto before = names(wanted);
        std::deque<held> all;
        for (const std::string& name : before) all.emplace_back(files_, path_ / name);
        for (held& each : all) each.measure();
        if (std::ranges::any_of(all, &held::measure)) return std::nullopt;
        if (names(wanted) != before || !std::ranges::all_of(all, &held::has_its_name))
            return std::nullopt;
        records found;
        for (held& each : all) {
            auto one = read(each);
            if (!one) return std::nullopt;
            found.push_back(std::move(*one));
        }
        const int handle = files_.open(path_ / ".");
        expect_synced(storage::open_file<Files>(files_, handle, path_).sync(), path_);
        return found;
    }

    /// Nothing if the file has become shorter: the writer has cut off a failed append.
    std::optional<storage::stored_record> read(held& from) {
        storage::stored_record made{from.path.filename().string(), {}, 0, false};
        if (from.size < 0) return made;
        std::vector<std::byte> bytes(static_cast<std::size_t>(from.size));
        const std::int64_t got = from.file->read(bytes);
        if (got < 0) return made;
        if (got != from.size) return std::nullopt;
        expect_synced(from.file->sync(), from.path);
        return storage::stored_record{made.name, std::move(bytes), files_.born(from.handle), true};
    }
    static void expect_synced(int result, const std::filesystem::path& path) {
        if (result != -EROFS && !storage::is_unsupported(result))
            storage::succeed(result, "sync", path);
    }

    std::filesystem::path path_;
    Files files_;
};

} // namespace joinery::extras::detail
