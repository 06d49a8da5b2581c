// SPDX-License-Identifier: Apache-2.0
// Any bytes as the items of a bundle.
#include <gossip/detail/tree/bundle.hpp>

#include "target.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

namespace bundle_target {

namespace detail = joinery::gossip::detail;

struct contents {
    detail::items_message message;
    fuzz::bytes deltas;

    bool read(fuzz::view bytes) {
        joinery::wire::reader r(bytes);
        detail::bundled_item::read_all(r, {}, message, deltas);
        return r.ok();
    }
};

bool is_same(const detail::item& one, const detail::item& other) {
    return one.key == other.key && std::ranges::equal(one.bytes, other.bytes);
}

void run(const std::uint8_t* data, std::size_t size) {
    contents first, second;
    bool is_valid = false;
    fuzz::bounded(size, 32, "bounded memory",
                  [&] { is_valid = first.read(std::as_bytes(std::span(data, size))); });
    if (!is_valid) return;
    joinery::wire::writer w;
    for (const detail::item& each : first.message.items) detail::bundled_item::write(w, {}, each);
    fuzz::require(second.read(w.bytes()), "what was read can be written");
    fuzz::require(std::ranges::equal(first.message.items, second.message.items, is_same),
                  "the items come back");
}

const fuzz::target target("bundle", run);

} // namespace bundle_target
