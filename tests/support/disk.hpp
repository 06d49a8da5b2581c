// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "disk_nodes.hpp"
#include <gossip/random.hpp>
#include <storage/file_system.hpp>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <limits>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::testing {

/// What a simulated disk does to calls. Chances are per mille of the calls that it can befall.
struct disk_faults {
    std::uint32_t read_errors = 0;  ///< EIO
    std::uint32_t write_errors = 0; ///< EIO, of creating, renaming and removing too
    std::uint32_t sync_errors = 0;  ///< EIO; what was to be synced is lost or torn
    std::uint32_t interrupted = 0;  ///< EINTR
    std::uint32_t cut_short = 0;    ///< reads and writes of fewer bytes than asked for
    std::uint64_t max_bytes = (std::numeric_limits<std::uint64_t>::max)(); ///< then ENOSPC
    std::uint64_t max_files = (std::numeric_limits<std::uint64_t>::max)(); ///< then ENOSPC
    bool syncs_folders = true; ///< some network file systems do not: EINVAL

    /// Some errors of each kind, and room for all.
    static disk_faults usual() {
        disk_faults some;
        some.read_errors = some.write_errors = 10;
        some.sync_errors = 30;
        some.interrupted = some.cut_short = 50;
        return some;
    }
};

/// How often each fault happened.
struct disk_counts {
    std::uint64_t outages = 0;
    std::uint64_t lost = 0;      ///< a file's bytes or a name that an outage undid
    std::uint64_t torn = 0;      ///< a file of which an outage left a part
    std::uint64_t reordered = 0; ///< an outage undid the earlier of two changes
    std::uint64_t read_errors = 0;
    std::uint64_t write_errors = 0;
    std::uint64_t sync_errors = 0;
    std::uint64_t interrupted = 0;
    std::uint64_t cut_short = 0;
    std::uint64_t full = 0;
    std::uint64_t flipped = 0;
    std::uint64_t rolled_back = 0;

    friend bool operator==(const disk_counts&, const disk_counts&) = default;
};

class disk_files;

/// A disk in memory, for tests of what writes files: it forgets what was not synced.
///
/// State      folders and files, as processes see them and as they are on the disk; open handles,
///            locks, faults, their counters, the random generator.
/// Invariant  one seed and the same calls give the same faults. A copy is a snapshot.
/// Cost       O(log files) a call, besides the bytes.
/// Programs reach it through files().
class disk {
public:
    explicit disk(std::uint64_t seed, const disk_faults& chances = {})
        : faults(chances), random_(seed) {
        nodes_[root].is_folder = true;
    }

    /// The file system that one process sees. Precondition: the disk outlives it.
    disk_files files(int process = 1);

    /// May be changed at any time.
    disk_faults faults;
    const disk_counts& counts() const { return counts_; }

    /// After so many calls more, none has any effect until kill or cut_power: both can befall a
    /// process in the middle of anything.
    void stop_after(std::uint64_t calls) { calls_left_ = calls; }
    bool is_stopped() const { return calls_left_ == 0; }

    /// Ends a process: its files are closed and its locks free. What it wrote stays.
    void kill(int process) {
        calls_left_ = no_stop;
        std::erase_if(handles_, [&](const auto& each) { return each.second.process == process; });
    }
    /// Ends all processes and drops what was not synced, or any part of it.
    void cut_power() {
        ++counts_.outages;
        calls_left_ = no_stop;
        handles_.clear();
        detail::outage_damage done;
        for (auto& [id, each] : nodes_) {
            if (each.is_folder)
                each.folder.cut_power(random_, done);
            else
                each.file.cut_power(random_, done);
        }
        counts_.lost += done.lost;
        counts_.torn += done.torn;
        counts_.reordered += done.reordered;
        drop_unreachable();
    }
    /// Puts an earlier copy in the place of the disk, as restoring a machine's snapshot does.
    void roll_back(const disk& earlier) {
        ++counts_.rolled_back;
        nodes_ = earlier.nodes_;
        next_node_ = (std::max)(next_node_, earlier.next_node_);
        cut_power();
    }
    /// Changes one bit of a file that has any. Returns false if there is none.
    bool flip_bit(const std::filesystem::path& path) {
        node* const found = find(path);
        if (found == nullptr || found->file.bytes().empty()) return false;
        found->file.flip_bit(random_);
        ++counts_.flipped;
        return true;
    }
    /// Every read of the file fails with EIO, until another one takes its place.
    bool spoil(const std::filesystem::path& path) {
        node* const found = find(path);
        if (found == nullptr) return false;
        found->is_spoilt = true;
        return true;
    }

private:
    friend class disk_files;
    using node_id = detail::disk_folder::node_id;
    static constexpr node_id root = 1;
    static constexpr std::uint64_t no_stop = (std::numeric_limits<std::uint64_t>::max)();

