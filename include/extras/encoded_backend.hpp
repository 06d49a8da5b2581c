// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/any_backend.hpp"
#include "codec.hpp"
#include "detail/stores/key_note.hpp"
#include "detail/stores/record_frames.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras {

/// Compresses and encrypts the records of a backend.
///
/// State      for each record, what its next frame follows; the key of all records, if known.
/// Invariant  read_all throws storage::store_failure, and changes nothing, unless it can decode
///            every record. Then it rewrites those that are plain or have an old key. So does
///            record_names, unless a hidden record notes that all have the ring's first key.
class encoded_backend {
public:
    encoded_backend(storage::any_backend inner, codec how)
        : inner_(std::move(inner)), codec_(std::move(how)) {}

    bool is_locked() const { return inner_.is_locked(); }
    bool syncs_names() const { return inner_.syncs_names(); }

    std::vector<storage::stored_record> read_all() { return read(on_damage::refuse); }
    /// As read_all, but returns what is readable of a damaged record. Such a record and a torn one
    /// stay as they are, and take no append until they are replaced. A wrong key is no damage.
    std::vector<storage::stored_record> salvage_all() { return read(on_damage::salvage); }

    /// These four need a storage::random_access_backend inside, and else throw store_failure.
    std::vector<std::string> record_names() {
        std::vector<std::string> names = inner_.record_names();
        is_read_singly_ = true;
        if (std::erase(names, storage::key_note_name) != 0) note_.read(inner_, codec_);
        if (!note_.is_current(codec_)) move_to_first_key(names);
        return names;
    }
    /// Does for one record what salvage_all does.
    std::optional<storage::stored_record> read_one(const std::string& name) {
        return decoded(name, inner_.read_one(name));
    }
    std::optional<storage::stored_record> read_durable(const std::string& name) {
        return decoded(name, inner_.read_durable(name));
    }
    void release(const std::string& name) {
        inner_.release(name);
        ends_.erase(name);
    }

    std::vector<storage::store_result> perform(std::span<const storage::store_request> writes) {
        std::vector<storage::store_request> encoded;
        std::vector<detail::record_frames> next(writes.size());
        for (const auto& [id, what, name, bytes] : writes) {
            auto& frames = next[encoded.size()];
            if (is_read_singly_ && what == kind::append && !ends_.contains(name)) read_one(name);
            const auto end = ends_.find(name);
            const bool follows = what == kind::append && end != ends_.end();
            if (follows && !end->second)
                throw storage::store_failure("cannot append: the end of " + name + " is unknown");
            if (follows) frames = *end->second;
            encoded.push_back(
                {id, what == kind::append && !follows ? kind::replace : what, name, {}});
            if (what != kind::erase) encoded.back().bytes = frames.add(codec_, name, bytes);
        }
        for (const auto& each : encoded)
            if (each.what != kind::erase) note_.before_write(inner_, codec_, each.bytes);
        for (const auto& each : writes)
            if (each.what != kind::append) ends_[each.name].reset();
        auto results = inner_.perform(encoded);
        for (std::size_t i = 0; i < writes.size(); ++i) {
            if (!results.at(i).ok()) continue;
            ends_[writes[i].name] = next[i];
            if (writes[i].what == kind::erase) ends_.erase(writes[i].name);
        }
        return results;
    }

private:
    using kind = storage::store_request::kind;

    enum class on_damage : std::uint8_t { refuse, salvage };

