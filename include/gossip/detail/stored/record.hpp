// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../../storage/detail/shared/scan_log.hpp"
#include "../../document_damaged.hpp"
#include "entry.hpp"
#include "outbox.hpp"
#include "salvage.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

// docs/internals/stored-document.md is normative.
namespace joinery::gossip::detail {

/// The record of a stored_document, without I/O: a snapshot, followed by a log.
///
/// State      the bytes; the outbox, the token and the server ids that their entries lead to.
/// Invariant  each unsent update has an entry to itself, so the state can be rebuilt without it.
class document_record {
public:
    using bytes_view = std::span<const std::byte>;
    using kind = document_entry::kind;
    /// By the last number of their update.
    using changed_deltas = containers::tree_map<std::uint64_t, std::vector<std::byte>>;

    /// The record of an empty document.
    explicit document_record(std::uint32_t hash_key) : hash_key_(hash_key) {
        add_head(1, 0);
        snapshot_size_ = bytes_.size();
    }

    /// Takes the entries up to a torn write. Throws document_damaged, and store_failure if the
    /// record has another hash key or an unknown format.
    document_record(std::uint32_t hash_key, bytes_view stored) : hash_key_(hash_key) {
        std::uint64_t count = 0;
        std::uint64_t snapshot_entries = 1;
        const auto scan = storage::detail::scan_log(stored, document_format, [&](bytes_view body) {
            const document_entry entry = parse(body);
            if (count == 0)
                snapshot_entries = check_head(entry);
            else
                check_later(entry);
            const std::size_t frame_end = storage::detail::end_of_frame(stored, body);
            apply(entry, frame_end);
            if (++count == snapshot_entries) snapshot_size_ = frame_end;
        });
        if (count < snapshot_entries || scan.end == storage::detail::log_end::damaged)
            throw damage("at byte " + std::to_string(scan.good_bytes));
        bytes_.assign(stored.data(), stored.data() + scan.good_bytes);
    }

    static document_damaged damage(const std::string& where) {
        return document_damaged("the stored document is damaged " + where +
                                "; stored_document::salvage opens what is still readable");
    }
    /// Adds what is readable of a damaged record, and returns the size of the rest. Throws
    /// store_failure as the constructor does. Precondition: this record is empty.
    std::size_t salvage(bytes_view stored, document_salvage::value_test is_value) {
        return document_salvage(stored, is_value).for_each([&](bytes_view body) {
            document_entry entry = parse(body);
            if (entry.what == kind::head) {
                check_head(entry);
                return;
            }
            // Two records that were spliced together can repeat a number.
            if (entry.what == kind::update && !ascends(entry.numbers))
                entry = {.what = kind::merged, .payload = entry.payload};
            entry.token = 0; // the id may have used dots that are lost (D5)
            add(entry);
        });
    }

    bytes_view bytes() const { return bytes_; }
    std::size_t snapshot_size() const { return snapshot_size_; }
    const document_outbox& outbox() const { return outbox_; }
    bytes_view delta_of(const unsent_update& update) const {
        return bytes().subspan(update.offset, update.size);
    }
    std::uint64_t token() const { return token_; }
    /// The encoded server_ids, or the name of a document in a set; empty if it has neither.
    bytes_view servers() const { return bytes().subspan(servers_offset_, servers_size_); }
    /// The number of the newest update; 0 if there is none.
    std::uint64_t last_number() const { return last_number_; }

    /// Calls f(entry) for each entry that holds a state or a delta.
    void for_each_value(containers::function_ref<void(const document_entry&)> f) const {
        using frame = storage::detail::log_frame; // their links have been checked
        for (auto each = frame::at(bytes_, 0); each; each = frame::at(bytes_, each->end))
            if (const document_entry entry = parse(each->body); entry.has_value()) f(entry);
    }

    /// Adds an entry, and calls store(its bytes). If that throws, the record is as before.
    void append(const document_entry& entry, containers::function_ref<void(bytes_view)> store) {
        outbox_.reserve_one();
        const std::size_t size_before = bytes_.size();
        entry.append_to(bytes_);
        try {
            store(bytes().subspan(size_before));
        } catch (...) {
            bytes_.resize(size_before);
            throw;
        }
        apply(entry, bytes_.size());
    }

