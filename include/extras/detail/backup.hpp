// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../gossip/stored_replica.hpp"
#include "../../storage/file_backend.hpp"
#include "../../storage/records.hpp"
#include "backup_file.hpp"
#include "live_folder.hpp"
#include "record_frames.hpp"
#include "tool.hpp"

#include <cstddef>
#include <exception>
#include <filesystem>
#include <ostream>
#include <span>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

inline constexpr const char* torn_log_warning =
    "the log ends in bytes that are no whole entry, after a crash or damage; they are left out";

/// Calls f, and puts the path before what it throws about the bytes there.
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

inline void write_backup(const std::string& to, const std::vector<storage::stored_record>& all,
                         const codec& how) {
    replace_file(to, byte_view(how.encode("b", text_view(backup_file::encode(all)))));
}
inline std::vector<storage::stored_record> backup_in(const std::string& file, const codec& how) {
    return backup_file::decode(byte_view(how.decode("b", file)));
}

/// The replica of a folder, running or not.
template <class State>
gossip::stored_replica<State> replica_in(const std::string& folder, const codec& how) {
    return naming(folder, [&] {
        for (int tries = 1;; ++tries) {
            const auto records =
                decoded(live_folder(folder).read_at_once(gossip::is_replica_record), how);
            if (records.empty()) throw std::runtime_error("not the folder of a replica");
            gossip::stored_replica<State> found(records);
            // An entry that was being written is whole by the next look.
            if (!found.is_torn() || tries == 3) return found;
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
void back_up(const std::string& folder, const std::string& to, const codec& how,
             std::ostream& err) {
    const auto found = replica_in<State>(folder, how);
    if (!found.damage().empty())
        throw std::runtime_error(folder + ": no backup was made: " + found.damage());
    std::error_code absent;
    if (std::filesystem::equivalent(std::filesystem::absolute(to).parent_path(), folder, absent))
        throw std::runtime_error(to + ": a backup must lie outside the replica's folder");
    if (found.is_torn()) err << folder << ": " << torn_log_warning << '\n';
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

} // namespace joinery::extras::detail
