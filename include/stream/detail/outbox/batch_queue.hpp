// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../keyed_state.hpp"
#include "batch_key.hpp"
#include "chunk_codec.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::outboxes {

struct outbox_tables {
    using chunk_name = std::pair<std::uint64_t, std::uint32_t>; ///< epoch and index

    explicit outbox_tables(keyed_state& state)
        : chunks(state.ordered_table<chunk_name, std::string>(keyed::reserved_table::batches)),
          keys(state.table<std::uint8_t, sink_key>(keyed::reserved_table::sink_key)),
          letter_details(state.ordered_table<chunk_name, std::string>(
              keyed::reserved_table::dead_letter_details)),
          chunk_types(
              state.ordered_table<chunk_name, std::uint64_t>(keyed::reserved_table::chunk_types)),
          row_types(state.table<std::uint64_t, std::set<std::uint32_t>>(
              keyed::reserved_table::row_types)),
          layouts(state.table<std::uint64_t, std::string>(keyed::reserved_table::row_layouts)) {}

    ordered_table<chunk_name, std::string> chunks;
    keyed_table<std::uint8_t, sink_key> keys; ///< one entry for each group
    // The following lie beside the chunks, whose stored form has no room for them.
    ordered_table<chunk_name, std::string> letter_details;
    ordered_table<chunk_name, std::uint64_t> chunk_types; ///< keys of `row_types`
    /// The fields of each row type that the group has ever emitted, by their digest.
    keyed_table<std::uint64_t, std::set<std::uint32_t>> row_types;
    /// The encoded keyed::value_layout of each, by the same digest.
    keyed_table<std::uint64_t, std::string> layouts;
    std::size_t bytes = 0; ///< of all queues
};

/// One key group's batches that are not known to be delivered. A batch is the output of an epoch.
///
/// Invariant  all of it is in the keyed state at once, so each seal has it, and writes it only
///            once. The first batch begins at first_key(), and each other at the key after the one
///            before.
class batch_queue {
    using chunk_name = outbox_tables::chunk_name;

public:
    /// Reads the restored state.
    batch_queue(outbox_tables& tables, std::uint32_t group)
        : tables_(tables),
          group_(group),
          first_key_(tables.keys.find(group, 0).value_or(sink_key())) {
        tables.chunks.scan(group, {}, {}, [&](const auto& name, const std::string& chunk) {
            count(name.first, 1, chunk.size() + letter_details_of(name).size());
        });
        erase_orphans(tables.letter_details);
        erase_orphans(tables.chunk_types);
    }

    const sink_key& first_key() const { return first_key_; }
    std::uint64_t epoch_of_first_key() const {
        const std::optional<std::uint64_t> epoch = epoch_of(first_key_);
        if (!epoch) refuse("has a damaged sink key");
        return *epoch;
    }
    /// Whether there is a batch of this epoch or an earlier one.
    bool has_batch_until(std::uint64_t epoch) const {
        return !batches_.empty() && batches_.front().epoch <= epoch;
    }
    std::uint64_t first_epoch() const { return batches_.front().epoch; }
    /// Calls take(chunk, notes) for the first batch, and for those behind it up to `epoch` while
    /// they are small together. Returns the key after them, and their number.
    std::pair<sink_key, std::size_t> read(std::uint64_t epoch, auto take) const {
        sink_key key = first_key_;
        std::size_t count = 0, bytes = 0;
        for (const batch& each : batches_) {
            bytes += each.bytes;
            if (count != 0 && (each.epoch > epoch || bytes > max_joined_bytes)) break;
            const std::vector<std::string> chunks = chunks_of(each);
            for (std::uint32_t index = 0; index < each.chunks; ++index)
                take(chunks[index], notes_of({each.epoch, index}));
            key = key_after(key, each.epoch, chunks);
            ++count;
        }
        return {std::move(key), count};
    }

    /// Adds an entry to the batch of the open epoch. A new chunk begins with `header`.
    /// `details` is empty, or the rest of a dead letter, which is stored beside the chunk.
    void add(std::uint64_t epoch, const chunk_header& header, std::string_view entry,
             std::string_view details) {
        const bool is_new =
            batches_.empty() || batches_.back().epoch != epoch || last_chunk_bytes_ >= chunk_bytes;
        if (is_new) begin_chunk(epoch, header);
        std::string& chunk = tables_.chunks.update(group_, last_chunk());
        std::size_t added = entry.size();
        if (!details.empty()) {
            std::string located;
            keyed::append_varint(located, chunk.size());
            located += details;
            tables_.letter_details.update(group_, last_chunk()) += located;
            added += located.size();
        }
        chunk += entry;
        count(epoch, 0, added);
        last_chunk_bytes_ += added;
    }

