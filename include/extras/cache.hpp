// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/expiring_map.hpp"
#include "../storage/key_value_wrapper.hpp"
#include "detail/stores/cache_table.hpp"
#include "detail/stores/calls.hpp"

namespace joinery::extras {

/// The field `invalidations` of a replicated struct: (cache, slot) -> the hash of the last key that
/// this cache wrote in this slot, and the stamp of the entry that it replaced. Each entry has one
/// writer, so clocks cannot make one invalidation hide another, and slots bound their number.
using cache_invalidations =
    crdt::expiring_map<std::uint64_t, std::pair<std::uint64_t, crdt::stamp_t>, 3'600'000>;

/// A read-through LRU cache. A write goes to the store, and then invalidates the copies on all
/// members. No copy outlives its ttl. Safe for many threads if the inner store is.
class cache final : public storage::key_value_wrapper {
public:
    /// `inner` must outlive this object.
    explicit cache(storage::key_value& inner, const cache_options& options = {})
        : key_value_wrapper(inner), table_(std::make_shared<table>(options)) {
        if (options.capacity == 0 || options.max_bytes == 0 || options.ttl.count() <= 0 ||
            options.ttl > std::chrono::hours(24 * 365))
            throw std::invalid_argument("cache: needs capacity, max_bytes, and a ttl up to a year");
    }
    /// `cluster` is a shared_replica whose state has `invalidations`. It must outlive this object.
    template <template <class> class Replica, class State>
    cache(storage::key_value& inner, Replica<State>& cluster, const cache_options& options = {})
        : cache(inner, options) {
        if (options.ttl > milliseconds(cache_invalidations::lifetime_ms))
            throw std::invalid_argument("cache: with a cluster, the ttl is at most an hour");
        const auto id = wire::mix(table::hash_of(cluster.name()), cluster.next_stamp());
        const std::uint64_t first = id - id % table::slot_count;
        cluster.on_change([weak = std::weak_ptr(table_), first,
                           seen = cache_invalidations()](const State& delta) mutable {
            if (const auto its = weak.lock()) receive(*its, first, seen, delta.invalidations);
        });
        send_ = [&cluster, first](const hashes& keys) {
            cluster.update([&](auto& change) {
                change(&State::invalidations, [&](auto& all, auto me) { // once a minute
                    return all.expire(me, (cluster.next_stamp() >> 16U) / 60'000 * 60'000);
                });
                for (const std::uint64_t hash : keys)
                    change(&State::invalidations, [&](auto& all, auto me) {
                        const std::uint64_t entry = first + hash % table::slot_count;
                        return all.put(me, cluster.next_stamp(), entry, {hash, all.stamp(entry)});
                    });
            });
        };
    }

    /// As get, but a hit neither copies the value nor allocates.
    std::shared_ptr<const storage::get_result> get_shared(std::string_view key,
                                                          const storage::read_options& how = {}) {
        if (auto found = hit(key)) return found;
        return std::make_shared<storage::get_result>(get(std::string(key), how));
    }
    /// Drops the copies on all members, after a write that has bypassed the cache.
    void invalidate(std::string_view key) { drop({table::hash_of(key)}, {table::hash_of(key)}); }
    cache_statistics statistics() const {
        const std::lock_guard held(table_->mutex);
        return table_->counts;
    }

private:
    using table = detail::cache_table;
    using hashes = std::vector<std::uint64_t>;

