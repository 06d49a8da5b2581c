// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/hex.hpp"
#include "../../wire/codec.hpp"
#include "../../wire/hash.hpp"
#include "../store_failure.hpp"

#include <boost/hana/define_struct.hpp>

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::storage::detail {

/// Which keys of a key_value_backend make up each record.
struct manifest {
    /// Parts with the numbers below `parts`.
    struct run {
        BOOST_HANA_DEFINE_STRUCT(run, (std::uint64_t, generation), (std::uint64_t, id),
                                 (std::uint64_t, parts));
        bool operator==(const run&) const = default;
    };
    struct record {
        BOOST_HANA_DEFINE_STRUCT(record, (std::uint64_t, size), (std::vector<run>, runs));
        bool operator==(const record&) const = default;
    };
    using by_name = std::map<std::string, record>;
    BOOST_HANA_DEFINE_STRUCT(manifest, (std::uint64_t, generation), (by_name, records));
    static constexpr std::string_view schema_name = "storage.manifest";

    std::string encode() const {
        const auto bytes = wire::encode(*this);
        return containers::to_hex(wire::content_hash64(bytes))
            .append(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    }
    static manifest decode(std::string_view value, const std::string& key) {
        const auto bytes = std::as_bytes(std::span(value)).subspan(value.size() < 16 ? 0 : 16);
        wire::error why;
        if (value.starts_with(containers::to_hex(wire::content_hash64(bytes))))
            if (auto read = wire::try_decode<manifest>(bytes, {}, why)) return *read;
        throw store_failure(key + " is damaged, foreign or of a newer version");
    }
};

} // namespace joinery::storage::detail
