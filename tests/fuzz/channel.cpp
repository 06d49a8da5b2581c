// SPDX-License-Identifier: Apache-2.0
// The packets of a channel: any bytes, also from a peer that knows the channel's names. Also the
// two small messages of churn: a parcel, and a request to remove a voter.
#include <extras/detail/runtime/host/voter_message.hpp>
#include <gossip/channels.hpp>
#include <gossip/detail/durable/spares.hpp>

#include "../gossip/support/channel_pair.hpp"
#include "target.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>

namespace channel_target {

namespace {

using namespace std::chrono_literals;
using joinery::gossip::detail::packet;
constexpr auto peer = gossip_test::bare_link::peer;

void read_packet(fuzz::view in) {
    packet read;
    if (!read.read(in)) return;
    fuzz::bytes again(2000);
    again.resize(read.write_head(again));
    again.insert(again.end(), read.bytes.begin(), read.bytes.end());
    fuzz::require(std::ranges::equal(again, in), "a packet is written as it was read");
}

void read_parcel(fuzz::view in) {
    const auto read = joinery::gossip::detail::parcel::decoded(in);
    if (!read) return;
    const fuzz::bytes again = read->encoded();
    fuzz::require(std::ranges::equal(fuzz::view(again).subspan(1), in.subspan(1)),
                  "a parcel is written as it was read, after its kind");
}

// The input is authenticated, so that it reaches the parser.
void read_voter_message(fuzz::view in) {
    using message = joinery::extras::detail::voter_message;
    const std::array<std::byte, 16> secret{};
    joinery::wire::writer w;
    w.fixed64(message::magic);
    w.raw(in.first((std::min)(in.size(), message::code_at - 8)));
    w.raw(fuzz::bytes(message::code_at - w.bytes().size()));
    w.fixed64(joinery::wire::mac::derived(secret, message::magic)(w.bytes()).lo);
    const auto read = message::read(w.bytes(), secret);
    fuzz::require(read || in.size() > 17, "a message without text can be read");
    fuzz::require(!read || read->text.size() < message::code_at, "the text lies in the datagram");
}

class conversation {
public:
    conversation() {
        two_.passes = [this](std::size_t from, const fuzz::bytes& one) {
            fuzz::require(packet().read(one), "an own packet can be read");
            std::copy_n(one.begin() + 1, names_[from].size(), names_[from].begin());
            return true;
        };
        two_.ends[0].channels.send(peer, {});
        two_.run_for(10ms);
    }

    void step(fuzz::source& in) {
        const std::uint8_t what = in.byte();
        const std::size_t side = what % 2;
        auto& own = two_.ends[side];
        switch (what / 2 % 8) {
            case 0: own.channels.send(peer, fuzz::bytes(sized(in.byte()))); break;
            case 1: two_.run_for(100us * (1 << in.below(14))); break;
            case 2: two_.way.lost = in.below(5) * 2500; break;
            case 3: own.reads = !own.reads; break;
            case 4: own.channels.close(peer); break;
            default: forge(side, in);
        }
    }

    /// Whatever has happened, the next channel works.
    void finish() {
        two_.way.lost = 0;
        for (auto& each : two_.ends) {
            each.reads = true;
            each.channels.close(peer);
        }
        two_.run_for(2s);
        two_.ends[0].channels.send(peer, {}); // ends a channel that a late packet has opened
        two_.run_for(2s);
        const fuzz::bytes last(2000, std::byte{7});
        auto& events = two_.ends[1].events;
        events.clear();
        two_.ends[0].channels.send(peer, last);
        two_.run_for(2s);
        fuzz::require(!events.empty() && events.back().bytes == last, "a new channel delivers");
    }

private:
    std::size_t sized(std::uint8_t choice) {
        const std::size_t size = choice == 255 ? 70'000 : choice * std::size_t{16};
        all_bytes_ += size;
        return size;
    }
    void forge(std::size_t to, fuzz::source& in) {
        fuzz::bytes made{std::byte{in.byte()}};
        made.insert(made.end(), names_[1 - to].begin(), names_[1 - to].end());
        for (std::size_t left = in.below(64); left > 0; --left)
            made.push_back(std::byte{in.byte()});
        read_packet(made);
        all_bytes_ += made.size();
        constexpr std::size_t first_buffers = 8192; // beyond those that `bounded` allows
        fuzz::bounded(all_bytes_ + first_buffers, 9, "memory of a packet",
                      [&] { two_.deliver(to, made); });
    }

    gossip_test::channel_pair two_{1, {}};
    std::array<std::array<std::byte, 16>, 2> names_{}; // in the last packet of each side
    std::size_t all_bytes_ = 0;
};

} // namespace

// Input: a packet, and also the steps of a conversation.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    read_packet(in.all());
    read_parcel(in.all());
    read_voter_message(in.all());
    conversation both;
    for (unsigned n = 0; n < 48 && !in.empty(); ++n) both.step(in);
    both.finish();
}

const fuzz::target target("channel", run);

} // namespace channel_target
