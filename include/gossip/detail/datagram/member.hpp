// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"
#include "link.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// Names a member as long as this process runs; no number is given out twice.
using member_id = std::uint64_t;
inline constexpr member_id nobody = 0;

/// What a member announces about the handover of replica ids: bits of the flags of own_words.
struct handover_flags {
    static constexpr std::uint8_t keeps_spares = 8, has_spare = 16, quiesced = 32;
    static constexpr std::uint8_t all = keeps_spares | has_spare | quiesced;
};

/// Protocol features that a member announces in own_words. Every engine announces `sweeps` and
/// `extended_tree`, since one of 0.9 uses them only with members that do.
struct capability {
    static constexpr std::uint64_t sweeps = 1;
    static constexpr std::uint64_t compression = 2;   ///< only with config::compression
    static constexpr std::uint64_t spanning_tree = 4; ///< withdrawn after an overload
    static constexpr std::uint64_t extended_tree = 8; ///< spans zones, and carries full datagrams
};

/// Up to a minute, in two bytes.
using short_duration = std::chrono::duration<std::uint16_t, std::milli>;
inline short_duration shortened(duration time) {
    return std::chrono::duration_cast<short_duration>(
        std::min<duration>(time, (short_duration::max)()));
}

/// One run of a process at one address, as this process knows it.
struct member {
    member_id number = nobody;
    std::uint64_t run = 0;
    detail::link link;
    std::size_t key = 0; ///< that the link was made with

    // What it says of itself
    peer known;
    std::uint32_t version = 0; ///< of its words; 0: it has said nothing
    std::uint64_t schema = 0;  ///< of its state, for the engine
    std::uint64_t capabilities = 0;
    std::uint8_t handover = 0; ///< see handover_flags
    bool waits = false;        ///< its application has not let this process in yet
    bool there = false;        ///< it has answered a question
    bool listed = false;       ///< it is there, has said who it is, and was let in
    std::uint16_t has = 0;     ///< the version of this process's own words that it has
    time_point met;            ///< when it was listed
    time_point told;           ///< when it was last told them

    // How sure it is that it is there
    time_point heard;                     ///< in the time that was lived through
    time_point suspected;                 ///< since when it does not answer
    time_point deadline;                  ///< when it is dead, unless it answers
    std::array<member_id, 2> witnesses{}; ///< who else has found that it does not answer,
    std::array<member_id, 2> mourners{};  ///< and who that it is dead
    time_point recovered;
    member_id helper = nobody;   ///< that has last brought a datagram from it
    unsigned tries = 0;          ///< questions in a row without an answer
    std::uint8_t recoveries = 0; ///< how often it has answered after all, until a calm minute
    bool doubted = false;        ///< somebody else has no answer from it
    bool replaced = false;       ///< another run has its name or its address
    bool transfers = false;      ///< a part of a transfer has come from it while it is suspected

    crdt::replica_id earlier_id; ///< of another run of this name
    unsigned reuse_notices = 0;  ///< how often it was told that it has that id too

    // How fast its link is; see send_window
    short_duration least_round_trip = (short_duration::max)();
    short_duration trial_trip = (short_duration::max)(); ///< with which it has passed a trial

    // The largest datagram that reaches it
    std::size_t limit = ~std::size_t{0};
    std::size_t limit_told = 0; ///< the size last reported; 1 if no size was answered
    time_point next_search;     ///< never, while one runs

    static constexpr std::size_t none = ~std::size_t{0};
    std::size_t place = none; ///< among the live

    bool live() const { return place != none; }
};

} // namespace joinery::gossip::detail
