// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../identity.hpp"
#include "../../storage.hpp"
#include "../../ticket.hpp"
#include "../engine_core.hpp"
#include "log_copy.hpp"
#include "replica_port.hpp"
#include "safety_rules.hpp"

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
    using rules = safety_rules;

    // Templates, so that only a program that makes or copies a replica compiles that.
    template <class = void>
    static std::unique_ptr<replica_core> make(const identity& who, config settings, const rules&,
                                              replica_port&);
    template <class = void>
    std::unique_ptr<replica_core> clone() const;
    virtual ~replica_core() = default;

    virtual crdt::replica_id self() const = 0;
    /// The id that the disk names, also while self() is a temporary one.
    virtual crdt::replica_id stored_id() const = 0;
    virtual ticket latest() const = 0;
    virtual engine_core& engine() = 0;
    virtual const engine_core& engine() const = 0;
    /// The next of its random numbers.
    virtual std::uint64_t draw() = 0;

    // An update changes the state under self(). If its delta is not empty, begin_update numbers it,
    // and commit_update or abandon_update follows, unless the update is undone.
    /// For when others claim all numbers of self().
    virtual crdt::replica_id draw_id() = 0;
    /// What a delta has to carry among its numbers.
    struct update_numbers {
        std::uint64_t own;
        crdt::dot mark; ///< see lone_start; none if its counter is 0
    };
    /// `writer` is self(), or comes from draw_id() and replaces it.
    virtual update_numbers begin_update(const replica_port&, crdt::replica_id writer) = 0;
    struct numbered_update {
        bytes_view delta;
        std::uint64_t number;  ///< 0 if the delta does not name its writer
        std::size_t oversized; ///< the size of a part that cannot be sent; 0 without one
    };
    /// Logs the update, and calls either spread() or, during a lone_start, withhold(). Throws
    /// value_too_large for an oversized one.
    virtual ticket commit_update(replica_port&, const numbered_update&, function_ref<void()> spread,
                                 function_ref<void()> withhold) = 0;
    /// Merges the state as it was before the open update; false if that cannot be had. O(n).
    virtual bool replay(replica_port&, stored_port& into) noexcept = 0;
    virtual void set_record_reader(record_reader) = 0;
    /// Memory has run out during an update. If the state has changed, a snapshot follows.
    virtual void abandon_update(bool has_changed) = 0;
    /// Merges numbers that count no updates. They are logged, and repair spreads them.
    virtual void add_numbers(replica_port&, crdt::version_vector more) = 0;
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
    /// estate() encodes that of self().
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
