// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/detail/shared/stored_replica.hpp"
#include "../../../storage/file_backend.hpp"
#include "../../../storage/records.hpp"
#include "../stores/record_frames.hpp"
#include "../system/live_folder.hpp"
#include "backup_file.hpp"
#include "tool.hpp"
#include "tool_output.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <ostream>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

inline constexpr const char* torn_log_warning =
    "the log ends in bytes that are no whole entry, as after a crash; they are left out";

/// Calls f, and prefixes the path to its decoding errors.
template <class F>
auto naming(const std::string& path, F f) {
    try {
        return f();
    } catch (const storage::store_failure&) {
        throw; // it has the path
    } catch (const std::exception& wrong) {
        throw std::runtime_error(path + ": " + wrong.what());
    }
}

inline void write_backup(const tool_output& to, const std::vector<storage::stored_record>& all,
                         const codec& how) {
    if (all.size() > backup_file::max_records)
        throw std::runtime_error("no backup was made: there are too many records for one file");
    to.write(byte_view(how.encode("b", text_view(backup_file::encode(all)))));
}
inline std::vector<storage::stored_record> backup_in(const std::string& file, const codec& how) {
    return backup_file::decode(byte_view(how.decode("b", file)));
}

/// Throws if the output is a backup for whose records is_lost() holds. An empty state replaces no
/// file that cannot be read either: it may be a backup under another key.
template <class IsLost>
void expect_replaceable(const tool_output& to, const codec& how, bool is_empty, IsLost is_lost) {
    if (!to.replaces() || std::filesystem::is_empty(to.name())) return;
    try {
        if (!is_lost(backup_in(read_file(to.name()), how))) return;
    } catch (const std::runtime_error&) {
        if (!is_empty) return;
    }
    throw std::runtime_error(to.name() + " stays: the member has none of its data, as after a " +
                             "start with an empty disk, or has not caught up; --force replaces it");
}

/// How the name of a backup's replica begins.
inline constexpr std::string_view backup_mark = "a backup of ";

/// Each log is made empty, before the snapshot that names it. So nothing tells a new log from one
/// that has lost all its entries.
inline bool is_empty_log(const storage::stored_record& record) {
    return record.name.starts_with(gossip::log_file::prefix) && record.bytes.empty();
}
inline constexpr const char* empty_log_warning =
    "a log is empty. That is normal if nothing was written since the last snapshot; otherwise "
    "those writes are missing";

/// The replica of a folder, running or not. Sets the warning if writes may be missing.
template <class State>
gossip::stored_replica<State> replica_in(const std::string& folder, const codec& how,
                                         std::string& warning) {
    return naming(folder, [&] {
        for (int tries = 1;; ++tries) {
            const auto records =
                decoded(live_folder(folder).read_at_once(gossip::is_replica_record), how);
            if (records.empty())
                throw std::runtime_error("not the folder of a replica; a job has extras::job_tool");
            gossip::stored_replica<State> found(records);
            // An entry that was being written is whole by the next look.
            if ((found.is_torn() || !found.damage().empty()) && tries < 3) continue;
            if (found.is_torn())
                warning = torn_log_warning;
            else if (std::ranges::any_of(records, is_empty_log) &&
                     !found.name().starts_with(backup_mark))
                warning = empty_log_warning;
            return found;
        }
    });
}

/// The replica of a backup's records. Throws unless it is whole.
template <class State>
gossip::stored_replica<State> replica_of_backup(const std::vector<storage::stored_record>& all) {
    gossip::stored_replica<State> found(all);
    if (found.name().empty() || !found.damage().empty())
        throw std::runtime_error("the backup has no whole replica");
    return found;
}

template <class State>
void back_up(const std::string& folder, const tool_output& to, bool is_forced, const codec& how,
             std::ostream& err) {
    constexpr const char* remedy = ". Restart the replica, wait until it has caught up with its "
                                   "peers, move the damaged file away, and back up again";
    std::string warning;
    const auto found = replica_in<State>(folder, how, warning);
    if (const std::string damage = found.damage(); !damage.empty())
        throw std::runtime_error(folder + ": no backup was made: " + damage +
                                 (damage.starts_with(gossip::log_file::prefix) ? remedy : ""));
    if (to.lies_in(folder))
        throw std::runtime_error(to.name() + ": a backup must lie outside the replica's folder");
    if (found.is_joining() && !is_forced)
        throw std::runtime_error(folder + ": no backup was made: the member has started empty, " +
                                 "and has not caught up; --force backs up what it has");
    const bool is_empty = crdt::is_bottom(found.state());
    const auto is_lost = [&](const std::vector<storage::stored_record>& records) {
        const auto last = replica_of_backup<State>(records);
        return (is_empty && !crdt::is_bottom(last.state())) || found.knows_no_writer_of(last);
    };
    if (!is_forced) expect_replaceable(to, how, is_empty, is_lost);
    // An empty log is legal, and a backup of a healthy replica prints nothing.
    if (found.is_torn()) err << folder << ": " << warning << '\n';
    write_backup(to, found.backup(), how);
}

/// Throws unless the folder has nothing but what a lock or a new file system leaves.
inline void expect_empty(const std::filesystem::path& folder) {
    if (!std::filesystem::exists(folder)) return;
    if (!std::filesystem::is_directory(folder))
        throw std::runtime_error(folder.string() + " is not a folder");
    for (const auto& each : std::filesystem::directory_iterator(folder))
        if (each.path().filename() != ".lock" && each.path().filename() != "lost+found")
            throw std::runtime_error(folder.string() + " is not empty: move it away first");
}

/// Leaves no record if it fails.
inline void write_into_empty(const std::filesystem::path& folder,
                             std::vector<storage::stored_record> records, const codec& how) {
    if (folder == "-") throw std::runtime_error("a restore needs a folder, and - is none");
    if (how.keys || how.compressor.compress)
        for (auto& each : records) each.bytes = record_frames().add(how, each.name, each.bytes);
    // Locking makes a file, which has no place in a folder that was named by mistake.
    if (!std::filesystem::exists(folder / ".lock")) expect_empty(folder);
    storage::file_backend backend(folder, static_cast<std::size_t>(-1));
    expect_empty(folder);
    std::vector<storage::store_request> undo;
    for (auto& each : records) {
        using kind = storage::store_request::kind;
        undo.push_back({0, kind::erase, each.name, {}});
        const storage::store_request write{0, kind::replace, each.name, std::move(each.bytes)};
        const storage::store_result done = backend.perform(std::span(&write, 1)).front();
        if (done.ok()) continue;
        backend.perform(undo);
        throw storage::store_failure(done.error);
    }
}

template <class State>
void restore(const std::string& from, const std::string& folder, const codec& how) {
    const std::string bytes = read_file(from);
    auto records = naming(from, [&] { return backup_in(bytes, how); });
    naming(from, [&] { replica_of_backup<State>(records); });
    write_into_empty(folder, std::move(records), how);
}

template <class State>
void rewind_backup(const std::string& from, const tool_output& to, const codec& how) {
    const std::string bytes = read_file(from);
    auto found = naming(from, [&] { return replica_of_backup<State>(backup_in(bytes, how)); });
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    found.rewind_stamps(static_cast<std::uint64_t>(now / std::chrono::milliseconds(1)));
    write_backup(to, found.backup(), how);
}

} // namespace joinery::extras::detail
