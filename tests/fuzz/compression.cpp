// SPDX-License-Identifier: Apache-2.0
// Any bytes as a compressed message, and as a message to compress.
#include <gossip/detail/datagram/compression.hpp>

#include "target.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace compression_target {

namespace detail = joinery::gossip::detail;

void survives_compression(fuzz::view original) {
    const auto shorter = detail::compressed(original);
    if (!shorter) return;
    const auto back = detail::decompressed(fuzz::view(*shorter).subspan(1), original.size() - 1);
    fuzz::require(back && std::ranges::equal(*back, original), "the original comes back");
}

void run(const std::uint8_t* data, std::size_t size) {
    constexpr std::size_t most = 100'000;
    const fuzz::view bytes = std::as_bytes(std::span(data, size));
    std::optional<fuzz::bytes> original;
    fuzz::bounded(size, detail::lz4::max_ratio, "bounded memory",
                  [&] { original = detail::decompressed(bytes, most); });
    if (original) {
        fuzz::require(original->size() <= 1 + most, "the limit holds");
        survives_compression(*original);
    }
    survives_compression(bytes);
}

const fuzz::target target("compression", run);

} // namespace compression_target
