// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "local_store.hpp"
#include "record_sort.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail::keyed {

/// Plays the staged journal of a group into the store, in sorted runs. Returns the live bytes.
inline std::uint64_t play_journal(local_store& store, std::uint32_t group, std::uint64_t size,
                                  std::size_t run_bytes) {
    std::optional<std::uint64_t> live_bytes;
    std::string run;
    std::vector<record> records;
    for (std::uint64_t offset = 0; offset < size;) {
        const std::size_t kept = run.size(); // the beginning of a record
        const auto more =
            wire::as_size(std::min<std::uint64_t>(size - offset, (std::max)(run_bytes, kept)));
        run.resize(kept + more);
        store.read_staged(group, offset, std::span(run).subspan(kept));
        offset += more;

        std::string_view rest = run;
        records.clear();
        while (const auto next = take_record(rest)) {
            if (next->key.empty())
                live_bytes = live_bytes_in(*next);
            else if (live_bytes && next->key < end_of_keys)
                records.push_back(*next);
            else
                refuse_journal("has an unknown format");
        }
        keep_latest(records);
        store.load(group, records);
        std::string(rest).swap(run);
    }
    if (!run.empty()) refuse_journal("ends within a record");
    store.drop_staged(group);
    return live_bytes.value_or(0);
}

} // namespace joinery::stream::detail::keyed
