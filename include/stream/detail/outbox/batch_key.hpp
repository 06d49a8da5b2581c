// SPDX-License-Identifier: Apache-2.0
#pragma once

// The keys that an outbox stores in its sink: the byte 3, the epoch, and a digest.

#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"
#include "../../live_step.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace joinery::stream::detail::outboxes {

/// Jobs write keys that begin with 1 or 2, and refuse any other.
inline constexpr std::uint8_t key_format = 3;

/// The key after a batch. It depends on all batches before, since replays cut them differently.
inline sink_key key_after(const sink_key& before, std::uint64_t epoch,
                          const std::vector<std::string>& chunks) {
    wire::writer content(before);
    for (const std::string& each : chunks)
        wire::put(content, wire::content_digest(std::as_bytes(std::span(each))));
    wire::writer key;
    key.u8(key_format);
    key.varint(epoch);
    wire::put(key, wire::content_digest(content.bytes()));
    return key.take();
}

/// 0 for no key, and nothing for one that no outbox has written.
inline std::optional<std::uint64_t> epoch_of(const sink_key& key) {
    if (key.empty()) return 0;
    wire::reader r(key);
    const bool has_format = r.u8() == key_format;
    const std::uint64_t epoch = r.varint();
    return has_format && r.ok() && r.left() == 16 ? std::optional(epoch) : std::nullopt;
}

} // namespace joinery::stream::detail::outboxes
