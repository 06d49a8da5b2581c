// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../storage/record_files.hpp"
#include "../../../../stream/live_step.hpp"
#include "../../../../stream/store.hpp"
#include "live_end.hpp"
#include "slot_folder.hpp"

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace joinery::extras::detail {

/// The folder of one slot of a live job. Its user holds the lock.
///
/// State      `keys`: one live_end, replaced whole; `lines` and a file for each table.
/// Invariant  an end is written after its text is synced: what lies behind it was torn by a crash,
///            and is cut off before the next end. The empty file .TABLE.csv is on the disk before
///            TABLE.csv is made; a file without one is not the sink's, and is never cut.
/// Cost       a sync for each file that grows, and two for the end.
template <storage::record_file_system Files>
class live_files {
public:
    live_files(Files& files, const std::filesystem::path& folder) : folder_{files, folder} {}

    /// The durable end; nothing if no live job has written here. `known` is what this process has
    /// itself made durable; anything else may be in memory only.
    std::optional<live_end> read(const std::optional<live_end>& known) {
        const auto bytes = folder_.read_keys();
        if (!bytes)
            for (const std::string& each : tables()) folder_.check_unused(each);
        auto end = bytes ? live_end::decode(*bytes) : std::nullopt;
        if (!end) return std::nullopt;
        if (end != known) folder_.secure_keys(*bytes);
        for (const auto& [name, size] : end->sizes)
            folder_.check_size(name, folder_.size_of(name), size);
        return end;
    }

    /// Appends to files and stores the key. After an exception, read() tells whether it has.
    live_end add(const live_end& before, const std::map<std::string, std::string>& texts,
                 const stream::sink_key& key) {
        live_end after{key, before.sizes};
        auto own = before.sizes;
        for (const std::string& each : tables())
            if (each.starts_with('.')) own.try_emplace(each.substr(1), 0);
        for (const auto& [name, size] : own)
            if (folder_.size_of(name) > size) folder_.append(name, size, {});
        for (const auto& [name, text] : texts) {
            if (text.empty()) continue;
            if (!before.sizes.contains(name)) claim(name);
            folder_.append(name, after.sizes[name], text);
            after.sizes[name] += text.size();
        }
        folder_.replace_keys(after.encode());
        return after;
    }

private:
    std::vector<std::string> tables() {
        std::vector<std::string> names;
        storage::succeed(folder_.files.list(folder_.path, names), "list", folder_.path);
        std::erase_if(names, [](const std::string& each) { return !each.ends_with(".csv"); });
        return names;
    }
    void claim(const std::string& name) {
        if (folder_.has(name) && !folder_.has('.' + name))
            throw stream::store_failure("a file that the sink has not made is in its way: " +
                                        (folder_.path / name).string());
        folder_.append('.' + name, 0, {});
    }

    slot_folder<Files> folder_;
};

} // namespace joinery::extras::detail
