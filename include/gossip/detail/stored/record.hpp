// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "../../document_damaged.hpp"
#include "frames.hpp"
#include "outbox.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

// docs/internals/stored-document.md is normative.
namespace joinery::gossip::detail {

struct document_entry {
    /// The numbers are stored.
    enum class kind : std::uint8_t { head, merged, update, sent, refused, partial, token };

    kind what = kind::head;
    update_range numbers = {}; ///< of a head: the format, and the entries of the snapshot
    std::uint64_t token = 0;   ///< see id_cache
    std::span<const std::byte> payload = {};

    /// A token with the server_ids as its payload, which release 0.9 passes over.
    static document_entry of_servers(std::uint64_t same_token, std::span<const std::byte> ids) {
        return {.what = kind::token, .token = same_token, .payload = ids};
    }
};

/// The record of a stored_document, without I/O: a snapshot, followed by a log.
///
/// State      the bytes; the outbox, the token and the server ids that their entries lead to.
/// Invariant  each unsent update has an entry to itself, so the state can be rebuilt without it.
class document_record {
public:
    using bytes_view = std::span<const std::byte>;
    using kind = document_entry::kind;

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
        const std::size_t good = document_frames::read(stored, [&](bytes_view body) {
            const document_entry entry = parse(body);
            if (count == 0)
                snapshot_entries = check_head(entry);
            else
                check_later(entry);
            const auto body_end =
                static_cast<std::size_t>(body.data() + body.size() - stored.data());
            const std::size_t frame_end = body_end + document_frames::link_size;
            apply(entry, frame_end);
            if (++count == snapshot_entries) snapshot_size_ = frame_end;
        });
        if (count < snapshot_entries || document_frames::is_damaged(stored, good))
            throw document_damaged("the stored document is damaged at byte " +
                                   std::to_string(good));
        bytes_.assign(stored.data(), stored.data() + good);
    }

    bytes_view bytes() const { return bytes_; }
    std::size_t snapshot_size() const { return snapshot_size_; }
    const document_outbox& outbox() const { return outbox_; }
    bytes_view delta_of(const unsent_update& update) const {
        return bytes().subspan(update.offset, update.size);
    }
    std::uint64_t token() const { return token_; }
    /// The encoded server_ids; empty if it has none.
    bytes_view servers() const { return bytes().subspan(servers_offset_, servers_size_); }
    /// The number of the newest update; 0 if there is none.
    std::uint64_t last_number() const { return last_number_; }

    /// Calls f(entry) for each entry that holds a state or a delta.
    void for_each_value(containers::function_ref<void(const document_entry&)> f) const {
        document_frames::read(bytes_, [&](bytes_view body) {
            const document_entry entry = parse(body);
            const bool is_value = entry.what == kind::merged || entry.what == kind::update;
            if (is_value && !entry.payload.empty()) f(entry);
        });
    }

    /// Adds an entry, and calls store(its bytes). If that throws, the record is as before.
    void append(const document_entry& entry, containers::function_ref<void(bytes_view)> store) {
        outbox_.reserve_one();
        const std::size_t size_before = bytes_.size();
        encode(entry);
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

    /// A record that is only a snapshot. It has `value`, and the updates of this record that `kept`
    /// lists.
    document_record rewritten(bytes_view value, const document_outbox& kept,
                              std::uint64_t token) const {
        std::uint64_t entries = servers().empty() ? 2 : 3;
        for (const unsent_update& each : kept.all())
            entries += each.status == update_status::pending ? 1 : 2;

        document_record result;
        result.hash_key_ = hash_key_;
        result.add_head(entries, token);
        if (!servers().empty()) result.add(document_entry::of_servers(token, servers()));
        result.add({.what = kind::merged, .payload = value});
        for (const unsent_update& each : kept.all()) {
            result.add({kind::update, each.numbers, token, delta_of(each)});
            if (each.status != update_status::pending) result.add(mark(each.numbers, each.status));
        }
        result.snapshot_size_ = result.bytes_.size();
        result.last_number_ = last_number_; // running sessions refer to updates by number
        return result;
    }

    /// Precondition: the status is not `pending`.
    static document_entry mark(update_range numbers, update_status status) {
        return {status == update_status::refused ? kind::refused : kind::partial, numbers};
    }

private:
    static constexpr std::uint64_t format = 1;
    static constexpr std::uint64_t max_number = UINT64_MAX / 2;
    static constexpr std::uint8_t frame_kind = 1; ///< begins each body

    document_record() = default;

    void apply(const document_entry& entry, std::size_t frame_end) {
        const std::size_t payload_offset =
            frame_end - document_frames::link_size - entry.payload.size();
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
    void encode(const document_entry& entry) {
        wire::writer body;
        body.u8(frame_kind);
        body.u8(static_cast<std::uint8_t>(entry.what));
        body.varint(entry.numbers.first);
        body.varint(entry.numbers.last);
        body.varint(entry.token);
        body.raw(entry.payload);
        document_frames::append(bytes_, body.bytes());
    }

    // Reading

    static void require_known(bool is_known) {
        if (!is_known)
            throw storage::store_failure("the stored document has the format of a later release");
    }
    static document_entry parse(bytes_view body) {
        wire::reader r(body, limits_of_own_bytes({}));
        require_known(r.u8() == frame_kind);
        document_entry entry;
        entry.what = static_cast<kind>(r.u8());
        entry.numbers.first = r.varint();
        entry.numbers.last = r.varint();
        entry.token = r.varint();
        require_known(r.ok() && entry.what <= kind::token);
        entry.payload = body.subspan(r.offset());
        return entry;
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
        const auto [first, last] = entry.numbers;
        const bool ascends = first <= last && last > last_number_ && last < max_number;
        require_known(entry.what != kind::head && (entry.what != kind::update || ascends));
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
