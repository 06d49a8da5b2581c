// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <storage/backend.hpp>

#include <cstddef>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <vector>

namespace joinery::bench::driver::sets {

using bytes = std::vector<std::byte>;

/// What a set has asked of its backend.
struct disk_counts {
    double reads = 0;
    double writes = 0;
    double written_bytes = 0;
};

/// The records of a set in memory, so that the disk's speed is in no figure.
struct memory_folder {
    std::map<std::string, bytes> records;
    disk_counts counts;
};

struct folder_backend {
    memory_folder* folder;

    std::vector<storage::stored_record> read_all() const {
        std::vector<storage::stored_record> all;
        for (const auto& [name, content] : folder->records) all.push_back({name, content});
        return all;
    }
    std::vector<std::string> record_names() const {
        return {std::from_range, std::views::keys(folder->records)};
    }
    std::optional<storage::stored_record> read_one(const std::string& name) const {
        ++folder->counts.reads;
        const auto found = folder->records.find(name);
        if (found == folder->records.end()) return std::nullopt;
        return storage::stored_record{name, found->second};
    }
    void release(const std::string&) const {}

    std::vector<storage::store_result> perform(std::span<const storage::store_request> all) const {
        using enum storage::store_request::kind;
        std::vector<storage::store_result> results;
        for (const storage::store_request& each : all) {
            ++folder->counts.writes;
            folder->counts.written_bytes += static_cast<double>(each.bytes.size());
            switch (each.what) {
                case replace: folder->records[each.name] = each.bytes; break;
                case append: folder->records[each.name].append_range(each.bytes); break;
                case erase: folder->records.erase(each.name); break;
            }
            results.push_back({each.id, 0, {}});
        }
        return results;
    }
};

static_assert(storage::random_access_backend<folder_backend>);

} // namespace joinery::bench::driver::sets
