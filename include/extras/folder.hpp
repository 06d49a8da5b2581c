// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/storage.hpp"
#include "../storage/any_backend.hpp"
#include "../storage/detail/shared/folders.hpp"
#include "../storage/file_backend.hpp"
#include "../storage/posix_files.hpp"
#include "../storage/record_files.hpp"
#include "../stream/store.hpp"
#include "detail/runtime/host/record_writer.hpp"
#include "detail/system/task_thread.hpp"
#include "store_result.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras {

struct folder_options {
    std::size_t max_record = std::size_t{1} << 30U;   ///< greater records are not read or written
    std::size_t max_waiting = std::size_t{64} << 20U; ///< bytes that wait, see has_room
    std::chrono::milliseconds patience{10'000}; ///< how long the destructor waits for the disk
    /// Called in the folder's thread when poll has something; must not throw or call the folder.
    std::function<void()> on_result;
    /// Gets the backend before it is read, that of the files too, and returns the one to use.
    std::function<storage::any_backend(storage::any_backend)> wrap = {};
};

/// The disk of a component without I/O: a folder with a file for each record, or any other
/// storage::backend.
///
///     component component(folder.take_records());
///     while (auto write = component.poll_store()) folder.push(*write);
///     while (auto result = folder.poll()) tell(component, *result);
///
/// State      the records as they were at the start; writes that wait; results that were not
///            polled.
/// Invariant  no call but the constructor and the destructor waits for the disk, which has a thread
///            of its own. A result that is ok() is durable: bytes, names and new folders are
///            synced.
/// Cost       what waits is done together: one sync for appends to one record, one for all names.
/// One folder belongs to one object: a second one, in this process or another, throws
/// stream::store_in_use. No link, pipe or other thing that is not a file is followed or read.
template <storage::record_file_system Files>
class basic_folder {
public:
    /// Makes the folder if need be. Throws stream::store_failure.
    explicit basic_folder(const std::filesystem::path& path, folder_options options = {},
                          Files files = Files())
        : basic_folder(
              storage::basic_file_backend<Files>(path, options.max_record, std::move(files)),
              detail::unknown_birth::trusted, options) {}
    /// Keeps the records in `backend`, which has its own limit instead of max_record. If that
    /// returns no `born`, a replica takes a new id at each start. Throws what its read_all throws.
    /// Precondition: it is not empty.
    explicit basic_folder(storage::any_backend backend, const folder_options& options = {})
        : basic_folder(std::move(backend), detail::unknown_birth::doubted, options) {}
    basic_folder(const basic_folder&) = delete;
    basic_folder& operator=(const basic_folder&) = delete;
    /// Finishes what waits. A disk that takes longer than the patience is left to itself.
    ~basic_folder() {
        if (shared_->thread.stop_within(shared_->options.patience)) return;
        const auto held = shared_->thread.lock();
        shared_->options.on_result = nullptr;
        shared_->waiting.clear();
    }

    /// What was there at the start, by name; a second call has nothing more.
    std::vector<gossip::stored_record> take_records() { return std::exchange(records_, {}); }
    /// False on a file system without locks: nothing keeps a second process away then.
    bool is_locked() const { return is_locked_; }
    /// False on a file system that cannot sync folders: new names may be gone after a power
    /// failure.
    bool syncs_names() const { return syncs_names_; }

    /// Precondition: a name that gossip::store_request allows.
    void push(gossip::store_request write) {
        if (!stream::is_record_name(write.name))
            throw std::invalid_argument("no name for a record: " + write.name);
        auto held = shared_->thread.lock();
        shared_->bytes += write.bytes.size();
        shared_->waiting.push_back({std::move(write), shared_->polled});
        held.unlock(); // or the thread would wake up only to wait for the lock
        shared_->thread.notify();
    }
    /// Whether the component should be asked for more writes; what is pushed all the same is taken.
    bool has_room() const {
        const auto held = shared_->thread.lock();
        return shared_->bytes < shared_->options.max_waiting;
    }
    /// Whether every write has its result, polled or not.
    bool is_idle() const {
        const auto held = shared_->thread.lock();
        return shared_->waiting.empty() && !shared_->is_busy;
    }
    /// Why no write can succeed any more, once the backend has thrown storage::store_fenced, or
    /// has found that something else has changed or deleted a log.
    std::string fenced() const {
        const auto held = shared_->thread.lock();
        return shared_->fenced;
    }
    /// The results come in the order of the writes.
    std::optional<store_result> poll() {
        const auto held = shared_->thread.lock();
        if (shared_->results.empty()) return std::nullopt;
        store_result next = std::move(shared_->results.front());
        shared_->results.pop_front();
        ++shared_->polled;
        return next;
    }

private:
    using writes = std::vector<detail::waiting_write>;

    basic_folder(storage::any_backend its, detail::unknown_birth births,
                 const folder_options& options)
        : shared_(std::make_shared<shared>(
              detail::record_writer(options.wrap ? options.wrap(std::move(its)) : std::move(its),
                                    births),
              options)),
          records_(shared_->disk.read_all()),
          is_locked_(shared_->disk.backend().is_locked()),
          syncs_names_(shared_->disk.backend().syncs_names()) {
        shared_->thread.start([its = shared_] { its->run(); });
    }

    // Belongs to the thread too, which may outlive the folder.
    struct shared {
        shared(detail::record_writer its, folder_options chosen)
            : options(std::move(chosen)), disk(std::move(its)) {}

        void run() {
            auto held = thread.lock();
            for (;;) {
                thread.wait(held, [&] { return !waiting.empty(); });
                if (waiting.empty()) break;
                writes batch = std::exchange(waiting, {});
                const std::size_t taken = bytes;
                is_busy = true;
                held.unlock();
                auto done = perform(std::move(batch));
                held.lock();
                bytes -= taken;
                for (auto& each : done) results.push_back(std::move(each));
                fenced = disk.fenced();
                is_busy = false;
                if (options.on_result) options.on_result();
            }
        }
        std::vector<store_result> perform(writes batch) {
            std::vector<store_result> all;
            for (const auto& each : batch) all.push_back({each.request.id, 0, {}});
            try {
                return disk.perform(std::move(batch));
            } catch (const std::exception& failed) { // out of memory
                for (auto& each : all) each.error = failed.what();
                return all;
            }
        }

        folder_options options;
        writes waiting;
        std::size_t bytes = 0; ///< of those that have no result yet
        std::deque<store_result> results;
        std::uint64_t polled = 0; ///< results that were polled
        std::string fenced;
        bool is_busy = false;
        detail::record_writer disk; ///< used by the thread alone once it runs
        detail::task_thread thread;
    };

    std::shared_ptr<shared> shared_;
    std::vector<gossip::stored_record> records_;
    bool is_locked_;
    bool syncs_names_;
};

/// A folder of the machine, or a backend.
class folder : public basic_folder<storage::record_files> {
public:
    using basic_folder::basic_folder;
};

} // namespace joinery::extras
