// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "writer.hpp"

namespace gossip_matrix {

inline std::string address_of(std::size_t node) { return 'n' + std::to_string(node); }
inline std::size_t node_at(const std::string& address) { return std::stoul(address.substr(1)); }

struct datagram {
    std::string peer; ///< where it comes from, or goes to
    std::vector<std::byte> bytes;
};

/// How fast a machine runs its process.
struct speed {
    duration disk_time{};
    duration turn{};
    duration cost{}; ///< of a datagram
};

/// One run of a member, in a loop like that of a host: a turn takes what has arrived, ticks,
/// writes, stores and sends. Between turns the process may be busy. If datagrams have a cost, a
/// turn receives or sends only one, and all are sent before the next is received.
class process {
public:
    process(release make, member_setup setup, const options& given, ledger& history, view& self)
        : given_(given),
          history_(history),
          self_(self),
          random_(setup.random_seed),
          writer_(given, history, self, random_.next()),
          now_(setup.now),
          wake_(setup.now) {
        setup.on_change = [this](key_id key, write_id shown) {
            history_.on_change(self_, key, shown, now_);
        };
        setup.on_member = [this](const std::string& name, bool is_up) {
            if (is_up) return history_.on_up(self_, node_at(name));
            history_.on_down(self_, node_at(name), now_);
        };
        member_ = make(setup);
    }
    process(const process&) = delete;
    process& operator=(const process&) = delete;

    const member& node() const { return *member_; }
    const view& shown() const { return self_; }
    bool has_work_left() const {
        return !self_.is_ready || writer_.has_queued() || leaving_since_.has_value();
    }
    bool has_exited() const {
        return member_->has_left() && stores_done_.empty() && unsent_.empty();
    }

    /// Clients give up on a member that is not ready, is leaving or hangs.
    void request_write(duration now) {
        if (!self_.is_ready || leaving_since_ || busy_until_ >= now + client_timeout) return;
        writer_.queue_write();
        wake_ = now;
    }
    void request_burst(std::size_t keys, duration now) {
        writer_.queue_burst(keys);
        wake_ = now;
    }
    void leave(duration within, duration now) {
        writer_.drop_queued();
        member_->leave(within);
        leaving_since_ = now;
        wake_ = now;
    }
    void pause_until(duration end) { busy_until_ = end; }
    void mark_ended() { self_.is_running = false; }
    void mark_killed(duration now) { self_.killed = now; }

    /// Drops the datagram if the socket is full.
    void deliver(duration at, datagram received) {
        if (socket_.size() < given_.socket) socket_.emplace(at, std::move(received));
    }

    duration next_turn() const {
        if (!unsent_.empty()) return busy_until_;
        duration next = wake_;
        if (!socket_.empty()) next = std::min(next, socket_.begin()->first);
        if (!stores_done_.empty()) next = std::min(next, stores_done_.front());
        return std::max(next, busy_until_);
    }

    void turn(duration now, const speed& machine, std::deque<datagram>& outbox) {
        now_ = now;
        if (!unsent_.empty()) {
            outbox.push_back(std::move(unsent_.front()));
            unsent_.pop_front();
            busy_until_ = now + machine.cost;
            return;
        }
        const bool has_cost = machine.cost > 0ns;
        std::size_t bytes_handled = receive_arrived(has_cost ? 1 : datagrams_a_turn());
        const duration receiving = bytes_handled != 0 ? machine.cost : 0ns;
        for (; !stores_done_.empty() && stores_done_.front() <= now; stores_done_.pop_front())
            member_->finish_store();
        if (member_->next_deadline() <= now || writer_.has_queued()) member_->tick(now);
        bytes_handled += writer_.write_queued(*member_, now);
        writer_.poll_acknowledgements(*member_, now);
        member_->poll_events();
        while (member_->begin_store()) stores_done_.push_back(now + machine.disk_time);
        send_all(has_cost ? unsent_ : outbox);

        if (!self_.is_ready && member_->caught_up()) history_.on_ready(self_, now);
        if (leaving_since_ && has_exited()) history_.on_left(now - *leaving_since_);

        const duration work = times(static_cast<double>(bytes_handled) / 1000 * given_.cpu, 1us);
        const duration wait = times(0.5 + fraction(random_), machine.turn);
        busy_until_ = now + std::max(receiving + work + wait, 1ns);
        wake_ = std::max(std::min(member_->next_deadline(), writer_.next_deadline(now)),
                         now + shortest_sleep);
    }

private:
    static constexpr duration client_timeout = 500ms;
    static constexpr duration shortest_sleep = 20us;

    std::size_t datagrams_a_turn() const { return given_.cpu == 0 ? socket_.size() : 64; }

    /// Returns their bytes.
    std::size_t receive_arrived(std::size_t most) {
        std::size_t bytes = 0;
        for (std::size_t count = 0; count < most; ++count) {
            if (socket_.empty() || socket_.begin()->first > now_) break;
            const datagram& next = socket_.begin()->second;
            member_->receive(next.peer, next.bytes, now_);
            bytes += next.bytes.size();
            socket_.erase(socket_.begin());
        }
        return bytes;
    }

    void send_all(std::deque<datagram>& outbox) {
        while (auto next = member_->poll_outgoing(buffer_)) {
            const auto bytes = std::span(buffer_).first(next->size);
            outbox.push_back({std::move(next->to), {bytes.begin(), bytes.end()}});
        }
    }

    const options& given_;
    ledger& history_;
    view& self_;
    joinery::gossip::random random_;
    writer writer_;
    std::unique_ptr<member> member_;

    std::multimap<duration, datagram> socket_; // by arrival
    std::deque<duration> stores_done_;         // they complete in order
    std::deque<datagram> unsent_;
    std::vector<std::byte> buffer_ = std::vector<std::byte>(65'507);
    duration now_;
    duration wake_;
    duration busy_until_{};
    std::optional<duration> leaving_since_;
};

} // namespace gossip_matrix