    struct node {
        bool is_folder = false;
        bool is_spoilt = false;
        detail::disk_file file;
        detail::disk_folder folder;
    };
    struct handle {
        node_id to = 0;
        int process = 0;
        std::size_t offset = 0;
        bool is_lock = false;
    };
    // A name in a folder that exists, whether the name does or not.
    struct place {
        detail::disk_folder* folder = nullptr;
        std::string name;
    };

    bool stops() {
        if (calls_left_ != 0 && calls_left_ != no_stop) --calls_left_;
        return calls_left_ == 0;
    }
    bool befalls(std::uint32_t per_mille, std::uint64_t& count) {
        if (per_mille == 0 || !random_.chance(per_mille, 1000)) return false;
        ++count;
        return true;
    }

    /// 0, or -errno.
    int locate(const std::filesystem::path& path, place& found) {
        node_id at = root;
        found = {};
        for (const auto& part : path.relative_path()) {
            if (part.empty() || part == ".") continue;
            if (!found.name.empty()) at = found.folder->find(found.name);
            if (at == 0) return -ENOENT;
            if (!nodes_.at(at).is_folder) return -ENOTDIR;
            found = {&nodes_.at(at).folder, part.string()};
        }
        return 0;
    }
    node_id id_of(const std::filesystem::path& path) {
        place found;
        if (locate(path, found) != 0) return 0;
        return found.folder == nullptr ? root : found.folder->find(found.name);
    }
    node* find(const std::filesystem::path& path) {
        const node_id id = id_of(path);
        return id == 0 ? nullptr : &nodes_.at(id);
    }

    int make(const std::filesystem::path& path, bool is_folder) {
        place where;
        if (const int error = locate(path, where); error != 0) return error;
        if (where.folder == nullptr || where.folder->find(where.name) != 0) return -EEXIST;
        if (befalls(faults.write_errors, counts_.write_errors)) return -EIO;
        if (used().second >= faults.max_files) return full();
        nodes_[next_node_].is_folder = is_folder;
        where.folder->set(where.name, next_node_);
        return static_cast<int>(next_node_++);
    }
    int full() {
        ++counts_.full;
        return -ENOSPC;
    }
    /// Bytes and files that have a name.
    std::pair<std::uint64_t, std::uint64_t> used() const {
        std::pair<std::uint64_t, std::uint64_t> sum;
        if (faults.max_bytes == disk_faults().max_bytes &&
            faults.max_files == disk_faults().max_files)
            return sum;
        for (const auto& [id, each] : nodes_)
            for (const auto& [name, to] : each.folder.names()) {
                sum.first += nodes_.at(to).file.bytes().size();
                ++sum.second;
            }
        return sum;
    }

    int add_handle(node_id to, int process, bool is_lock = false) {
        handles_[next_handle_] = {to, process, 0, is_lock};
        return next_handle_++;
    }

    void drop_unreachable() {
        std::set<node_id> reached{root};
        std::vector<node_id> open{root};
        const auto reach = [&](node_id id) {
            if (reached.insert(id).second) open.push_back(id);
        };
        for (const auto& each : handles_) reach(each.second.to);
        while (!open.empty()) {
            const node_id id = open.back();
            open.pop_back();
            nodes_.at(id).folder.for_each_node(reach);
        }
        std::erase_if(nodes_, [&](const auto& each) { return !reached.contains(each.first); });
    }

