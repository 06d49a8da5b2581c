// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "members.hpp"

#include <gossip/detail/datagram/links.hpp>
#include <gossip/detail/membership/member_message.hpp>
#include <gossip/membership.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace gossip_test {

// A member that does nothing by itself: it answers pings if it is to, keeps all that it hears, and
// says what a test wants.
class speaker {
public:
    struct message {
        gossip::detail::kind what;
        std::vector<std::byte> body;
        gossip::time_point when;
    };
    using outbox = std::vector<std::vector<std::byte>>;

    explicit speaker(const gossip::membership_config& settings, std::uint64_t seed = 1)
        : name(settings.name),
          zone(settings.zone),
          settings_(settings),
          chance_(seed),
          net_(settings_, chance_) {
        net_.begin(gossip::time_point(std::chrono::nanoseconds(seed)));
    }

    bool answers = true;
    bool helps = true; // says that it has handed a ping on
    std::uint32_t version = 1;
    bool has_left = false, waits = false;
    std::uint64_t incarnation = 0;
    std::string name, zone;
    std::vector<message> heard;

    const std::string& address() const { return net_.self.address; }
    std::uint64_t run() const { return net_.self.run; }
    gossip::detail::hint hint_as(gossip::detail::hint::state is) const {
        return {run(), is, address()};
    }

    // The first datagram of an acquaintance.
    outbox greet(const std::string& whom, gossip::time_point now) {
        net_.hello(whom, now);
        return waiting();
    }
    // Takes a datagram in; what it says to that.
    outbox take(std::span<const std::byte> datagram, gossip::time_point now) {
        outbox said = reaction_to(datagram, now);
        return answers ? said : outbox{};
    }
    template <class Message>
    std::vector<std::byte> say(const Message& of) {
        return seal(gossip::detail::encode_message(of));
    }
    // A word that nobody has asked for.
    std::vector<std::byte> speak() { return seal(probe(gossip::detail::kind::ack, 0)); }
    std::vector<std::byte> seal(std::span<const std::byte> of) {
        return net_.seal(*net_.roster.find(other_), of);
    }

    static gossip::detail::probe_message probe_in(const message& of) {
        gossip::detail::probe_message made;
        gossip::detail::bytes_view rest;
        REQUIRE(gossip::detail::decode_front(of.body, made, rest));
        return made;
    }
    // Calls f(message, when) for those of a type, and forgets them; how many there were.
    template <class Message, class F>
    std::size_t each(F f) {
        std::size_t count = 0;
        std::erase_if(heard, [&](const message& of) {
            if (of.what != Message::of) return false;
            Message made;
            gossip::detail::bytes_view rest;
            REQUIRE(gossip::detail::decode_front(of.body, made, rest));
            f(made, of.when);
            ++count;
            return true;
        });
        return count;
    }
    // When it was pinged, since it was asked last.
    std::vector<gossip::time_point> pings() {
        std::vector<gossip::time_point> all;
        std::erase_if(heard, [&](const message& of) {
            if (of.what == gossip::detail::kind::ping) all.push_back(of.when);
            return of.what == gossip::detail::kind::ping;
        });
        return all;
    }

private:
    outbox reaction_to(std::span<const std::byte> datagram, gossip::time_point now) {
        namespace detail = gossip::detail;
        detail::links::arrival came;
        if (net_.receive({}, datagram, now, came) != gossip::receipt::status::ok) return waiting();
        if (came.found != nullptr) {
            other_ = came.found->number;
            return {seal(probe(detail::kind::ping, 77))};
        }
        if (came.from == nullptr) return waiting();
        other_ = came.from->number;
        heard.push_back({came.what, {came.message.begin(), came.message.end()}, now});
        if (came.what == detail::kind::ping) {
            const auto asked = probe_in(heard.back());
            roster_ = asked.roster;
            if (asked.words) its_version_ = asked.words->version;
            return {seal(probe(detail::kind::ack, asked.nonce))};
        }
        if (came.what == detail::kind::carry && helps)
            return {seal(detail::encode_message(detail::carried_message{}))};
        return waiting();
    }
    std::vector<std::byte> probe(gossip::detail::kind what, std::uint32_t nonce) {
        gossip::detail::probe_message said;
        said.flags = gossip::detail::probe_message::says_words;
        said.nonce = nonce;
        said.has = static_cast<std::uint16_t>(its_version_);
        said.roster = roster_; // as the other one has it, so that there is nothing to compare
        said.words = gossip::detail::own_words{version, has_left, waits, incarnation,
                                               0,       name,     zone,  settings_.metadata};
        joinery::wire::writer w;
        w.u8(static_cast<std::uint8_t>(what));
        said.write(w);
        return w.take();
    }
    outbox waiting() {
        outbox all;
        std::vector<std::byte> buffer(2000);
        while (const auto next = net_.poll(buffer, counts_, [](const auto&) {}))
            all.emplace_back(buffer.begin(),
                             buffer.begin() + static_cast<std::ptrdiff_t>(next->size));
        return all;
    }

