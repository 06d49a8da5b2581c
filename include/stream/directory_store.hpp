// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/hex.hpp"
#include "../storage/detail/shared/folders.hpp"
#include "../storage/detail/shared/open_file.hpp"
#include "../storage/detail/shared/replace_file.hpp"
#include "../storage/file_system.hpp"
#include "../storage/folder_lock.hpp"
#include "../storage/posix_files.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "detail/epoch/doubtful_names.hpp"
#include "detail/epoch/object_packs.hpp"
#include "store.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream {

/// A store in a directory of any file system that has the calls of POSIX.
///
/// State      the directory: objects/ named by digest, records/ named by record, packs/ of objects
///            that were written together; each file is the 16-byte digest of its content, then the
///            content.
/// Invariant  a file is written beside its place, synced, renamed over it, and the folder synced:
///            after a crash it is the old one or the new one. A file that is not what its first 16
///            bytes say is as good as none. The folders above are synced before objects/ and
///            records/ are made. If the sync of a folder failed, the name that was changed is
///            believed only after another one.
/// Cost       two syncs a put, or a put_missing; contains and get read one object.
/// Source     write, fsync, rename, fsync of the directory: Pillai et al., OSDI 2014.
/// One process at a time uses a directory: a second one gets store_in_use. Copies, and further
/// stores in the same process, share it.
template <storage::file_system Files>
class basic_directory_store {
public:
    /// Larger files are not read, and larger objects and records are refused.
    static constexpr std::size_t default_max_bytes = std::size_t{1} << 30;

    /// Makes the directory if need be, and drops what a crash left half written.
    explicit basic_directory_store(std::filesystem::path directory, Files files = Files(),
                                   std::size_t max_bytes = default_max_bytes)
        : directory_(std::move(directory)),
          max_bytes_(max_bytes),
          disk_(std::make_shared<disk>(std::move(files), directory_)) {
        if (!has(disk_->records.path)) storage::make_folders(disk_->files, directory_);
        disk_->lock.emplace(disk_->files, directory_);
        for (name_folder* part : {&disk_->objects, &disk_->records, &disk_->packs}) {
            storage::make_folder(disk_->files, part->path);
            for (const auto& name : list(part->path))
                if (name.ends_with(unfinished)) disk_->files.remove(part->path / name);
            sync_path(part->path);
        }
        sync_path(directory_);
    }

    const std::filesystem::path& directory() const { return directory_; }
    /// False on a file system that cannot sync folders: what was put or saved last may then be gone
    /// after a power failure, though not after a crash of the process.
    bool syncs_names() const { return disk_->syncs_folders; }
    /// False on a file system without locks: a second process is then not kept away.
    bool is_locked() const { return disk_->lock->is_held(); }

