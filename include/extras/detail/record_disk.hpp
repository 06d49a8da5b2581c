// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../gossip/storage.hpp"
#include "../../stream/folders.hpp"
#include "../../stream/open_file.hpp"
#include "../../stream/store.hpp"
#include "../store_result.hpp"
#include "record_files.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <limits>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A write, and how many results its component had been told when it asked for it.
struct waiting_write {
    gossip::store_request request;
    std::uint64_t told = 0;
};

/// The records of one component as files of one folder, named like the records.
///
/// State      what the disk has; records that end in bytes of a failed append, with the size that
///            is good; records whose last write failed; whether the last sync of the folder did.
/// Invariant  a record is replaced by a synced file beside it in one step. An append that failed is
///            cut off before the next one.
/// Cost       one sync for appends that follow each other, and one of the folder for all names that
///            change together.
template <record_file_system Files>
class record_disk {
public:
    /// Throws stream::store_in_use if another process, or this one, has the folder already.
    record_disk(std::filesystem::path folder, std::size_t max_record, Files files)
        : folder_(std::move(folder)), max_record_(max_record), files_(std::move(files)) {
        if (stream::succeed(files_.exists(folder_), "look for", folder_) == 0)
            stream::make_folders(files_, folder_);
        lock_ = files_.lock(folder_);
        if (lock_ == -EWOULDBLOCK)
            throw stream::store_in_use("another process uses " + folder_.string());
        if (lock_ != -ENOLCK && !stream::is_unsupported(lock_))
            stream::succeed(lock_, "lock", folder_);
    }
    record_disk(const record_disk&) = delete;
    record_disk& operator=(const record_disk&) = delete;
    ~record_disk() {
        if (lock_ >= 0) files_.unlock(lock_);
    }

    bool is_locked() const { return lock_ >= 0; }
    bool syncs_names() const { return syncs_names_; }

    /// All records, durable if readable. Drops what a crash left half written.
    std::vector<gossip::stored_record> read_all() {
        std::vector<std::string> names;
        stream::succeed(files_.list(folder_, names), "list", folder_);
        std::sort(names.begin(), names.end());
        std::vector<gossip::stored_record> found;
        for (const auto& name : names) {
            if (name.ends_with(unfinished)) files_.remove(folder_ / name);
            if (stream::is_record_name(name)) found.push_back(read(name));
        }
        syncs_names_ = stream::sync_folder(files_, folder_);
        return found;
    }

    /// Does the writes and returns what became of each, in their order.
    std::vector<store_result> perform(std::span<const waiting_write> writes) {
        results_.assign(writes.size(), {});
        first_ = std::exchange(told_, told_ + writes.size());
        std::map<std::string, std::vector<std::size_t>> by_record;
        for (std::size_t i = 0; i < writes.size(); ++i) {
            results_[i].id = writes[i].request.id;
            by_record[writes[i].request.name].push_back(i);
        }
        renamed_.clear();
        for (const auto& [name, places] : by_record) {
            for (auto at = places.begin(); at != places.end();) {
                const auto end = std::find_if(at, places.end(), [&](std::size_t i) {
                    return writes[i].request.what != append;
                });
                const std::span run(at, end == at ? at + 1 : end);
                if (end == at)
                    change(name, writes[*at].request, *at);
                else
                    append_all(name, writes, run);
                at += static_cast<std::ptrdiff_t>(run.size());
            }
        }
        if (!renamed_.empty() || names_in_doubt_) sync_names(by_record);
        return std::move(results_);
    }

private:
    using kind = gossip::store_request::kind;
    using pieces = std::vector<std::span<const std::byte>>;
    /// Why there is a new name: the first append to a record, or a change of all of it.
    enum class how : std::uint8_t { begun, changed };
    static constexpr kind append = kind::append;
    static constexpr const char* unfinished = ".joinery-new";
    static constexpr std::uint64_t never = (std::numeric_limits<std::uint64_t>::max)();

    gossip::stored_record read(const std::string& name) {
        gossip::stored_record made{name, {}, 0, false};
        const auto path = folder_ / name;
        const int handle = files_.open(path);
        // These say nothing about the record.
        if (handle == -EMFILE || handle == -ENFILE || handle == -ENOMEM)
            stream::succeed(handle, "open", path);
        if (handle < 0) return made;
        stream::open_file<Files> file(files_, handle, path);
        made.born = files_.born(handle);
        const auto size = file.size();
        if (size < 0 || static_cast<std::uint64_t>(size) > max_record_) return made;
        std::vector<std::byte> bytes(static_cast<std::size_t>(size));
        if (file.read(bytes) != size) return made;
        // A process that was killed may not have synced it.
        const int synced = file.sync();
        made.readable = synced >= 0 || stream::is_unsupported(synced);
        if (made.readable) made.bytes = std::move(bytes);
        return made;
    }

    /// Does f and notes what it throws as the result of the writes.
    template <class F>
    void attempt(const std::string& name, std::span<const std::size_t> writes, F f) {
        std::string error;
        std::uint64_t born = 0;
        try {
            born = f();
        } catch (const std::exception& failed) {
            error = failed.what();
            block(name, writes.front());
        }
        for (const std::size_t i : writes) {
            results_[i].born = born;
            results_[i].error = error;
        }
    }

