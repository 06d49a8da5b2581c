// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <storage/records.hpp>

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace gossip_test {

/// Records that a test can read, damage and copy.
struct memory_place {
    std::map<std::string, std::vector<std::byte>> records;
    std::size_t appends = 0;
    std::size_t replaces = 0;
    bool fails = false;
};

struct memory_backend {
    using request = joinery::storage::store_request;

    memory_place* place;

    std::vector<joinery::storage::stored_record> read_all() const {
        std::vector<joinery::storage::stored_record> all;
        for (const auto& [name, bytes] : place->records) all.push_back({name, bytes});
        return all;
    }
    std::vector<std::string> record_names() const {
        std::vector<std::string> names;
        for (const auto& [name, bytes] : place->records) names.push_back(name);
        return names;
    }
    std::optional<joinery::storage::stored_record> read_one(const std::string& name) const {
        if (!place->records.contains(name)) return std::nullopt;
        return joinery::storage::stored_record{name, place->records.at(name)};
    }
    void release(const std::string& /*name*/) const {}
    std::vector<joinery::storage::store_result> perform(std::span<const request> writes) const {
        std::vector<joinery::storage::store_result> results;
        for (const request& each : writes) {
            results.push_back({each.id, 0, place->fails ? "the disk is gone" : ""});
            if (!place->fails) apply(each);
        }
        return results;
    }

private:
    void apply(const request& write) const {
        if (write.what == request::kind::erase) {
            place->records.erase(write.name);
            return;
        }
        const bool is_append = write.what == request::kind::append;
        std::vector<std::byte> next;
        if (const auto at = place->records.find(write.name);
            is_append && at != place->records.end())
            next = at->second;
        next.insert(next.end(), write.bytes.begin(), write.bytes.end());
        place->records[write.name].swap(next);
        ++(is_append ? place->appends : place->replaces);
    }
};

} // namespace gossip_test
