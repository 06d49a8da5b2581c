// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/event.hpp"
#include "../../../../gossip/peer.hpp"
#include "../../../../gossip/statistics.hpp"
#include "../../../../gossip/storage.hpp"
#include "../../../../stream/worker_event.hpp"
#include "../../../component.hpp"
#include "component_status.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// Which optional calls a component has. The host skips the work for the others.
struct optional_calls {
    bool store = false;
    bool observe_wall = false;
    bool poll_failure = false;
    bool drain = false;
    bool quiesce = false;
    bool voters = false;
    bool hand_over = false;
};

/// What a component that stops knows of the members that could take its state.
enum class successors : std::uint8_t {
    available, ///< one is live, and stays
    down,      ///< none is, but one has failed and may still run
    stopping,  ///< all have left, or are leaving
    unknown    ///< it has met nobody
};

/// Every call that a host makes; extras::component describes them. All are pure, so a wrapper that
/// forgets one does not compile.
class component_port {
public:
    component_port(const component_port&) = delete;
    component_port& operator=(const component_port&) = delete;
    virtual ~component_port() = default;

    virtual optional_calls calls() = 0;

    virtual gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                                    gossip::time_point now) = 0;
    virtual void observe_wall(std::uint64_t ms) = 0;
    virtual void tick(gossip::time_point now) = 0;
    virtual gossip::time_point next_deadline() = 0;
    virtual std::optional<gossip::outgoing> poll_outgoing(datagram_buffer& buffer) = 0;
    /// A gossip::event comes as the kind `gossip`.
    virtual std::optional<stream::worker_event> poll_event() = 0;
    virtual std::optional<std::string> poll_failure() = 0;

    virtual std::optional<gossip::store_request> poll_store() = 0;
    virtual void stored(std::uint64_t id, std::uint64_t born) = 0;
    virtual void failed(std::uint64_t id) = 0;
    using record_reader = std::function<std::vector<gossip::stored_record>()>;
    virtual void set_record_reader(const record_reader& read) = 0;

    virtual bool caught_up() = 0;
    virtual std::vector<stream::job_wait> waits() = 0;
    virtual component_status status(status_format format, std::string_view name) = 0;
    virtual gossip::statistics statistics() = 0;
    virtual std::vector<std::string> absent_voters() = 0;
    virtual bool remove_voter(const std::string& name) = 0;

    // The end of a run, in this order.
    virtual void drain() = 0;
    virtual bool is_drained() = 0;
    virtual void quiesce() = 0;
    virtual bool is_quiet() = 0;
    virtual bool has_live_peer() = 0;
    virtual successors find_successors() = 0;
    virtual void begin_hand_over(gossip::duration within) = 0;
    virtual void leave() = 0;

protected:
    component_port() = default;
};

} // namespace joinery::extras::detail
