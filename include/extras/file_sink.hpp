// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/detail/shared/folders.hpp"
#include "../storage/detail/shared/open_file.hpp"
#include "../storage/folder_lock.hpp"
#include "../storage/posix_files.hpp"
#include "../storage/record_files.hpp"
#include "../stream/live_step.hpp"
#include "../stream/step.hpp"
#include "../stream/store.hpp"
#include "detail/connectors/sink/file_transaction.hpp"
#include "detail/connectors/sink/live_files.hpp"
#include "detail/connectors/sink/output_files.hpp"
#include "live_sink.hpp"
#include "sink_error.hpp"
#include "step_refused.hpp"

#include <chrono>
#include <concepts>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace joinery::extras {

/// Writes the steps of a job into files, each exactly once: partition 3 into FOLDER/3/lines. A live
/// job also writes FOLDER/3/TABLE.csv, and the windows of shard 0 into FOLDER/shard-0.
///
/// State      for each partition the lines and, in a file beside them, the key of the last step.
///            What this object has synced itself is in memory.
/// Invariant  after a crash the output ends with a whole step: the last one that write() took, or
///            one more. Until the next write, a torn one may still stand behind it.
/// Cost       two syncs a step; in a live job two, and one for each file that grows.
/// Threads and processes may share a folder, also while a partition moves from one to the other:
/// each call locks the partition. Only the user who runs the job can read the files.
template <storage::record_file_system Files>
class basic_file_sink {
public:
    /// What the rows of a live job are written to: write(text) and insert(table, values...).
    using transaction = detail::file_transaction;

    explicit basic_file_sink(std::filesystem::path folder, Files files = Files())
        : folder_(std::move(folder)), files_(std::move(files)) {
        storage::make_folders(files_, folder_);
    }

    /// Appends what `format(step.changes)` returns, as it is, unless the sink has the step or a
    /// newer version of the job has written. Throws step_refused if the step does not fit, and
    /// store_failure if the disk fails: the same step may then be written again. Once a live job
    /// has written to the partition, this and last() always throw store_failure.
    template <class Changes, std::invocable<const Changes&> Format>
    stream::step_verdict write(const stream::step<Changes>& next, Format format) {
        const std::uint32_t p = next.key.partition;
        const auto path = folder_of(p);
        storage::make_folder(files_, path);
        const auto held = lock(path);
        detail::output_files<Files> output(files_, path);
        const detail::output_end end = read(output, p);
        const stream::step_verdict verdict = judge_or_refuse(end.key, next);
        if (verdict != stream::step_verdict::take) return verdict;
        const std::string text(format(next.changes));
        const detail::output_end after{next.key, end.size + text.size()};
        forget(p);
        output.add(end, text, after);
        remember(p, after);
        return verdict;
    }
    /// The same where the changes are the text.
    template <std::convertible_to<std::string_view> Changes>
    stream::step_verdict write(const stream::step<Changes>& next) {
        return write(next, [](const Changes& text) { return std::string_view(text); });
    }

    /// The key of the last step, from which the partition's next owner is to go on.
    std::optional<stream::step_key> last(std::uint32_t partition) {
        const auto path = folder_of(partition);
        if (storage::succeed(files_.exists(path), "look for", path) == 0) return std::nullopt;
        const auto held = lock(path);
        detail::output_files<Files> output(files_, path);
        return read(output, partition).key;
    }

    /// See live_sink.
    stream::sink_key read_key(stream::sink_slot slot) {
        const auto path = folder_of(slot);
        if (storage::succeed(files_.exists(path), "look for", path) == 0) return {};
        const auto held = lock(path);
        return read_live(slot, path).key;
    }
    /// See live_sink.
    template <std::invocable<transaction&> Rows>
    stream::sink_key commit(const stream::step_head& step, Rows&& rows) {
        const auto path = folder_of(step.slot);
        storage::make_folder(files_, path);
        const auto held = lock(path);
        const detail::live_end end = read_live(step.slot, path);
        if (end.key != step.from) return end.key;
        transaction added;
        const auto& texts = added.fill(rows, step.dead_letters);
        exchange(step.slot, std::nullopt);
        exchange(step.slot, detail::live_files<Files>(files_, path).add(end, texts, step.to));
        return step.to;
    }

private:
    static constexpr auto patience = std::chrono::seconds(10);

    std::filesystem::path folder_of(std::uint32_t p) const { return folder_ / std::to_string(p); }
    std::filesystem::path folder_of(stream::sink_slot slot) const {
        return folder_ / ((slot.is_shard() ? "shard-" : "") + std::to_string(slot.index()));
    }

    // Others hold the lock for one write only, unless they have been stopped in the middle of it.
    storage::folder_lock<Files> lock(const std::filesystem::path& path) {
        const auto until = std::chrono::steady_clock::now() + patience;
        for (;;) {
            try {
                return {files_, path};
            } catch (const stream::store_in_use&) {
                if (std::chrono::steady_clock::now() > until) throw;
            }
            std::this_thread::sleep_for(std::chrono::milliseconds(2));
        }
    }

    detail::output_end read(detail::output_files<Files>& output, std::int64_t p) {
        std::optional<detail::output_end> known;
        {
            const std::lock_guard one_at_a_time(guard_);
            if (const auto at = synced_.find(p); at != synced_.end()) known = at->second;
        }
        const detail::output_end end = output.read(known);
        remember(p, end);
        return end;
    }
    void remember(std::int64_t p, const detail::output_end& end) {
        const std::lock_guard one_at_a_time(guard_);
        synced_[p] = end;
    }
    void forget(std::uint32_t p) {
        const std::lock_guard one_at_a_time(guard_);
        synced_.erase(p);
    }

    detail::live_end read_live(stream::sink_slot slot, const std::filesystem::path& path) {
        const auto known = exchange(slot, std::nullopt);
        if (const auto end = detail::live_files<Files>(files_, path).read(known)) {
            exchange(slot, end);
            return *end;
        }
        detail::output_files<Files> output(files_, path);
        const detail::output_end finite = read(output, slot.number);
        return {detail::stored_key(finite.key), {{"lines", finite.size}}};
    }
    std::optional<detail::live_end> exchange(stream::sink_slot slot,
                                             std::optional<detail::live_end> synced) {
        const std::lock_guard one_at_a_time(guard_);
        return std::exchange(live_[slot], std::move(synced));
    }

    std::filesystem::path folder_;
    Files files_;
    std::mutex guard_;
    std::map<std::int64_t, detail::output_end> synced_;
    std::map<stream::sink_slot, std::optional<detail::live_end>> live_;
};

/// A sink in a folder of the machine.
class file_sink : public basic_file_sink<storage::record_files> {
public:
    using basic_file_sink::basic_file_sink;
};

static_assert(live_sink<file_sink>);

} // namespace joinery::extras
