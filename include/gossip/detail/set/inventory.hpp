// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../document_damaged.hpp"
#include "../stored/salvage.hpp"
#include "catalogue_format.hpp"
#include "record_folder.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace joinery::gossip::detail::sets {

inline constexpr const char* catalogue_name = "catalogue";

/// What a start finds: the catalogue, brought in line with the records that exist (rule S3).
///
/// Invariant  it writes nothing. Each record ends up in a row, or as garbage, or as a stray.
/// Cost       it reads the catalogue, and the records that this does not list.
class inventory {
public:
    catalogue_content content;
    /// False if the catalogue is missing, or lacks marks that the content has.
    bool is_stored = false;
    std::size_t lost_bytes = 0;
    std::vector<std::byte> damaged_catalogue; ///< as it is stored; empty without damage

    /// Throws storage::store_failure, and document_damaged unless it `salvages`.
    inventory(record_folder& folder, bool salvages) : folder_(folder), salvages_(salvages) {
        const std::vector<std::string> names = folder.names();
        std::set<std::uint64_t> torn;
        for (const std::string& name : names) {
            const std::uint64_t number = record_folder::number_of(name);
            if (number != 0 && name.ends_with(record_folder::torn_suffix))
                torn.insert(number);
            else if (number != 0)
                records_.push_back(number);
        }
        std::ranges::sort(records_);
        read_catalogue(names);
        // The folder may belong to any account then, so no server may take it for its own (S18).
        if (has_lost_rows_ && content.owner.own_id == 0) content.owner.has_user = true;
        if (salvages) content.strays.clear(); // one may have become readable
        std::erase_if(content.strays, [&](std::uint64_t each) { return !exists(each); });
        std::erase_if(content.garbage,
                      [&](std::uint64_t each) { return !exists(each) && !torn.contains(each); });
        for (const std::uint64_t number : unlisted_records()) adopt(number);
        for (auto& [name, each] : content.rows)
            if (each.record != 0) check(each);
    }

private:
    void check(row& listed) {
        content.garbage.erase(listed.record);
        if (has_lost_rows_) listed.has_import = true; // a lost row may have said so
        // Damage that looks like a torn write may have hit its mark. A salvage leaves the
        // fingerprint 0 for a missing record, which may be back.
        const bool may_differ =
            salvages_ || lost_bytes != 0 || !exists(listed.record) || listed.fingerprint.zero();
        if (!may_differ || listed.is_writing) return;
        listed.is_writing = true;
        is_stored = false;
    }

    bool exists(std::uint64_t number) const { return std::ranges::binary_search(records_, number); }
    void require_salvage(const std::string& why) const {
        if (!salvages_)
            throw document_damaged(why + "; document_set::salvage opens what is still readable");
    }

    void read_catalogue(const std::vector<std::string>& names) {
        const std::optional<storage::stored_record> stored = folder_.read(catalogue_name);
        is_stored = stored.has_value();
        if (!stored) {
            if (std::ranges::contains(names, document_log::record_name))
                throw storage::store_failure(
                    "the folder holds a single stored_document, not a set");
            has_lost_rows_ = !records_.empty();
            if (has_lost_rows_) require_salvage("the set's catalogue is missing");
            return;
        }
        const catalogue_reader read(stored->bytes, content);
        lost_bytes = read.lost_bytes() + (stored->is_damaged ? 0 : stored->undecoded.size());
        has_lost_rows_ = read.is_damaged() || stored->is_damaged;
        if (!has_lost_rows_) return;
        require_salvage("the set's catalogue is damaged");
        damaged_catalogue = document_log::whole_of(*stored);
    }

    std::vector<std::uint64_t> unlisted_records() {
        std::vector<std::uint64_t> listed(content.strays.begin(), content.strays.end());
        listed.insert(listed.end(), content.garbage.begin(), content.garbage.end());
        for (const auto& [name, each] : content.rows) listed.push_back(each.record);
        std::ranges::sort(listed);
        std::vector<std::uint64_t> unlisted;
        std::ranges::set_difference(records_, listed, std::back_inserter(unlisted));
        return unlisted;
    }

    /// Such a record is newer than the catalogue's last write, or its row is lost.
    void adopt(std::uint64_t number) {
        const std::string name = name_in(number);
        if (is_name(name)) {
            row& named = content.rows[name];
            if (!exists(named.record) && (!named.is_erased || has_lost_rows_)) {
                named = {.record = number, .is_writing = true};
                return;
            }
        }
        require_salvage("the record " + record_folder::name_of(number) +
                        " belongs to no document of the set");
        content.strays.insert(number);
    }
    /// Empty if the record does not tell.
    std::string name_in(std::uint64_t number) {
        std::optional<storage::stored_record> stored;
        try {
            stored = folder_.read(record_folder::name_of(number));
        } catch (const storage::store_failure&) {
            if (!salvages_) throw;
        }
        std::string name;
        if (!stored) return name;
        const auto is_value = [](bytes_view) { return false; }; // the name precedes all values
        document_salvage(stored->bytes, is_value).for_each([&](bytes_view body) {
            const auto entry = document_entry::parse(body);
            if (name.empty() && entry && entry->what == document_entry::kind::token)
                name = text_of(entry->payload);
        });
        return name;
    }

    record_folder& folder_;
    bool salvages_;
    std::vector<std::uint64_t> records_; ///< ascending
    bool has_lost_rows_ = false;
};

} // namespace joinery::gossip::detail::sets
