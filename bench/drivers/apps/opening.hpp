// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../merkle/memory_backend.hpp"
#include "phases.hpp"
#include "workspace.hpp"

#include <gossip/stored_document.hpp>

#include <cstdint>
#include <string>

namespace joinery::bench::driver {

/// Opens a stored document with only a snapshot, and again after as many unsent updates as it has
/// entries. Opening includes the index. The argument is the number of entries.
inline void open_stored(const arguments& given, figures& measured) {
    using stored_document = gossip::stored_document<workspace>;
    const std::uint64_t entries = std::stoull(given.at(1));
    stored::place disk;
    stored_document written(stored::memory_backend{&disk}, gossip::test_seed{1});

    const auto open_copy = [&](const std::string& name) {
        stored::place copy = disk;
        auto fingerprint = written.fingerprint();
        phase(measured, name, entries, [&] {
            stored_document reopened(stored::memory_backend{&copy}, gossip::test_seed{2});
            fingerprint = reopened.fingerprint();
        });
        require(fingerprint == written.fingerprint(), "the opened document differs");
        measured.add_digest("digest-" + name, digest_of_bytes(disk.record));
    };
    written.merge(with_entries(entries, 3));
    open_copy("compacted");
    for (const edit& each : overwrites(entries, 1000, entries)) written.update(each);
    open_copy("never-synced");
}

} // namespace joinery::bench::driver
