// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <storage/records.hpp>

#include <cstddef>
#include <span>
#include <vector>

namespace joinery::bench::stored {

/// One record in memory, so that the disk's speed is in no figure.
struct place {
    std::vector<std::byte> record;
    std::size_t writes = 0;
    std::size_t replaces = 0;
};
struct memory_backend {
    place* at;

    std::vector<storage::stored_record> read_all() const {
        std::vector<storage::stored_record> all;
        if (!at->record.empty()) all.push_back({"document", at->record});
        return all;
    }
    std::vector<storage::store_result> perform(std::span<const storage::store_request> all) const {
        const storage::store_request& write = all.front();
        if (write.what == storage::store_request::kind::replace) {
            at->record.clear();
            ++at->replaces;
        }
        at->record.insert(at->record.end(), write.bytes.begin(), write.bytes.end());
        ++at->writes;
        return {{write.id, 0, {}}};
    }
};

} // namespace joinery::bench::stored
