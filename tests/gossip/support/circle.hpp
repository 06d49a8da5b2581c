// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "members.hpp"
#include "puppet.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>
#include <wire/codec.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <span>
#include <string>
#include <vector>

// An engine whose members say what a test wants, and what they hear of it.
namespace circle_test {

using namespace gossip_test;

namespace crdt = joinery::crdt;
namespace detail = joinery::gossip::detail;
namespace wire = joinery::wire;

using state = crdt::or_set<std::string>;
using engine = gossip::engine<state>;

constexpr crdt::replica_id writer{4711};

inline gossip::config settings_of(const std::string& name) {
    gossip::config made;
    made.name = name;
    made.address = name + ":1";
    made.incarnation = 1;
    return made;
}

// An engine and members that are told what to say; all of them are there all the time.
struct circle {
    explicit circle(const gossip::config& settings = settings_of("it"), std::size_t others = 2)
        : it(settings, 1) {
        it.tick(now);
        for (std::size_t each = 0; each < others; ++each) {
            all.emplace_back(settings_of("m" + std::to_string(each)));
            REQUIRE(all.back().meet(it, "it:1", now));
        }
        run_for(2s);
        for (puppet& each : all) each.heard.clear();
        events();
    }

    void run_for(gossip::duration length) {
        for (const auto end = now + length; now < end; now += 10ms) {
            it.tick(now);
            listen();
        }
    }
    void listen() {
        std::vector<std::byte> buffer(65'536);
        while (const auto next = it.poll_outgoing(buffer)) {
            largest = std::max(largest, next->size);
            for (puppet& each : all)
                if (each.address() == next->to) each.hear(std::span(buffer).first(next->size));
        }
        for (puppet& each : all) each.speak(it, now);
    }
    template <class Message>
    gossip::receipt say(std::size_t from, const Message& message) {
        return it.receive(all[from].address(), all[from].seal_message(message), now);
    }
    // Items of the writer, one element each; elements have the numbers of their items.
    void give(std::size_t from, const std::vector<std::uint64_t>& numbers) {
        std::vector<std::vector<std::byte>> deltas;
        detail::items_message items;
        for (const std::uint64_t each : numbers) {
            state delta = crdt::context(state{});
            delta.add({writer.value + each}, std::to_string(each));
            deltas.push_back(wire::encode_nested(delta));
        }
        for (std::size_t each = 0; each < numbers.size(); ++each)
            items.items.push_back({{writer, numbers[each]}, deltas[each]});
        CHECK(say(from, items) == gossip::receipt{});
    }
    void write(const std::string& text) {
        it.update([&](state& s, crdt::replica_id self) { return s.add(self, text); });
    }

    std::vector<gossip::event> events() { return take_events(it); }

    // Calls f(message) for those of a type that a member has had from the engine lately.
    template <class Message, class F>
    std::size_t heard(std::size_t by, F f) {
        std::size_t count = 0;
        std::erase_if(all[by].heard, [&](const std::vector<std::byte>& each) {
            if (static_cast<detail::kind>(each.front()) != Message::of) return false;
            Message message;
            REQUIRE(detail::decode_body(std::span(each).subspan(1), wire::limits{}, message));
            f(message);
            ++count;
            return true;
        });
        return count;
    }
    // The items of the writer that a member was asked for.
    std::set<std::uint64_t> asked(std::size_t of) {
        std::set<std::uint64_t> numbers;
        heard<detail::pull_message>(of, [&](const auto& message) {
            for (const auto& each : message.ranges)
                for (auto n = each.lo; n <= each.hi; ++n) CHECK(numbers.insert(n).second);
        });
        return numbers;
    }
    // How many items a member has heard of and how many it got, and how many that were gone.
    struct tally {
        std::set<std::uint64_t> told, given, gone;
        std::size_t datagrams = 0;
    };
    tally told(std::size_t to, crdt::replica_id origin) {
        tally made;
        heard<detail::advert_message>(to, [&](const auto& message) {
            for (const auto& each : message.adverts)
                for (auto n = each.lo; each.origin == origin && n <= each.hi; ++n)
                    made.told.insert(n);
        });
        made.datagrams = heard<detail::items_message>(to, [&](const auto& message) {
            for (const detail::item& each : message.items)
                if (each.key.origin == origin)
                    (each.bytes.empty() ? made.gone : made.given).insert(each.key.sequence);
        });
        return made;
    }

    engine it;
    std::deque<puppet> all;
    gossip::time_point now{1h};
    std::size_t largest = 0;
};

} // namespace circle_test
