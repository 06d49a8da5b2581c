// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/gossip/support/open_line.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace joinery::bench::hostile {

using namespace std::chrono_literals;
namespace detail = gossip::detail;

using state = crdt::or_set<std::string>;
using engine = gossip::engine<state>;
using line = gossip_test::open_line<engine>;

inline std::string address_of(std::size_t node) {
    return "worker-" + std::to_string(node) + ".jobs.example:7117";
}
/// Every other one does not know its address, and is answered where it speaks from.
inline gossip::config config_of(std::size_t node, std::uint64_t life = 1) {
    gossip::config made;
    made.name = "worker-" + std::to_string(node);
    if (node % 2 == 0) made.address = address_of(node);
    made.incarnation = life;
    made.secret.assign(32, std::byte{7});
    made.seeds = {address_of(0), address_of(2)};
    return made;
}
inline bool all_there(const line& on) {
    return std::all_of(on.engines.begin(), on.engines.end(), [&](const auto& each) {
        return each.second.live_count() + 1 == on.engines.size() + on.puppets.size();
    });
}

/// Five members that write, and somebody on the line who has every datagram since their start. It
/// holds some back and sends all of them again: altered or not, early and late, to any member, from
/// the addresses of members and from others, where nobody has ever spoken.
class captured_line {
public:
    explicit captured_line(std::uint64_t seed) : on_(seed) {
        on_.loss = 50;
        on_.doubles = 20;
        on_.most_seen = 20'000;
        for (std::size_t node = 0; node < members; ++node) {
            places_.push_back(address_of(node));
            on_.engines.emplace(places_.back(), engine(config_of(node), seed * 100 + node));
        }
        work(10s, false);
        // What was meant for an earlier life is in its hands, too.
        const std::size_t reborn = on_.chance.below(members);
        engine next(config_of(reborn, 2), seed * 100 + members);
        next.merge_local(on_.engines.at(address_of(reborn)).state());
        on_.engines.at(address_of(reborn)) = std::move(next);
        work(10s, false);
        on_.run_until([&] { return all_there(on_); }, 60s);
        for (auto& [address, each] : on_.engines)
            while (each.poll_event()) {}
        on_.sent_to.clear();
        work(30s, true);
        on_.loss = 0;
        on_.run_for(30s);
    }

    /// Members whose state is not what the members have written.
    std::size_t changed() const {
        return static_cast<std::size_t>(
            std::count_if(on_.engines.begin(), on_.engines.end(), [&](const auto& each) {
                std::set<std::string> has;
                for (const std::string& text : each.second.state().elements()) has.insert(text);
                return has != written_;
            }));
    }
    /// How often a member was taken for gone, for moved or for somebody else.
    std::size_t displaced() {
        std::size_t sum = 0;
        for (auto& [address, each] : on_.engines) {
            sum += members - 1 - std::min(each.live_count(), members - 1);
            while (const auto told = each.poll_event()) {
                using kind = gossip::event_kind;
                sum += told->kind == kind::member_down || told->kind == kind::member_left ||
                       told->kind == kind::member_moved || told->kind == kind::member_reborn ||
                       told->kind == kind::id_clash;
            }
        }
        return sum;
    }
    /// Bytes to a silent address over those that seemed to come from there: the greatest ratio.
    double drawn() const {
        double most = 0;
        for (const auto& [address, bytes] : named_)
            if (const auto to = on_.sent_to.find(address); to != on_.sent_to.end())
                most = std::max(most, static_cast<double>(to->second) / static_cast<double>(bytes));
        return most;
    }

private:
    static constexpr std::size_t members = 5;

    void work(gossip::duration length, bool hostile) {
        for (const auto end = on_.now + length; on_.now < end; on_.run_for(100ms)) {
            if (on_.chance.chance(1, 3)) write();
            for (int each = 0; hostile && each < 20; ++each) send_again();
        }
    }
    void write() {
        auto at =
            std::next(on_.engines.begin(), static_cast<std::ptrdiff_t>(on_.chance.below(members)));
        const std::string fresh = "text " + std::to_string(++texts_);
        at->second.update([&](state& all, auto self) { return all.add(self, fresh); });
        written_.insert(fresh);
        if (!on_.chance.chance(1, 2)) return;
        const std::string old = at->second.state().elements().front();
        at->second.update([&](state& all, auto self) { return all.remove(self, old); });
        written_.erase(old);
    }
    void send_again() {
        const std::string silent = "1.1.1.1:" + std::to_string(1 + on_.chance.below(500));
        const auto sent = gossip_test::send_again(on_, places_, silent);
        if (sent.from == silent) named_[silent] += sent.bytes.size();
    }

    line on_;
    std::vector<std::string> places_;
    std::set<std::string> written_;
    std::map<std::string, std::size_t> named_;
    int texts_ = 0;
};

/// A member tells all others of members at addresses where nobody has ever spoken: the greatest
/// ratio of the bytes that one of these is sent, by all together, to those that told of it.
inline double drawn_by_hints(std::uint64_t seed) {
    line on(seed);
    for (std::size_t node = 0; node < 5; ++node)
        on.engines.emplace(address_of(node), engine(config_of(node), seed * 100 + node));
    on.puppets.emplace(address_of(6), config_of(6));
    if (!on.run_until([&] { return all_there(on); }, 60s)) return 1e9;
    on.sent_to.clear();
    std::vector<std::string> invented;
    for (int each = 0; each < 50; ++each) invented.push_back("1.1.1.1:" + std::to_string(each));
    detail::hints_message told;
    for (const std::string& each : invented)
        told.hints.push_back({on.chance.next(), detail::hint::state::there, each});
    on.puppets.at(address_of(6)).say(told);
    on.run_for(120s);
    double most = 0;
    for (const detail::hint& each : told.hints)
        most = std::max(most, static_cast<double>(on.sent_to[std::string(each.address)]) /
                                  static_cast<double>(5 * (each.bytes() - 1)));
    return most;
}

} // namespace joinery::bench::hostile