    std::unique_lock<std::mutex> lock() {
        std::unique_lock held(table_->mutex);
        if (const auto now = failovers(); std::exchange(failovers_, now) != now) table_->drop_all();
        return held;
    }
    std::shared_ptr<const storage::get_result> hit(std::string_view key) {
        const auto held = lock();
        const table::pointer& its = table_->find(key);
        if (!its || !table_->hit(*its)) return nullptr;
        return {its, &*its->result};
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        if (const auto found = keys.size() == 1 ? hit(keys[0]) : nullptr)
            return {found.get(), found.get() + 1};
        const detail::call_deadline end(how.timeout);
        auto held = lock();
        // A load that was invalidated before this call cannot answer it. Any later one can.
        for (const std::string& key : keys)
            if (const auto its = table_->find(key); its && !its->result && !table_->is_fresh(*its))
                if (!await(*its, end, held)) return {keys.size(), unloaded()};
        std::vector<table::pointer> found = find_or_load(keys, end, held);
        await_all(found, end, held);
        held.unlock();
        std::vector<storage::get_result> results;
        for (const table::pointer& its : found) results.push_back(its ? *its->result : unloaded());
        return results;
    }
    static bool await(table::copy& its, const detail::call_deadline& end,
                      std::unique_lock<std::mutex>& held) {
        const auto has_ended = [&] { return its.result.has_value(); };
        return has_ended() || its.loaded.wait_for(held, end.left(), has_ended);
    }
    /// Repeats the loads that another reader's timeout may have ended. What is late becomes null.
    void await_all(std::vector<table::pointer>& found, const detail::call_deadline& end,
                   std::unique_lock<std::mutex>& held) {
        while (true) {
            std::vector<std::string> keys;
            std::vector<table::pointer*> places;
            for (table::pointer& its : found) {
                if (its && !await(*its, end, held)) its = nullptr;
                if (!its || its->result->ok() || end.left() <= its->retry_above) continue;
                keys.push_back(its->key);
                places.push_back(&its);
            }
            if (keys.empty()) return;
            const auto again = find_or_load(keys, end, held);
            for (std::size_t i = 0; i < again.size(); ++i) *places[i] = again[i];
        }
    }
    std::vector<table::pointer> find_or_load(std::span<const std::string> keys,
                                             const detail::call_deadline& end,
                                             std::unique_lock<std::mutex>& held) {
        std::vector<table::pointer> found, mine;
        try {
            std::vector<std::string> cold;
            for (const std::string& key : keys) {
                table::pointer& its = found.emplace_back(table_->find(key));
                if (its && !its->result) ++table_->counts.coalesced;
                if (its && (!its->result || table_->hit(*its))) continue;
                if (mine.empty()) mine.reserve(keys.size()); // each load that begins must end
                its = mine.emplace_back(table_->begin_load(cold.emplace_back(key)));
            }
            if (cold.empty()) return found;
            held.unlock(); // never `stale`: a standby could bring back what was just invalidated
            const milliseconds allowed = end.left();
            auto loaded = inner().get_each(cold, {.timeout = allowed});
            const bool has_timed_out = end.left().count() == 0;
            held.lock();
            for (std::size_t i = 0; i < mine.size(); ++i) {
                mine[i]->retry_above = has_timed_out ? milliseconds(0) : allowed;
                table_->end_load(*mine[i], std::move(loaded[i]));
            }
            return found;
        } catch (...) {
            if (!held) held.lock();
            for (const table::pointer& its : mine)
                if (!its->result) table_->end_load(*its, {{.reason = "a load threw"}});
            throw;
        }
    }
    static storage::get_result unloaded() { return {{.reason = "cache: no result in time"}}; }

    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        std::vector<storage::apply_result> results;
        std::exception_ptr thrown;
        try {
            results = inner().apply_each(batches, timeout);
        } catch (...) {
            thrown = std::current_exception(); // some batches may have applied
        }
        hashes doubted, written;
        for (std::size_t i = 0; i < batches.size(); ++i) {
            const auto outcome = thrown ? storage::outcome::unknown : results[i].outcome;
            if (outcome == storage::outcome::unavailable) continue;
            for (const storage::write& each : batches[i]) {
                doubted.push_back(table::hash_of(each.key));
                if (outcome != storage::outcome::conflict && each.action != storage::action::check)
                    written.push_back(doubted.back());
            }
        }
        drop(doubted, written);
        if (thrown) std::rethrow_exception(thrown);
        return results;
    }
    void drop(const hashes& here, const hashes& elsewhere) {
        for (const auto held = lock(); const std::uint64_t hash : here) table_->drop(hash);
        try {
            if (send_ && !elsewhere.empty()) send_(elsewhere);
        } catch (const std::exception&) { // the write stands, so its caller must get its result
            const auto held = lock();
            table_->counts.unsent += elsewhere.size();
        }
    }
    static void receive(table& copies, std::uint64_t first_own, cache_invalidations& seen,
                        const cache_invalidations& news) {
        for (const std::lock_guard held(copies.mutex); const auto& [entry, written] : news) {
            const auto [hash, replaced] = written;
            const crdt::stamp_t known = seen.stamp(entry);
            if (entry - first_own < table::slot_count || news.stamp(entry) <= known) continue;
            ++copies.counts.received;
            copies.drop(hash);
            if (replaced > known) copies.drop_slot(hash); // it has missed some keys of the slot
        }
        seen.merge(news);
    }

    std::shared_ptr<table> table_; ///< the replica's callback may outlive this object
    std::function<void(const hashes&)> send_;
    std::uint64_t failovers_ = 0; ///< under the table's mutex
};

} // namespace joinery::extras
