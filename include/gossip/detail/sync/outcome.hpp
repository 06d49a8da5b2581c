// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../sync_status.hpp"

#include <cstdint>
#include <new>
#include <string_view>

namespace joinery::gossip::detail {

/// What became of a request or a session, from best to worst. The numbers are on the wire.
enum class sync_outcome : std::uint8_t {
    ok,
    unknown_fields,
    unknown_values,
    entry_too_large,
    key_too_long,
    context_too_large,
    message_too_large,
    rejected,
    other_state,
    other_hash_key, ///< or another server id
    other_version,
    malformed,
    // Only a client finds these.
    stale_server,
    too_many_replies,
    interrupted,
};

/// Whether a server has merged what it could read of a delta.
constexpr bool is_taken(sync_outcome said) { return said <= sync_outcome::unknown_values; }
/// Whether a server that has read a delta has refused it.
constexpr bool is_refusal(sync_outcome said) {
    return !is_taken(said) && said <= sync_outcome::rejected &&
           said != sync_outcome::message_too_large;
}

struct sync_meaning {
    sync_status status;
    std::string_view reason;
};

constexpr sync_meaning meaning_of(sync_outcome outcome) {
    using enum sync_outcome;
    using is = sync_status;
    switch (outcome) {
        case ok: return {is::done, ""};
        case unknown_fields: return {is::partial, "one side has fields that the other lacks"};
        case unknown_values: return {is::partial, "one side cannot read some values of the other"};
        case entry_too_large:
            return {is::too_large, "an entry exceeds max_entry, max_nesting or limits"};
        case key_too_long: return {is::too_large, "a key is too long, or max_nesting exceeded"};
        case context_too_large: return {is::too_large, "the causal context exceeds max_context"};
        case message_too_large: return {is::too_large, "a message is too large"};
        case rejected: return {is::rejected, "an accept function has refused changes"};
        case other_state: return {is::mismatch, "the server has another type of state"};
        case other_hash_key: return {is::mismatch, "the server has another hash_key or server_id"};
        case other_version: return {is::mismatch, "the server has another protocol version"};
        case stale_server: return {is::failed, "a stale copy of the document has answered"};
        case too_many_replies: return {is::failed, "the session has not ended within max_replies"};
        case interrupted: return {is::failed, "an exception has interrupted the session"};
        case malformed: break;
    }
    return {is::failed, "a message is damaged, or cannot be decoded within the limits"};
}

/// Thrown inside sync_guarded() only. It also ends a walk over a value, which nothing else can.
struct sync_refusal {
    sync_outcome outcome;
};

/// Runs f, which works on received bytes. A user's types may throw anything at those.
template <class F>
sync_outcome sync_guarded(F f) noexcept {
    try {
        f();
        return sync_outcome::ok;
    } catch (const sync_refusal& refusal) {
        return refusal.outcome;
    } catch (const std::bad_alloc&) {
        return sync_outcome::message_too_large;
    } catch (...) {
        return sync_outcome::malformed;
    }
}

} // namespace joinery::gossip::detail
