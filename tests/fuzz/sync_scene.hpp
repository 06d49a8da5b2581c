// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/support/sync_devices.hpp"

#include <cstdint>

namespace fuzz {

/// A client and a server with fields of many types, which differ a little (0) to much (2).
/// In the last two, the client or the server is empty.
struct sync_scene {
    static constexpr std::size_t count = 5;
    static constexpr std::uint64_t session_seed = 1;
    using document = joinery::gossip::document<sync_devices::app>;

    static joinery::gossip::sync_options options_of(bool is_first_sync) {
        return {.max_message = 8192,
                .max_entry = is_first_sync ? 4096U : 1000U,
                .max_context = 3000,
                .max_replies = 40,
                .limits = {.max_memory = 1U << 20U}};
    }

    joinery::gossip::sync_options options;
    document client{{}, options};
    document server{{}, options};

    explicit sync_scene(std::size_t number) : options(options_of(number > 2)) {
        joinery::gossip::random dice(number);
        sync_devices::editor editor{dice, 40};
        const auto edit = [&](sync_devices::app& state, auto self) { return editor(state, self); };
        if (number > 2) {
            editor.keys = 1000;
            for (int i = 0; i < 700; ++i) (number == 3 ? server : client).update({1}, edit);
            return;
        }
        for (int i = 0; i < 30; ++i) client.merge(server.update({1}, edit));
        for (std::size_t i = 0; i < 3 + 15 * number * number; ++i) {
            server.update({1}, edit);
            client.update({2}, edit);
        }
    }
};

} // namespace fuzz
