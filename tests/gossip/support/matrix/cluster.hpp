// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "machine.hpp"
#include "scene.hpp"

#include <testing/network.hpp>

namespace gossip_matrix {

using network = joinery::testing::network<machine>;

/// The machines of a scene on their network, and what its actions do to them.
class cluster {
public:
    /// `releases` are the one under test, and possibly the other.
    cluster(network& net, const options& given, ledger& history, std::vector<release> releases)
        : net_(net),
          given_(given),
          history_(history),
          releases_(std::move(releases)),
          paths_(given.nodes),
          bytes_in_warmup_(given.nodes) {
        for (std::size_t node = 0; node < given.nodes; ++node) {
            machine added(node, given, history);
            const std::size_t place = given.layout.empty() ? node / given.zones : node;
            const bool alternates = given.mixed && (place + given.seed) % 2 == 0;
            added.release_index = alternates || node + given.other >= given.nodes ? 1 : 0;
            net_.add(address_of(node), std::move(added));
            // The network has distances only between zones, so there each node is a zone.
            net_.lines().zone(node, static_cast<std::uint32_t>(node));
            set_delay(node, 0ms);
        }
        net_.set_faults({0, 0, 0ms, 0ms});
    }

    duration now() const { return net_.now().time_since_epoch(); }
    const machine& operator[](std::size_t node) const { return std::as_const(net_).engine(node); }

    void start(std::size_t node) {
        machine& at = net_.engine(node);
        if (at.release_index >= releases_.size())
            throw bad_scene("the scene needs a second release");
        at.start(releases_[at.release_index], now());
    }

    void request_write(std::size_t node) {
        machine& at = net_.engine(node);
        if (at.running() && !at.is_muted) at.running()->request_write(now());
    }

    /// From now on the scene's loss and limits apply.
    void end_warmup() {
        net_.set_faults({per_mille(given_.loss), per_mille(given_.duplication), 0ms, 0ms});
        for (std::size_t node = 0; node < given_.nodes; ++node) {
            bytes_in_warmup_[node] = net_.bytes_sent(node);
            net_.engine(node).pace.turn = given_.turn;
            net_.engine(node).pace.cost = given_.cost;
            limit_uplink(node, given_.uplink);
        }
    }

    void apply(const action& due) {
        if (due.what == verb::heal) return net_.heal();
        const auto chosen = choose(due.who);
        for (const std::size_t node : chosen) {
            if (due.what >= verb::partition) history_.impair(node);
            apply_to(node, due, chosen);
        }
    }

    std::vector<const process*> processes() const {
        std::vector<const process*> all;
        for (std::size_t node = 0; node < given_.nodes; ++node)
            if (const process* each = (*this)[node].running()) all.push_back(each);
        return all;
    }

    named_numbers statistics() const {
        named_numbers sums;
        for (std::size_t node = 0; node < given_.nodes; ++node) (*this)[node].add_statistics(sums);
        return sums;
    }

private:
    /// What a member adds to each path from or to it.
    struct path {
        duration delay{};
        double loss = 0;
    };

    static std::uint32_t per_mille(double share) {
        return static_cast<std::uint32_t>(std::lround(1000 * share));
    }

    void apply_to(std::size_t node, const action& due, const std::set<std::size_t>& chosen) {
        machine& at = net_.engine(node);
        process* const running = at.running();
        const double amount = due.amount.value_or(0);
        switch (due.what) {
            case verb::kill: return at.kill(now());
            case verb::leave:
                if (running) running->leave(times(amount, 1s), now());
                return;
            case verb::restart:
            case verb::replace:
                at.kill(now());
                if (due.what == verb::replace) at.wipe_disk();
                if (due.amount) at.release_index = static_cast<std::size_t>(amount);
                return start(node);
            case verb::burst:
                if (running) running->request_burst(static_cast<std::size_t>(amount), now());
                return;
            case verb::mute: at.is_muted = true; return history_.mute(node);
            case verb::cut:
                for (const std::size_t to : choose(due.whom)) net_.cut(node, to);
                return;
            case verb::heal: return;
            case verb::partition: return cut_from_others(node, chosen);
            case verb::pause:
                if (running) running->pause_until(now() + times(amount, 1s));
                return;
            case verb::uplink: return limit_uplink(node, amount);
            case verb::downlink: at.downlink = amount; return;
            case verb::delay: return set_delay(node, times(amount, 1ms));
            case verb::loss: return set_loss(node, amount);
            case verb::mtu: at.mtu = static_cast<std::size_t>(amount); return;
            case verb::turn: at.pace.turn = times(amount, 1ms); return;
            case verb::disk_time: at.pace.disk_time = times(amount, 1ms); return;
        }
    }

    std::set<std::size_t> choose(const selector& who) {
        using kind = selector::kind;
        if (who.by == kind::listed) return who.listed;
        if (who.by != kind::same) {
            std::vector<std::uint64_t> bytes;
            for (std::size_t node = 0; node < given_.nodes; ++node)
                bytes.push_back(net_.bytes_sent(node) - bytes_in_warmup_[node]);
            const auto [least, most] = std::ranges::minmax_element(bytes);
            const auto leaf = static_cast<std::size_t>(least - bytes.begin());
            const auto hub = given_.hub.value_or(static_cast<std::size_t>(most - bytes.begin()));
            if (who.by == kind::hub_zone)
                last_chosen_ = members_of_zone(given_.zone_of(hub), given_);
            else
                last_chosen_ = {who.by == kind::hub ? hub : leaf};
        }
        if (last_chosen_.empty()) throw bad_scene("same: no hub or leaf was chosen before");
        return last_chosen_;
    }

    void cut_from_others(std::size_t node, const std::set<std::size_t>& side) {
        for (std::size_t other = 0; other < given_.nodes; ++other) {
            if (side.contains(other)) continue;
            net_.cut(node, other);
            net_.cut(other, node);
        }
    }

    void limit_uplink(std::size_t node, double mb_a_second) {
        const double rate = mb_a_second * 1e6;
        net_.lines().bandwidth(node, static_cast<std::uint64_t>(rate),
                               static_cast<std::uint64_t>(rate * in_ms(given_.queue) / 1000));
    }

    void set_delay(std::size_t node, duration delay) {
        paths_[node].delay = delay;
        const auto self = static_cast<std::uint32_t>(node);
        for (std::uint32_t other = 0; other < given_.nodes; ++other) {
            const bool is_local = given_.zone_of(self) == given_.zone_of(other);
            const duration one_way =
                (is_local ? given_.delay : given_.zone_delay) + delay + paths_[other].delay;
            net_.lines().distance(self, other, one_way);
            net_.lines().distance(other, self, one_way);
        }
    }

    void set_loss(std::size_t node, double loss) {
        paths_[node].loss = loss;
        for (std::size_t other = 0; other < given_.nodes; ++other) {
            const std::uint32_t chance = per_mille(given_.loss + loss + paths_[other].loss);
            net_.lines().link_loss(node, other, chance);
            net_.lines().link_loss(other, node, chance);
        }
    }

    network& net_;
    const options& given_;
    ledger& history_;
    std::vector<release> releases_;
    std::vector<path> paths_;
    std::vector<std::uint64_t> bytes_in_warmup_;
    std::set<std::size_t> last_chosen_;
};

} // namespace gossip_matrix