    /// The sink has so many batches, and this is the key after them.
    void pop(std::size_t count, sink_key key) {
        for (; count > 0; --count) erase_first();
        begin_at(std::move(key));
    }
    /// Drops the batches up to the sink's key. False unless it is that of one up to `epoch`.
    bool skip_to(const sink_key& key, std::uint64_t epoch) {
        sink_key passed = first_key_;
        std::size_t count = 0;
        for (; passed != key; ++count) {
            if (count == batches_.size() || batches_[count].epoch > epoch) return false;
            passed = key_after(passed, batches_[count].epoch, chunks_of(batches_[count]));
        }
        if (count != 0) pop(count, key);
        return true;
    }
    /// Moves all entries into the batch of the open epoch, which has none yet. It begins at `key`.
    void restart_at(sink_key key, std::uint64_t epoch) {
        while (has_batch_until(epoch - 1)) {
            std::vector<std::string> chunks = chunks_of(batches_.front());
            chunk_name from{first_epoch(), 0};
            for (std::string& each : chunks) {
                count(epoch, 1, each.size() + letter_details_of(from).size());
                tables_.chunks.put(group_, last_chunk(), std::move(each));
                copy_to_last_chunk(tables_.letter_details, from);
                copy_to_last_chunk(tables_.chunk_types, from);
                ++from.second;
            }
            erase_first();
        }
        last_chunk_bytes_ = chunk_bytes; // its header may be that of another program
        begin_at(std::move(key));
    }

private:
    static constexpr std::size_t chunk_bytes = std::size_t{64} << 10U;
    static constexpr std::size_t max_joined_bytes = std::size_t{1} << 20U;

    struct batch {
        std::uint64_t epoch = 0;
        std::uint32_t chunks = 0;
        std::size_t bytes = 0;
    };

    [[noreturn]] void refuse(const std::string& damage) const {
        throw keyed_state_error("outbox: the checkpoint of key group " + std::to_string(group_) +
                                " " + damage);
    }
    void count(std::uint64_t epoch, std::uint32_t chunks, std::size_t bytes) {
        if (batches_.empty() || batches_.back().epoch != epoch) batches_.push_back({epoch});
        batches_.back().chunks += chunks;
        batches_.back().bytes += bytes;
        tables_.bytes += bytes;
    }
    chunk_name last_chunk() const { return {batches_.back().epoch, batches_.back().chunks - 1}; }
    void begin_chunk(std::uint64_t epoch, const chunk_header& header) {
        count(epoch, 1, header.bytes.size());
        tables_.chunks.put(group_, last_chunk(), header.bytes);
        last_chunk_bytes_ = header.bytes.size();
        if (header.fields.empty() && header.layout.empty()) return;
        tables_.chunk_types.put(group_, last_chunk(), header.type_digest);
        if (tables_.row_types.contains(group_, header.type_digest)) return;
        tables_.row_types.put(group_, header.type_digest, header.fields);
        tables_.layouts.put(group_, header.type_digest, header.layout);
    }
    std::string letter_details_of(const chunk_name& name) const {
        return tables_.letter_details.find(group_, name).value_or("");
    }
    chunk_notes notes_of(const chunk_name& name) const {
        chunk_notes notes{letter_details_of(name)};
        if (const auto digest = tables_.chunk_types.find(group_, name)) {
            notes.fields = tables_.row_types.find(group_, *digest);
            notes.layout = tables_.layouts.find(group_, *digest).value_or("");
        }
        return notes;
    }
    void copy_to_last_chunk(const auto& table, const chunk_name& from) {
        if (auto value = table.find(group_, from))
            table.put(group_, last_chunk(), std::move(*value));
    }
    /// Checkpoints of 0.6 may have such entries of chunks that are gone. No later chunk
    /// gets such a name, since it belongs to a later epoch.
    void erase_orphans(const auto& table) {
        table.scan(group_, {}, {}, [&](const chunk_name& name, const auto&) {
            if (!tables_.chunks.contains(group_, name)) table.erase(group_, name);
        });
    }
    std::vector<std::string> chunks_of(const batch& which) const {
        std::vector<std::string> all;
        for (std::uint32_t index = 0; index < which.chunks; ++index) {
            std::optional<std::string> chunk = tables_.chunks.find(group_, {which.epoch, index});
            if (!chunk)
                refuse("lacks a part of the output of epoch " + std::to_string(which.epoch));
            all.push_back(std::move(*chunk));
        }
        return all;
    }
    void erase_first() {
        const batch first = batches_.front();
        for (std::uint32_t index = 0; index < first.chunks; ++index) {
            tables_.chunks.erase(group_, {first.epoch, index});
            tables_.letter_details.erase(group_, {first.epoch, index});
            tables_.chunk_types.erase(group_, {first.epoch, index});
        }
        tables_.bytes -= first.bytes;
        batches_.pop_front();
    }
    void begin_at(sink_key key) {
        first_key_ = key;
        tables_.keys.put(group_, 0, std::move(key));
    }

    outbox_tables& tables_;
    std::uint32_t group_;
    sink_key first_key_;
    std::deque<batch> batches_;
    std::size_t last_chunk_bytes_ = 0; ///< with the details of its dead letters
};

} // namespace joinery::stream::detail::outboxes
