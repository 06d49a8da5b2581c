// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/any_backend.hpp"
#include "record.hpp"

#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Keeps a document_record in a backend.
///
/// State      the record, since a backend is read only once; the bytes that the start has dropped.
/// Invariant  a write is durable when it returns. If it throws, record() is as before.
/// Source     the rules D of docs/internals/invariants.md.
class document_log {
public:
    static constexpr const char* record_name = "document";
    static constexpr const char* torn_name = "document-torn";

    /// Writes nothing. Throws as the constructor of document_record does, but no document_damaged
    /// if it `salvages`.
    document_log(storage::any_backend backend, std::uint32_t hash_key, bool salvages,
                 document_salvage::value_test is_value)
        : backend_(std::move(backend)), record_(hash_key) {
        if (!backend_.is_locked())
            throw storage::store_failure("a stored document needs a store that locks or fences");
        for (const storage::stored_record& stored : backend_.salvage_all()) {
            if (stored.name == torn_name && (stored.is_damaged || !stored.undecoded.empty()))
                earlier_torn_ = whole_of(stored);
            if (stored.name != record_name) continue;
            try {
                open(hash_key, stored);
            } catch (const document_damaged&) {
                if (!salvages) throw;
                torn_size_ = record_.salvage(stored.bytes, is_value);
                if (!stored.is_damaged) torn_size_ += stored.undecoded.size();
                unsaved_torn_ = whole_of(stored);
            }
        }
    }

    const document_record& record() const { return record_; }
    std::size_t torn_size() const { return torn_size_; }
    /// Throws storage::store_fenced if a write has.
    void check_not_fenced() const {
        if (fenced_) std::rethrow_exception(fenced_);
    }
    /// False if the next write replaces the record.
    bool may_append() const { return may_append_; }

    void append(const document_entry& entry) {
        record_.append(entry, [&](bytes_view added) {
            if (!std::exchange(may_append_, false)) return write_whole(record_.bytes());
            // A file that was deleted or replaced meanwhile needs all entries (D6).
            may_append_ = write(act::append, record_name, added) == born_;
            if (!may_append_) write_whole(record_.bytes());
        });
    }
    /// The first write stores them. Precondition: there has been none.
    void add_servers(std::span<const std::byte> ids) { record_.add_servers(ids); }
    void replace(document_record next) {
        write_whole(next.bytes());
        record_ = std::move(next);
    }

    /// The record with all that its backend could not decode.
    static std::vector<std::byte> whole_of(const storage::stored_record& stored) {
        if (stored.is_damaged) return stored.undecoded;
        std::vector<std::byte> all = stored.bytes;
        all.insert(all.end(), stored.undecoded.begin(), stored.undecoded.end());
        return all;
    }

private:
    using act = storage::store_request::kind;
    using bytes_view = std::span<const std::byte>;

    void open(std::uint32_t hash_key, const storage::stored_record& stored) {
        if (!stored.readable) throw storage::store_failure("the stored document cannot be read");
        if (storage::is_encoded(stored))
            throw storage::store_failure("the stored document is encrypted or compressed, and this "
                                         "program has no codec (extras::encoded_backend)");
        if (stored.is_damaged) throw document_record::damage("in its encoding");
        record_ = document_record(hash_key, stored.bytes);
        const bytes_view torn = bytes_view(stored.bytes).subspan(record_.bytes().size());
        unsaved_torn_.assign(torn.begin(), torn.end());
        unsaved_torn_.insert(unsaved_torn_.end(), stored.undecoded.begin(), stored.undecoded.end());
        torn_size_ = unsaved_torn_.size();
    }

    void write_whole(bytes_view bytes) {
        may_append_ = false;
        if (!unsaved_torn_.empty()) save_torn(); // D13
        born_ = write(act::replace, record_name, bytes).value_or(0);
        may_append_ = true;
    }
    void save_torn() {
        if (!earlier_torn_ && !write(act::append, torn_name, unsaved_torn_))
            earlier_torn_.emplace(); // a user has deleted them meanwhile
        if (earlier_torn_) {
            std::vector<std::byte> all = *earlier_torn_;
            all.insert(all.end(), unsaved_torn_.begin(), unsaved_torn_.end());
            write(act::replace, torn_name, all);
            earlier_torn_.reset();
        }
        unsaved_torn_ = std::vector<std::byte>();
    }
    /// Returns the birth of the record. Nothing if an append has found that something else has
    /// changed it.
    std::optional<std::uint64_t> write(act what, const char* name, bytes_view bytes) {
        const storage::store_result result = perform(what, name, bytes);
        if (what == act::append && result.was_changed) return std::nullopt;
        if (!result.ok()) throw storage::store_failure(result.error);
        return result.born;
    }
    storage::store_result perform(act what, const char* name, bytes_view bytes) {
        const storage::store_request request{1, what, name, {bytes.begin(), bytes.end()}};
        try {
            return backend_.perform({&request, 1}).at(0);
        } catch (const storage::store_fenced&) {
            fenced_ = std::current_exception();
            throw;
        } catch (const storage::store_failure&) {
            throw;
        } catch (const std::exception& other) {
            throw storage::store_failure(other.what());
        }
    }

    storage::any_backend backend_;
    document_record record_;
    std::vector<std::byte> unsaved_torn_;
    /// What earlier starts have dropped, if its record takes no append and must be replaced.
    std::optional<std::vector<std::byte>> earlier_torn_;
    std::size_t torn_size_ = 0;
    std::uint64_t born_ = 0;
    std::exception_ptr fenced_;
    /// Only after a successful write of this process. An earlier one may have left a torn write,
    /// or bytes that can be read and are not on the disk (D6).
    bool may_append_ = false;
};

} // namespace joinery::gossip::detail
