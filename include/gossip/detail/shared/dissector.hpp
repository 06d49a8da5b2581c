// SPDX-License-Identifier: Apache-2.0
#pragma once

// Optional: only joinery::tool includes this, to print captured datagrams. It has no public names.

#include "../../../containers/hex.hpp"
#include "../../../wire/detail/shared/name_of.hpp"
#include "../datagram/greeting.hpp"
#include "../datagram/link.hpp"
#include "../datagram/message.hpp"
#include "../membership/member_message.hpp"
#include "../transfer/transfer_message.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What a datagram says. Nothing is authenticated, texts are not escaped, and spans are views.
struct dissection {
    std::string text;                    ///< its kind and its fields, or why it cannot be read
    std::optional<std::uint32_t> sender; ///< the upper half of its run
    std::optional<greeting> greets;
    bytes_view greeting_bytes;
    std::optional<own_words> words;
    std::optional<crdt::replica_id> writer; ///< the id that the sender writes under
    std::vector<item_range> ranges;
    std::vector<item> deltas; ///< with the sequence 0 unless they are items
    bool is_read = false;

    explicit dissection(bytes_view datagram) {
        is_read = read(datagram);
        if (!is_read)
            text += (text.empty() ? "" : ", ") +
                    std::string("unreadable: damaged, or not of this protocol (") +
                    std::to_string(datagram.size()) + " bytes)";
    }

private:
    bool read(bytes_view datagram, bool is_carried = false) {
        if (datagram.size() < link::head_bytes + link::code_bytes) return false;
        const auto what = static_cast<kind>(datagram[0] & ~link::whole_flag);
        if (wire::name_of(what).empty()) return false;
        text += wire::name_of(what);
        if (is_greeting(what)) {
            greets = greeting::read(datagram);
            greeting_bytes = datagram;
            if (greets) sender = static_cast<std::uint32_t>(greets->run >> 32U);
            if (greets) text += ", advertises '" + std::string(greets->address) + "'";
            return greets.has_value();
        }
        bytes_view body = link::message_in(datagram);
        if ((datagram[0] & link::whole_flag) != std::byte{}) {
            const auto said = link::introduction_in(datagram);
            if (!said) return false;
            body = said->message;
        }
        sender = link::sender_in(datagram);
        if (what != kind::carry && what != kind::carried) return read_body(what, body);
        carry_message carry;
        carried_message carried;
        if (what == kind::carry ? !decode_front(body, carry, body)
                                : !decode_front(body, carried, body))
            return false;
        const bytes_view inner = what == kind::carry ? carry.datagram : carried.datagram;
        if (inner.empty()) return true;
        text += what == kind::carry ? " to " + std::string(carry.address) + ": " : ": ";
        return !is_carried && read(inner, true);
    }

    bool read_body(kind what, bytes_view body) {
        switch (what) {
            case kind::digest: return as<digest_message>(body);
            case kind::advert: return as<advert_message>(body);
            case kind::pull: return as<pull_message>(body);
            case kind::items: return as<items_message>(body);
            case kind::answer: return as<answer_message>(body);
            case kind::ping:
            case kind::ack: return as<probe_message>(body);
            case kind::hints: return as<hints_message>(body);
            case kind::page: return as<page_message>(body);
            case kind::about_me: return as<about_me_message>(body);
            case kind::state_chunk: return as<state_chunk>(body);
            default: text += ", " + std::to_string(body.size()) + " bytes";
        }
        if (what == kind::piece) text += " of a larger message, which is not reassembled";
        return true;
    }
    template <class Message>
    bool as(bytes_view body) {
        Message message;
        bytes_view rest;
        if (!decode_front(body, message, rest)) return false;
        if (!requires { message.words; } && !rest.empty())
            text += ", and " + std::to_string(rest.size()) + " unknown bytes";
        if constexpr (requires { message.stand; }) note(message.stand);
        if constexpr (requires { message.adverts; }) ranges = message.adverts;
        if constexpr (requires { message.ranges; }) ranges = message.ranges;
        if constexpr (requires { message.items; })
            deltas.assign(message.items.begin(), message.items.end());
        if constexpr (requires { message.part; }) deltas.push_back({{}, message.part});
        if constexpr (requires { message.id; }) writer = message.id;
        if constexpr (requires { message.hints; })
            for (const hint& each : message.hints)
                text +=
                    ", " + std::string(each.address) + " is " + std::string(wire::name_of(each.is));
        if constexpr (requires { message.serial; }) note(message);
        if constexpr (requires { message.words; }) {
            words = message.words;
            if (words && words->left) text += ", has left";
            if ((message.flags & probe_message::doubts) != 0) text += ", suspects the receiver";
            if (standing stand; decode_front(rest, stand, rest)) note(stand);
        }
        return true;
    }
    void note(const standing& stand) {
        static constexpr std::array<std::pair<standing::flag, const char*>, 5> flags{
            {{standing::leaving, ", leaving"},
             {standing::behind, ", not caught up"},
             {standing::ahead, ", has a stamp far ahead of its clock"},
             {standing::backlog, ", has a backlog"},
             {standing::receiving, ", receives a state"}}};
        text += ", root " + containers::to_hex(stand.root >> 32U, 8);
        for (const auto& [flag, meaning] : flags)
            if ((stand.flags & flag) != 0) text += meaning;
    }
    void note(const state_chunk& chunk) {
        text += chunk.count == 0 ? ", refuses the transfer" : " " + std::to_string(chunk.number);
        if (chunk.count > 1) text += ", part of a larger record, which is not reassembled";
        if (chunk.count != 1 || chunk.bytes.empty()) return;
        const auto record = static_cast<record_kind>(chunk.bytes[0]);
        text += ", " + std::string(wire::name_of(record));
        if (record == record_kind::live || record == record_kind::cancelled)
            deltas.push_back({{}, chunk.bytes.subspan(1)});
    }
};

/// The datagrams of a captured packet. With segmentation offload, a capture sees those of one
/// system call as one packet: all but the last have one size, and their heads count upwards.
inline std::vector<bytes_view> segments_of(bytes_view packet, bool is_sealed) {
    const std::size_t count_at = is_sealed ? 23 : 5, head = count_at + 2;
    const auto begins_second = [&](std::size_t at) {
        const auto count = fixed_at<std::uint16_t>(&packet[at + count_at]);
        return std::ranges::equal(packet.subspan(1, count_at - 1),
                                  packet.subspan(at + 1, count_at - 1)) &&
               static_cast<std::uint16_t>(count - 1) == fixed_at<std::uint16_t>(&packet[count_at]);
    };
    std::size_t size = head + link::code_bytes;
    while (size + head <= packet.size() && !begins_second(size)) ++size;
    if (size + head > packet.size()) return {packet};
    std::vector<bytes_view> all;
    for (std::size_t at = 0; at < packet.size(); at += size)
        all.push_back(packet.subspan(at, (std::min)(size, packet.size() - at)));
    return all;
}

} // namespace joinery::gossip::detail
