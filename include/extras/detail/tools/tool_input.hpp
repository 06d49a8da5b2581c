// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/json.hpp"
#include "../../../gossip/stored_replica.hpp"
#include "../../../stream/stored_worker.hpp"
#include "../../../wire/codec.hpp"
#include "../system/live_folder.hpp"
#include "../system/text.hpp"
#include "backup.hpp"
#include "backup_file.hpp"
#include "tool.hpp"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <sstream>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The state of a JSON file.
template <class State>
State imported(const std::string& path) try {
    return crdt::detail::read_json<State, false>(read_file(path), 1);
} catch (const wire::decode_error& wrong) {
    throw std::runtime_error(path + " is not JSON as `export` writes it: " + wrong.what());
}

/// An input of the tool: an encoded state, a backup, or the folder of a replica or worker.
template <class State>
struct tool_input {
    State state{};
    std::vector<std::string> about; ///< lines that say what it is, unless it is a bare state
    std::string damage;             ///< why a part of the state may be missing
    std::string warning;
    bool has_state = true; ///< false: a worker has totals of another type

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
            naming(path, [&] { read_bytes(text); });
        } catch (const std::runtime_error&) {
            // A replica's state is spread over its records, so one of them stands for all.
            const std::string name = at.filename().string();
            if (!storage::is_record_name(name) || !gossip::is_replica_record(name)) throw;
            const auto folder = std::filesystem::absolute(at).parent_path();
            read_folder(folder.string());
        }
    }

private:
    void read_bytes(const std::string& text) {
        const auto bytes = byte_view(text);
        if (backup_file::begins(bytes) || codec::has_header(text)) {
            const auto found = replica_of_backup<State>(backup_in(text, codec_));
            state = found.state();
            about = {printable(found.name())};
            return;
        }
        wire::limits allowed; // of a file that the user has chosen, not of a message
        allowed.max_bytes = (std::max)(allowed.max_bytes, bytes.size());
        allowed.max_items = (std::max)(allowed.max_items, bytes.size());
        state = wire::decode<State>(bytes, allowed);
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

    void read_replica(const std::string& path) {
        const auto found = replica_in<State>(path, codec_);
        std::ostringstream line;
        line << "replica: " << printable(found.name()) << ", id " << std::hex << found.id().value;
        state = found.state();
        about = {line.str()};
        damage = found.damage();
        if (found.is_torn()) warning = torn_log_warning;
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
            damage += (damage.empty() ? "" : "; ") + std::string("the totals are of another type");
    }

    codec codec_;
};

} // namespace joinery::extras::detail
