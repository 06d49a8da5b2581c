// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "input.hpp"

#include <wire/hash.hpp>

#include <cstdint>
#include <span>

namespace joinery::bench::keyed::warm_up {

/// Of a sequence of rows, or of a key group's entries. It depends on their order.
struct digest {
    std::uint64_t count = 0, hash = 0;

    void add(std::uint64_t number) {
        ++count;
        hash = scramble(hash) ^ number;
    }
    void add(std::uint64_t key, const value& stored) {
        add(key + wire::content_hash64(std::as_bytes(std::span(stored))));
    }
    bool operator==(const digest&) const = default;
};

} // namespace joinery::bench::keyed::warm_up
