// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/function_ref.hpp"
#include "../../../crdt/entries.hpp"
#include "../../../crdt/replica_id.hpp"
#include "../../../merkle/index.hpp"
#include "../../../wire/hash.hpp"
#include "../datagram/layout.hpp"
#include "plain_stamps.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

using containers::function_ref;

/// What the core of an engine asks of the state: bytes, ids and digests, and no types.
///
/// A field is an id of field_indexes; 0 stands for all of them. Pieces of the state are cut so that
/// each has at most `room` bytes, unless it is irreducible.
class state_port {
public:
    using pieces = function_ref<void(bytes_view)>;

    virtual ~state_port() = default;

    // Where it stands
    virtual std::uint64_t schema() const = 0;
    virtual wire::digest root() const = 0;
    virtual wire::digest context_digest(std::uint32_t field) const = 0;
    /// Whether any field has a causal context.
    virtual bool has_dots() const = 0;
    /// Whether it has an expiring_map.
    virtual bool can_expire() const = 0;
    virtual std::size_t size() const = 0;
    virtual const std::vector<std::uint32_t>& fields() const = 0;
    /// Null if there is no such field. Valid until the state changes.
    virtual const merkle::keyed_index* index(std::uint32_t field) const = 0;
    /// Whether programs of other versions could have values in a field that this one lacks.
    virtual bool is_apart(std::uint32_t field) const = 0;
    /// The number of updates that are known of an id, if that is counted.
    virtual std::optional<std::uint64_t> number_of(crdt::replica_id id) const = 0;

    /// Names the entries under another secret from now on.
    virtual void index_under(const wire::keyed_hasher& hasher) = 0;

    /// Whether the index has what sessions, held() and answer() need.
    virtual bool can_repair() const = 0;
    /// Called each interval while nothing needs repair. It may end can_repair().
    virtual void suspend_index() = 0;
    /// A bounded step towards can_repair().
    virtual void resume_index() = 0;

    // What comes
    struct taken {
        enum class outcome : std::uint8_t { joined, malformed, ahead, early };
        outcome what = outcome::joined;
        bool partial = false; ///< it has unknown fields or values, or has lost to a wrong clock
        bool grew = false;
        std::uint64_t changed = 0;      ///< entries
        crdt::stamp_t stamp = 0;        ///< the greatest that was joined
        std::uint64_t deferred_ms = 0;  ///< the latest that deferred_writes has kept
        std::uint64_t needed_ms = 0;    ///< ahead: until the wall clock is there
        std::uint64_t conflicts = 0;    ///< dots and stamps that were used twice
        std::uint64_t missed = 0;       ///< events of logs that were truncated
        std::uint64_t skipped = 0;      ///< fields that this program does not know
        std::vector<std::string> newer; ///< fields with values that it does not know, told once
        std::vector<std::byte> delta;   ///< if it is to be told
        /// Entries of an answer that came without effect, since they were removed here.
        containers::column<std::pair<std::uint32_t, crdt::entry_id>> absent;
        plain_stamps plain;
        bool has_own_writes = false; ///< of terms::self, which the state lacked
    };
    struct terms {
        std::uint64_t latest_ms = ~std::uint64_t{0}; ///< stamps up to then are believed
        bool repairs = false;                        ///< it answers a question for entries
        bool tells = false;                          ///< the delta is to be told
        std::uint64_t wrong_after_ms = 0; ///< the state has wrong stamps after then; 0: none
        bool may_wait = false; ///< it is `early` if it cancels a dot that has not arrived
        std::optional<crdt::replica_id> self = {}; ///< whose writes to look for
    };
    /// Joins a delta whole, or leaves the state as it was.
    virtual taken take(bytes_view delta, const terms& how) = 0;
    /// See deferred_writes.
    virtual void forget_deferred() {}
    /// Learns a context that was taken under the live entries held here.
    virtual taken absorb(bytes_view context) = 0;

    enum class seen : std::uint8_t { no, in_known_fields, yes };
    /// Whether the context has the dots of a guard; see cancellations.hpp.
    virtual seen has_seen(bytes_view guard) const = 0;

    // What goes
    /// The bytes of a delta that fit into each.
    struct sizes {
        std::size_t datagram = 0;
        std::size_t blob = 0;
    };
    virtual void size_items(sizes) = 0;
    virtual bool has_updates() const = 0;
    /// Of the items that are complete, and wait for cut_updates.
    virtual std::size_t unsent_bytes() const = 0;
    /// The updates since the last call, as items. An empty one stands for cancellations that are
    /// left to repair.
    virtual void cut_updates(pieces each) = 0;
    /// How many fields one of them changes.
    virtual std::size_t fields_in(bytes_view) const { return 1; }
    virtual void cut_context(std::uint32_t field, std::size_t room, pieces each) const = 0;
    using piece_parts = function_ref<void(bytes_view part, bool cancels)>;
    /// The next piece of the state, of about so many entries. Its cancellations are cut apart from
    /// the rest, since what replaced them may lie in another piece.
    virtual void cut_piece(crdt::detail::piece_cursor& at, std::size_t entries, std::size_t room,
                           piece_parts each) const = 0;
    /// The dots of the context that an earlier result lacks; all of them for no bytes. No bytes if
    /// the type has no dots.
    virtual std::vector<std::byte> dots_beyond(bytes_view earlier) const = 0;
    /// The cancellations outside a context, which comes in parts. A malformed part is ignored.
    virtual void cut_cancellations(const std::vector<std::vector<std::byte>>& context,
                                   std::size_t room, pieces each) const = 0;
    /// Received cancellations without those of one field; no bytes if they are malformed.
    virtual std::vector<std::byte> without_dots_of(std::uint32_t field,
                                                   bytes_view cancelled) const = 0;
    /// What this state knows of entries, for one that is asked for them.
    virtual std::vector<std::byte> held(std::span<const crdt::entry_id> ids) const = 0;
    /// The same for each of them, in order. Nothing if they have no dots.
    virtual void held_by_entry(std::span<const crdt::entry_id> ids, pieces each) const = 0;

    enum class asker : std::uint8_t { malformed, has_nothing, has_some };
    /// What one that asks has of the entries.
    virtual asker read_held(bytes_view held) const = 0;

    struct held_entry {
        crdt::entry_id id = 0;
        std::vector<std::byte> dots;
    };
    /// What one asks for.
    struct question {
        std::vector<crdt::entry_id> ids;
        std::vector<std::vector<std::byte>> held; ///< what it has of them, if that is something
        containers::column<held_entry> entries;   ///< further ones, to be answered whole
        std::size_t max_blob = 0;                 ///< up to this size
    };
    using answers = function_ref<void(std::size_t question, bytes_view part, bytes_view guard)>;
    /// Returns how many entries it looked at. A type that cannot look ids up is passed once for all
    /// that have nothing, and once for each of the others.
    virtual std::size_t answer(std::span<const question> all, std::size_t room,
                               answers each) const = 0;

protected:
    state_port() = default;
    state_port(const state_port&) = default;
    state_port(state_port&&) = default;
    state_port& operator=(const state_port&) = default;
    state_port& operator=(state_port&&) = default;
};

} // namespace joinery::gossip::detail