    void put(const wire::digest& name, std::span<const std::byte> bytes) {
        // What is there already is rewritten if it is damaged, or perhaps not durable.
        const std::string text = text_of(name);
        if (!disk_->objects.in_doubt.contains(text))
            if (const auto kept = get(name); kept && std::ranges::equal(*kept, bytes)) return;
        replace(disk_->objects, text, bytes);
        const std::lock_guard held(disk_->packs_guard);
        disk_->packed.erase(name);
    }
    /// Puts those of `names` that are not there, with the bytes that bytes_of(name) returns, and
    /// syncs them together. After a failure any of them may be there. Precondition: nobody puts
    /// other bytes under these names.
    template <class BytesOf>
    void put_missing(std::span<const wire::digest> names, BytesOf bytes_of) {
        std::set<std::string> single;
        for (auto& each : list(disk_->objects.path)) single.insert(std::move(each));
        const std::lock_guard held(disk_->packs_guard);
        look_for_packs();
        std::vector<wire::digest> missing;
        for (const wire::digest& name : names) {
            const std::string text = text_of(name);
            if (!single.contains(text)) {
                if (disk_->packed.find(name) == nullptr || !packed(name)) missing.push_back(name);
            } else if (!content_of(disk_->objects, text, true)) {
                replace(disk_->objects, text, bytes_of(name));
            }
        }
        if (missing.size() <= few) {
            for (const wire::digest& name : missing)
                replace(disk_->objects, text_of(name), bytes_of(name));
            return;
        }
        detail::pack_writer next;
        for (const wire::digest& name : missing) {
            next.add(name, bytes_of(name));
            if (next.size() >= pack_bytes || name == missing.back()) write_pack(next);
        }
        tidy();
    }
    /// Nothing also where the disk cannot read or sync the bytes: they can be had elsewhere.
    std::optional<std::vector<std::byte>> get(const wire::digest& name) const {
        const std::string text = text_of(name);
        if (auto found = content_of(disk_->objects, text, true)) return found;
        if (disk_->files.exists(disk_->objects.path / text) != 0) return std::nullopt;
        const std::lock_guard held(disk_->packs_guard);
        return packed(name);
    }
    bool contains(const wire::digest& name) const { return get(name).has_value(); }
    std::vector<wire::digest> digests() const {
        std::vector<wire::digest> found;
        for (const auto& each : list(disk_->objects.path))
            if (const auto name = parse(each)) found.push_back(*name);
        const std::lock_guard held(disk_->packs_guard);
        if (!look_for_packs())
            throw store_failure("cannot read all of " + disk_->packs.path.string());
        for (const auto& [name, at] : disk_->packed.objects()) found.push_back(name);
        std::sort(found.begin(), found.end());
        found.erase(std::unique(found.begin(), found.end()), found.end());
        return found;
    }
    /// Needs no room. After a power failure the object may be back; one that put_missing wrote also
    /// in the next process, until nothing is wanted of what was written with it.
    void erase(const wire::digest& name) {
        remove(disk_->objects.path / text_of(name));
        const std::lock_guard held(disk_->packs_guard);
        if (disk_->packed.find(name) == nullptr) return;
        disk_->packed.erase(name);
        for (const std::string& pack : disk_->packed.useless()) remove_pack(pack);
    }

    void save(std::string_view name, std::span<const std::byte> bytes) {
        replace(disk_->records, checked(name), bytes);
    }
    std::optional<std::vector<std::byte>> load(std::string_view name) const {
        return content_of(disk_->records, checked(name), false);
    }
    bool has_record(std::string_view name) const {
        return has(disk_->records.path / checked(name));
    }

private:
    static constexpr const char* unfinished = ".new";
    static constexpr std::size_t head_bytes = 16;
    static constexpr std::size_t few = 4; ///< objects that get files of their own
    static constexpr std::size_t pack_bytes = std::size_t{64} << 20; ///< about

    struct name_folder {
        std::filesystem::path path;
        detail::doubtful_names in_doubt;
    };

    // What copies of a store share, in any thread.
    struct disk {
        disk(Files its, const std::filesystem::path& directory) : files(std::move(its)) {
            objects.path = directory / "objects";
            records.path = directory / "records";
            packs.path = directory / "packs";
        }

        Files files;
        std::optional<storage::folder_lock<Files>> lock;
        std::atomic<bool> syncs_folders{true};
        name_folder objects;
        name_folder records;
        name_folder packs;
        std::mutex packs_guard;
        detail::object_packs packed; ///< under packs_guard
    };

    static std::string text_of(const wire::digest& name) {
        return containers::to_hex(name.hi) + containers::to_hex(name.lo);
    }
    static std::optional<wire::digest> parse(const std::string& name) {
        if (name.size() != 32) return std::nullopt;
        wire::digest read;
        for (std::size_t i = 0; i < name.size(); ++i) {
            const auto digit = containers::hex_digits.find(name[i]);
            if (digit == std::string_view::npos) return std::nullopt;
            std::uint64_t& half = i < 16 ? read.hi : read.lo;
            half = half << 4U | digit;
        }
        return read;
    }
    static std::string checked(std::string_view name) {
        if (!is_record_name(name))
            throw store_failure("no name for a record: " + std::string(name));
        return std::string(name);
    }

