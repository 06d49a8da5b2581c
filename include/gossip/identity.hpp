// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/mac.hpp"
#include "config.hpp"
#include "detail/entropy.hpp"
#include "storage.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip {

/// What a process is told at its start: who it is, whom it knows, and what its disk has. Only the
/// program around Joinery can know these: extras/host.hpp finds all of them out.
struct identity {
    std::string name;                ///< unique in the cluster
    std::string address;             ///< what others are to send to
    std::vector<std::string> seeds;  ///< addresses of some others
    std::string cluster = "joinery"; ///< see config
    std::vector<std::byte> secret;   ///< see config
    std::string zone;                ///< see config
    std::size_t expect = 0;          ///< how many processes there are to be; 0: not known

    /// Leave it zero: whatever takes this identity then draws it from the system. A test sets it to
    /// repeat a run, with other bytes for each start.
    std::array<std::byte, 32> entropy{};
    std::uint64_t started_ms = 0;       ///< the wall clock at the start, in milliseconds
    std::vector<stored_record> stored;  ///< all records of this process
    wire::code_function code = nullptr; ///< see config
    std::size_t overhead = 0; ///< bytes that datagrams leave free for the transport, as for a seal
    std::vector<std::vector<std::byte>> accepted_secrets = {}; ///< see config
    /// For members that are replaced without their disks: a process that finds no id of its own
    /// takes over that of a member that has left, and hands it on at quiesce().
    bool hand_on_ids = false;
    std::string accepted_cluster = {}; ///< see config
    bool compression = false;          ///< see config
    bool trusts_transport = false;     ///< see config
    /// Only a host sets this, to override config::spanning_tree.
    std::shared_ptr<const detail::host_overrides> overrides = {};

    /// The i-th of four random numbers.
    std::uint64_t random(std::size_t i) const {
        std::uint64_t value = 0;
        std::memcpy(&value, entropy.data() + 8 * (i % 4), sizeof value);
        return value;
    }
};

/// An engine's configuration for this process.
inline config config_of(const identity& who) {
    config made;
    made.name = who.name;
    made.address = who.address;
    made.seeds = who.seeds;
    made.cluster = who.cluster;
    made.accepted_cluster = who.accepted_cluster;
    made.overrides = who.overrides;
    made.secret = who.secret;
    made.accepted_secrets = who.accepted_secrets;
    made.zone = who.zone;
    made.compression = who.compression;
    made.trusts_transport = who.trusts_transport;
    made.entropy = who.entropy;
    made.code = who.code;
    made.max_datagram -= who.overhead;
    return made;
}

namespace detail {

/// Returns f(who). If `who` has no entropy, f gets a copy with entropy from the system.
template <class F>
auto with_entropy(const identity& who, F f) {
    if (who.entropy != entropy_bytes{}) return f(who);
    identity drawn = who;
    draw_if_missing(drawn.entropy);
    return f(drawn);
}
/// The same for f(who, settings). Settings without entropy get what is drawn, too.
template <class F>
auto with_entropy(const identity& who, config settings, F f) {
    return with_entropy(who, [&](const identity& drawn) {
        if (settings.entropy == who.entropy) settings.entropy = drawn.entropy;
        return f(drawn, std::move(settings));
    });
}

} // namespace detail

} // namespace joinery::gossip
