// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../event.hpp"
#include "../../membership_config.hpp"
#include "../../random.hpp"
#include "../../statistics.hpp"
#include "../datagram/links.hpp"
#include "../events.hpp"
#include "invitations.hpp"
#include "member_message.hpp"
#include "witnessed_clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// This process as a member: what it is, its way to the others, and how it speaks to them.
///
/// State      its settings and links; the version of its own words.
/// Invariant  every member hears its newest words, or is told them again.
class this_member {
public:
    /// Throws std::invalid_argument if a datagram has no room for what it says of itself.
    this_member(membership_config given, std::uint64_t seed)
        : settings(std::move(given)),
          chance(wire::mix(wire::mix(seed, settings.incarnation),
                           wire::content_hash64(bytes_of(settings.name)))),
          events(settings.max_events),
          links(settings, chance),
          invited(settings),
          version_(static_cast<std::uint32_t>(chance.next()) | 1U) {
        if (settings.name.empty() || settings.name.size() > max_text ||
            settings.address.size() > max_text || settings.zone.size() > max_text ||
            settings.metadata.size() > max_metadata)
            throw std::invalid_argument("gossip: name, address, zone or metadata too large");
        if (!fits(settings.address, settings.metadata))
            throw std::invalid_argument("gossip: max_datagram is too small");
    }

    membership_config settings;
    random chance;
    detail::events events;
    detail::links links;
    invitations invited;
    witnessed_clock clock;
    membership_statistics counts;
    std::uint64_t schema = 0; ///< of the state, for the others
    bool leaving = false;
    bool takes_messages = false;
    std::uint8_t handover = 0; ///< see handover_flags
    bool takes_guards = false; ///< see own_words
    std::uint64_t capabilities = 0;

    time_point now() const { return clock.now(); }
    member* find(member_id number) { return links.roster.find(number); }

    void tell(event_kind what, std::string address = {}) {
        events.tell({what, settings.name, std::move(address), {}, 0, {}});
    }
    event& tell(event_kind what, const member& of, std::uint64_t amount = 0) {
        return events.tell({what, of.known.name, of.known.address, {}, amount, {}});
    }
    void report_other_state(std::string_view address) {
        if (now() < next_report_) return;
        next_report_ = now() + std::chrono::minutes(1);
        events.tell({event_kind::schema_differs, {}, std::string(address), {}, 0, {}});
    }
    void report_full_roster(std::string_view newcomer) {
        if (now() < next_roster_report_) return;
        next_roster_report_ = now() + std::chrono::minutes(1);
        events.tell({event_kind::member_unreachable,
                     {},
                     std::string(newcomer),
                     {},
                     settings.max_members,
                     {"max_peers"}});
    }

    // What it says of itself
    own_words words() const {
        return {version_,       leaving,       false,         settings.incarnation,
                schema,         settings.name, settings.zone, settings.metadata,
                takes_messages, handover,      takes_guards,  capabilities};
    }
    void renew_words() {
        do ++version_;
        while (version() == 0);
    }
    /// The end of the version, by which members say what they know.
    std::uint16_t version() const { return static_cast<std::uint16_t>(version_); }
    bool is_known_to(const member& m) const { return m.has == version(); }
    /// Whether a datagram has room to say this.
    bool fits(const std::string& address, const std::vector<std::byte>& metadata) const {
        if (address.size() > max_text || metadata.size() > max_metadata) return false;
        own_words said = words();
        said.metadata = metadata;
        return link::overhead_to_strangers({0, address}) + probe_message::fixed_bytes +
                   said.bytes() + max_borne <=
               settings.max_datagram;
    }
    /// The bytes of a message that reaches every member.
    std::size_t sure_room() const {
        return (std::min)(settings.max_datagram, any_path) - link::overhead;
    }
    static constexpr std::size_t any_path = 500; ///< bytes that each path takes

    /// A hash of all that are live for it.
    std::uint32_t roster() const {
        std::uint32_t sum = 0;
        for (const std::uint32_t each : links.roster.sums()) sum += each;
        return sum;
    }

    // How it speaks
    /// A question, its answer, or a word that nobody has asked for.
    void say(member& to, kind what, std::uint32_t nonce = 0) {
        if (what == kind::ping) nonce = open_question(to);
        post(to, !leaving, [&](wire::writer& w) { write(w, to, what, nonce); });
    }
    /// The same as a datagram that a helper hands on.
    std::vector<std::byte> sealed(member& to, kind what, std::uint32_t nonce = 0) {
        if (what == kind::ping) nonce = open_question(to);
        rewrite(scratch_, [&](wire::writer& w) { write(w, to, what, nonce); });
        return links.seal(to, scratch_);
    }
    /// Sends a ping that opens no question, so its ack changes neither health nor suspicions.
    void ping_untimed(const member& to) {
        post(to, false,
             [&](wire::writer& w) { putter{w}.fixed(kind::ping).part(standing(to, 0)); });
    }
    /// A question that is as long as a datagram of `size` bytes.
    void try_size(member& to, std::size_t size) {
        post(to, false, [&](wire::writer& w) {
            probe_message message = standing(to, open_question(to, size));
            message.flags |= probe_message::filled;
            putter{w}.fixed(kind::ping).part(message);
            while (w.size() + link::overhead < size) w.u8(0);
        });
    }
    /// Its answer, to which nothing is added: a search must not set off comparisons of states.
    void confirm_size(member& to, std::uint32_t nonce) {
        post(to, false, [&](wire::writer& w) { write(w, to, kind::ack, nonce); });
    }
    template <class Message>
    void send(member& to, const Message& message) {
        post(to, false, [&](wire::writer& w) { write_message(w, message); });
    }
    void hello(std::string_view address) { links.hello(address, now()); }

    /// Whether the member is invited and, with confirm_joins, the application has let it in.
    bool lets_in(const member& m) const {
        if (invited.keeps_out(m)) return false;
        if (!settings.confirm_joins || m.listed || links.roster.live().empty()) return true;
        const auto at = judged.find(m.known.name);
        return at != judged.end() && at->second;
    }
    containers::tree_map<std::string, bool> judged;

private:
    static constexpr std::size_t max_borne = 24; ///< bytes that others add to pings and acks

    probe_message standing(const member& to, std::uint32_t nonce) const {
        probe_message message;
        message.nonce = nonce;
        // Who has let this one in meanwhile is to say so.
        message.has = to.waits ? std::uint16_t{0} : static_cast<std::uint16_t>(to.version);
        message.roster = roster();
        return message;
    }
    void write(wire::writer& w, member& to, kind what, std::uint32_t nonce) {
        probe_message message = standing(to, nonce);
        if (to.listed && to.known.status == member_status::suspect)
            message.flags |= probe_message::doubts;
        if (!is_known_to(to) || leaving) {
            message.flags |= probe_message::says_words;
            message.words = words();
            message.words->waits = !lets_in(to);
            to.told = now();
        }
        putter{w}.fixed(what).part(message);
    }
    std::uint32_t open_question(const member& to, std::size_t size = 0) {
        const auto nonce = static_cast<std::uint32_t>(links.number()) | 1U;
        questions::question& question = links.questions.open(nonce, now());
        question.whom = to.number;
        question.size = size;
        return nonce;
    }
    template <class Write>
    void post(const member& to, bool bears, Write&& write) {
        links.queue.add(to.number, bears, write);
    }

    time_point next_report_ = (time_point::min)();
    time_point next_roster_report_ = (time_point::min)();
    std::uint32_t version_; ///< of its own words
    std::vector<std::byte> scratch_;
};

} // namespace joinery::gossip::detail
