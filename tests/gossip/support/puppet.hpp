// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/entries.hpp>
#include <gossip/config.hpp>
#include <gossip/detail/datagram/message.hpp>
#include <gossip/detail/flow/send_window.hpp>
#include <gossip/detail/membership/members.hpp>
#include <gossip/detail/state/field_indexes.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace gossip_test {

// The ids of a state's entries in a cluster.
template <class State>
std::vector<joinery::crdt::entry_id> ids_of(const State& state,
                                            const joinery::gossip::config& settings) {
    std::vector<joinery::crdt::entry_id> ids;
    joinery::crdt::for_each_entry(
        state, [&](joinery::crdt::entry_id id, const auto&) { ids.push_back(id); },
        joinery::gossip::detail::first_path(joinery::wire::keyed_hasher(settings.secret)));
    return ids;
}

// A real member that says whatever a test wants: it has greeted the one under test as all do.
class puppet {
public:
    explicit puppet(const joinery::gossip::config& settings, std::uint64_t schema = 0)
        : it_(joinery::gossip::membership_of(settings), 1) {
        constexpr std::uint64_t of_type = 0xffff'ffff; // the other half names the secret
        it_.self.schema =
            (joinery::wire::keyed_hasher(settings.secret).id() & ~of_type) | (schema & of_type);
    }
    const std::string& address() const { return it_.self.settings.address; }

    bool reports_flow = true;

    void take_messages() { it_.self.takes_messages = true; }

    void take_tree() { it_.self.capabilities = joinery::gossip::detail::capability::spanning_tree; }
    // Announces a state of so many thousand entries.
    void claim_state(std::uint8_t thousands) {
        borne_.assign(joinery::gossip::detail::standing::bytes, std::byte{1});
        borne_.push_back(std::byte{thousands});
    }

    // The two become members for each other.
    template <class Engine>
    bool meet(Engine& other, const std::string& at, joinery::gossip::time_point now) {
        it_.advance(now);
        const auto seeds = std::exchange(it_.self.settings.seeds, {at}); // so it is invited
        it_.self.links.hello(at, it_.now());
        for (int round = 0; round < 8; ++round) {
            for (const auto& each : said()) other.receive(address(), each, now);
            hear(other, now);
        }
        it_.self.settings.seeds = seeds;
        with_ = it_.self.links.roster.live().empty() ? 0 : it_.self.links.roster.live().front();
        return with_ != 0;
    }
    // Greets the other one and falls silent.
    template <class Engine>
    void knock(Engine& other, const std::string& at, joinery::gossip::time_point now) {
        it_.advance(now);
        it_.self.links.hello(at, it_.now());
        for (const auto& each : said()) other.receive(address(), each, now);
        hear(other, now);
        for (const auto& each : said()) other.receive(address(), each, now);
    }
    // Takes in what the other one has to say, of which it keeps the data.
    template <class Engine>
    void hear(Engine& other, joinery::gossip::time_point now) {
        std::vector<std::byte> buffer(65'536);
        it_.advance(now);
        it_.tick();
        while (const auto next = other.poll_outgoing(std::span(buffer))) {
            if (next->to == address()) hear(std::span(buffer).first(next->size));
        }
    }
    void hear(std::span<const std::byte> datagram) {
        joinery::gossip::detail::members::incoming came;
        it_.receive({}, datagram, came);
        if (came.from == nullptr || is_membership(came.what)) return;
        if (came.what == joinery::gossip::detail::kind::flow_probe) return report_flow(came);
        std::vector<std::byte> message(came.message.begin(), came.message.end());
        message.insert(message.begin(), static_cast<std::byte>(came.what));
        heard.push_back(std::move(message));
    }
    // Says what a member has to say by itself, such as answers to pings.
    template <class Engine>
    void speak(Engine& other, joinery::gossip::time_point now) {
        it_.advance(now);
        it_.tick();
        for (const auto& each : said()) other.receive(address(), each, now);
    }
    std::vector<std::vector<std::byte>> heard; // messages

    // A datagram of any message, which begins with its kind.
    std::vector<std::byte> seal(std::span<const std::byte> message) {
        return it_.self.links.seal(*it_.self.links.roster.find(with_), message);
    }
    template <class Message>
    std::vector<std::byte> seal_message(const Message& message) {
        return seal(joinery::gossip::detail::encode_message(message));
    }

    // As a node of a simulated network it is a member of all others, and says this to each of them:
    // to how many.
    template <class Message>
    std::size_t say(const Message& message) {
        const auto& live = it_.self.links.roster.live();
        for (const auto each : live) it_.self.send(*it_.self.find(each), message);
        return live.size();
    }
    // The runs that it has met, and where.
    std::vector<std::pair<std::uint64_t, std::string>> met() const {
        std::vector<std::pair<std::uint64_t, std::string>> all;
        it_.self.links.roster.for_each(
            [&](const auto& each) { all.emplace_back(each.run, each.known.address); });
        return all;
    }
    void receive(std::string_view from, std::span<const std::byte> datagram,
                 joinery::gossip::time_point now) {
        joinery::gossip::detail::members::incoming came;
        it_.advance(now);
        if (it_.receive(from, datagram, came) != joinery::gossip::receipt::status::ok) return;
        const auto greeted = joinery::gossip::detail::greeting::read(datagram);
        if (greeted && greeted->what == joinery::gossip::detail::kind::welcome)
            cookies[std::string(from)] = greeted->cookie;
        if (greeted && greeted->what == joinery::gossip::detail::kind::hello)
            asked = {std::string(from), greeted->nonce};
    }
    std::pair<std::string, std::uint64_t> asked;  // who greeted it last, and with which number
    std::map<std::string, std::uint64_t> cookies; // that others have given it
    void tick(joinery::gossip::time_point now) {
        it_.advance(now);
        it_.tick();
    }
    joinery::gossip::time_point next_deadline() const {
        return it_.self.clock.outside(it_.deadline());
    }
    std::optional<joinery::gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        joinery::gossip::statistics counts;
        return it_.self.links.poll(buffer, counts, [&](auto& bytes) {
            bytes.insert(bytes.end(), borne_.begin(), borne_.end());
        });
    }

private:
    // Without a report, the other one's send window would stay full.
    void report_flow(const joinery::gossip::detail::members::incoming& came) {
        joinery::gossip::detail::flow_probe probe;
        if (reports_flow && decode_body(came.message, {}, probe))
            it_.self.send(*came.from, joinery::gossip::detail::flow_report{probe});
    }
    std::vector<std::vector<std::byte>> said() {
        std::vector<std::vector<std::byte>> all;
        std::vector<std::byte> buffer(2000);
        while (const auto next = poll_outgoing(buffer))
            all.emplace_back(buffer.begin(),
                             buffer.begin() + static_cast<std::ptrdiff_t>(next->size));
        return all;
    }

    joinery::gossip::detail::members it_;
    joinery::gossip::detail::member_id with_ = 0;
    std::vector<std::byte> borne_; // by pings and acks
};

} // namespace gossip_test
