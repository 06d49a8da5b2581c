// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/detail/shared/name_of.hpp"
#include "token.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::shards {

using wire::name_of;

/// How a call has ended.
enum class outcome : std::uint8_t {
    done,    ///< a write is on as many disks as were asked for
    refused, ///< it ran nowhere, and never will; or a scatter misses shards
    threw,   ///< the command or query threw; the command's earlier changes stand
    unknown  ///< a write may have run, or may still run, once
};

/// Why a call was refused, or its outcome is unknown. If the members gave several reasons when they
/// were last asked, it is the last of them in this list.
enum class reason : std::uint8_t {
    none,
    unavailable,       ///< no reachable member has a complete copy
    starting,          ///< the member has not heard from the other owners yet
    not_founded,       ///< see identity::expect
    behind_token,      ///< no reachable copy has all that `after` stands for
    too_few_copies,    ///< fewer members are reachable than `copies`
    overloaded,        ///< the members have more work than fits before the deadline
    disk_behind,       ///< a member's disk is full or slow
    unknown_operation, ///< a member's version of the program lacks the command or query
    unknown_values,    ///< the answer has values that this version of the program does not know
    unreachable,       ///< the coordinator stopped answering
    timeout,           ///< the deadline passed while a member had the request
    erased,            ///< the space was erased, which is permanent
    shard_full,        ///< see options::max_shard
    too_large,         ///< see options::max_command, max_answer and max_name
    too_many_calls,    ///< see options::max_calls
    stopped            ///< this member is leaving
};

/// How much a copy of a shard is known to have.
enum class grade : std::uint8_t {
    partial,  ///< perhaps only the writes that it took as a stand-in
    complete, ///< the shard's history, perhaps without recent writes
    current   ///< an owner that has caught up with the others, and with this member's calls
};

struct write_result {
    shards::outcome outcome = shards::outcome::refused;
    shards::reason reason = shards::reason::none;
    shards::grade grade = shards::grade::partial; ///< of the copy that the command ran on
    shards::token token = {};
    std::string error = {}; ///< what() of the exception
};

template <class Value>
struct read_result {
    shards::outcome outcome = shards::outcome::refused;
    shards::reason reason = shards::reason::none;
    shards::grade grade = shards::grade::partial;
    std::optional<Value> value = {}; ///< there if done; a space that was never written is empty
    std::string error = {};
    shards::token token = {}; ///< of all that it saw
};

/// Which shards a scatter has counted. Each counts in at most one answer; the lists are sorted.
struct coverage {
    /// `refused` if a shard is missing; with read_options::partial, only if all are. The rest is
    /// filled either way.
    shards::outcome outcome = shards::outcome::refused;
    shards::reason reason = shards::reason::none; ///< why shards are missing
    std::vector<std::uint32_t> missing = {};      ///< counted nowhere
    std::vector<std::uint32_t> partial = {};      ///< counted from a partial copy
    std::vector<std::uint32_t> stale = {};        ///< counted from a complete copy, not current
    double covered = 0; ///< the share of shards that are neither missing nor partial, 0 to 1
    std::string error = {};
};

template <class Answer>
struct scatter_result : coverage {
    std::vector<Answer> answers = {};
};

} // namespace joinery::shards
