// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/keyed_state.hpp"

#include <rocksdb/db.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// Scans a database at the cost of the live entries. RocksDB's iterators step over each tombstone
/// until a compaction drops it, and forcing one would rewrite far more than a scan reads. So the
/// scanner remembers long runs of tombstones, and seeks past them.
///
/// Invariant  no live key is in `gaps_`. For that, the scanner must hear of each write.
/// Cost       gaps take at most `max_memory`. Beyond that they are forgotten, and found again.
class rocksdb_scanner {
public:
    explicit rocksdb_scanner(std::size_t max_memory) : max_memory_(max_memory) {}

    void on_write(std::string_view key, bool is_tombstone) {
        if (gaps_.empty()) return;
        if (is_tombstone)
            gaps_.extend(key);
        else
            gaps_.remove(key);
        limit_memory();
    }

    /// Visits the keys from `position` to before `end`.
    rocksdb::Status scan(rocksdb::DB& db, std::string position, const std::string& end,
                         bool fills_cache, stream::detail::keyed::visitor visit) {
        std::string target = position;
        gaps_.skip(target);
        if (target >= end) return rocksdb::Status::OK();
        const bounded_iterator entries(db, end, {max_skipped, fills_cache});
        for (int jumps_left = 0; target < end;) {
            bool has_advanced = false;
            for (entries->Seek(target); entries->Valid(); entries->Next()) {
                if (!visit(entry_at(entries))) return entries->status();
                has_advanced = true;
                position.assign(entries->key().ToStringView()) += '\0';
                if (jumps_left > 0 && gaps_.skip(target = position)) break;
                jumps_left = 0;
            }
            if (entries->Valid()) {
                --jumps_left;
                continue;
            }
            if (!entries->status().IsIncomplete()) return entries->status();

            jumps_left = max_jumps;
            target = position;
            if (has_advanced && gaps_.skip(target)) continue;
            if (rocksdb::Status status = seek_live_key(db, target, end); !status.ok())
                return status;
            gaps_.add(position, target);
            limit_memory();
        }
        return rocksdb::Status::OK();
    }

private:
    /// Stepping over so many tombstones and old versions takes about as long as a seek.
    static constexpr std::uint64_t max_skipped = 16;
    /// After a step has met tombstones, so many of the next gaps are jumped over without a try.
    /// The limit is for gaps that writes have split, which may have no tombstones at all.
    static constexpr int max_jumps = 8;

    struct iterator_options {
        /// A step or seek fails as incomplete once it has skipped so many entries; 0 for no limit.
        std::uint64_t skip_limit = 0;
        bool fills_cache = false;
    };
    class bounded_iterator {
    public:
        bounded_iterator(rocksdb::DB& db, const std::string& end, const iterator_options& given)
            : end_(end) {
            rocksdb::ReadOptions options;
            options.iterate_upper_bound = &end_;
            options.max_skippable_internal_keys = given.skip_limit;
            options.fill_cache = given.fills_cache;
            iterator_.reset(db.NewIterator(options));
        }
        bounded_iterator(const bounded_iterator&) = delete;
        bounded_iterator& operator=(const bounded_iterator&) = delete;

        rocksdb::Iterator* operator->() const { return iterator_.get(); }

    private:
        rocksdb::Slice end_;
        std::unique_ptr<rocksdb::Iterator> iterator_;
    };

    static stream::detail::keyed::record entry_at(const bounded_iterator& entries) {
        const rocksdb::Slice value = entries->value();
        return {entries->key().ToStringView(), value.empty() ? "" : value.ToStringView()};
    }
    /// Moves the key to the next live one, or at least to `end`. It reads only between the gaps.
    rocksdb::Status seek_live_key(rocksdb::DB& db, std::string& key, const std::string& end) const {
        for (gaps_.skip(key); key < end; gaps_.skip(key)) {
            const std::string next_gap = gaps_.next_start(key, end);
            const bounded_iterator entries(db, next_gap, {});
            entries->Seek(key);
            key = entries->Valid() ? entries->key().ToString() : next_gap;
            if (entries->Valid() || !entries->status().ok()) return entries->status();
        }
        return rocksdb::Status::OK();
    }
    void limit_memory() {
        if (gaps_.memory() > max_memory_) gaps_.clear();
    }

    std::size_t max_memory_;
    stream::detail::keyed::key_ranges gaps_;
};

} // namespace joinery::extras::detail
