// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../statistics.hpp"
#include "electorate.hpp"
#include "replica_writer.hpp"
#include "spares.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// With identity::hand_on_ids: inherits an id after a start, and packs it before leaving.
///
/// State      the spare ids; a parcel that waits for its guard; the latest log entry that its
///            own parcel holds.
/// Invariant  the disk never names an id that can be handed on. A parcel holds updates, so it
///            waits for the disk as they do.
template <class Void = void> // so that only a program with a replica compiles it
class handover {
public:
    handover(peer_table& peers, std::uint64_t seed, bool seeks) : spares_(peers, seed, seeks) {}

    bool seeks() const { return spares_.seeks() || found_; }
    bool is_quiet(const roster& all) const { return spares_.is_quiet(all); }
    id_statistics statistics() const {
        return {.spare_ids = spares_.size(),
                .ids_inherited = spares_.inherited,
                .ids_dropped = spares_.dropped};
    }

    void attend(replica_turn<Void> with, bool ticks) {
        spares_.attend(with.engine, with.state, ticks);
        if (std::exchange(spares_.has_packed, false)) packed_entry_ = with.writer.own_entry;
        if (spares_.seeks() && with.engine.behind == 0) found_ = spares_.seek(with.peers);
        if (!found_ || with.peers.now() < next_try_) return;
        const auto its = parcel::decoded(*found_);
        if (its && its->waits_for_guard(with.state)) {
            next_try_ = with.peers.now() + with.peers.settings.interval;
            with.peers.report(incident::waiting);
            if (++tries_ < max_tries) return;
            found_.reset(); // kept, it might stall every later start too
            ++spares_.dropped;
            return;
        }
        ++(inherit(with, *std::exchange(found_, {})) ? spares_.inherited : spares_.dropped);
    }
    time_point next_deadline(const journal& log) const {
        return may_send(log) ? spares_.next_deadline() : (time_point::max)();
    }
    std::optional<outgoing> poll_outgoing(replica_turn<Void> with, std::span<std::byte> buffer) {
        if (!may_send(with.writer.log)) return std::nullopt;
        return spares_.poll_outgoing(with.engine, buffer);
    }

    /// Packs the writer's id with estate(), and offers it with the spare ones.
    void quiesce(replica_writer<Void>& writer, const replica_port& state,
                 function_ref<std::vector<std::byte>()> estate) {
        if (writer.home_id) {
            if (writer.number != 0) {
                const auto own = estate();
                spares_.keep(
                    own.size() > spares<Void>::large_estate // it is cut once the taker is known
                        ? parcel{writer.id, writer.number, {}, {}, true}.encoded()
                        : parcel{writer.id, writer.number, own, state.guard_of(own)}.encoded());
            }
            packed_entry_ = writer.own_entry;
            writer.id = *writer.home_id;
            writer.number = 0;
            writer.home_id.reset();
        }
        put_back();
        spares_.quiesce();
    }
    void leave() {
        put_back();
        spares_.drop_all();
    }

private:
    static constexpr unsigned max_tries = 25; ///< an interval apart

    void put_back() {
        if (found_) spares_.keep(*std::exchange(found_, {}));
    }
    bool may_send(const journal& log) const { return log.stored() >= packed_entry_; }

    /// Tickets stay valid: they name log entries and the engine's items, not the id.
    static bool inherit(replica_turn<Void> with, bytes_view encoded) {
        const auto found = parcel::decoded(encoded);
        if (!found || found->number >= least_mark || found->id == with.writer.home_id) return false;
        if (!found->merge_into(with.engine, with.state)) return false;
        // The estate is logged before any update that builds on it, such as one that spends rights.
        with.log_received();
        with.writer.id = found->id;
        with.writer.number = found->number;
        return true;
    }

    spares<Void> spares_;
    std::optional<std::vector<std::byte>> found_;
    time_point next_try_ = (time_point::min)();
    unsigned tries_ = 0;
    std::uint64_t packed_entry_ = 0;
};

} // namespace joinery::gossip::detail
