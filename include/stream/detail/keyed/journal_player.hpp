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

/// Plays whole records of a group's staged bytes from `offset` into the store, as one sorted run.
/// Returns the size of the run, which exceeds `run_bytes` only for a larger record.
inline std::size_t play_run(local_store& store, std::uint32_t group, std::uint64_t offset,
                            std::uint64_t staged_bytes, std::size_t run_bytes,
                            std::optional<std::uint64_t>& live_bytes) {
    const auto has_record = [](std::string_view bytes) { return take_record(bytes).has_value(); };
    std::string run;
    while (!has_record(run)) {
        const std::size_t size = run.size();
        const std::uint64_t left = staged_bytes - offset - size;
        if (left == 0) refuse_journal("ends within a record");
        run.resize(size +
                   wire::as_size(std::min<std::uint64_t>(left, (std::max)(run_bytes, size))));
        store.read_staged(group, offset + size, std::span(run).subspan(size));
    }

    std::string_view rest = run;
    std::vector<record> records;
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
    return run.size() - rest.size();
}

} // namespace joinery::stream::detail::keyed
