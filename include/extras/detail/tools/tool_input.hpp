// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/detail/shared/stored_replica.hpp"
#include "../../../gossip/engine.hpp"
#include "../../../stream/detail/shared/stored_worker.hpp"
#include "../../../wire/codec.hpp"
#include "../system/live_folder.hpp"
#include "backup.hpp"
#include "backup_file.hpp"
#include "capture_file.hpp"
#include "job_head.hpp"
#include "terminal.hpp"
#include "tool.hpp"
#include "type_names.hpp"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <map>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// An input of the tool: an encoded state, a snapshot, a backup, a checkpointer's head, or the
/// folder of a replica or worker.
template <class State>
struct tool_input {
    State state{};
    std::vector<std::string> about; ///< lines that say what it is, unless it is a bare state
    std::string damage;             ///< why a part of the state may be missing
    std::string warning;
    std::map<crdt::replica_id, std::string> writers; ///< the ids whose names it tells
    bool has_state = true;                           ///< false: a worker has totals of another type
    bool has_checksum = true;

    /// Throws std::runtime_error, with the path.
    tool_input(const std::string& path, codec how) : codec_(std::move(how)) {
        const std::filesystem::path at(path);
        std::error_code unknown;
        if (path != "-" && std::filesystem::is_directory(at, unknown)) {
            read_folder(path);
            return;
        }
        const std::string text = read_file(path);
        try {
            // In its folder, a snapshot has a log, which may hold later writes.
            if (at.filename() == "replica" && is_frame_of<replica_image>(byte_view(text)))
                read_folder(std::filesystem::absolute(at).parent_path().string());
            else
                naming(path, [&] { read_bytes(path, text); });
        } catch (const std::runtime_error&) {
            // A replica's state is spread over its records, so one of them stands for all.
            const std::string name = at.filename().string();
            if (!storage::is_record_name(name) || !gossip::is_replica_record(name)) throw;
            const auto folder = std::filesystem::absolute(at).parent_path();
            read_folder(folder.string());
        }
    }

private:
    using engine_image = gossip::detail::image<State>;
    using replica_image = gossip::detail::replica_image<State>;

    template <class T>
    static bool is_frame_of(std::span<const std::byte> bytes) {
        wire::reader r(bytes.first((std::min)(bytes.size(), std::size_t{7})));
        return wire::detail::get_header<T>(r);
    }
    /// Throws with both types if the records are those of a replica of another one.
    static void expect_own_type(const std::vector<storage::stored_record>& records) try {
        const gossip::stored_replica<State> found(records);
    } catch (const wire::decode_error& wrong) {
        const auto snapshot =
            std::ranges::find(records, std::string_view("replica"), &storage::stored_record::name);
        if (snapshot == records.end()) throw;
        throw std::runtime_error(with_types<State>(wrong, snapshot->bytes));
    }

    void read_bytes(const std::string& path, const std::string& text) {
        const auto bytes = byte_view(text);
        if (text.empty()) throw std::runtime_error("the file is empty");
        if (capture_file::begins(bytes))
            throw std::runtime_error("a capture has no state; the command `datagrams` prints it");
        if (backup_file::begins(bytes) || codec::has_header(text)) {
            read_backup(backup_in(text, codec_));
            return;
        }
        try {
            read_frame(path, text);
        } catch (const wire::decode_error& wrong) {
            throw std::runtime_error(with_types<State>(wrong, bytes));
        }
    }

    void read_backup(const std::vector<storage::stored_record>& records) try {
        const auto found = replica_of_backup<State>(records);
        state = found.state();
        about = {safe_line(found.name())};
        writers[found.id()] =
            found.name().substr(found.name().starts_with(backup_mark) ? backup_mark.size() : 0);
    } catch (const wire::decode_error&) {
        expect_own_type(records);
        throw;
    }

