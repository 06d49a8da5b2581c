// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../merkle/index.hpp"
#include "../../../merkle/options.hpp"
#include "library.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// The fingerprints of the documents that a link may read, at one moment (rule S11).
///
/// Cost       O(n log n) and about 35 bytes for each. A root alone takes O(n), and no memory.
class row_index {
public:
    /// Of one `compare` message from a client.
    static constexpr std::size_t max_frames = 4;
    static constexpr merkle::options limits{.frame_limit = 4096,
                                            .max_credit = 128U << 10U,
                                            .max_bytes =
                                                (std::numeric_limits<std::uint64_t>::max)(),
                                            .max_rounds = (std::numeric_limits<unsigned>::max)(),
                                            .max_found = 2048,
                                            .max_steps = 65'536};

    row_index(library& documents, const grants& rights, std::uint32_t salt)
        : index_(hasher_for(salt)) {
        std::vector<merkle::keyed_index::entry> entries;
        const auto add = [&](const std::string& name, std::uint64_t id, wire::digest version) {
            entries.emplace_back(id, version);
            names_.emplace_back(id, &name);
        };
        for_each_entry(documents, rights, salt, add);
        index_.assign(entries);
        std::ranges::sort(names_, {}, &named_id::first);
    }

    /// Equal for equal rows.
    static std::uint64_t root_of(library& documents, const grants& rights, std::uint32_t salt) {
        std::uint64_t root = 0;
        const auto add = [&](const std::string&, std::uint64_t id, wire::digest version) {
            root += wire::mix(wire::mix(id ^ version.hi) ^ version.lo);
        };
        for_each_entry(documents, rights, salt, add);
        return root;
    }

    const merkle::keyed_index& index() const { return index_; }
    /// Precondition: the index has this id.
    const std::string& name_of(std::uint64_t id) const {
        return *std::ranges::lower_bound(names_, id, {}, &named_id::first)->second;
    }

private:
    using named_id = std::pair<std::uint64_t, const std::string*>;

    static wire::keyed_hasher hasher_for(std::uint32_t salt) {
        wire::writer w;
        w.fixed32(salt);
        return wire::keyed_hasher(w.bytes());
    }
    template <class F>
    static void for_each_entry(library& documents, const grants& rights, std::uint32_t salt, F f) {
        constexpr wire::digest erased{1, 2};
        const wire::keyed_hasher hasher = hasher_for(salt);
        for (const std::string_view key : rights.outer_keys())
            documents.for_each_under(key, [&](const named_row& entry) {
                const auto& [name, its] = entry;
                const wire::digest version = its.is_erased ? erased : its.fingerprint;
                if (!version.zero()) f(name, hasher(bytes_of(name)).lo, version);
            });
    }

    merkle::keyed_index index_;
    std::vector<named_id> names_;
};

/// The Merkle frames of a `compare` message, each with its length. None end the comparison.
struct compare_body {
    std::vector<sync_blob> frames;

    static void layout(auto& m, auto io) { io.list(m.frames, 8); }
};

} // namespace joinery::gossip::detail::sets
