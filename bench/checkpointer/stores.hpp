// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "journal.hpp"

#include <extras/postgres/postgres.hpp>
#include <extras/sqlite/sqlite.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::bench::checkpoints {

/// `where` is the absolute path of a file for SQLite, or else a connection string of PostgreSQL.
inline std::unique_ptr<storage::key_value> connect(const std::string& where) {
    if (where.starts_with('/')) return std::make_unique<extras::sqlite>(where);
    return std::make_unique<extras::postgres>(where);
}

/// Prints an entry for each key that is read, written or erased, and for each scan.
class traced_store : public storage::key_value {
public:
    explicit traced_store(const std::string& where) : store_(connect(where)) {}

    storage::capabilities capabilities() const override { return store_->capabilities(); }
    std::uint64_t failovers() const override { return store_->failovers(); }

private:
    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        const std::uint64_t began = ns_of();
        auto found = store_->get_each(keys, how);
        for (const std::string& key : keys)
            entry{.what = key.ends_with("/head") ? "get_head" : "get", .began = began}.print();
        return found;
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        const std::uint64_t began = ns_of();
        auto results = store_->apply_each(batches, timeout);
        for (const storage::batch writes : batches)
            for (const storage::write& each : writes)
                entry{.what = kind_of(each), .value = each.value.size(), .began = began}.print();
        return results;
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        entry{"scan"}.print();
        return store_->scan(prefix, cursor, limit, how);
    }
    static const char* kind_of(const storage::write& it) {
        if (it.action == storage::action::erase) return "erase";
        return it.key.ends_with("/head") ? "put_head" : "put";
    }

    std::unique_ptr<storage::key_value> store_;
};

} // namespace joinery::bench::checkpoints
