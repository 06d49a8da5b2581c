// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/peer.hpp"
#include "../wire/detail/shared/name_of.hpp"

#include <concepts>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <type_traits>

namespace joinery::coordination {

using gossip::duration;
using gossip::time_point;
using wire::name_of;

/// What became of a call to a store of cells.
enum class outcome : std::uint8_t {
    done,        ///< the answer has the cell as it is now
    refused,     ///< compare_and_set: the cell has another version; the answer has the cell
    unchanged,   ///< watch: nothing new until the deadline
    unavailable, ///< nothing has happened
    unknown      ///< it may have happened, and may still happen
};

/// A cell's version has fallen and stays there: it was deleted, or a backup was restored. Fencing
/// tokens may repeat from now on. A component that throws this must be replaced by a new one.
struct store_set_back : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// A cell after a call. One that nobody has written has no value, but a version all the same.
struct answer {
    outcome what = outcome::unknown;
    std::uint64_t version = 0;
    std::string value = {};
    /// For unavailable and unknown: what the server or its client said, without secrets. It is for
    /// logs, so equality leaves it out.
    std::string reason = {};

    friend bool operator==(const answer& a, const answer& b) {
        return a.what == b.what && a.version == b.version && a.value == b.value;
    }
};

/// Named cells in a system that many processes agree through. Each call ends within `within`.
///
///     read             the cell, never as it was before an earlier write
///     compare_and_set  writes if the cell still has this version; the new version is greater
///     watch            as read, as soon as the version is greater than this one
///
/// Invariant  a cell's version only rises, also when another machine takes over the store. An
///            adapter says so by `versions_rise`; a store of which that is not true cannot say who
///            is the newest holder of a lock. If writes can be lost then, the version of each cell
///            has risen before anybody reads it there.
template <class Store>
concept cell = requires(Store& store, const std::string& name, std::uint64_t version,
                        const std::string& value, duration within) {
    requires std::bool_constant<Store::versions_rise>::value;
    { store.read(name, within) } -> std::same_as<answer>;
    { store.compare_and_set(name, version, value, within) } -> std::same_as<answer>;
    { store.watch(name, version, within) } -> std::same_as<answer>;
};

/// A call that a component without I/O asks for.
struct request {
    enum class kind : std::uint8_t { read, write, watch };
    kind what = kind::read;
    std::uint64_t id = 0;
    std::string cell;
    std::uint64_t version = 0;
    std::string value; ///< to write
    time_point until;  ///< watch: when the component has something else to do

    friend bool operator==(const request&, const request&) = default;
};

/// Makes the call.
template <cell Store>
answer call(Store& store, const request& asked, duration within) {
    switch (asked.what) {
        case request::kind::write:
            return store.compare_and_set(asked.cell, asked.version, asked.value, within);
        case request::kind::watch: return store.watch(asked.cell, asked.version, within);
        default: return store.read(asked.cell, within);
    }
}

} // namespace joinery::coordination
