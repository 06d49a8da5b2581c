// SPDX-License-Identifier: Apache-2.0
#pragma once

// The arguments and results of storage::key_value.

#include "../wire/detail/shared/name_of.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

namespace joinery::storage {

using wire::name_of;

enum class outcome : std::uint8_t {
    ok,
    conflict,    ///< an expectation or a fence does not hold; nothing has changed
    unavailable, ///< nothing has happened
    unknown      ///< a write may have happened, and may still happen: read before you retry
};

/// What no retry can fix. Nothing of the batch concerned has been written.
class store_error : public std::runtime_error {
public:
    enum class cause : std::uint8_t { denied, too_large, corrupt, unsupported };

    store_error(cause its, const std::string& what) : std::runtime_error(what), why(its) {}
    cause why;
};

/// A random token that each batch gives to the values it writes. It is only compared for equality,
/// so a key never has one twice, not even after an erase or a failover that lost writes.
struct version {
    std::uint64_t token = 0; ///< 0: there is no value

    friend bool operator==(const version&, const version&) = default;
};

struct status {
    storage::outcome outcome = storage::outcome::unavailable;
    std::string reason = {}; ///< what the server or its client said, without secrets

    bool ok() const { return outcome == storage::outcome::ok; }
};

struct get_result : status {
    std::optional<std::string> value = {}; ///< nothing if the key is absent, or unless ok()
    storage::version version = {};
};
struct apply_result : status {
    /// Of the values written. It is set for `unknown` too: a key that has it proves the write.
    storage::version version = {};
};
struct entry {
    std::string key = {};
    std::string value = {};
    storage::version version = {};
};
struct scan_result : status {
    std::vector<entry> entries = {};
    std::string cursor = {}; ///< for the next page; empty after the last one
};

/// What a key must be for a write to apply. Nothing: anything.
using expectation = std::optional<version>;
inline constexpr expectation anything = std::nullopt;
inline constexpr expectation absent = version{};

/// The key is as this read found it. Throws std::invalid_argument if the read had failed.
inline expectation unchanged(const get_result& seen) {
    if (!seen.ok()) throw std::invalid_argument("storage: the read had failed: " + seen.reason);
    return seen.version;
}

/// The store keeps the greatest token of each name that an applied batch has shown, and answers a
/// smaller one with `conflict`. A lock's coordination::fence has both.
struct fence {
    std::string name = {};
    std::uint64_t token = 0;
};

enum class action : std::uint8_t {
    put,
    erase, ///< fine if the key is absent
    check  ///< changes nothing, and only brings its expectation and fence into the batch
};

struct write {
    std::string key = {};
    std::string value = {};
    expectation expect = anything;
    std::chrono::milliseconds ttl{0}; ///< by the store's clock, the key is then absent; 0: never
    std::optional<storage::fence> fence = {};
    storage::action action = storage::action::put;
    /// Applying it twice does no harm, so a store may send it again if its outcome is in doubt.
    bool may_repeat = false;
};
/// Writes of different keys that apply all or not at all.
using batch = std::span<const write>;

inline constexpr std::chrono::milliseconds default_timeout{5000};

struct read_options {
    std::chrono::milliseconds timeout = default_timeout;
    bool stale =
        false; ///< a standby or a replica may answer, as far as the adapter's options allow
};

/// What a store can do. What it cannot do throws store_error, and is never emulated.
struct capabilities {
    std::size_t max_key = 0;   ///< bytes; also of a fence's name
    std::size_t max_value = 0; ///< bytes
    std::size_t max_batch = 1; ///< writes that apply as one
    bool has_ttl = false;
    bool has_fences = false;
    bool keeps_acknowledged = false; ///< false: a failover may lose writes whatever the setup
};

} // namespace joinery::storage
