// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// A member of any release. No type of Joinery appears here, so releases can share a cluster.
namespace gossip_matrix {

/// Also a point in time, since the origin of the network's clock.
using duration = std::chrono::nanoseconds;

/// Keys and writes are numbered from 1; 0 is none.
using key_id = std::uint32_t;
using write_id = std::uint32_t;

using named_numbers = std::map<std::string, double>;

struct stored_file {
    std::vector<std::byte> bytes;
    std::uint64_t born = 0;
};
using disk = std::map<std::string, stored_file>;

/// What is unset keeps the release's default.
struct member_options {
    bool replica = false;  ///< a gossip::replica, and not a gossip::engine
    bool causal = false;   ///< an or_map of mv_registers, and not an lww_map
    bool catch_up = false; ///< an engine waits for all members, as a replica always does
    duration interval = std::chrono::milliseconds(200);
    std::optional<std::size_t> relay_bytes = {}, push_bytes = {}, bulk_bytes = {};
    std::optional<std::size_t> max_datagram = {};
    std::optional<unsigned> fanout = {};
    std::optional<bool> spanning_tree = {}, compression = {};
};

struct member_setup {
    member_options options;
    std::string name; ///< and address
    std::string zone;
    std::vector<std::string> seeds;
    std::size_t expect = 0;
    std::uint64_t random_seed = 0;
    duration now{};
    disk* files = nullptr; ///< outlives the member
    /// The key now shows the value of this write, or none.
    std::function<void(key_id, write_id)> on_change;
    /// The member of this name has come up, or has been declared dead.
    std::function<void(const std::string&, bool is_up)> on_member;
};

struct outgoing {
    std::string to;
    std::size_t size = 0;
};

class member {
public:
    virtual ~member() = default;

    virtual void receive(std::string_view from, std::span<const std::byte> bytes, duration now) = 0;
    virtual void tick(duration now) = 0;
    virtual duration next_deadline() const = 0;
    virtual std::optional<outgoing> poll_outgoing(std::span<std::byte> buffer) = 0;
    /// Takes all events, and calls `on_change` and `on_member`.
    virtual void poll_events() = 0;

    /// Whether it has begun another write to the disk.
    virtual bool begin_store() = 0;
    /// Completes the oldest of them.
    virtual void finish_store() = 0;

    /// Precondition: the value begins with the bytes of `write`.
    virtual void put(key_id key, write_id write, const std::string& value, duration now) = 0;
    virtual void erase(key_id key, write_id write, duration now) = 0;
    /// `level` is a gossip::by.
    virtual bool acknowledged(write_id write, std::size_t level) = 0;
    virtual bool caught_up() const = 0;

    /// With no time, it does not wait for a successor.
    virtual void leave(duration within) = 0;
    virtual bool has_left() const = 0;

    /// Equal for equal states.
    virtual std::uint64_t digest() const = 0;
    virtual void add_statistics(named_numbers& sums) const = 0;
};

using release = std::unique_ptr<member> (*)(const member_setup&);

} // namespace gossip_matrix
