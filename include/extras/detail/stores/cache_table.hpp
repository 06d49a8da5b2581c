// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "new_version.hpp"

#include <boost/intrusive/list.hpp>

#include <bit>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>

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

/// The copies of a cache, loaded or loading. The caller holds `mutex`. A key has one load at a
/// time, so its versions never go back. The links lie in the copies, since a hit is mostly waiting
/// for memory.
class cache_table {
public:
    static constexpr std::uint64_t slot_count = 4096;
    struct copy : boost::intrusive::list_base_hook<> {
        std::shared_ptr<copy> next;         ///< in its bucket
        std::uint64_t hash = 0, number = 0; ///< of its load; 0: dropped
        std::chrono::steady_clock::time_point expires;
        std::string key;
        std::optional<storage::get_result> result; ///< constant, once the load has ended
        std::condition_variable loaded;
        /// If the load has failed, a reader with more time left than this loads again.
        std::chrono::milliseconds retry_above = (std::chrono::milliseconds::max)();
    };
    using pointer = std::shared_ptr<copy>;

    explicit cache_table(const cache_options& options)
        : options_(options),
          buckets_(std::bit_ceil((std::min<std::size_t>)(options.capacity, 1U << 22U))) {}

    static std::uint64_t hash_of(std::string_view key) {
        return wire::content_hash64(std::as_bytes(std::span(key)));
    }
    /// Null if there is none.
    pointer& find(std::string_view key) {
        const std::uint64_t hash = hash_of(key);
        pointer* at = &bucket_of(hash);
        while (*at && ((*at)->hash != hash || (*at)->key != key)) at = &(*at)->next;
        return *at;
    }
    bool is_fresh(const copy& its) const {
        return its.number > dropped_[its.hash % slot_count] && options_.clock() < its.expires;
    }
    bool hit(copy& its) {
        if (!its.result) return false;
        if (its.result->value) __builtin_prefetch(its.result->value->data());
        recent_.splice(recent_.end(), recent_, recent_.iterator_to(its));
        if (!is_fresh(its)) return false; // last, since reading the clock stalls those loads
        ++counts.hits;
        return true;
    }
    /// Precondition: the key is not loading.
    pointer begin_load(std::string_view key) {
        auto its = std::make_shared<copy>();
        its->key = key;
        its->hash = hash_of(key);
        its->number = ++counts.loads;
        its->expires = options_.clock() + options_.ttl;
        if (pointer& old = find(key)) erase(old);
        return find(key) = its;
    }
    /// Keeps the result, unless the load has failed or was invalidated meanwhile.
    void end_load(copy& its, storage::get_result result) {
        its.result = std::move(result);
        its.loaded.notify_all();
        recent_.push_back(its);
        ++counts.entries;
        counts.bytes += size_of(its);
        const bool is_valid = is_fresh(its);
        if (!is_valid) ++counts.fills_rejected;
        if (!is_valid || !its.result->ok() || size_of(its) > options_.max_bytes)
            erase(find(its.key));
        while (counts.entries > options_.capacity || counts.bytes > options_.max_bytes) {
            erase(find(recent_.front().key));
            ++counts.evictions;
        }
    }
    /// An invalidated entry keeps its memory until it is reloaded or evicted.
    void drop(std::uint64_t hash) {
        for (copy* at = bucket_of(hash).get(); at != nullptr; at = at->next.get())
            if (at->hash == hash) at->number = 0;
    }
    void drop_slot(std::uint64_t hash) { dropped_[hash % slot_count] = counts.loads; }
    void drop_all() { dropped_.assign(slot_count, counts.loads); }

    std::mutex mutex;
    cache_statistics counts;

private:
    static std::size_t size_of(const copy& its) {
        return its.key.size() + (its.result->value ? its.result->value->size() : 0);
    }
    pointer& bucket_of(std::uint64_t hash) {
        return buckets_[wire::mix(hash ^ salt_) & (buckets_.size() - 1)];
    }
    void erase(pointer& at) {
        --counts.entries;
        counts.bytes -= size_of(*at);
        recent_.erase(recent_.iterator_to(*at));
        at = std::exchange(at->next, nullptr);
    }

    cache_options options_;
    std::uint64_t salt_ = new_version().token; ///< so that users cannot choose keys of one bucket
    std::vector<pointer> buckets_;
    boost::intrusive::list<copy> recent_; ///< what is loaded; the least recently used first
    std::vector<std::uint64_t> dropped_ = std::vector<std::uint64_t>(slot_count); ///< up to a load
};

} // namespace detail
} // namespace joinery::extras