    void change(const std::string& name, const gossip::store_request& what, std::size_t i) {
        attempt(name, std::span(&i, 1), [&] {
            std::uint64_t born = 0;
            if (what.what == kind::replace) {
                born = replace(name, {what.bytes});
            } else {
                const auto path = folder_ / name;
                if (const int result = files_.remove(path); result != -ENOENT)
                    stream::succeed(result, "remove", path);
                torn_.erase(name);
            }
            blocked_.erase(name);
            renamed_[name] = how::changed;
            return born;
        });
    }
    /// Appends that were asked for before the component hears of a failure rely on what failed.
    void block(const std::string& name, std::size_t failed) {
        std::uint64_t& until = blocked_[name];
        until = (std::max)(until, first_ + failed + 1);
    }
    void append_all(const std::string& name, std::span<const waiting_write> writes,
                    std::span<const std::size_t> run) {
        if (const auto at = blocked_.find(name); at != blocked_.end()) {
            const auto heard = std::find_if(run.begin(), run.end(), [&](std::size_t i) {
                return writes[i].told >= at->second;
            });
            for (auto each = run.begin(); each != heard; ++each)
                results_[*each].error = "an earlier write of " + name + " failed";
            run = std::span(heard, run.end());
            if (run.empty()) return;
            blocked_.erase(at);
        }
        pieces bytes;
        for (const std::size_t i : run) bytes.emplace_back(writes[i].request.bytes);
        attempt(name, run, [&] { return add(name, bytes); });
    }

    std::uint64_t add(const std::string& name, const pieces& bytes) {
        const auto path = folder_ / name;
        const int handle = files_.append(path);
        if (handle == -ENOENT) {
            const std::uint64_t born = replace(name, bytes);
            renamed_.try_emplace(name, how::begun);
            return born;
        }
        stream::open_file<Files> file(files_, handle, path);
        const auto torn = torn_.find(name);
        std::uint64_t good = 0;
        if (torn == torn_.end()) {
            good = static_cast<std::uint64_t>(stream::succeed(file.size(), "append to", path));
        } else {
            good = torn->second;
            stream::succeed(files_.truncate(handle, good), "truncate", path);
        }
        check_size(path, good, bytes);
        torn_[name] = good;
        try {
            write(file, path, bytes);
        } catch (...) {
            if (files_.truncate(handle, good) >= 0) torn_.erase(name);
            throw;
        }
        torn_.erase(name);
        return files_.born(handle);
    }

    std::uint64_t replace(const std::string& name, const pieces& bytes) {
        const auto path = folder_ / name;
        const std::filesystem::path beside = path.string() + unfinished;
        check_size(path, 0, bytes);
        files_.remove(beside); // whatever it is, it is not followed
        std::uint64_t born = 0;
        try {
            const int handle = files_.create(beside);
            stream::open_file<Files> file(files_, handle, beside);
            write(file, beside, bytes);
            born = files_.born(handle);
            stream::succeed(files_.rename(beside, path), "rename", beside);
        } catch (...) {
            files_.remove(beside);
            throw;
        }
        torn_.erase(name);
        return born;
    }

    void check_size(const std::filesystem::path& path, std::uint64_t size, const pieces& bytes) {
        for (const auto& each : bytes) size += each.size();
        if (size > max_record_) throw stream::store_failure("too large: " + path.string());
    }
    void write(stream::open_file<Files>& file, const std::filesystem::path& path,
               const pieces& bytes) {
        for (const auto& each : bytes) file.write(each);
        stream::succeed(file.sync(), "sync", path);
    }

    /// If it fails, nobody knows which of the old and new names are on the disk.
    void sync_names(const std::map<std::string, std::vector<std::size_t>>& by_record) {
        try {
            syncs_names_ = stream::sync_folder(files_, folder_);
            names_in_doubt_ = false;
        } catch (const std::exception& failed) {
            names_in_doubt_ = true;
            for (const auto& [name, done] : renamed_) {
                const auto& writes = by_record.at(name);
                for (const std::size_t i : writes)
                    if (results_[i].ok()) results_[i].error = failed.what();
                block(name, writes.front());
                if (done == how::begun)
                    torn_[name] = 0;
                else
                    blocked_[name] = never; // until it is replaced or erased
            }
        }
    }

    std::filesystem::path folder_;
    std::size_t max_record_;
    Files files_;
    int lock_ = -1;
    bool syncs_names_ = true;
    bool names_in_doubt_ = false;
    std::uint64_t told_ = 0; ///< results of all writes so far
    std::map<std::string, std::uint64_t> torn_;
    std::map<std::string, std::uint64_t> blocked_; ///< until so many results have been told

    // Of the writes that are being done.
    std::uint64_t first_ = 0; ///< results before theirs
    std::vector<store_result> results_;
    std::map<std::string, how> renamed_;
};

} // namespace joinery::extras::detail
