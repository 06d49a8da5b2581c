// SPDX-License-Identifier: Apache-2.0
#pragma once

// How a keyed state keeps copies of the key groups that its worker may get next.

#include "../../checkpointer_events.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <variant>

namespace joinery::stream::detail::checkpointing {

using journal_offsets = std::map<std::uint32_t, std::uint64_t>; ///< by key group

/// Asks the state to bring its copies to these committed journals, and to drop all other copies.
struct catch_up {
    std::uint64_t generation = 0;
    std::uint64_t lineage = 0;
    std::map<std::uint32_t, checkpoint_journal> journals = {};
    bool has_budget = false; ///< there may be no room for other groups beside these
};
using copy_event = std::variant<catch_up, checkpoint_part>;

/// The checkpointer's side. Calls for a generation that is over fetch nothing.
class copy_source {
public:
    virtual ~copy_source() = default;

    /// Within a lineage, equal offsets of a journal have equal bytes. It is 0 if it is not known.
    virtual std::uint64_t lineage_of(std::uint64_t generation) = 0;
    /// As checkpointer::fetch, but each journal from an offset on.
    virtual void fetch_from(std::uint64_t generation, const journal_offsets& offsets) = 0;

    /// Whether poll_copy has anything to do.
    virtual bool can_poll_copy() const = 0;
    /// Precondition: the state has played each journal of which it has all parts. The parts of a
    /// journal may end early; a later catch-up then has it again.
    virtual std::optional<copy_event> poll_copy() = 0;
    /// Answers a catch_up with the offsets from which the state lacks its journals.
    virtual void fetch_copies(std::uint64_t generation, const journal_offsets& offsets) = 0;
};

struct copy_access {
    /// Null without the option warm_up_timeout.
    template <class Checkpointer>
    static auto of(Checkpointer& checkpoints) -> decltype(checkpoints.source_of_copies()) {
        return checkpoints.source_of_copies();
    }
};

/// The same for any class that stands in for a checkpointer.
template <class Checkpointer>
copy_source* find_copy_source([[maybe_unused]] Checkpointer& checkpoints) {
    if constexpr (requires { copy_access::of(checkpoints); })
        return copy_access::of(checkpoints);
    else
        return nullptr;
}

} // namespace joinery::stream::detail::checkpointing
