// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../crdt/version_vector.hpp"
#include "numbered.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Keeps which fields follow the wall clock among a replica's numbers, so that logs, snapshots,
/// backups and peers have that too. A field's number is odd while it does. See auto_expiry.
///
/// State      the fields that followed the wall clock here when it last looked.
/// Invariant  a number rises only when a field starts or stops here, so members that disagree do
///            not raise it in turn for ever.
class expiry_numbers {
public:
    using fields = std::vector<std::uint64_t>;

    /// Returns those of the fields that follow the wall clock.
    const fields& begin(const crdt::version_vector& numbers, fields all) {
        std::erase_if(all, [&](std::uint64_t each) { return numbers.get(id_of(each)) % 2 == 0; });
        return noted_ = std::move(all);
    }
    /// What the numbers lack if these fields follow the wall clock now.
    crdt::version_vector missing(const crdt::version_vector& numbers, const fields& running) const {
        crdt::version_vector made;
        const auto set = [&](std::uint64_t field, bool is_running) {
            const std::uint64_t count = (std::max)(numbers.get(id_of(field)), least_mark);
            if ((count % 2 == 1) != is_running && count < crdt::max_count)
                made.merge(crdt::version_vector::of(id_of(field), count + 1));
        };
        for (const std::uint64_t each : running)
            if (!std::ranges::contains(noted_, each)) set(each, true);
        for (const std::uint64_t each : noted_)
            if (!std::ranges::contains(running, each)) set(each, false);
        return made;
    }
    /// The numbers have got what missing() gave for these fields.
    void note(fields running) { noted_ = std::move(running); }

private:
    static crdt::replica_id id_of(std::uint64_t field) {
        return crdt::replica_id::of("(expiring)", field);
    }

    fields noted_;
};

} // namespace joinery::gossip::detail
