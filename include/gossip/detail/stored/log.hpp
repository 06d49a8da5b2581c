// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/any_backend.hpp"
#include "record.hpp"

#include <cstddef>
#include <cstdint>
#include <exception>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Keeps a document_record in a backend.
///
/// State      the record, since a backend is read only once; the bytes of a torn write.
/// Invariant  a write is durable when it returns. If it throws, record() is as before.
/// Source     the rules D of docs/internals/invariants.md.
class document_log {
public:
    /// Writes nothing. Throws as the constructor of document_record does.
    document_log(storage::any_backend backend, std::uint32_t hash_key, bool /*salvages*/,
                 bool (* /*is_value*/)(std::span<const std::byte>))
        : backend_(std::move(backend)), record_(hash_key) {
        if (!backend_.is_locked())
            throw storage::store_failure("a stored document needs a store that locks or fences");
        for (const storage::stored_record& stored : backend_.read_all()) {
            if (stored.name != record_name) continue;
            if (!stored.readable)
                throw storage::store_failure("the stored document cannot be read");
            record_ = document_record(hash_key, stored.bytes);
            torn_size_ = stored.bytes.size() - record_.bytes().size();
            const bytes_view torn = bytes_view(stored.bytes).last(torn_size_);
            unsaved_torn_.assign(torn.begin(), torn.end());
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
            // A file that was deleted or replaced meanwhile has another birth time.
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

private:
    using act = storage::store_request::kind;
    using bytes_view = std::span<const std::byte>;
    static constexpr const char* record_name = "document";
    static constexpr const char* torn_name = "document-torn";

    void write_whole(bytes_view bytes) {
        may_append_ = false;
        if (!unsaved_torn_.empty()) write(act::append, torn_name, unsaved_torn_); // D13
        unsaved_torn_ = {};
        born_ = write(act::replace, record_name, bytes);
        may_append_ = true;
    }
    /// Returns the birth of the record.
    std::uint64_t write(act what, const char* name, bytes_view bytes) {
        const storage::store_request request{1, what, name, {bytes.begin(), bytes.end()}};
        storage::store_result result;
        try {
            result = backend_.perform({&request, 1}).at(0);
        } catch (const storage::store_fenced&) {
            fenced_ = std::current_exception();
            throw;
        } catch (const storage::store_failure&) {
            throw;
        } catch (const std::exception& other) {
            throw storage::store_failure(other.what());
        }
        if (!result.ok()) throw storage::store_failure(result.error);
        return result.born;
    }

    storage::any_backend backend_;
    document_record record_;
    std::vector<std::byte> unsaved_torn_;
    std::size_t torn_size_ = 0;
    std::uint64_t born_ = 0;
    std::exception_ptr fenced_;
    /// Only after a successful write of this process. An earlier one may have left a torn write,
    /// or bytes that can be read and are not on the disk (D6).
    bool may_append_ = false;
};

} // namespace joinery::gossip::detail
