// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../identity.hpp"
#include "../../storage.hpp"
#include "../../ticket.hpp"
#include "../engine_core.hpp"
#include "replica_port.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::gossip::detail {

/// A replica without the type of its state. Calls without a comment are those of gossip::replica.
class replica_core {
public:
    /// The values of replica_rules.
    struct rules {
        bool tells_what_is_stored;
        bool asks_first;
        bool heeds_news;
        bool renames;
        std::uint64_t least_log;
    };

    // Templates, so that only a program that makes or copies a replica compiles that.
    template <class = void>
    static std::unique_ptr<replica_core> make(const identity& who, config settings, const rules&,
                                              replica_port&);
    template <class = void>
    std::unique_ptr<replica_core> clone() const;
    virtual ~replica_core() = default;

    crdt::replica_id id;      ///< that it writes under
    std::uint64_t number = 0; ///< of its updates under this id
    ticket latest;
    bool wants_mark = false; ///< the next update has to carry mark()

    virtual engine_core& engine() = 0;
    virtual const engine_core& engine() const = 0;
    /// The next of its random numbers.
    virtual std::uint64_t draw() = 0;

    // Updates
    /// For when others claim all numbers of `id`: draws another, and logs that `id` has become it.
    virtual crdt::replica_id draw_id() = 0;
    virtual void log_new_id() = 0;
    /// Sets `latest`. Returns false if the update has to wait for the first answer after the start.
    virtual bool log_update(bytes_view delta) = 0;
    /// See withheld_runs.
    virtual crdt::version_vector mark() const = 0;
    /// The latest update has a part of so many bytes, which cannot be sent. Throws value_too_large,
    /// unless this replica is a majority by itself.
    virtual void report_oversized(std::size_t bytes) = 0;
    virtual bool is_own_majority() const = 0;
    /// Memory has run out during an update. If the state has changed, a snapshot follows.
    virtual void abandon_update(bool has_changed) = 0;
    virtual bool acknowledged(ticket of, by whom) = 0;

    // The loop
    virtual receipt receive(replica_port&, std::string_view from, bytes_view datagram,
                            time_point now) noexcept = 0;
    virtual void tick(replica_port&, time_point now) noexcept = 0;
    virtual time_point next_deadline(const replica_port&) const noexcept = 0;
    virtual std::optional<outgoing> poll_outgoing(replica_port&, std::span<std::byte> buffer) = 0;
    virtual std::optional<store_request> poll_store(replica_port&) = 0;
    virtual void stored(replica_port&, std::uint64_t write, std::uint64_t born) = 0;
    virtual void failed(std::uint64_t write) = 0;

    // Leaving
    /// estate() encodes that of `id`.
    virtual void quiesce(replica_port&, function_ref<std::vector<std::byte>()> estate) = 0;
    virtual bool is_quiet() const = 0;
    /// Drops the spare ids, and asks for the writes that put all of the state on the disk.
    virtual void leave(replica_port&) = 0;

    virtual std::vector<std::string> absent_voters() const = 0;
    virtual bool remove(replica_port&, const std::string& voter) = 0;

    virtual bool caught_up() const = 0;
    virtual replica_statistics statistics(const replica_port&) const = 0;

protected:
    replica_core() = default;
    replica_core(const replica_core&) = default;
};

} // namespace joinery::gossip::detail

#ifndef JOINERY_COMPILED
#include "replica_core.ipp"
#endif
