// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "catalogue_format.hpp"
#include "inventory.hpp"
#include "record_folder.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// A name with its row. It stays in its place while the set lives.
using named_row = name_map<row>::value_type;

/// Keeps the rows and the account of a set in a record.
///
/// State      the content; which rows are unwritten; how the record ends.
/// Invariant  if a call throws, the content is as before, and the record is replaced before any
///            document is written (rule S3). Garbage is listed before it is removed (S8).
/// Cost       one write for each change. O(rows) for the first of a run, and when it has doubled.
class catalogue {
public:
    /// Throws as an inventory does. Only a salvage writes the record.
    catalogue(storage::any_backend backend, bool salvages, std::uint64_t new_id)
        : folder_(std::move(backend)) {
        inventory found(folder_, salvages);
        content_ = std::move(found.content);
        lost_bytes_ = found.lost_bytes;
        is_in_doubt_ = !found.is_stored;
        if (content_.owner.own_id == 0) content_.owner.own_id = new_id;
        if (!found.damaged_catalogue.empty())
            succeed(folder_.save_torn(catalogue_name, found.damaged_catalogue));
        if (salvages) write();
        remove_garbage();
    }

    record_folder& folder() { return folder_; }
    const catalogue_content& content() const { return content_; }
    std::size_t lost_bytes() const { return lost_bytes_; }

    name_map<row>& rows() { return content_.rows; }
    /// Null if the name has never had a row.
    row* find(std::string_view name) {
        const auto found = content_.rows.find(name);
        return found == content_.rows.end() ? nullptr : &found->second;
    }
    /// Adds a blank row if need be, which is not stored.
    named_row& at(std::string_view name) {
        const auto found = content_.rows.lower_bound(name);
        if (found != content_.rows.end() && found->first == name) return *found;
        return *content_.rows.emplace_hint(found, name, row{});
    }

    /// Durable when it returns. A record that the row no longer has is removed.
    void store(named_row& entry, row next) {
        store_later(entry);
        const row before = entry.second;
        const bool drops_record = before.record != 0 && before.record != next.record;
        if (drops_record) content_.garbage.insert(before.record);
        next.is_unwritten = true;
        next.is_changed = before.is_changed;
        entry.second = next;
        try {
            write();
        } catch (...) {
            entry.second = before;
            if (drops_record) content_.garbage.erase(before.record);
            throw;
        }
        if (drops_record) remove_garbage();
    }
    /// The row goes with the next write, as it is then.
    void store_later(named_row& entry) {
        if (entry.second.is_unwritten) return;
        unwritten_.push_back(&entry);
        entry.second.is_unwritten = true;
    }
    std::size_t unwritten_count() const { return unwritten_.size(); }

    /// Durable when it returns.
    void store(account next) {
        std::swap(content_.owner, next);
        may_append_ = false;
        try {
            write();
        } catch (...) {
            content_.owner = std::move(next);
            throw;
        }
    }

    /// Call it before each write of a document.
    void resolve_doubt() {
        if (is_in_doubt_) write();
    }
    void write() {
        is_in_doubt_ = true;
        const bool is_short = size_ < 2 * snapshot_size_ + min_log;
        if (!(std::exchange(may_append_, false) && is_short && append())) replace();
        for (named_row* each : std::exchange(unwritten_, {})) each->second.is_unwritten = false;
        may_append_ = true;
        is_in_doubt_ = false;
    }

private:
    using act = record_folder::act;

    static constexpr std::size_t min_log = 4096;

    static void succeed(const storage::store_result& result) {
        if (!result.ok()) throw storage::store_failure(result.error);
    }

    /// False if something else has changed or deleted the record.
    bool append() {
        catalogue_writer out(link_);
        for (const named_row* each : unwritten_) out.add(stored_row::of(each->first, each->second));
        for (const std::uint64_t record : content_.garbage) out.add({.name = {}, .record = record});
        out.end_rows();
        size_ += out.bytes().size();
        link_ = out.link();
        const auto result = folder_.write(act::append, catalogue_name, std::move(out.bytes()));
        if (result.was_changed) return false;
        succeed(result);
        return result.born == born_;
    }
    void replace() {
        catalogue_writer out = catalogue_writer::snapshot_of(content_);
        size_ = snapshot_size_ = out.bytes().size();
        link_ = out.link();
        const auto result = folder_.write(act::replace, catalogue_name, std::move(out.bytes()));
        succeed(result);
        born_ = result.born;
    }
    /// What cannot be removed now stays listed.
    void remove_garbage() {
        std::erase_if(content_.garbage, [&](std::uint64_t each) { return folder_.remove(each); });
    }

    record_folder folder_;
    catalogue_content content_;
    std::vector<named_row*> unwritten_;
    std::size_t lost_bytes_ = 0;

    std::size_t size_ = 0;
    std::size_t snapshot_size_ = 0;
    std::uint64_t link_ = 0;
    std::uint64_t born_ = 0;
    bool may_append_ = false;  ///< only after a successful write of this run
    bool is_in_doubt_ = false; ///< its last write has failed, or a start has found it lacking
};

} // namespace joinery::gossip::detail::sets