    /// Adds server ids that need no write of their own, and that bring no compaction nearer.
    void add_servers(bytes_view ids) {
        const std::size_t size_before = bytes_.size();
        add(document_entry::of_servers(token_, ids));
        snapshot_size_ += bytes_.size() - size_before;
    }

    /// A record that is only a snapshot. It has `value`, and the updates that `kept` lists. Their
    /// deltas are those of this record, unless `changed` has others.
    document_record rewritten(bytes_view value, const document_outbox& kept, std::uint64_t token,
                              const changed_deltas& changed = {}) const {
        std::uint64_t entries = servers().empty() ? 2 : 3;
        for (const unsent_update& each : kept.all())
            entries += each.status == update_status::pending ? 1 : 2;

        document_record result;
        result.hash_key_ = hash_key_;
        result.add_head(entries, token);
        if (!servers().empty()) result.add(document_entry::of_servers(token, servers()));
        result.add({.what = kind::merged, .payload = value});
        for (const unsent_update& each : kept.all()) {
            const auto found = changed.find(each.numbers.last);
            const bytes_view delta = found == changed.end() ? delta_of(each) : found->second;
            result.add({kind::update, each.numbers, token, delta});
            if (each.status != update_status::pending) result.add(mark(each.numbers, each.status));
        }
        result.snapshot_size_ = result.bytes_.size();
        // Running sessions refer to updates by number.
        result.last_number_ = (std::max)(result.last_number_, last_number_);
        return result;
    }

    /// Precondition: the status is not `pending`.
    static document_entry mark(update_range numbers, update_status status) {
        return {status == update_status::refused ? kind::refused : kind::partial, numbers};
    }

private:
    static constexpr std::uint64_t format = 1;
    static constexpr std::uint64_t max_number = UINT64_MAX / 2;

    document_record() = default;

    void apply(const document_entry& entry, std::size_t frame_end) {
        const std::size_t payload_offset =
            frame_end - storage::detail::link_size - entry.payload.size();
        switch (entry.what) {
            case kind::update:
                outbox_.add({entry.numbers, payload_offset, entry.payload.size()});
                last_number_ = entry.numbers.last;
                token_ = entry.token;
                break;
            case kind::head: token_ = entry.token; break;
            case kind::token:
                token_ = entry.token;
                if (entry.payload.empty()) break;
                servers_offset_ = payload_offset;
                servers_size_ = entry.payload.size();
                break;
            case kind::sent: outbox_.remove(entry.numbers); break;
            case kind::refused: outbox_.set_status(entry.numbers, update_status::refused); break;
            case kind::partial: outbox_.set_status(entry.numbers, update_status::partial); break;
            case kind::merged: break;
        }
    }

    // Writing

    void add(const document_entry& entry) {
        append(entry, [](bytes_view) {});
    }
    void add_head(std::uint64_t entries, std::uint64_t token) {
        wire::writer key;
        key.fixed32(hash_key_);
        add({kind::head, {format, entries}, token, key.bytes()});
    }

    // Reading

    static void require_known(bool is_known) {
        if (!is_known)
            throw storage::store_failure("the stored document has the format of a later release");
    }
    static document_entry parse(bytes_view body) {
        const auto entry = document_entry::parse(body);
        require_known(entry.has_value());
        return *entry;
    }
    /// Returns the number of entries in the snapshot.
    std::uint64_t check_head(const document_entry& head) const {
        require_known(head.what == kind::head && head.numbers.first == format &&
                      head.payload.size() == sizeof hash_key_);
        if (wire::reader(head.payload).fixed32() != hash_key_)
            throw storage::store_failure("the stored document has another hash_key");
        return head.numbers.last;
    }
    void check_later(const document_entry& entry) const {
        require_known(entry.what != kind::head &&
                      (entry.what != kind::update || ascends(entry.numbers)));
    }
    bool ascends(update_range numbers) const {
        const auto [first, last] = numbers;
        return first <= last && last > last_number_ && last < max_number;
    }

    std::uint32_t hash_key_ = 0;
    std::vector<std::byte> bytes_;
    std::size_t snapshot_size_ = 0;
    document_outbox outbox_;
    std::uint64_t token_ = 0;
    std::uint64_t last_number_ = 0;
    std::size_t servers_offset_ = 0;
    std::size_t servers_size_ = 0;
};

} // namespace joinery::gossip::detail