    std::map<node_id, node> nodes_;
    std::map<int, handle> handles_;
    node_id next_node_ = root + 1;
    int next_handle_ = 1;
    std::uint64_t calls_left_ = no_stop;
    gossip::random random_;
    disk_counts counts_;
};

/// One process's view of a simulated disk, with the calls of a storage::file_system.
class disk_files {
public:
    disk_files(disk& of, int process) : disk_(&of), process_(process) {}

    int make_directory(const std::filesystem::path& path) {
        return disk_->stops() ? -EIO : (std::min)(disk_->make(path, true), 0);
    }
    int create(const std::filesystem::path& path) {
        if (disk_->stops()) return -EIO;
        const int made = disk_->make(path, false);
        return made < 0 ? made : disk_->add_handle(static_cast<disk::node_id>(made), process_);
    }
    int open(const std::filesystem::path& path) {
        if (disk_->stops()) return -EIO;
        const auto found = disk_->id_of(path);
        return found == 0 ? -ENOENT : disk_->add_handle(found, process_);
    }
    std::int64_t read(int handle, std::span<std::byte> to) {
        if (disk_->stops()) return -EIO;
        const auto at = disk_->handles_.find(handle);
        if (at == disk_->handles_.end()) return -EBADF;
        const auto& from = disk_->nodes_.at(at->second.to);
        if (disturbed()) return -EINTR;
        if (from.is_spoilt) ++disk_->counts_.read_errors;
        if (from.is_spoilt || disk_->befalls(disk_->faults.read_errors, disk_->counts_.read_errors))
            return -EIO;
        const auto rest = std::span(from.file.bytes()).subspan(at->second.offset);
        const std::size_t size = shortened((std::min)(rest.size(), to.size()));
        std::copy_n(rest.begin(), size, to.begin());
        at->second.offset += size;
        return static_cast<std::int64_t>(size);
    }
    int seek(int handle, std::uint64_t offset) {
        if (disk_->stops()) return -EIO;
        const auto at = disk_->handles_.find(handle);
        if (at == disk_->handles_.end()) return -EBADF;
        const std::size_t size = disk_->nodes_.at(at->second.to).file.bytes().size();
        at->second.offset = static_cast<std::size_t>(std::min<std::uint64_t>(offset, size));
        return 0;
    }
    std::int64_t write(int handle, std::span<const std::byte> from) {
        if (disk_->stops()) return -EIO;
        const auto at = disk_->handles_.find(handle);
        if (at == disk_->handles_.end()) return -EBADF;
        if (disturbed()) return -EINTR;
        if (disk_->befalls(disk_->faults.write_errors, disk_->counts_.write_errors)) return -EIO;
        const std::uint64_t used = disk_->used().first;
        const std::uint64_t room =
            disk_->faults.max_bytes - (std::min)(disk_->faults.max_bytes, used);
        if (room == 0 && !from.empty()) return disk_->full();
        const auto most = std::min<std::uint64_t>(room, from.size());
        const std::size_t size = shortened(static_cast<std::size_t>(most));
        disk_->nodes_.at(at->second.to).file.append(from.data(), size);
        return static_cast<std::int64_t>(size);
    }
    std::int64_t size(int handle) {
        if (disk_->stops()) return -EIO;
        const auto at = disk_->handles_.find(handle);
        if (at == disk_->handles_.end()) return -EBADF;
        const auto& of = disk_->nodes_.at(at->second.to);
        return of.is_folder ? -EINVAL : static_cast<std::int64_t>(of.file.bytes().size());
    }
    /// For what also appends to files: see storage/record_files.hpp.
    int append(const std::filesystem::path& path) { return open(path); }
    int truncate(int handle, std::uint64_t size) {
        if (disk_->stops()) return -EIO;
        const auto at = disk_->handles_.find(handle);
        if (at == disk_->handles_.end()) return -EBADF;
        if (disk_->befalls(disk_->faults.write_errors, disk_->counts_.write_errors)) return -EIO;
        disk_->nodes_.at(at->second.to).file.truncate(wire::as_size(size));
        return 0;
    }
    /// Later files have greater numbers.
    std::uint64_t born(int handle) {
        const auto at = disk_->handles_.find(handle);
        return at == disk_->handles_.end() ? 0 : at->second.to;
    }
    void drop_cached_pages(int handle) {
        const auto at = disk_->handles_.find(handle);
        if (at != disk_->handles_.end()) disk_->nodes_.at(at->second.to).file.drop_cached_pages();
    }
    int sync(int handle) {
        if (disk_->stops()) return -EIO;
        const auto at = disk_->handles_.find(handle);
        if (at == disk_->handles_.end()) return -EBADF;
        auto& what = disk_->nodes_.at(at->second.to);
        if (what.is_folder && !disk_->faults.syncs_folders) return -EINVAL;
        if (disturbed()) return -EINTR;
        if (disk_->befalls(disk_->faults.sync_errors, disk_->counts_.sync_errors)) {
            if (!what.is_folder) what.file.fail_to_sync(disk_->random_);
            return -EIO;
        }
        if (!what.is_folder) return what.file.sync(), 0;
        what.folder.sync();
        disk_->drop_unreachable();
        return 0;
    }
    void close(int handle) { disk_->handles_.erase(handle); }

