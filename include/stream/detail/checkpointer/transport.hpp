// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/max_register.hpp"
#include "../../../gossip/channels.hpp"
#include "../../../gossip/engine.hpp"
#include "context.hpp"
#include "messages.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Who is alive, and messages to them.
///
/// State      an engine, for membership and sealed datagrams; channels over it; the latest message
///            for each peer.
/// Invariant  that message arrives if the two can talk for long enough: it is sent again on each
///            new channel.
class transport {
public:
    using id = crdt::replica_id;

    transport(context& shared, const gossip::config& settings, std::uint64_t seed)
        : engine(settings, seed, gossip::detail::without_catch_up{}),
          self{engine.self(), settings.name, settings.address, text_of(settings.metadata)},
          context_(shared),
          channels_(wire::mix(seed, 1), {.max_message = max_value, .window = 1U << 20U}),
          seeds_(settings.seeds) {}

    gossip::engine<crdt::max_register<std::uint64_t>> engine; ///< its state stays empty
    const member_record self;
    std::map<id, member_record> live; ///< the other workers, as of the last pulse
    std::set<id> departed;            ///< those that have said goodbye

    // What has arrived.
    std::deque<gossip::event> events;
    std::deque<std::pair<id, call>> calls;
    std::deque<std::pair<id, message>> messages;

    std::string name_of(id peer) const {
        if (peer == self.id) return self.name;
        return live.contains(peer) ? live.at(peer).name : "a worker";
    }

    void send(id to, call content) {
        if (to == self.id) return calls.push_back({to, std::move(content)});
        if (content.what == call::kind::question) content.value = all_capabilities;
        if (outbox_.size() < max_queued + 2 * live.size()) outbox_.emplace_back(to, content);
    }
    void post(std::span<const member_record> receivers, const message& content) {
        const auto encoded = std::make_shared<const byte_string>(wire::encode_nested(content));
        for (const member_record& to : receivers) {
            if (to.id == self.id) {
                messages.emplace_back(to.id, content);
            } else if (encoded->size() > max_value) {
                context_.report("message_refused",
                                "the message for " + to.name +
                                    " cannot be sent: its positions and summary exceed 16 MiB");
            } else {
                posted_[to.id] = encoded;
                unsent_.insert(to.id);
            }
        }
        flush();
    }
    void forget_messages() {
        posted_.clear();
        unsent_.clear();
    }
    /// Greets the oldest members and the seeds, unless all those members are in sight. An engine
    /// that knows anybody would try only one absent address, dead or not, in each retry_interval.
    void look_for(std::span<const member_record> members) {
        std::set<std::string> absent;
        for (const member_record& each : members.first(std::min<std::size_t>(members.size(), 3)))
            if (each.id != self.id && !live.contains(each.id)) absent.insert(each.address);
        if (members.empty() || !absent.empty()) {
            absent.insert(seeds_.begin(), seeds_.end());
            for (const auto& each : live) absent.erase(each.second.address);
        }
        engine.set_seeds({}); // it greets only those that are new
        engine.set_seeds({absent.begin(), absent.end()});
    }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) {
        const gossip::receipt result = engine.receive(from, datagram, now);
        port shared{*this};
        channels_.receive(shared, now);
        collect();
        return result;
    }
    void tick(time_point now) {
        engine.tick(now);
        port shared{*this};
        channels_.tick(shared, now);
        collect();
    }
    /// Returns whether `live` may have changed.
    bool pulse() {
        const bool has_changed = std::exchange(has_news_, false);
        if (has_changed) list_workers();
        flush();
        return has_changed;
    }
    time_point next_deadline() const {
        return (std::min)(engine.next_deadline(), channels_.next_deadline());
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (auto result = engine.poll_outgoing(buffer)) return result;
        while (const auto next = pop_front(outbox_))
            if (auto result =
                    seal(next->first, call_tag, wire::encode_nested(next->second), buffer))
                return result;
        port shared{*this};
        return channels_.poll_outgoing(shared, buffer);
    }

private:
    static constexpr std::byte channel_tag{0}, call_tag{1};
    static constexpr std::size_t max_queued = 1024;

    /// The engine as the channels see it: a tag keeps their datagrams apart from the calls.
    struct port {
        transport& of;

        std::size_t room(id to) { return std::max<std::size_t>(of.engine.room(to), 1) - 1; }
        void search_path(id to) { of.engine.search_path(to); }
        std::optional<gossip::outgoing> seal(id to, std::span<const std::byte> body,
                                             std::span<std::byte> buffer) {
            return of.seal(to, channel_tag, body, buffer);
        }
        std::optional<gossip::application_message> poll_message() {
            while (const auto received = of.engine.poll_message()) {
                if (received->bytes.empty()) continue;
                const auto body = received->bytes.subspan(1);
                if (received->bytes[0] == channel_tag) return {{received->from, body}};
                if (call content;
                    received->bytes[0] == call_tag && wire::decode_nested(body, content))
                    of.calls.emplace_back(received->from, std::move(content));
            }
            return std::nullopt;
        }
    };

    static std::string text_of(const byte_string& all) {
        return {reinterpret_cast<const char*>(all.data()), all.size()};
    }
    std::optional<gossip::outgoing> seal(id to, std::byte tag, std::span<const std::byte> body,
                                         std::span<std::byte> buffer) {
        tagged_.resize(1 + body.size());
        tagged_[0] = tag;
        std::ranges::copy(body, tagged_.begin() + 1);
        return engine.seal(to, tagged_, buffer);
    }
    void list_workers() {
        live.clear();
        departed.clear();
        for (const gossip::peer& each : engine.members()) {
            if (each.status == gossip::member_status::left) departed.insert(each.id);
            if (each.live() && each.takes_messages && each.id != self.id)
                live[each.id] = {each.id, each.name, each.address, text_of(each.metadata)};
        }
    }
    // Behind a backlog a message waits here, where a later one can replace it.
    void flush() {
        std::erase_if(unsent_, [&](id to) {
            if (!live.contains(to)) return false;
            if (channels_.waiting(to) >= gossip::channel_options::max_small) return false;
            return channels_.send(to, {}, posted_.at(to));
        });
    }
    void collect() {
        while (auto event = engine.poll_event()) {
            has_news_ = true;
            if (events.size() == max_queued) events.pop_front();
            events.push_back(std::move(*event));
        }
        while (const auto event = channels_.poll()) {
            using kind = gossip::channel_event_kind;
            if (event->kind == kind::closed && posted_.contains(event->peer))
                unsent_.insert(event->peer);
            if (event->kind != kind::message) continue;
            if (message received; wire::decode_nested(event->bytes, received))
                messages.emplace_back(event->peer, std::move(received));
            else
                context_.report("message_refused", "a worker sends what this release cannot read");
        }
    }

    context& context_;
    gossip::channels channels_;
    std::vector<std::string> seeds_;
    std::map<id, std::shared_ptr<const byte_string>> posted_;
    std::set<id> unsent_;
    std::deque<std::pair<id, call>> outbox_;
    byte_string tagged_;
    bool has_news_ = false;
};

} // namespace joinery::stream::detail::checkpointing