    void read_frame(const std::string& path, const std::string& text) {
        const auto bytes = byte_view(text);
        wire::limits allowed; // of a file that the user has chosen, not of a message
        allowed.max_bytes = (std::max)(allowed.max_bytes, bytes.size());
        allowed.max_items = (std::max)(allowed.max_items, bytes.size());
        if (is_frame_of<engine_image>(bytes)) {
            auto image = wire::detail::decode_stored<engine_image>(bytes, allowed);
            state = std::move(image.state);
            about = {"an engine's snapshot, id " + to_string(image.origin)};
            writers[image.origin] = "the engine of " + path;
            has_checksum = false;
        } else if (is_frame_of<replica_image>(bytes)) {
            auto image = replica_image::decoded(bytes, allowed);
            if (!image) throw std::runtime_error("a replica's snapshot that is damaged");
            state = std::move(image->content.state);
            about = {"a snapshot of the replica " + safe_line(image->name)};
            writers[image->id] = image->name;
            warning = "only the snapshot was read; the log in its folder may have more";
        } else if (is_frame_of<job_head>(bytes) || is_frame_of<featured_job_head>(bytes)) {
            read_head(stream::detail::checkpointing::decode_head(text), allowed);
        } else {
            state = wire::detail::decode_stored<State>(bytes, allowed);
            has_checksum = false;
        }
    }

    /// The state is the summary of the latest checkpoint.
    void read_head(const job_head& head, const wire::limits& allowed) try {
        about = lines_of_head(head);
        if (!head.latest().summary.empty())
            state = wire::detail::decode_stored<State>(head.latest().summary, allowed);
        for (std::uint32_t group = 0; group < head.owners.size(); ++group)
            writers[crdt::replica_id::of("key group", group)] =
                "key group " + std::to_string(group);
    } catch (const wire::decode_error& wrong) {
        has_state = false;
        damage = "its summary: " + with_types<State>(wrong, head.latest().summary);
    }

    void read_folder(const std::string& path) {
        live_folder folder(path);
        if (!folder.names(gossip::is_replica_record).empty()) return read_replica(path);
        const auto records = naming(
            path, [&] { return decoded(folder.read_each(stream::is_worker_record), codec_); });
        if (records.empty())
            throw std::runtime_error(path + ": no replica or worker has stored anything here" +
                                     " (a host uses the folder DATA/NAME)");
        read_worker(stream::stored_worker<State>(records));
    }

    void read_replica(const std::string& path) try {
        const auto found = replica_in<State>(path, codec_, warning);
        std::ostringstream line;
        line << "replica: " << safe_line(found.name()) << ", id " << std::hex << found.id().value;
        state = found.state();
        about = {found.name().empty() ? "a replica whose name cannot be read" : line.str()};
        damage = found.damage();
        writers[found.id()] = found.name();
    } catch (const std::runtime_error&) {
        naming(path, [&] {
            expect_own_type(
                decoded(live_folder(path).read_at_once(gossip::is_replica_record), codec_));
        });
        throw;
    }

    void read_worker(const stream::stored_worker<State>& found) {
        about = {"worker"};
        for (const auto& [which, at] : found.partitions()) {
            std::ostringstream line;
            line << "partition " << which.partition << ", job version " << which.line.number
                 << ": checkpoint here " << at.here << ", committed " << at.committed
                 << ", emitted " << at.emitted;
            if (at.end) line << ", end of input " << *at.end;
            about.push_back(line.str() + (at.is_stopped ? ", stopped" : ""));
        }
        for (const std::string& name : found.damaged())
            damage += (damage.empty() ? "records that cannot be read: " : ", ") + name;
        auto totals = found.totals();
        has_state = totals.has_value();
        if (has_state)
            state = std::move(*totals);
        else
            damage += (damage.empty() ? "" : "; ") +
                      std::string("the totals are of another type than ") +
                      type_with_fields<State>();
    }

    codec codec_;
};

} // namespace joinery::extras::detail
