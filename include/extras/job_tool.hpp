// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "codec.hpp"
#include "detail/tools/backup.hpp"
#include "detail/tools/job_bases.hpp"
#include "sink_snapshot.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <vector>

namespace joinery::extras {

struct job_tool_options {
    /// That of the workers' folders. It also covers the checkpoints of a backup, but not its sink.
    extras::codec codec = {};
    /// As in worker_options.
    std::function<std::shared_ptr<stream::archive_queue>()> archive = {};
};

namespace detail {

inline constexpr const char* job_tool_usage = R"( COMMAND BACKUP FOLDER...

  backup NEW FOLDER...       writes the sink and its checkpoints to a new folder; the job may run
  restore BACKUP FOLDER...   fills empty folders, once the sink is restored from BACKUP/sink

A FOLDER is a worker's, DATA/NAME. With an archive, backup needs none.
)";

/// The file `keys` of a backup, by which a restore knows its sink.
inline std::vector<std::byte> digest_of_keys(const sink_snapshot::keys& all) {
    wire::writer w;
    w.u8(1);
    for (const auto& [slot, key] : all) {
        w.fixed64(static_cast<std::uint64_t>(slot.number));
        wire::content_digest(key).write(w);
    }
    return w.take();
}

/// Takes snapshots until it has the checkpoints of one: the job may drop one before it is read.
inline sink_snapshot::keys take_with_bases(sink_snapshot& sink, job_bases& bases) {
    for (int tries = 1;; ++tries) {
        auto keys = sink.take();
        if (keys.empty()) throw std::runtime_error("the job has not written to this sink");
        const bool has_place = bases.archive || !bases.names_in_folders().empty();
        const std::string missing = has_place ? bases.collect(keys) : "no folder is a worker's";
        if (missing.empty()) return keys;
        if (tries == 20)
            throw std::runtime_error(missing + ". Name the folders of all workers, DATA/NAME, " +
                                     "and give the tool the job's codec and archive");
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
}

inline void back_up_job(sink_snapshot& sink, job_bases bases, const std::string& name,
                        std::ostream& err) {
    namespace fs = std::filesystem;
    const fs::path to = (fs::absolute(name) / "").parent_path();
    if (fs::exists(fs::symlink_status(to)))
        throw std::runtime_error(name + ": each backup needs the name of a new folder");
    const auto keys = take_with_bases(sink, bases);
    for (const auto p : bases.add_newest(keys))
        err << "partition " << p << " lacks its newest checkpoint: keep its input for a replay\n";
    std::string draft = to.string() + ".joinery-new-XXXXXX";
    if (::mkdtemp(draft.data()) == nullptr)
        throw std::system_error(errno, std::generic_category(), "cannot make " + name);
    storage::posix_files files;
    try {
        write_into_empty(draft + "/checkpoints", bases.records(), bases.how);
        sink.save(draft + "/sink");
        replace_file(draft + "/keys", digest_of_keys(keys));
        replace_file(draft + "/contents", byte_view(bases.contents()));
        fs::rename(draft, to);
    } catch (...) {
        std::error_code ignored;
        fs::remove_all(draft, ignored);
        throw;
    }
    storage::sync_folder(files, to.parent_path());
}

/// After a restore the job ends its batches elsewhere, so later checkpoints are of another history.
inline void expect_no_later(stream::archive_queue& archive, sink_snapshot::keys keys) {
    for (const auto& [object, is_complete] : ask_archive(archive, {}).listed) {
        const auto key =
            stream::live_key::read(keys[stream::sink_slot::partition(object.partition)]);
        if (is_live(object.line) && object.at.offset > key.value().number)
            throw std::runtime_error("the archive has later checkpoints than the backup: give "
                                     "job_archive a new name, in the tool and in the workers");
    }
}

inline void restore_job(sink_snapshot& sink, const job_bases& job, const std::string& from) {
    const std::string expected = read_file(from + "/keys");
    const std::string remedy = ". Stop all workers, and restore the sink from " + from + "/sink";
    sink_snapshot::keys keys;
    try {
        keys = sink.take();
    } catch (const std::runtime_error& wrong) {
        throw std::runtime_error(wrong.what() + remedy);
    }
    if (text_view(digest_of_keys(keys)) != expected)
        throw std::runtime_error("the sink is not that of this backup" + remedy);
    const std::string other_backup = ". Give the tool the job's codec, or use another backup";
    job_bases bases{{from + "/checkpoints"}, job.how};
    if (const std::string missing = bases.collect(keys); !missing.empty())
        throw std::runtime_error(missing + other_backup);
    bases.add_newest(keys);
    if (bases.contents() != read_file(from + "/contents"))
        throw std::runtime_error("a checkpoint is missing or unreadable" + other_backup);
    if (job.archive) expect_no_later(*job.archive, keys);
    for (const std::string& each : job.folders) expect_empty(each);
    for (const std::string& each : job.folders) write_into_empty(each, bases.records(), job.how);
}

} // namespace detail

/// The main() of a program that backs up and restores a live job; see docs/extras/backup.md.
///
///     return extras::job_tool(argc, argv, extras::sqlite_snapshot("traffic.db"));
///
/// Returns 0, or 1 with the reason in `err`, or 2 for wrong arguments. It overwrites nothing.
inline int job_tool(int argc, const char* const* argv, sink_snapshot&& sink,
                    const job_tool_options& with = {}, std::ostream& err = std::cerr) try {
    const std::vector<std::string> words(argv, argv + argc);
    const bool backs_up = argc >= (with.archive ? 3 : 4) && words[1] == "backup";
    const bool restores = argc >= 4 && words[1] == "restore";
    const auto is_option = [](const std::string& word) { return word.starts_with('-'); };
    if ((!backs_up && !restores) || std::any_of(words.begin() + 2, words.end(), is_option)) {
        err << "Usage: " << (argc > 0 ? argv[0] : "tool") << detail::job_tool_usage;
        return 2;
    }
    detail::expect_paths(words);
    const detail::job_bases job{
        {words.begin() + 3, words.end()}, with.codec, with.archive ? with.archive() : nullptr};
    if (backs_up) detail::back_up_job(sink, job, words[2], err);
    if (restores) detail::restore_job(sink, job, words[2]);
    return 0;
} catch (const std::exception& wrong) {
    err << wrong.what() << '\n';
    return 1;
}

} // namespace joinery::extras
