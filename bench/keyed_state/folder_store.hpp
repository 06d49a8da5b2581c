// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "workload.hpp"

#include <storage/key_value.hpp>
#include <wire/hash.hpp>

#include <algorithm>
#include <cstddef>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <sys/file.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace joinery::bench::keyed {

/// A file for each key. It syncs nothing, as Flink's checkpoints on a local disk do not. Only keys
/// that are always written with an expectation have versions.
class folder_store : public storage::key_value {
public:
    explicit folder_store(std::filesystem::path folder)
        : folder_(std::move(folder)), lock_(::open(folder_.c_str(), O_RDONLY | O_CLOEXEC)) {
        require(lock_ >= 0, "the store has no folder");
    }
    folder_store(const folder_store&) = delete;
    folder_store& operator=(const folder_store&) = delete;
    ~folder_store() override { ::close(lock_); }

    storage::capabilities capabilities() const override {
        return {
            .max_key = 200, .max_value = 16U << 20U, .max_batch = 1, .keeps_acknowledged = true};
    }

private:
    using outcome = storage::outcome;

    static std::string replaced(std::string text, char from, char to) {
        std::ranges::replace(text, from, to);
        return text;
    }
    static storage::version version_of(const std::string& value) {
        return {wire::content_hash64(std::as_bytes(std::span(value))) | 1U};
    }
    std::filesystem::path path_of(const std::string& key) const {
        return folder_ / replaced(key, '/', '+');
    }

    storage::get_result read(const std::string& key) const {
        std::ifstream file(path_of(key), std::ios::binary | std::ios::ate);
        if (!file) return {{outcome::ok}};
        std::string value(static_cast<std::size_t>(file.tellg()), '\0');
        file.seekg(0).read(value.data(), std::ssize(value));
        const storage::version version = version_of(value);
        return {{outcome::ok}, std::move(value), version};
    }
    void write(const storage::write& change) const {
        if (change.action == storage::action::erase) std::filesystem::remove(path_of(change.key));
        if (change.action != storage::action::put) return;
        const std::filesystem::path unfinished = path_of('~' + change.key);
        std::ofstream file(unfinished, std::ios::binary);
        require(file.write(change.value.data(), std::ssize(change.value)).flush().good(),
                "a file cannot be written");
        std::filesystem::rename(unfinished, path_of(change.key));
    }
    storage::apply_result write_if_expected(const storage::write& change) const {
        // As in a real store, a test of existence reads no value.
        if (change.expect == storage::absent && std::filesystem::exists(path_of(change.key)))
            return {{outcome::conflict}};
        ::flock(lock_, LOCK_EX);
        const bool is_expected = read(change.key).version == *change.expect;
        if (is_expected) write(change);
        ::flock(lock_, LOCK_UN);
        return {{is_expected ? outcome::ok : outcome::conflict}, version_of(change.value)};
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options&) override {
        std::vector<storage::get_result> found;
        for (const std::string& key : keys) found.push_back(read(key));
        return found;
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds) override {
        std::vector<storage::apply_result> results;
        for (const storage::batch each : batches) {
            results.push_back({{outcome::ok}, {1}});
            if (each.front().expect)
                results.back() = write_if_expected(each.front());
            else
                write(each.front());
        }
        return results;
    }
    // The checkpointer lists only for the keys.
    storage::scan_result do_scan(std::string_view prefix, std::string_view, std::size_t,
                                 const storage::read_options&) override {
        storage::scan_result page{{outcome::ok}};
        for (const auto& file : std::filesystem::directory_iterator(folder_)) {
            const std::string key = replaced(file.path().filename(), '+', '/');
            if (key.starts_with(prefix)) page.entries.push_back({key, {}, {1}});
        }
        return page;
    }

    std::filesystem::path folder_;
    int lock_;
};

} // namespace joinery::bench::keyed
