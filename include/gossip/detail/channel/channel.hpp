// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../channel_options.hpp"
#include "../../peer.hpp"
#include "../../random.hpp"
#include "congestion.hpp"
#include "packet.hpp"
#include "receiver.hpp"
#include "sender.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

namespace joinery::gossip::detail {

/// What all channels of a process share.
struct channel_context {
    channel_options options;
    random chance;
    time_point now;
    channel_statistics stats;

    std::uint64_t new_name() { return chance.next() | 1U; }
};

/// The successive channels with one peer. Each end names its side at random, and a packet bears
/// both names. One that bears others is answered with the offer of a name that is still free.
///
/// State      the own name, the peer's once it is known, and the own name of the next channel.
/// Invariant  a name is used for one channel, and bytes are sent only to a name that was offered in
///            answer to the own. So no delayed or replayed packet opens or closes a channel twice.
/// Source     the verification tags of SCTP, RFC 9260, 5.2.
template <class = void>
class channel {
public:
    explicit channel(channel_context& all)
        : in_(all.options), name_(all.new_name()), next_name_(all.new_name()) {}

    channel_sender<> out;
    std::optional<time_point> last_heard;

    bool is_idle() const { return peer_name_ == 0 && out.waiting() == 0 && !has_closed_; }
    time_point unanswered_since() const {
        return peer_name_ == 0 ? first_asked_ : out.unanswered_since();
    }

    void receive(const packet& came, channel_context& all) {
        last_heard = all.now;
        if (came.is(packet::offers)) return take_offer(came, all);
        if (came.to == next_name_) close_for_peer(all); // it has begun anew
        const bool is_free = peer_name_ == 0 || peer_name_ == came.from;
        if (came.to != name_ || !is_free) {
            if (came.to != 0) ++all.stats.refused;
            offer_ = {came.from, is_free ? name_ : next_name_, came.to};
            return;
        }
        if (peer_name_ == 0) open(came.from, all);
        if (came.is(packet::acks)) {
            if (!out.is_possible(came.ack)) return void(++all.stats.refused);
            out.take(came.ack, all.now, all.stats);
        }
        if (came.is(packet::carries) && !in_.take(came, all.now)) ++all.stats.refused;
    }

    /// Writes the next packet and returns its length, or 0. Precondition: packet::least_room.
    std::size_t write(packet& made, std::span<std::byte> into, channel_context& all) {
        if (offer_) {
            const offer said = *std::exchange(offer_, std::nullopt);
            made.flags = packet::offers;
            made.to = said.to;
            made.from = said.name;
            made.refused = said.refused;
            return made.write_head(into);
        }
        made.flags = 0;
        made.to = peer_name_;
        made.from = name_;
        if (peer_name_ == 0) return ask(all.now) ? made.write_head(into) : 0;
        const bool carries = out.may_send(all.now);
        if (carries ? in_.may_acknowledge() : in_.must_acknowledge())
            in_.acknowledge(made, into.size(), all.now);
        if (carries) return out.write(made, into, all.now);
        return made.flags != 0 ? made.write_head(into) : 0;
    }
    bool has_work(time_point now) {
        if (offer_) return true;
        if (peer_name_ == 0) return out.waiting() != 0 && ask_again_ == never;
        return out.may_send(now) || in_.must_acknowledge();
    }

    std::optional<channel_event> poll(crdt::replica_id peer, channel_context& all) {
        if (in_.is_broken()) {
            ++all.stats.too_large;
            close(all);
        }
        if (std::exchange(has_closed_, false)) return {{channel_event_kind::closed, peer, {}}};
        if (std::exchange(has_opened_, false)) return {{channel_event_kind::opened, peer, {}}};
        auto bytes = in_.poll();
        if (!bytes) return std::nullopt;
        return {{channel_event_kind::message, peer, std::move(*bytes)}};
    }

    void tick(channel_context& all) {
        if (all.now >= ask_again_) ask_again_ = never;
        in_.tick(all.now);
        out.tick(all.now, all.stats);
    }
    time_point deadline() const { return (std::min)({ask_again_, in_.deadline(), out.deadline()}); }

    /// Drops everything in flight, and notifies the peer once.
    void close(channel_context& all) {
        if (peer_name_ != 0) offer_ = {peer_name_, next_name_, name_};
        has_closed_ = has_closed_ || peer_name_ != 0 || out.waiting() != 0;
        has_opened_ = false;
        out = {};
        in_ = channel_receiver<>(all.options);
        name_ = std::exchange(next_name_, all.new_name());
        peer_name_ = 0;
        stop_asking();
    }

private:
    static constexpr time_point never = (time_point::max)();
    struct offer {
        std::uint64_t to = 0;
        std::uint64_t name = 0;
        std::uint64_t refused = 0;
    };

    void take_offer(const packet& came, channel_context& all) {
        if (came.to != name_ || came.refused != peer_name_) return;
        if (peer_name_ == 0) return open(came.from, all);
        close_for_peer(all);
    }
    void close_for_peer(channel_context& all) {
        close(all);
        offer_.reset();
    }
    void open(std::uint64_t peer_name, const channel_context& all) {
        peer_name_ = peer_name;
        out.open(all.now, all.options);
        has_opened_ = true;
        stop_asking();
    }
    bool ask(time_point now) {
        if (!has_work(now)) return false;
        first_asked_ = (std::min)(first_asked_, now);
        ask_again_ = now + path_delay().timeout(questions_++ / 4);
        return true;
    }
    void stop_asking() {
        first_asked_ = ask_again_ = never;
        questions_ = 0;
    }

    channel_receiver<> in_;
    std::uint64_t name_;
    std::uint64_t next_name_;
    std::uint64_t peer_name_ = 0;
    std::optional<offer> offer_;
    time_point first_asked_ = never;
    time_point ask_again_ = never;
    unsigned questions_ = 0;
    bool has_opened_ = false; ///< events that wait
    bool has_closed_ = false;
};

} // namespace joinery::gossip::detail
