// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/codec.hpp"

#include <cstdint>
#include <string_view>

namespace joinery::shards {

/// The query that every node knows: how many spaces there are, and their encoded size.
struct census {
    static constexpr std::string_view schema_name = "shard_census";

    struct answer {
        std::uint64_t spaces = 0;
        std::uint64_t bytes = 0;

        template <class Archive>
        void serialize(Archive& archive) {
            archive(spaces, bytes);
        }
    };

    template <class State>
    void operator()(answer& sum, std::string_view name, const State& state) const {
        ++sum.spaces;
        sum.bytes += name.size() + wire::encoded_size(state);
    }
};

} // namespace joinery::shards
