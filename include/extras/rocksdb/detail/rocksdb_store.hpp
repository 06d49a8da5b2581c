// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/keyed_state.hpp"
#include "rocksdb_scanner.hpp"
#include "scratch_folder.hpp"
#include "staged_journal.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// A keyed state's local store in RocksDB, without a log and without syncs.
///
/// State      each key behind two bytes of its group; a file for each journal that is staged.
class rocksdb_store final : public stream::detail::keyed::local_store {
    using record = stream::detail::keyed::record;

public:
    rocksdb_store(const std::filesystem::path& folder, std::size_t memory_bytes)
        : folder_(folder), options_(options_for(memory_bytes)), scanner_(memory_bytes / 16) {
        unlogged_.disableWAL = true;
        check(open(options_, folder_.path() / "rocksdb", db_));
    }

    // Two write buffers have a quarter of the memory. The cache also holds indexes and filters.
    static rocksdb::Options options_for(std::size_t memory_bytes) {
        rocksdb::BlockBasedTableOptions table;
        table.block_cache = rocksdb::NewLRUCache(memory_bytes / 8 * 5, 2);
        table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
        table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
        table.partition_filters = true;
        table.cache_index_and_filter_blocks = true;
        table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
        table.checksum = rocksdb::kXXH3; // Debian's build lacks the CRC instruction

        rocksdb::Options made;
        made.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
        made.create_if_missing = true;
        made.avoid_flush_during_shutdown = true;
        made.write_buffer_size = memory_bytes / 8;
        made.max_write_buffer_number = 2;
        made.memtable_whole_key_filtering = true;
        made.memtable_prefix_bloom_size_ratio = 0.02;
        made.level_compaction_dynamic_level_bytes = true;
        made.compression = rocksdb::kNoCompression;
        made.max_open_files = 500; // below the usual limit of a process
        made.max_log_file_size = std::size_t{4} << 20U;
        made.keep_log_file_num = 2;
        return made;
    }
    static rocksdb::Status open(const rocksdb::Options& options, const std::filesystem::path& path,
                                std::unique_ptr<rocksdb::DB>& db) {
#if ROCKSDB_MAJOR >= 10
        return rocksdb::DB::Open(options, path.string(), &db);
#else
        rocksdb::DB* opened = nullptr;
        rocksdb::Status status = rocksdb::DB::Open(options, path.string(), &opened);
        db.reset(opened);
        return status;
#endif
    }

    std::optional<std::string_view> get(std::uint32_t group, std::string_view key) override {
        const rocksdb::Status status = db_->Get(reading_, key_of(group, key), &value_);
        if (status.IsNotFound()) return std::nullopt;
        check(status);
        return value_;
    }
    void scan(std::uint32_t group, std::string_view from, std::string_view to,
              stream::detail::keyed::visitor visit) override {
        const std::string end = key_of(group, to);
        const bool fills_cache =
            to != stream::detail::keyed::end_of_keys; // a sweep would evict all
        check(scanner_.scan(*db_, key_of(group, from), end, fills_cache, [&](const record& entry) {
            return visit({entry.key.substr(2), entry.value});
        }));
    }
    void apply(std::uint32_t group, std::span<const record> records) override {
        if (records.empty()) return;
        rocksdb::WriteBatch batch;
        write(batch, group, records);
        check(db_->Write(unlogged_, &batch));
    }
    void load(std::uint32_t group, std::span<const record> records) override {
        if (records.size() < least_file_records) return apply(group, records);
        const std::string path = (folder_.path() / "load.sst").string();
        rocksdb::SstFileWriter file(rocksdb::EnvOptions(), options_, nullptr, false);
        check(file.Open(path));
        write(file, group, records);
        check(file.Finish());
        rocksdb::IngestExternalFileOptions how;
        how.move_files = true;
        how.write_global_seqno = false;
        check(db_->IngestExternalFile({path}, how));
    }
    void clear(std::uint32_t group) override {
        drop_staged(group);
        if (!written_.contains(group)) return;
        const std::string from = key_of(group, {}),
                          to = key_of(group, stream::detail::keyed::end_of_keys);
        const rocksdb::Slice first = from, last = to;
        // This frees most of the disk at once.
        check(rocksdb::DeleteFilesInRange(db_.get(), db_->DefaultColumnFamily(), &first, &last));
        check(db_->DeleteRange(unlogged_, db_->DefaultColumnFamily(), first, last));
        written_.erase(group);
    }

    void stage(std::uint32_t group, std::uint64_t offset, std::string_view bytes) override {
        const auto path = folder_.path() / ("journal-" + std::to_string(group));
        staged_.try_emplace(group, folder_, path).first->second.write(offset, bytes);
    }
    void read_staged(std::uint32_t group, std::uint64_t offset, std::span<char> into) override {
        staged_.at(group).read(offset, into);
    }
    void drop_staged(std::uint32_t group) override {
        if (const auto dropped = staged_.extract(group)) dropped.mapped().remove();
    }

private:
    /// A file of its own costs some syncs, and perhaps a flush.
    static constexpr std::size_t least_file_records = 4096;

    const std::string& key_of(std::uint32_t group, std::string_view key) {
        key_ = {static_cast<char>(group >> 8U), static_cast<char>(group)};
        return key_ += key;
    }
    void check(const rocksdb::Status& status) const {
        if (!status.ok()) folder_.fail(status.ToString());
    }
    void write(auto& to, std::uint32_t group, std::span<const record> records) {
        written_.insert(group);
        for (const record& each : records) {
            const std::string& key = key_of(group, each.key);
            scanner_.on_write(key, each.is_tombstone());
            check(each.is_tombstone() ? to.Delete(key) : to.Put(key, each.value));
        }
    }

    scratch_folder folder_;
    rocksdb::Options options_;
    rocksdb_scanner scanner_;
    rocksdb::ReadOptions reading_;
    rocksdb::WriteOptions unlogged_;
    std::unique_ptr<rocksdb::DB> db_;
    std::set<std::uint32_t> written_; ///< groups
    std::map<std::uint32_t, staged_journal> staged_;
    std::string key_, value_;
};

} // namespace joinery::extras::detail