    bool has(const std::filesystem::path& path) const {
        return storage::succeed(disk_->files.exists(path), "look for", path) != 0;
    }
    std::vector<std::string> list(const std::filesystem::path& folder) const {
        std::vector<std::string> names;
        storage::succeed(disk_->files.list(folder, names), "list", folder);
        return names;
    }

    void sync_path(const std::filesystem::path& path) const {
        if (!storage::sync_folder(disk_->files, path)) disk_->syncs_folders = false;
    }
    void settle(name_folder& in) const {
        const auto failures = in.in_doubt.failures();
        sync_path(in.path);
        in.in_doubt.settle(failures);
    }

    void replace(name_folder& in, const std::string& name, std::span<const std::byte> bytes) {
        const auto path = in.path / name;
        if (bytes.size() > max_bytes_)
            throw store_failure("too large for this store: " + path.string());
        wire::writer head;
        wire::put(head, wire::content_digest(bytes));
        bool may_be_renamed = false;
        try {
            storage::replace_file(disk_->files, path, unfinished, {head.bytes(), bytes},
                                  [&](int) { may_be_renamed = true; });
            settle(in);
        } catch (...) {
            if (may_be_renamed) in.in_doubt.add(name);
            throw;
        }
    }

    void remove(const std::filesystem::path& path) {
        if (const int result = disk_->files.remove(path); result != -ENOENT)
            storage::succeed(result, "remove", path);
    }

    // All that follows up to content_of needs packs_guard.

    void remove_pack(const std::string& pack) {
        remove(disk_->packs.path / pack);
        disk_->packed.drop(pack);
    }
    void write_pack(detail::pack_writer& next) {
        const auto bytes = next.take();
        replace(disk_->packs, disk_->packed.next_name(wire::content_digest(bytes)), bytes);
        look_for_packs();
    }
    // Moves what is left of packs that are mostly useless. Without room it stays.
    void tidy() {
        std::set<std::string> sparse = disk_->packed.sparse();
        detail::pack_writer rest;
        for (const auto& [name, at] : disk_->packed.objects()) {
            if (!sparse.contains(at.pack)) continue;
            if (const auto bytes = slice(at))
                rest.add(name, *bytes);
            else
                sparse.erase(at.pack); // perhaps it can be read later
        }
        try {
            if (!rest.empty()) write_pack(rest);
            for (const std::string& pack : sparse) remove_pack(pack);
        } catch (const store_failure&) {}
    }
    // Other stores of this process may have written or removed some. False if one cannot be read.
    bool look_for_packs() const {
        bool all = true;
        const auto names = list(disk_->packs.path);
        const std::set<std::string> there(names.begin(), names.end());
        for (const std::string& pack : disk_->packed.names())
            if (!there.contains(pack)) disk_->packed.drop(pack);
        for (const std::string& pack : there) {
            if (disk_->packed.knows(pack) || pack.ends_with(unfinished)) continue;
            const auto table = table_of(pack);
            if (table) disk_->packed.add(pack, *table);
            all = all && table;
        }
        return all;
    }
    // Empty if both are damaged, nothing if that cannot be told now.
    std::optional<std::vector<std::byte>> table_of(const std::string& pack) const {
        constexpr std::uint64_t seal_bytes = detail::pack_writer::seal_bytes;
        const auto path = disk_->packs.path / pack;
        try {
            if (disk_->packs.in_doubt.contains(pack)) settle(disk_->packs);
            const auto size =
                storage::open_file<Files>(disk_->files, disk_->files.open(path), path).size();
            const auto end = static_cast<std::uint64_t>(storage::succeed(size, "read", path));
            if (end < head_bytes + 2 * seal_bytes) return std::vector<std::byte>();
            bool is_damaged = true;
            for (const bool first : {true, false}) {
                const auto seal = part_of(path, first ? head_bytes : end - seal_bytes, seal_bytes);
                wire::reader r(seal ? std::span<const std::byte>(*seal)
                                    : std::span<const std::byte>());
                wire::digest said;
                said.read(r);
                const std::uint64_t length = r.fixed64();
                const bool fits = r.ok() && length <= end - head_bytes - 2 * seal_bytes;
                const std::uint64_t at =
                    first ? head_bytes + seal_bytes : end - seal_bytes - length;
                auto table = fits ? part_of(path, at, length) : std::nullopt;
                if (table && wire::content_digest(*table) == said) return table;
                is_damaged = is_damaged && seal && (table || !fits);
            }
            return is_damaged ? std::optional(std::vector<std::byte>()) : std::nullopt;
        } catch (const store_failure&) {
            return std::nullopt;
        }
    }
    // Nothing if it cannot be read.
    std::optional<std::vector<std::byte>> part_of(const std::filesystem::path& path,
                                                  std::uint64_t at, std::uint64_t size) const {
        const int handle = disk_->files.open(path);
        if (handle < 0) return std::nullopt;
        storage::open_file<Files> file(disk_->files, handle, path);
        std::vector<std::byte> bytes(static_cast<std::size_t>(size));
        if (file.seek(at) < 0 || file.read(bytes) != static_cast<std::int64_t>(size))
            return std::nullopt;
        return bytes;
    }
    std::optional<std::vector<std::byte>> slice(const detail::packed_object& of) const {
        auto bytes = part_of(disk_->packs.path / of.pack, head_bytes + of.at, of.size);
        if (!bytes || wire::content_digest(*bytes) != of.content) return std::nullopt;
        return bytes;
    }
    std::optional<std::vector<std::byte>> packed(const wire::digest& name) const {
        const auto look = [&] {
            const auto* at = disk_->packed.find(name);
            return at == nullptr ? std::nullopt : slice(*at);
        };
        if (auto bytes = look()) return bytes;
        try {
            look_for_packs(); // another store of this process may have written or moved it
        } catch (const store_failure&) {
            return std::nullopt;
        }
        return look();
    }