    int rename(const std::filesystem::path& from, const std::filesystem::path& to) {
        if (disk_->stops()) return -EIO;
        disk::place source, target;
        if (const int error = disk_->locate(from, source); error != 0) return error;
        if (const int error = disk_->locate(to, target); error != 0) return error;
        const auto moved = source.folder == nullptr ? 0 : source.folder->find(source.name);
        if (moved == 0 || target.folder == nullptr) return -ENOENT;
        if (disk_->befalls(disk_->faults.write_errors, disk_->counts_.write_errors)) return -EIO;
        target.folder->set(target.name, moved);
        source.folder->set(source.name, 0);
        return 0;
    }
    int remove(const std::filesystem::path& path) {
        if (disk_->stops()) return -EIO;
        disk::place where;
        if (const int error = disk_->locate(path, where); error != 0) return error;
        const auto found = where.folder == nullptr ? 0 : where.folder->find(where.name);
        if (found == 0) return -ENOENT;
        if (disk_->nodes_.at(found).is_folder) return -EISDIR;
        if (disk_->befalls(disk_->faults.write_errors, disk_->counts_.write_errors)) return -EIO;
        where.folder->set(where.name, 0);
        return 0;
    }
    int exists(const std::filesystem::path& path) {
        if (disk_->stops()) return -EIO;
        return disk_->id_of(path) == 0 ? 0 : 1;
    }
    int list(const std::filesystem::path& folder, std::vector<std::string>& names) {
        if (disk_->stops()) return -EIO;
        const auto* found = disk_->find(folder);
        if (found == nullptr) return -ENOENT;
        if (disk_->befalls(disk_->faults.read_errors, disk_->counts_.read_errors)) return -EIO;
        for (const auto& each : found->folder.names()) names.push_back(each.first);
        return 0;
    }
    int lock(const std::filesystem::path& folder) {
        if (disk_->stops()) return -EIO;
        const auto found = disk_->id_of(folder);
        if (found == 0) return -ENOENT;
        for (const auto& [number, each] : disk_->handles_)
            if (each.is_lock && each.to == found && each.process != process_) return -EWOULDBLOCK;
        return disk_->add_handle(found, process_, true);
    }
    void unlock(int handle) { close(handle); }

private:
    bool disturbed() {
        return disk_->befalls(disk_->faults.interrupted, disk_->counts_.interrupted);
    }
    std::size_t shortened(std::size_t size) {
        if (size < 2 || !disk_->befalls(disk_->faults.cut_short, disk_->counts_.cut_short))
            return size;
        return 1 + wire::as_size(disk_->random_.below(size - 1));
    }

    disk* disk_;
    int process_;
};

static_assert(storage::file_system<disk_files>);

inline disk_files disk::files(int process) { return {*this, process}; }

} // namespace joinery::testing