    std::vector<storage::stored_record> read(on_damage policy) {
        auto all = inner_.read_all();
        const auto is_note = [](const auto& each) { return each.name == storage::key_note_name; };
        if (std::erase_if(all, is_note) != 0) note_.found_unread();
        std::vector<storage::stored_record*> stale, whole, torn;
        for (auto& each : all) {
            auto& frames = ends_[each.name];
            if (!each.readable) continue;
            frames = decode(each, policy);
            if (frames)
                (frames->is_torn ? torn : frames->is_stale ? stale : whole).push_back(&each);
        }
        // A replica does not see a torn end. New births keep it from trusting its old id.
        if (torn.empty()) whole.clear();
        for (const auto& group : {stale, whole, torn})
            for (storage::stored_record* each : group) rewrite(*each);
        if (!stale.empty()) inner_.perform({}); // a key_value_backend then erases the old bytes
        return all;
    }
    /// Decodes in place. Nothing if the record is to stay as it is.
    std::optional<detail::record_frames> decode(storage::stored_record& record,
                                                on_damage policy) const {
        using detail::record_frames;
        expect_no_keys(record);
        const bool salvages = policy == on_damage::salvage;
        if (salvages && record_frames::has_lost_marker(record) &&
            record_frames::salvage(codec_, record))
            return std::nullopt;
        record_frames frames;
        try {
            frames.read(codec_, record);
        } catch (const storage::store_failure&) {
            if (salvages && record_frames::salvage(codec_, record, note_.has_key()))
                return std::nullopt;
            throw;
        }
        if (salvages && frames.is_torn && !frames.is_stale) return std::nullopt;
        return frames;
    }

    /// Holds one record in memory at a time.
    void move_to_first_key(const std::vector<std::string>& names) {
        detail::key_note next(codec_);
        std::vector<std::string> stale;
        for (const std::string& name : names) {
            storage::stored_record record = read_readable(name);
            if (!next.has_key_of(codec_, record)) stale.push_back(name);
            decode(record, on_damage::salvage); // throws before anything has changed
        }
        note_.erase(inner_);
        note_ = std::move(next);
        for (const std::string& name : stale) {
            storage::stored_record record = read_readable(name);
            decode(record, on_damage::salvage);
            const bool is_whole = !record.is_damaged && record.undecoded.empty();
            is_whole ? rewrite(record) : rewrite_with_undecoded(record);
            release(name);
        }
        note_.store(inner_);
    }
    /// A record that is passed over would be lost with its old key.
    storage::stored_record read_readable(const std::string& name) {
        std::optional<storage::stored_record> found = inner_.read_one(name);
        inner_.release(name);
        if (!found || !found->readable)
            throw storage::store_failure("the record " + name +
                                         " cannot be read, so it may have an old key: repair it, "
                                         "or move it out of the folder");
        return std::move(*found);
    }

    std::optional<storage::stored_record> decoded(const std::string& name,
                                                  std::optional<storage::stored_record> found) {
        ends_.erase(name);
        if (!found) return found;
        auto& frames = ends_[name];
        if (!found->readable) return found;
        frames = decode(*found, on_damage::salvage);
        if (frames && frames->is_stale) rewrite(*found);
        return found;
    }

    /// Encrypting a ring with its own key would lose that key, and so all records.
    void expect_no_keys(const storage::stored_record& record) const {
        if (codec_.keys && codec_.keys->is_key_file(detail::text_view(record.bytes)))
            throw storage::store_failure("the file " + record.name +
                                         " has keys, and would be encrypted as a record: move it "
                                         "out of the member's folder");
    }
    void rewrite(storage::stored_record& record) {
        const storage::store_request write{0, kind::replace, record.name, record.bytes};
        record.born = born_of(perform({&write, 1}).front());
    }
    void rewrite_with_undecoded(storage::stored_record& record) {
        const storage::store_request write{0, kind::replace, record.name,
                                           detail::record_frames::with_undecoded(codec_, record)};
        note_.before_write(inner_, codec_, write.bytes);
        record.born = born_of(inner_.perform({&write, 1}).front());
    }
    static std::uint64_t born_of(const storage::store_result& rewritten) {
        if (rewritten.ok()) return rewritten.born;
        throw storage::store_failure("cannot rewrite a record: " + rewritten.error);
    }

    storage::any_backend inner_;
    codec codec_;
    /// Nothing if a record cannot be read or has a bad end, or a replace or an erase has failed.
    std::map<std::string, std::optional<detail::record_frames>> ends_;
    detail::key_note note_;
    bool is_read_singly_ = false; ///< so a record may exist that `ends_` lacks
};

static_assert(storage::random_access_backend<encoded_backend>);

/// For host_parts::wrap_backend and folder_options::wrap.
inline auto encode_with(codec how) {
    return [its = std::move(how)](storage::any_backend inner) -> storage::any_backend {
        return encoded_backend(std::move(inner), its);
    };
}

} // namespace joinery::extras
