// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../storage/any_backend.hpp"
#include "../../../folder.hpp"
#include "../../../store_result.hpp"
#include "../../system/live_folder.hpp"
#include "../../system/physical_memory.hpp"
#include "../component/component_port.hpp"
#include "host_log.hpp"

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <span>
#include <string>
#include <string_view>
#include <sys/file.h>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The members' folders in `data` that no process has locked.
inline std::vector<std::string> unused_folders(const std::filesystem::path& data) {
    storage::posix_files files;
    std::vector<std::string> names;
    files.list(data, names);
    std::erase_if(names, [&](const std::string& name) {
        const int lock = files.open(data / name / ".lock");
        if (lock < 0) return true;
        const bool is_used = ::flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
        files.close(lock);
        return is_used;
    });
    return names;
}

/// The backend of an ephemeral host.
struct no_records {
    static std::vector<storage::stored_record> read_all() { return {}; }
    static std::vector<storage::store_result> perform(std::span<const storage::store_request>) {
        throw storage::store_fenced("an ephemeral host cannot run a component that keeps records");
    }
};

/// Carries writes and their results between a component and a backend or a folder.
///
/// Invariant  the reason for failed writes is logged when it changes.
class host_disk {
public:
    /// Uses the path only if there is no backend.
    host_disk(storage::any_backend backend, const std::filesystem::path& path,
              folder_options options, const host_log& log)
        : log_(log),
          plain_path_(backend || options.wrap ? std::filesystem::path()
                                              : std::filesystem::absolute(path)),
          folder_(open(std::move(backend), path, std::move(options))) {
        if (!folder_.is_locked())
            log.warn("no_locks",
                     "this file system has no locks: start only one process with this name");
        if (!folder_.syncs_names())
            log.warn("no_folder_sync", "this file system does not sync folders: a power failure "
                                       "can undo the last writes");
    }

    std::vector<gossip::stored_record> take_records() { return folder_.take_records(); }
    /// Files can be read again, but a backend only once.
    void offer_reader(component_port& component) const {
        if (plain_path_.empty()) return;
        component.set_record_reader([path = plain_path_] {
            return live_folder(path).read_at_once([](std::string_view) { return true; });
        });
    }
    bool is_idle() const { return folder_.is_idle(); }
    /// A failure expires. Otherwise one write that is never retried would keep clients away, and no
    /// later write could clear it.
    bool is_failing() const {
        return !error_.empty() &&
               (!is_idle() || clock::now() < last_result_ + std::chrono::seconds(5));
    }

    /// Both return whether there was something to do. The first throws storage::store_fenced.
    bool deliver_results(component_port& component) {
        bool is_busy = false;
        while (const auto result = folder_.poll()) {
            if (!result->ok() && !folder_.fenced().empty())
                throw storage::store_fenced(folder_.fenced());
            if (!result->ok() && result->error != error_)
                log_.write(log_level::error, "store_failed", "a write failed: " + result->error);
            error_ = result->error;
            last_result_ = clock::now();
            tell(component, *result);
            is_busy = true;
        }
        return is_busy;
    }
    bool take_writes(component_port& component) {
        bool is_busy = false;
        while (folder_.has_room()) {
            auto write = component.poll_store();
            if (!write) break;
            folder_.push(std::move(*write));
            is_busy = true;
        }
        return is_busy;
    }

private:
    using clock = std::chrono::steady_clock;

    static folder open(storage::any_backend backend, const std::filesystem::path& path,
                       folder_options options) {
        options.max_record = physical_memory(); // a state that fits there can be stored
        if (backend) return folder(std::move(backend), options);
        return folder(path, std::move(options));
    }

    const host_log& log_;
    std::filesystem::path plain_path_; ///< empty unless its files are the records
    folder folder_;
    std::string error_; ///< of the last write
    clock::time_point last_result_;
};

} // namespace joinery::extras::detail
