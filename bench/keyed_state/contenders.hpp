// SPDX-License-Identifier: Apache-2.0
#pragma once

// One member's state in a keyed_state, and in what that is compared with.

#include "../measure.hpp"
#include "workload.hpp"

#include <extras/rocksdb/rocksdb_state.hpp>

#include <cereal/archives/portable_binary.hpp>
#include <cereal/types/array.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/unordered_map.hpp>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace joinery::bench::keyed {

/// The largest share of five members.
inline constexpr key_space member_space{.keys = key_space().keys / 128 * 26, .groups = 26};

/// What a checkpointer would have stored of each group.
struct stored_journals {
    checkpointer::restore point;
    std::map<std::uint32_t, std::vector<std::byte>> bytes;
    bool keeps_bytes = false;

    stored_journals() {
        point.generation = 1;
        for (std::uint32_t group = 0; group < member_space.groups; ++group)
            point.journals[group].token = 1;
    }
    void add(std::map<std::uint32_t, stream::checkpoint_append> appends) {
        ++point.epoch;
        for (auto& [group, append] : appends) {
            stream::checkpoint_journal& journal = point.journals.at(group);
            if (std::vector<std::byte>& all = bytes[group]; keeps_bytes) {
                all.erase(all.begin(),
                          all.begin() + static_cast<std::ptrdiff_t>(append.begin - journal.begin));
                all.insert(all.end(), append.bytes.begin(), append.bytes.end());
            }
            journal.append(point.epoch, std::move(append.bytes), append.begin);
        }
    }
};

/// A keyed state whose epochs commit without a checkpointer.
class keyed_member {
public:
    stored_journals journals;

    /// In memory, and empty.
    keyed_member() { state_.begin_restore(journals.point); }
    /// On RocksDB, restored from the journals.
    keyed_member(const std::filesystem::path& folder, const stored_journals& from)
        : state_(extras::rocksdb_state(folder)) {
        journals.point = from.point;
        for (const std::uint32_t group : state_.begin_restore(from.point))
            state_.load({group, from.point.journals.at(group).begin, from.bytes.at(group)});
    }

    void fill() {
        for (key_id rank = 0; rank < member_space.keys; ++rank) {
            const key_id id = member_space.scattered(rank);
            table_.put(member_space.group_of(id), member_space.key_of(id), value_of(id));
            if ((rank + 1) % (member_space.keys / 50) == 0) seal(), commit();
        }
    }
    /// Makes as many changes as there are keys, which takes about one sweep.
    void warm_up(pattern how) {
        const change_mix mix{.how = how};
        for (std::uint32_t each = 0; each < 1000 / mix.per_mille; ++each) {
            update(member_space.changes(mix, journals.point.epoch));
            seal();
            commit();
        }
    }

    void update(std::span<const key_id> ids) {
        for (const key_id id : ids)
            ++table_.update(member_space.group_of(id), member_space.key_of(id))[0];
    }
    small_value find(key_id id) const {
        return table_.find(member_space.group_of(id), member_space.key_of(id)).value();
    }

    // Each returns the nanoseconds of its thread.
    double seal() {
        const double began = thread_ns();
        auto appends = state_.seal(state_.open_epoch());
        const double took = thread_ns() - began;
        journals.add(std::move(appends));
        return took;
    }
    double commit() {
        const double began = thread_ns();
        state_.commit(journals.point.epoch);
        return thread_ns() - began;
    }
    /// To the last seal.
    double roll_back() {
        const double began = thread_ns();
        require(state_.begin_restore(journals.point).empty(), "a rollback has lost a group");
        return thread_ns() - began;
    }

private:
    stream::keyed_state state_;
    stream::keyed_table<std::string, small_value> table_ =
        state_.table<std::string, small_value>(1);
};

/// A hash table for each group, as a processor without journals has.
class bare_maps {
public:
    bare_maps() {
        for (key_id id = 0; id < member_space.keys; ++id) at(id) = value_of(id);
    }

    void update(std::span<const key_id> ids) {
        for (const key_id id : ids) ++at(id)[0];
    }
    /// The nanoseconds that a barrier takes to serialise all groups.
    double pause() const {
        const double began = thread_ns();
        checkpointer::snapshot made;
        for (std::uint32_t group = 0; group < member_space.groups; ++group) {
            std::ostringstream out;
            cereal::PortableBinaryOutputArchive archive(out);
            archive(groups_[group]);
            const std::string text = std::move(out).str();
            const auto bytes = std::as_bytes(std::span(text));
            made.groups[group].assign(bytes.begin(), bytes.end());
        }
        return thread_ns() - began;
    }

private:
    small_value& at(key_id id) {
        return groups_[member_space.group_of(id)][member_space.key_of(id)];
    }

    std::vector<std::unordered_map<std::string, small_value>> groups_{member_space.groups};
};

/// RocksDB with the adapter's options and keys, and without a log.
class bare_rocksdb {
public:
    /// Plays the journals in batches of puts.
    bare_rocksdb(const std::filesystem::path& folder, const stored_journals& from)
        : db_(open(folder)) {
        namespace records = stream::detail::keyed;
        unlogged_.disableWAL = true;
        rocksdb::WriteBatch batch;
        for (const auto& [group, bytes] : from.bytes) {
            std::string_view rest = records::text_of(bytes);
            while (const auto next = records::take_record(rest)) {
                if (!next->key.empty()) check(batch.Put(key_of(group, next->key), next->value));
                if (batch.GetDataSize() < batch_bytes && !rest.empty()) continue;
                check(db_->Write(unlogged_, &batch));
                batch.Clear();
            }
        }
    }

    /// Afterwards each key is in one file, as after the adapter's load.
    void compact() { check(db_->CompactRange({}, nullptr, nullptr)); }
    void update(std::span<const key_id> ids) {
        for (const key_id id : ids) {
            key_of(member_space.group_of(id), "\1");
            key_ += member_space.key_of(id);
            check(db_->Get(reading_, key_, &value_));
            ++value_[0];
            check(db_->Put(unlogged_, key_, value_));
        }
    }

private:
    static constexpr std::size_t batch_bytes = std::size_t{1} << 20U;

    static void check(const rocksdb::Status& status) {
        if (!status.ok()) require(false, status.ToString());
    }
    static std::unique_ptr<rocksdb::DB> open(const std::filesystem::path& folder) {
        using extras::detail::rocksdb_store;
        std::unique_ptr<rocksdb::DB> db;
        check(rocksdb_store::open(
            rocksdb_store::options_for(extras::rocksdb_state_options().memory_bytes), folder, db));
        return db;
    }
    const std::string& key_of(std::uint32_t group, std::string_view key) {
        key_ = {'\0', static_cast<char>(group)};
        return key_ += key;
    }

    std::unique_ptr<rocksdb::DB> db_;
    rocksdb::ReadOptions reading_;
    rocksdb::WriteOptions unlogged_;
    std::string key_, value_;
};

} // namespace joinery::bench::keyed
