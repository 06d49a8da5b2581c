// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/archive_request.hpp"
#include "../../stream/live_key.hpp"
#include "../../stream/stored_worker.hpp"
#include "../sink_snapshot.hpp"
#include "record_frames.hpp"
#include "tool.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Waits for the answer. Throws if the archive is unreachable.
inline stream::archive_request ask_archive(stream::archive_queue& archive,
                                           stream::archive_request asked) {
    for (archive.send(std::move(asked));;
         std::this_thread::sleep_for(std::chrono::milliseconds(1))) {
        auto answer = archive.poll_answer();
        if (answer && (answer->is_done || answer->is_lost)) return std::move(*answer);
        if (answer) throw std::runtime_error("the archive: " + answer->problem);
    }
}

/// Collects the checkpoints from which a live job replays to the keys of its sink.
///
/// Invariant  a checkpoint is named by its digest, so any copy serves, whenever it was read.
struct job_bases {
    std::vector<std::string> folders;
    codec how;
    std::shared_ptr<stream::archive_queue> archive = {};      ///< asked last, if there is one
    std::map<std::string, std::vector<std::byte>> found = {}; ///< by the name of the record

    /// Returns what is missing, if anything. What the last call has found is not read again.
    std::string collect(const sink_snapshot::keys& keys) {
        auto known = std::exchange(found, {});
        std::string missing;
        for (const auto& [slot, bytes] : keys) {
            if (slot.is_shard()) continue;
            const std::string partition = "partition " + std::to_string(slot.index());
            const auto key = stream::live_key::read(bytes);
            if (!key || !is_live(key->line))
                throw std::runtime_error(partition + " has no key of a live job in the sink");
            for (stream::stable_cut at = key->base; at.offset != 0;) {
                const std::string name = stream::checkpoint_record(at);
                std::string why;
                auto& its = found[name] = std::move(known[name]);
                if (its.empty()) its = read({slot.index(), key->base_line, at}, why);
                if (its.empty()) missing = why.insert(0, partition + " lacks a checkpoint");
                at = stream::checkpoint_before(its);
            }
        }
        return missing;
    }
    std::vector<storage::stored_record> records() const {
        std::vector<storage::stored_record> all;
        for (const auto& [name, bytes] : found) all.push_back({name, bytes});
        return all;
    }

private:
    // Empty if there is no intact copy.
    std::vector<std::byte> read(const stream::archive_object& which, std::string& why) const {
        const std::string name = stream::checkpoint_record(which.at);
        for (const std::string& folder : folders) {
            try {
                const std::string path = (std::filesystem::path(folder) / name).string();
                const std::string file = read_file(path);
                storage::stored_record one{name, {byte_view(file).begin(), byte_view(file).end()}};
                record_frames().read(how, one);
                if (wire::content_digest(one.bytes) == which.at.root) return std::move(one.bytes);
                why += "; " + path + " is damaged";
            } catch (const std::runtime_error& wrong) {
                why += std::string("; ") + wrong.what();
            }
        }
        if (!archive) return {};
        auto answer = ask_archive(*archive, {stream::archive_request::kind::get, which});
        why += "; " + answer.problem;
        return std::move(answer.bytes);
    }
};

} // namespace joinery::extras::detail
