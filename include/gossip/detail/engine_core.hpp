// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/replica_id.hpp"
#include "../application_message.hpp"
#include "../config.hpp"
#include "../event.hpp"
#include "../peer.hpp"
#include "../statistics.hpp"
#include "state/state_port.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::gossip::detail {

/// This process, as membership knows it.
struct own_run {
    bool is_known = false; ///< without config.entropy, `run` is drawn at the first tick
    std::uint64_t run = 0;
    bool is_leaving = false;
    std::uint64_t member_changes = 0; ///< moves when a member becomes live, or ceases to be
    time_point now;                   ///< without the pauses of the process
};

/// An engine without the type of its state. The state comes with each call, so both can be copied.
/// Calls without a comment are those of gossip::engine.
class engine_core {
public:
    // Templates, so that only a program that makes or copies an engine compiles that.
    template <class = void>
    static std::unique_ptr<engine_core> make(config settings, std::uint64_t seed, state_port&);
    template <class = void>
    std::unique_ptr<engine_core> clone() const;
    virtual ~engine_core() = default;

    virtual const config& settings() const = 0;
    virtual crdt::replica_id self() const = 0;

    // The loop
    virtual receipt receive(state_port&, std::string_view from, bytes_view datagram,
                            time_point now) noexcept = 0;
    virtual void tick(state_port&, time_point now) noexcept = 0;
    virtual time_point next_deadline() const noexcept = 0;
    virtual std::optional<outgoing> poll_outgoing(state_port&, std::span<std::byte> buffer) = 0;
    virtual std::optional<event> poll_event(state_port&) = 0;

    // Updates
    /// The state has changed, by an update or from a snapshot.
    virtual void changed(state_port&) = 0;
    virtual void count_update(bool is_bottom) = 0;
    virtual void emit_event(event_kind what, std::uint64_t amount) = 0;
    /// The state has content that no item brought.
    virtual void begin_with_state() = 0;
    /// merge_local has grown the state. Before the first datagram, that loads a stored one.
    virtual void note_local_merge() = 0;
    /// An update was counted. Before the first datagram, it may have loaded a stored state too.
    virtual void note_update(const state_port&) = 0;
    /// The number of this incarnation's next item.
    virtual std::uint64_t next_sequence() const = 0;
    /// Becomes another incarnation, which has received nothing. If that is `origin`, its items go
    /// on from `sequence`.
    virtual void restart(std::uint64_t incarnation, crdt::replica_id origin,
                         std::uint64_t sequence) = 0;
    /// For when others claim all numbers of the id: draws an incarnation, and continues under one.
    virtual std::uint64_t draw_incarnation(std::uint64_t previous) = 0;
    virtual void continue_as(std::uint64_t incarnation) = 0;

    // Readiness
    virtual void catch_up(std::size_t expect, bool has_presence) = 0;
    virtual bool caught_up() const = 0;
    /// Whether it has started empty, and has not caught up since.
    virtual bool is_blank() const = 0;
    /// The state that was loaded is that of such an engine.
    virtual void stay_blank() = 0;

    // Stamps
    virtual crdt::stamp_t next_stamp(std::uint64_t wall_ms) = 0;
    virtual void observe_wall(state_port&, std::uint64_t ms) = 0;
    /// The program takes this for the wall time. It counts unless observe_wall was called.
    virtual void estimate_wall(std::uint64_t ms) = 0;
    /// The latest wall time, observed or estimated; 0 if there is none.
    virtual std::uint64_t wall_ms() const = 0;
    /// The same, but no later than a peer's clock agrees with: see peer_clocks.
    virtual std::uint64_t agreed_wall_ms(bool is_ready) const = 0;
    /// The state has this stamp.
    virtual void note_stamp(crdt::stamp_t stamp) = 0;
    /// Peers refuse stamps later than this.
    virtual std::uint64_t latest_ms() const = 0;
    /// See merger::doubted_after.
    virtual std::optional<crdt::stamp_t> doubted_after() const = 0;

    // The application's messages
    virtual std::optional<outgoing> seal(crdt::replica_id to, bytes_view bytes,
                                         std::span<std::byte> buffer) = 0;
    virtual std::size_t room(crdt::replica_id to) = 0;
    virtual void search_path(crdt::replica_id to) = 0;
    virtual std::optional<application_message> poll_message() = 0;

    // Membership
    virtual std::vector<peer> members() const = 0;
    virtual std::size_t live_count() const = 0;
    virtual own_run run() const = 0;
    using run_visitor = function_ref<void(std::uint64_t run, const std::string& name)>;
    virtual void for_each_live_run(run_visitor) const = 0;
    virtual void leave(state_port&) = 0;
    virtual void leave(state_port&, duration within) = 0;
    /// Whether some live member is not known to be leaving, so that a hand-over can succeed.
    virtual bool has_staying_peer() const = 0;
    virtual announcement set_metadata(std::vector<std::byte> metadata) = 0;
    virtual announcement set_address(const std::string& address) = 0;
    virtual void set_seeds(std::vector<std::string> seeds) = 0;
    virtual void admit(const std::string& name, bool yes) = 0;
    virtual unsigned health() const = 0;
    virtual std::vector<lag> lags() = 0;
    /// Without the figures of the state.
    virtual gossip::statistics statistics() const = 0;

protected:
    engine_core() = default;
    engine_core(const engine_core&) = default;
};

} // namespace joinery::gossip::detail

#ifndef JOINERY_COMPILED
#include "engine_core.ipp"
#endif
