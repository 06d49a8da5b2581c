// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/archive_request.hpp"
#include "../../../stream/detail/shared/live_key.hpp"
#include "../../../stream/detail/shared/stored_worker.hpp"
#include "../../sink_snapshot.hpp"
#include "../stores/record_frames.hpp"
#include "../system/live_folder.hpp"
#include "tool.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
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
                const std::string name = stream::detail::checkpoint_record(at);
                std::string why;
                auto& its = found[name] = std::move(known[name]);
                if (its.empty()) its = read({slot.index(), key->base_line, at}, why);
                if (its.empty()) missing = why.insert(0, partition + " lacks a checkpoint");
                at = stream::detail::checkpoint_before(its);
            }
        }
        return missing;
    }
    /// After collect: adds the checkpoints at which the keys end, as they do after a clean stop.
    /// Returns the partitions that lack theirs, and so will replay from the base.
    std::vector<std::uint32_t> add_newest(const sink_snapshot::keys& keys) {
        std::map<std::pair<stream::track, wire::digest>, wire::digest> roots;
        std::string ignored;
        for (const std::string& name : names_in_folders()) {
            const auto bytes = read_copy(name, ignored);
            roots[stream::detail::checkpoint_origin(bytes)] = wire::content_digest(bytes);
        }
        const auto archived = archive ? ask_archive(*archive, {}) : stream::archive_request{};
        std::vector<std::uint32_t> lacking;
        for (const auto& [slot, bytes] : keys) {
            const auto key = slot.is_shard() ? std::nullopt : stream::live_key::read(bytes);
            if (!key || !key->marks.back().is_checkpoint) continue;
            const std::uint32_t p = slot.index();
            stream::stable_cut at{key->number, roots[{{key->line, p}, key->root}]};
            for (const auto& [each, is_complete] : archived.listed)
                if (each.partition == p && each.line == key->line && each.at.offset == at.offset)
                    at = each.at;
            if (!add_chain({p, key->line, at})) lacking.push_back(p);
        }
        return lacking;
    }
    std::set<std::string> names_in_folders() const {
        std::set<std::string> all;
        for (const std::string& folder : folders)
            if (std::filesystem::is_directory(folder))
                for (const auto& name : live_folder(folder).names(stream::is_worker_record))
                    all.insert(name);
        return all;
    }
    /// The file `contents` of a backup.
    std::string contents() const {
        std::string lines;
        for (const auto& [name, bytes] : found) lines += name + '\n';
        return lines;
    }
    std::vector<storage::stored_record> records() const {
        std::vector<storage::stored_record> all;
        for (const auto& [name, bytes] : found) all.push_back({name, bytes});
        return all;
    }

private:
    // All of it or nothing.
    bool add_chain(stream::archive_object last) {
        decltype(found) chain;
        std::string ignored;
        while (last.at.offset != 0 && !found.contains(stream::detail::checkpoint_record(last.at))) {
            const auto& bytes = chain[stream::detail::checkpoint_record(last.at)] =
                read(last, ignored);
            if (bytes.empty()) return false;
            last.at = stream::detail::checkpoint_before(bytes);
        }
        found.merge(chain);
        return true;
    }
    // Empty if there is no intact copy.
    std::vector<std::byte> read_copy(const std::string& name, std::string& why) const {
        for (const std::string& folder : folders) {
            try {
                const std::string path = (std::filesystem::path(folder) / name).string();
                const std::string file = read_file(path);
                storage::stored_record one{name, {byte_view(file).begin(), byte_view(file).end()}};
                record_frames().read(how, one);
                if (stream::detail::checkpoint_record({0, wire::content_digest(one.bytes)}) == name)
                    return std::move(one.bytes);
                why += "; " + path + " is damaged";
            } catch (const std::runtime_error& wrong) {
                why += std::string("; ") + wrong.what();
            }
        }
        return {};
    }
    std::vector<std::byte> read(const stream::archive_object& which, std::string& why) const {
        auto copy = read_copy(stream::detail::checkpoint_record(which.at), why);
        if (!copy.empty() || !archive) return copy;
        auto answer = ask_archive(*archive, {stream::archive_request::kind::get, which});
        why += "; " + answer.problem;
        return std::move(answer.bytes);
    }
};

} // namespace joinery::extras::detail
