// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/record_files.hpp"
#include "../../storage/replace_file.hpp"
#include "../../stream/folders.hpp"
#include "../../stream/open_file.hpp"
#include "../../stream/step.hpp"
#include "../../stream/store.hpp"
#include "../../wire/hash.hpp"
#include "../../wire/reader.hpp"
#include "../../wire/writer.hpp"
#include "key_bytes.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// What the output of a partition is: its last key, and how many bytes belong to it and those
/// before.
struct output_end {
    std::optional<stream::step_key> key;
    std::uint64_t size = 0;

    friend bool operator==(const output_end&, const output_end&) = default;
};

/// The folder of one partition's output. Its user holds the lock.
///
/// State      `lines`: the output; `keys`: each end that it has had, from some time on.
/// Invariant  an end is written after its lines are synced: what is in `lines` behind the last end
///            was torn by a crash, and is cut off before the next lines. `keys` begins with an end,
///            since it is put in place whole, and only its last one can be torn.
/// Cost       two syncs for each end, and two more for one in 600.
template <storage::record_file_system Files>
class output_files {
public:
    output_files(Files& files, const std::filesystem::path& folder)
        : files_(files), folder_(folder) {}

    /// The durable end. `known` is what this process has itself made durable; anything else may be
    /// in memory only, left by a process whose sync failed.
    output_end read(const std::optional<output_end>& known) {
        const int handle = files_.open(keys());
        if (handle == -ENOENT) {
            if (size_of(lines()) != 0)
                throw stream::store_failure("the output has no keys any more: " + lines().string());
            replace({});
            return {};
        }
        stream::open_file<Files> file(files_, handle, keys());
        std::vector<std::byte> bytes(
            static_cast<std::size_t>(stream::succeed(file.size(), "read", keys())));
        stream::succeed(file.read(bytes), "read", keys());
        const std::size_t whole = bytes.size() / end_bytes;
        for (std::size_t i = whole; i > 0; --i) {
            const auto found = decode(std::span(bytes).subspan((i - 1) * end_bytes, end_bytes));
            if (!found) continue;
            if (size_of(lines()) < found->size)
                throw stream::store_failure("the output is shorter than it was: " +
                                            lines().string());
            const bool torn = i * end_bytes != bytes.size();
            if (torn || whole >= ends_max || found != known) replace(*found);
            return *found;
        }
        throw stream::store_failure("the keys of the output cannot be read: " + keys().string());
    }

    /// Adds lines and makes their end the last one. After an exception, read() tells which is.
    void add(const output_end& before, std::string_view text, const output_end& after) {
        if (!text.empty()) add_lines(before.size, text);
        stream::open_file<Files> file(files_, files_.append(keys()), keys());
        file.write(encode(after));
        stream::succeed(file.sync(), "sync", keys());
    }

private:
    static constexpr std::size_t end_bytes = 16 + key_bytes + 8;
    static constexpr std::size_t ends_max = 600;

    std::filesystem::path keys() const { return folder_ / "keys"; }
    std::filesystem::path lines() const { return folder_ / "lines"; }

    static std::vector<std::byte> encode(const output_end& end) {
        wire::writer body;
        put_key(body, end.key);
        body.fixed64(end.size);
        wire::writer all;
        wire::content_digest(body.bytes()).write(all);
        all.raw(body.bytes());
        return all.take();
    }
    static std::optional<output_end> decode(std::span<const std::byte> bytes) {
        wire::reader r(bytes);
        wire::digest said;
        said.read(r);
        output_end end;
        end.key = get_key(r);
        end.size = r.fixed64();
        if (!r.ok() || wire::content_digest(bytes.subspan(16)) != said) return std::nullopt;
        return end;
    }

    std::uint64_t size_of(const std::filesystem::path& path) {
        const int handle = files_.open(path);
        if (handle == -ENOENT) return 0;
        stream::open_file<Files> file(files_, handle, path);
        return static_cast<std::uint64_t>(stream::succeed(file.size(), "read", path));
    }

    // Puts a new file with one end in the place of `keys`.
    void replace(const output_end& end) {
        storage::replace_file(files_, keys(), ".new", {encode(end)});
        stream::sync_folder(files_, folder_);
        stream::sync_folder(files_, folder_.parent_path()); // which may not have this one yet
    }

    void add_lines(std::uint64_t size, std::string_view text) {
        const auto path = lines();
        int handle = files_.append(path);
        const bool fresh = handle == -ENOENT;
        if (fresh) handle = files_.create(path);
        stream::open_file<Files> file(files_, handle, path);
        const auto there = static_cast<std::uint64_t>(stream::succeed(file.size(), "read", path));
        if (there < size)
            throw stream::store_failure("the output is shorter than it was: " + path.string());
        if (there > size) stream::succeed(files_.truncate(handle, size), "truncate", path);
        file.write(std::as_bytes(std::span(text)));
        stream::succeed(file.sync(), "sync", path);
        if (fresh || size == 0) stream::sync_folder(files_, folder_);
    }

    Files& files_;
    const std::filesystem::path& folder_;
};

} // namespace joinery::extras::detail
