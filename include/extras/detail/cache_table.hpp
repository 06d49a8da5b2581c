// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/key_value_types.hpp"
#include "../../wire/hash.hpp"

#include <condition_variable>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <unordered_map>

namespace joinery::extras {

struct cache_options {
    std::size_t capacity = 100'000;                          ///< entries
    std::chrono::milliseconds ttl = std::chrono::minutes(1); ///< from the start of a load
    std::size_t max_bytes = std::size_t{256} << 20U;         ///< of keys and values
    std::function<std::chrono::steady_clock::time_point()> clock = std::chrono::steady_clock::now;
};
struct cache_statistics {
    std::uint64_t hits = 0, loads = 0, coalesced = 0; ///< keys read; the last shared a load
    std::uint64_t fills_rejected = 0, evictions = 0;
    std::uint64_t received = 0, unsent = 0; ///< invalidations: by others; refused by the replica
    std::size_t entries = 0, bytes = 0;
};

namespace detail {

/// The copies of a cache, loaded or loading, by the hashes of their keys. The caller holds `mutex`.
/// A key has one load at a time, so the versions that it shows never go back.
class cache_table {
public:
    static constexpr std::uint64_t slot_count = 4096;
    struct copy {
        std::string key;
        std::uint64_t hash = 0, number = 0; ///< of its load; 0 if another key has its place
        std::chrono::steady_clock::time_point expires;
        std::list<std::uint64_t>::iterator place;
        std::optional<storage::get_result> result; ///< constant, once the load has ended
        std::condition_variable loaded;
    };
    using pointer = std::shared_ptr<copy>;

    explicit cache_table(cache_options options) : options_(std::move(options)) {}

    static std::uint64_t hash_of(std::string_view key) {
        return wire::content_hash64(std::as_bytes(std::span(key)));
    }
    pointer find(std::string_view key) const {
        const auto at = copies_.find(hash_of(key));
        return at != copies_.end() && at->second->key == key ? at->second : nullptr;
    }
    bool is_fresh(const copy& its) const {
        return its.number > dropped_[its.hash % slot_count] && options_.clock() < its.expires;
    }
    bool hit(const copy& its) {
        if (!its.result || !is_fresh(its)) return false;
        recent_.splice(recent_.end(), recent_, its.place);
        ++counts.hits;
        return true;
    }
    void begin_load(const pointer& its, std::string_view key) {
        its->key = key;
        its->hash = hash_of(key);
        its->expires = options_.clock() + options_.ttl;
        drop(its->hash);
        std::list place{its->hash};
        if (!copies_.emplace(its->hash, its).second) return;
        its->number = ++counts.loads;
        its->place = place.begin();
        loading_.splice(loading_.end(), place);
    }
    /// Keeps the result, unless the load has failed or was invalidated meanwhile.
    void end_load(copy& its, storage::get_result result) {
        its.result = std::move(result);
        its.loaded.notify_all();
        if (its.number == 0) return;
        recent_.splice(recent_.end(), loading_, its.place);
        ++counts.entries;
        counts.bytes += size_of(its);
        const bool is_valid = is_fresh(its);
        if (!is_valid) ++counts.fills_rejected;
        if (!is_valid || !its.result->ok() || size_of(its) > options_.max_bytes) drop(its.hash);
        while (counts.entries > options_.capacity || counts.bytes > options_.max_bytes) {
            drop(recent_.front());
            ++counts.evictions;
        }
    }
    /// A copy that is loading stays for those who wait for it, but is no longer fresh.
    void drop(std::uint64_t hash) {
        const auto at = copies_.find(hash);
        if (at == copies_.end()) return;
        copy& its = *at->second;
        its.expires = {};
        if (!its.result) return;
        --counts.entries;
        counts.bytes -= size_of(its);
        recent_.erase(its.place);
        copies_.erase(at);
    }
    void drop_slot(std::uint64_t hash) { dropped_[hash % slot_count] = counts.loads; }
    void drop_all() { dropped_.assign(slot_count, counts.loads); }

    std::mutex mutex;
    cache_statistics counts;

private:
    static std::size_t size_of(const copy& its) {
        return its.key.size() + (its.result->value ? its.result->value->size() : 0);
    }

    cache_options options_;
    std::unordered_map<std::uint64_t, pointer> copies_;
    std::list<std::uint64_t> loading_, recent_; ///< the least recently used first
    std::vector<std::uint64_t> dropped_ = std::vector<std::uint64_t>(slot_count); ///< up to a load
};

} // namespace detail
} // namespace joinery::extras
