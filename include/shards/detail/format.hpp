// SPDX-License-Identifier: Apache-2.0
#pragma once

// The messages between members, and the entries of the log. docs/internals/shard-format.md
// describes both.

#include "../../crdt/causal_context.hpp"
#include "../../wire/codec.hpp"
#include "../../wire/hash.hpp"
#include "../results.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string_view>
#include <tuple>
#include <vector>

namespace joinery::shards::detail {

using bytes_view = std::span<const std::byte>;
using shard_id = std::uint32_t;
using crdt::causal_context;

inline constexpr std::uint8_t format_version = 1;
inline constexpr std::size_t mebibyte = std::size_t{1} << 20U;
inline constexpr std::size_t max_copy = 1024 * mebibyte; ///< merges go on up to this size
inline constexpr wire::limits received_limits{
    .max_bytes = max_copy + max_copy / 2, .max_items = max_copy, .max_depth = 256};
inline constexpr std::size_t unlimited = (std::numeric_limits<std::size_t>::max)();
inline constexpr wire::limits own_limits{unlimited, unlimited, unlimited, 256};

inline bytes_view bytes_of(std::string_view text) { return std::as_bytes(std::span(text)); }
inline std::string_view text_of(bytes_view bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

/// What all members of a cluster, and the files of each, must agree on.
struct layout {
    /// Set in the encoded `replicas`, so that a layout without copysets keeps its stored bytes.
    static constexpr std::uint32_t copysets_bit = 256;

    std::uint32_t shards = 0;
    std::uint32_t replicas = 0;
    std::uint32_t state_type = 0; ///< wire::type_id
    bool has_copysets = false;

    shard_id shard_of(std::string_view name) const {
        return static_cast<shard_id>(wire::content_hash64(bytes_of(name)) % shards);
    }
    std::uint32_t placement() const { return replicas | (has_copysets ? copysets_bit : 0); }
    std::uint32_t fingerprint() const {
        return static_cast<std::uint32_t>(
            wire::mix(wire::mix(format_version, shards), wire::mix(placement(), state_type)));
    }
    void write(wire::writer& w) const { wire::put(w, std::tuple(shards, placement(), state_type)); }
    void read(wire::reader& r) {
        for (auto* each : {&shards, &replicas, &state_type}) wire::get(r, *each);
        has_copysets = (replicas & copysets_bit) != 0;
        replicas &= ~copysets_bit;
    }
    friend auto operator<=>(const layout&, const layout&) = default;
};

enum class kind : std::uint8_t {
    ping = 1,
    pong,
    goodbye,
    request,
    reply,
    push,
    ack,
    report,
    confirm,
    pull,
    answer,
    digest,
    stalled,
    hello,
    extended_request,
    missed,
    refresh,
    refreshed,
    load,
    spare
};
enum class verb : std::uint8_t { read, query, fold, command, erase, accept_loss };

template <kind Kind>
struct bare {
    static constexpr kind id = Kind;
    static auto parts(auto&) { return std::tie(); }
};

/// Begins each batch.
struct hello {
    static constexpr kind id = kind::hello;
    std::uint64_t wall_ms = 0; ///< 0: the sender has no wall clock

    static auto parts(auto& m) { return std::tie(m.wall_ms); }
};
/// From a member with a backlog of folds, to all.
struct load {
    static constexpr kind id = kind::load;
    std::uint32_t backlog_ms = 0;
    std::uint32_t code = 0;       ///< of the query that it is folding
    std::uint32_t scatter_ms = 0; ///< what one more scatter of that would take

    static auto parts(auto& m) { return std::tie(m.backlog_ms, m.code, m.scatter_ms); }
};

/// From a router to the member that is to serve a call. Routers send an extended_request, except
/// that one of 0.9 sends this form to a member that it has not yet heard.
struct request {
    static constexpr kind id = kind::request;
    static constexpr std::size_t max_shards = 64;
    static constexpr std::size_t max_preferred = 1024;
    std::uint64_t tag = 0;
    verb does = verb::read;
    std::vector<shard_id> shards = {}; ///< of a fold or accept_loss, which have no name
    std::string_view name = {};
    std::uint32_t code = 0; ///< wire::type_id of the command or query
    bytes_view body = {};
    grade need = grade::current;
    token after = {};
    std::uint8_t copies = 1;
    bool may_have_run = false;
    std::uint32_t patience_ms = 0;
    // These travel in an extended_request only.
    std::vector<crdt::dot> preferred = {}; ///< the copy must have them, like those of `after`
    std::uint64_t rank = 0;                ///< of a scatter: all members fold in this order

    /// Makes the name and the body independent of where they came from.
    void copy_views_to(std::vector<std::byte>& bytes) {
        bytes.resize(body.size() + name.size());
        std::ranges::copy(bytes_of(name), std::ranges::copy(body, bytes.begin()).out);
        body = bytes_view(bytes).first(body.size());
        name = text_of(bytes_view(bytes).last(name.size()));
    }
    static auto parts(auto& m) {
        return std::tie(m.tag, m.does, m.shards, m.name, m.code, m.body, m.need, m.after, m.copies,
                        m.may_have_run, m.patience_ms);
    }
};
struct extended_request : request {
    static constexpr kind id = kind::extended_request;
    static auto parts(auto& m) {
        return std::tuple_cat(request::parts(m), std::tie(m.preferred, m.rank));
    }
};

/// A member declines with this reason what it cannot finish in time. Unlike `overloaded`, which
/// says that a buffer is full, that is not retried.
inline constexpr reason shed = reason::timeout;

struct reply {
    static constexpr kind id = kind::reply;
    std::uint64_t tag = 0;
    outcome ended = outcome::refused; ///< refused: this member declines
    reason why = reason::none;
    grade of_copy = grade::partial;
    token written = {};                    ///< or read
    bytes_view body = {};                  ///< the value, or the text of the exception
    std::vector<std::uint8_t> grades = {}; ///< of a fold's shards; above `current`: declined

    static auto parts(auto& m) {
        return std::tie(m.tag, m.ended, m.why, m.of_copy, m.written, m.body, m.grades);
    }
};

/// What a change does to a space, or what a space is.
enum class content : std::uint8_t { nothing, state, tombstone };

/// One write: a dot and its data.
struct change {
    shard_id shard = 0;
    crdt::dot dot = {};
    causal_context needs = {}; ///< a copy without these dots must not take it
    std::string_view name = {};
    content what = content::nothing;
    bytes_view delta = {};

    static auto parts(auto& m) {
        return std::tie(m.shard, m.dot, m.needs, m.name, m.what, m.delta);
    }
};
struct push {
    static constexpr kind id = kind::push;
    std::uint64_t tag = 0; ///< 0: no acknowledgement is wanted
    bytes_view change = {};

    static auto parts(auto& m) { return std::tie(m.tag, m.change); }
};
enum class verdict : std::uint8_t { stored, lacks_dots, skipped };
struct ack {
    static constexpr kind id = kind::ack;
    std::uint64_t tag = 0;
    verdict says = verdict::stored;

    static auto parts(auto& m) { return std::tie(m.tag, m.says); }
};

struct report {
    static constexpr kind id = kind::report;
    shard_id shard = 0;
    causal_context context = {};
    std::uint64_t bytes = 0; ///< about the size of the copy
    std::uint64_t offer = 0; ///< the nonce of a handoff; 0 from an owner

    static auto parts(auto& m) { return std::tie(m.shard, m.context, m.bytes, m.offer); }
};
/// Asks for all reports that are outstanding; `refreshed` follows them, with the same nonce.
struct refresh {
    static constexpr kind id = kind::refresh;
    std::uint64_t nonce = 0;

    static auto parts(auto& m) { return std::tie(m.nonce); }
};
struct refreshed : refresh {
    static constexpr kind id = kind::refreshed;
};
struct confirm {
    static constexpr kind id = kind::confirm;
    shard_id shard = 0;
    std::uint64_t offer = 0;

    static auto parts(auto& m) { return std::tie(m.shard, m.offer); }
};
struct pull {
    static constexpr kind id = kind::pull;
    shard_id shard = 0;
    causal_context base = {};

    static auto parts(auto& m) { return std::tie(m.shard, m.base); }
};
/// What a copy has beyond a base, cut at one instant. With an empty context it declines a pull.
struct answer {
    static constexpr kind id = kind::answer;
    shard_id shard = 0;
    causal_context base = {};
    causal_context context = {};
    bytes_view spaces = {}; ///< a space_entry after the other

    static auto parts(auto& m) { return std::tie(m.shard, m.base, m.context, m.spaces); }
};
struct space_entry {
    std::string_view name = {};
    std::vector<crdt::dot> marks = {};
    content what = content::state;
    bytes_view state = {};

    static auto parts(auto& m) { return std::tie(m.name, m.marks, m.what, m.state); }
};
struct digest {
    static constexpr kind id = kind::digest;
    shard_id shard = 0;
    std::uint64_t of_context = 0;
    std::uint64_t of_spaces = 0;

    static auto parts(auto& m) { return std::tie(m.shard, m.of_context, m.of_spaces); }
};
/// Hands on a replica id, which the sender never uses again.
struct spare {
    static constexpr kind id = kind::spare;
    shard_id shard = 0;
    crdt::dot last = {};

    static auto parts(auto& m) { return std::tie(m.shard, m.last); }
};

/// Writes the parts of a message or an entry, in order. Views are a length and bytes.
template <class Message>
void write_parts(wire::writer& w, const Message& message) {
    const auto put = [&]<class Part>(const Part& part) {
        if constexpr (std::same_as<Part, std::string_view> || std::same_as<Part, bytes_view>) {
            w.varint(part.size());
            w.raw(std::as_bytes(std::span(part)));
        } else {
            wire::put(w, part);
        }
    };
    std::apply([&](const auto&... part) { (put(part), ...); }, Message::parts(message));
}
/// Views point into the reader's bytes.
template <class Message>
bool read_parts(wire::reader& r, Message& message) {
    const auto get = [&]<class Part>(Part& part) {
        if constexpr (std::same_as<Part, std::string_view>)
            part = text_of(r.raw(r.length()));
        else if constexpr (std::same_as<Part, bytes_view>)
            part = r.raw(r.length());
        else
            wire::get(r, part);
    };
    std::apply([&](auto&... part) { (get(part), ...); }, Message::parts(message));
    return r.ok();
}
/// False unless the bytes are exactly one message.
template <class Message>
bool decode(bytes_view bytes, Message& message, const wire::limits& allowed = received_limits) {
    wire::reader r(bytes, allowed);
    return read_parts(r, message) && r.left() == 0;
}

} // namespace joinery::shards::detail
