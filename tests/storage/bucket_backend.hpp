// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <storage/backend.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace storage_test {

enum class bug : std::uint8_t {
    none,
    unpadded_numbers,
    one_page,
    erases_by_prefix,
    replace_keeps_appends,
    drops_empty,
    forgets_count,
    keeps_failed_append,
    hides_failures,
    no_fence,
    constant_birth,
    birth_not_kept,
    sorts_results
};

/// An object store in memory: flat keys, no append, no lock, no birth times.
struct bucket {
    std::map<std::string, std::vector<std::byte>> objects;
    std::uint64_t generation = 0;
    bool loses_replies = false; ///< a put happens, and the client hears of an error
};

/// A record is the objects NAME/0, NAME/1, ...; a start fences earlier ones by a generation.
class bucket_backend {
    using request = joinery::storage::store_request;

public:
    explicit bucket_backend(bucket& at, bug planted = bug::none)
        : at_(&at), bug_(planted), generation_(++at.generation) {}

    std::vector<joinery::storage::stored_record> read_all() {
        std::vector<joinery::storage::stored_record> all;
        for (const auto& [key, bytes] : at_->objects) {
            if (bug_ == bug::one_page && all.size() == 1'000) break;
            const std::string name = key.substr(0, key.find('/'));
            if (all.empty() || all.back().name != name)
                all.push_back({name, {}, bug_ == bug::constant_birth ? 7U : 0U, true});
            all.back().bytes.insert(all.back().bytes.end(), bytes.begin(), bytes.end());
            if (bug_ != bug::forgets_count) ++parts_[name];
        }
        return all;
    }
    std::vector<joinery::storage::store_result> perform(std::span<const request> writes) {
        if (generation_ != at_->generation && bug_ != bug::no_fence)
            throw joinery::storage::store_in_use("a later process has the bucket");
        std::vector<joinery::storage::store_result> all;
        for (const request& each : writes) {
            const bool ok = apply(each) || bug_ == bug::hides_failures;
            all.push_back({each.id, birth(), ok ? "" : "timeout"});
        }
        if (bug_ == bug::sorts_results)
            std::ranges::sort(all, {}, &joinery::storage::store_result::id);
        return all;
    }

private:
    bool apply(const request& write) {
        std::size_t& parts = parts_[write.name];
        if (write.what != request::kind::append) {
            const std::string prefix = write.name + (bug_ == bug::erases_by_prefix ? "" : "/");
            auto next = at_->objects.lower_bound(prefix);
            if (write.what == request::kind::erase || bug_ != bug::replace_keeps_appends)
                while (next != at_->objects.end() && next->first.starts_with(prefix))
                    next = at_->objects.erase(next);
            parts = 0;
        }
        if (write.what == request::kind::erase) return true;
        if (write.bytes.empty() && bug_ == bug::drops_empty) return true;
        const std::size_t number = parts + (bug_ == bug::unpadded_numbers ? 0 : 1'000'000'000);
        at_->objects[write.name + "/" + std::to_string(number)] = write.bytes;
        // The next append overwrites the object of one that failed.
        if (!at_->loses_replies || bug_ == bug::keeps_failed_append) ++parts;
        return !at_->loses_replies;
    }
    std::uint64_t birth() {
        if (bug_ == bug::birth_not_kept) return ++clock_;
        return bug_ == bug::constant_birth ? 7 : 0;
    }

    bucket* at_;
    bug bug_;
    std::uint64_t generation_;
    std::uint64_t clock_ = 0;
    std::map<std::string, std::size_t> parts_;
};

} // namespace storage_test
