// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace joinery::gossip::detail {

/// What a message is, its first byte; see docs/internals/gossip-format.md. Unknown numbers are
/// refused and counted.
enum class kind : std::uint8_t {
    digest = 1,         ///< roots and adverts
    pull = 2,           ///< asks for items
    items = 3,          ///< deltas by (origin, sequence)
    question = 4,       ///< a reconciler's frame about the entries of a field
    reply = 5,          ///< a responder's
    differences = 6,    ///< entries that the other lacks or holds in another version
    ask = 7,            ///< entries wanted, and what the asker holds of them
    answer = 8,         ///< part of a state
    context = 9,        ///< part of the causal context, with the root it was taken under
    offer = 10,         ///< a message above a datagram, by digest and length
    want = 11,          ///< byte ranges of an offered message
    piece = 12,         ///< one byte range
    ping = 13,          ///< are you there
    ack = 14,           ///< yes; or, with no question before it, a word about the sender
    carry = 15,         ///< hand this datagram on to that member
    carried = 16,       ///< a datagram that a helper hands on
    hints = 17,         ///< who is there, or does not answer: ask them yourself
    sync = 18,          ///< sums of my table: what have you that I have not
    page = 19,          ///< hints, as an answer
    rekeyed = 20,       ///< this cluster's secret is no longer the one you use
    fields = 21,        ///< where each field of a state stands
    advert = 22,        ///< news: which items there are
    about_me = 23,      ///< what do you know of me
    about_you = 24,     ///< this
    hello = 25,         ///< who is there
    welcome = 26,       ///< I am
    application = 27,   ///< bytes of the program around the engine
    handover = 28,      ///< a packet of the channels on which replicas pass ids
    flow_probe = 29,    ///< follows payload, and asks what has arrived
    flow_report = 30,   ///< the answer
    state_request = 31, ///< asks for the whole state, and says which chunks are missing
    state_chunk = 32,   ///< a part of one of its pieces
    sweep_chunk = 33,   ///< a part of a record of a sweep, in either direction
    sweep_ack = 34,     ///< says which of those are missing
    sweep_skip = 35,    ///< withdraws all pulls and asks, since a sweep replaces them
    compressed = 36,    ///< items, a bundle or an answer
    bundle = 37,        ///< items along an edge of the spanning tree
    summary = 38,       ///< late adverts of what the tree has carried
    other_view = 39     ///< answers either: my tree is not yours
};
inline constexpr std::size_t kinds = 33; ///< that statistics tell apart

/// That of a compressed message is the kind of its original.
constexpr kind kind_of(std::span<const std::byte> message) {
    const auto first = static_cast<kind>(message.front());
    return first == kind::compressed && message.size() > 1 ? static_cast<kind>(message[1]) : first;
}

/// The kind under which statistics count it.
constexpr kind counted_as(kind what) {
    if (what == kind::bundle) return kind::items;
    return what == kind::summary || what == kind::other_view ? kind::advert : what;
}

constexpr bool is_greeting(kind what) {
    return what == kind::hello || what == kind::welcome || what == kind::rekeyed;
}
/// What membership says, and handles itself.
constexpr bool is_membership(kind what) {
    return (what >= kind::ping && what <= kind::page) || is_greeting(what);
}
constexpr bool bears_state(kind what) {
    return what == kind::items || what == kind::answer || what == kind::context ||
           what == kind::state_chunk || what == kind::sweep_chunk || what == kind::bundle;
}
/// Chunks are not: the records that they are cut from are.
constexpr bool may_be_compressed(kind what) {
    return what == kind::items || what == kind::answer || what == kind::bundle;
}
/// Not the messages that carry blobs: a blob within a blob would have no bound.
constexpr bool may_be_blob(kind what) {
    return what <= kind::context || what == kind::fields || what == kind::advert ||
           what == kind::state_chunk || what == kind::sweep_chunk || what == kind::compressed;
}
constexpr bool is_of_sweeps(kind what) {
    return what >= kind::sweep_chunk && what <= kind::sweep_skip;
}
/// The messages of a repair or a transfer. They cease soon if their sender hears no answer.
constexpr bool is_of_transfers(kind what) {
    return (what >= kind::question && what <= kind::piece) ||
           (what >= kind::flow_report && what <= kind::sweep_ack);
}
constexpr bool is_of_replicas(kind what) {
    return what == kind::about_me || what == kind::about_you;
}

} // namespace joinery::gossip::detail