    gossip::membership_config settings_;
    gossip::random chance_;
    gossip::detail::links net_;
    gossip::detail::member_id other_ = gossip::detail::nobody;
    gossip::statistics counts_;
    std::uint32_t roster_ = 0;
    std::uint32_t its_version_ = 0;
};

// One real member among speakers; datagrams take no time.
template <class Member>
class company_of {
public:
    struct sent {
        std::string to;
        std::size_t size;
        gossip::time_point when;
    };

    explicit company_of(std::size_t others, gossip::membership_config settings = settings_of("it"))
        : it(std::move(settings), 1) {
        it.tick(now);
        for (std::size_t each = 0; each < others; ++each) join("m" + std::to_string(each));
        run_for(2s);
        events();
        for (speaker& each : all) each.heard.clear();
        sent_to_others.clear();
    }
    static gossip::membership_config settings_of(const std::string& name) {
        gossip::membership_config made;
        made.name = name;
        made.address = name + ":1";
        return made;
    }

    speaker& join(const std::string& name) { return join(settings_of(name)); }
    speaker& join(const gossip::membership_config& settings) {
        all.emplace_back(settings, 100 + all.size());
        deliver(all.back(), all.back().greet("it:1", now));
        return all.back();
    }
    gossip::receipt say(speaker& from, const std::vector<std::byte>& datagram) {
        const auto made = it.receive(from.address(), datagram, now);
        listen();
        return made;
    }
    void run_for(gossip::duration length) {
        for (const auto end = now + length; now < end;) {
            now += 10ms;
            it.tick(now);
            listen();
        }
    }
    // How long it takes until an event comes; more than the longest time if it does not.
    gossip::duration until(event_kind what, gossip::duration longest = 100s) {
        const auto start = now;
        while (now - start <= longest) {
            run_for(10ms);
            if (count_of(take_events(it), what) > 0) break;
        }
        return now - start;
    }
    std::vector<gossip::event> events() { return take_events(it); }
    member_status status(const speaker& of) const {
        for (const gossip::peer& each : it.members())
            if (each.address == of.address()) return each.status;
        return member_status::left;
    }

    gossip::time_point now{1h};
    Member it;
    std::deque<speaker> all;
    std::vector<sent> sent_to_others; // where nobody is
    std::size_t path = 10'000;        // larger datagrams get lost
    std::vector<std::size_t> sizes;   // of all datagrams

private:
    void listen() {
        std::vector<std::byte> buffer(65'536);
        while (const auto next = it.poll_outgoing(buffer)) {
            speaker* to = nullptr;
            for (speaker& each : all)
                if (each.address() == next->to) to = &each;
            if (to == nullptr) sent_to_others.push_back({next->to, next->size, now});
            sizes.push_back(next->size);
            if (to == nullptr || next->size > path) continue;
            deliver(*to, to->take(std::span(buffer).first(next->size), now));
        }
    }
    void deliver(const speaker& from, const speaker::outbox& datagrams) {
        for (const auto& each : datagrams) it.receive(from.address(), each, now);
        if (!datagrams.empty()) listen();
    }
};
using company = company_of<gossip::membership>;

} // namespace gossip_test
