// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../gossip/event.hpp"
#include "../../gossip/identity.hpp"
#include "../../gossip/statistics.hpp"
#include "../options.hpp"
#include "../status.hpp"
#include "schema.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::shards::detail {

/// A node without its types. Calls without a comment are those of shards::node.
class node_core : public interface_base {
public:
    template <class = void> // so that tests can include the definition beside the library
    static std::unique_ptr<node_core>
    make(const gossip::identity& who, const gossip::config& settings, const options& chosen,
         std::uint32_t state_type, std::unique_ptr<const schema> types);

    wire::writer operation; ///< of the call that is being made
    /// Takes the body from `operation`.
    virtual void begin(std::shared_ptr<call> made, std::string_view space) = 0;

    // The table of members
    virtual bool set_draining(const std::string& name, bool is_draining) = 0;
    virtual bool remove(const std::string& name) = 0;
    virtual bool drained() const = 0;
    virtual bool table_is_shared() = 0;

    // What it shows
    virtual const std::string& name() const = 0;
    virtual const detail::layout& layout() const = 0;
    virtual shards::status status() = 0;
    virtual shard_status status(shard_id shard) = 0;
    virtual void for_each_space(shard_id shard, space_visitor f) const = 0;
    virtual bool caught_up() const = 0;
    virtual std::vector<gossip::peer> members() const = 0;
    virtual gossip::statistics statistics() const = 0;

    // The loop
    virtual gossip::receipt receive(std::string_view from, bytes_view datagram, time_point now) = 0;
    virtual void tick(time_point now) = 0;
    virtual time_point next_deadline() const = 0;
    virtual std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) = 0;
    virtual std::optional<gossip::event> poll_event() = 0;
    virtual std::optional<storage::store_request> poll_store() = 0;
    virtual void stored(std::uint64_t id, std::uint64_t born) = 0;
    virtual void failed(std::uint64_t id) = 0;
    virtual void observe_wall(std::uint64_t ms) = 0;
    virtual void set_seeds(std::vector<std::string> seeds) = 0;
    virtual gossip::announcement set_address(const std::string& address) = 0;
    virtual void quiesce() = 0;
    virtual bool is_quiet() const = 0;
    virtual void leave() = 0;
};

#ifdef JOINERY_COMPILED
extern template std::unique_ptr<node_core> node_core::make<>(const gossip::identity&,
                                                             const gossip::config&, const options&,
                                                             std::uint32_t,
                                                             std::unique_ptr<const schema>);
#endif

} // namespace joinery::shards::detail

#ifndef JOINERY_COMPILED
#include "node_core.ipp"
#endif