    // Nothing if there is no such file or its content is wrong. Throws if that cannot be told.
    std::optional<std::vector<std::byte>> content_of(name_folder& in, const std::string& name,
                                                     bool lost_if_unreadable) const {
        try {
            if (in.in_doubt.contains(name)) settle(in);
        } catch (const store_failure&) {
            if (lost_if_unreadable) return std::nullopt;
            throw;
        }
        const auto path = in.path / name;
        const int handle = disk_->files.open(path);
        // A link or a socket is no file of ours.
        if (handle == -ENOENT || handle == -ELOOP || handle == -ENXIO) return std::nullopt;
        if (handle == -EIO && lost_if_unreadable) return std::nullopt;
        storage::open_file<Files> file(disk_->files, handle, path);
        const auto size = file.size();
        if (size == -EINVAL || (size >= 0 && size < std::int64_t{head_bytes})) return std::nullopt;
        const auto length =
            static_cast<std::uint64_t>(storage::succeed(size, "read", path)) - head_bytes;
        if (length > max_bytes_) return std::nullopt;
        std::array<std::byte, head_bytes> head;
        std::vector<std::byte> bytes(static_cast<std::size_t>(length));
        auto got = file.read(head);
        if (got >= 0) got = file.read(bytes);
        if (got == -EIO && lost_if_unreadable) return std::nullopt;
        storage::succeed(got, "read", path);
        wire::reader start(head);
        wire::digest said;
        wire::get(start, said);
        if (wire::content_digest(bytes) != said) return std::nullopt;
        return bytes;
    }

    std::filesystem::path directory_;
    std::size_t max_bytes_;
    std::shared_ptr<disk> disk_;
};

/// A store in a directory of the machine: an optional header, no part of <stream.hpp>.
class directory_store : public basic_directory_store<storage::posix_files> {
public:
    explicit directory_store(std::filesystem::path directory,
                             std::size_t max_bytes = default_max_bytes)
        : basic_directory_store(std::move(directory), storage::posix_files(), max_bytes) {}
};

static_assert(recording_store<directory_store>);

} // namespace joinery::stream
