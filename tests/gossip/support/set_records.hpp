// SPDX-License-Identifier: Apache-2.0
// Reads and changes the files of a set behind its back, as a user or a bad disk does.
#pragma once

#include "linked_sets.hpp"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace linked_sets {

using record_map = std::map<std::string, bytes>;

inline record_map records_of(node& at) {
    record_map all;
    for (auto& each : at.backend().read_all()) all[each.name] = std::move(each.bytes);
    return all;
}
inline void write_record(node& at, const std::string& record, bytes content) {
    const storage::store_request write{1, storage::store_request::kind::replace, record,
                                       std::move(content)};
    REQUIRE(at.backend().perform({&write, 1}).at(0).ok());
}
inline void delete_record(node& at, const std::string& record) {
    const storage::store_request write{1, storage::store_request::kind::erase, record, {}};
    REQUIRE(at.backend().perform({&write, 1}).at(0).ok());
}
/// Precondition: the set runs, and has that document.
inline std::string record_of(node& at, std::string_view name) {
    return gossip::detail::sets::record_folder::name_of(at.inside().current(name).record);
}

/// Lets a new server take all changes.
inline void save_all(node& at) {
    node server(99);
    connection line(at, server);
    rest(line);
    REQUIRE(at->unsent().empty());
}

} // namespace linked_sets
