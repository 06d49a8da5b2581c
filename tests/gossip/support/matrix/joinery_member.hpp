// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "member.hpp"

#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <gossip/replica.hpp>

#include <algorithm>
#include <cstring>
#include <deque>
#include <random>
#include <type_traits>
#include <utility>

// The member of the release whose headers are on the include path. It must compile with every
// commit from 0.9 on, so it uses only the public API.
namespace gossip_matrix {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

struct maps {
    using plain_map = crdt::lww_map<key_id, std::string>;
    using causal_map = crdt::or_map<key_id, crdt::mv_register<std::string>>;
    BOOST_HANA_DEFINE_STRUCT(maps, (plain_map, plain), (causal_map, causal));
    static constexpr std::string_view schema_name = "matrix";
    bool operator==(const maps&) const = default;
};

inline std::uint64_t wall_ms(duration now) {
    return 1'800'000'000'000 + static_cast<std::uint64_t>(now / std::chrono::milliseconds(1));
}

inline write_id write_of(const std::string& value) {
    write_id write = 0;
    std::memcpy(&write, value.data(), sizeof write);
    return write;
}

template <class Register>
write_id write_of(const Register& cell) {
    write_id newest = 0;
    for (const std::string& value : cell.value()) newest = std::max(newest, write_of(value));
    return newest;
}

/// `Node` is an engine or a replica of `maps`.
template <class Node>
class joinery_member final : public member {
public:
    template <class... Arguments>
    explicit joinery_member(const member_setup& setup, const Arguments&... arguments)
        : node_(arguments...),
          files_(*setup.files),
          on_member_(setup.on_member),
          is_causal_(setup.options.causal),
          awaits_readiness_(is_replica || setup.options.catch_up),
          last_birth_(wall_ms(setup.now) * 1'000'000) {
        const auto report = [on_change = setup.on_change](const auto& change) {
            on_change(change.key, change.after ? write_of(*change.after) : 0);
        };
        watch_ = is_causal_ ? node_.watch(&maps::causal, report, {.initial = true})
                            : node_.watch(&maps::plain, report, {.initial = true});
        if constexpr (!is_replica)
            if (setup.options.catch_up) node_.catch_up(setup.expect);
    }

    void receive(std::string_view from, std::span<const std::byte> bytes, duration now) override {
        node_.receive(from, bytes, gossip::time_point(now));
    }
    void tick(duration now) override {
        node_.observe_wall(wall_ms(now));
        node_.tick(gossip::time_point(now));
    }
    duration next_deadline() const override { return node_.next_deadline().time_since_epoch(); }
    std::optional<outgoing> poll_outgoing(std::span<std::byte> buffer) override {
        auto next = node_.poll_outgoing(buffer);
        if (!next) return std::nullopt;
        return outgoing{std::move(next->to), next->size};
    }
    void poll_events() override {
        while (const auto event = node_.poll_event()) {
            using enum gossip::event_kind;
            if (event->kind == handed_over) has_left_ = true;
            if (event->kind == member_down) on_member_(event->name, false);
            if (event->kind == member_up || event->kind == member_reborn)
                on_member_(event->name, true);
            ++events_["event." + std::string(name_of(event->kind))];
        }
    }

    bool begin_store() override {
        if constexpr (is_replica) {
            if (auto request = node_.poll_store()) {
                stores_.push_back(std::move(*request));
                return true;
            }
        }
        return false;
    }
    void finish_store() override {
        if constexpr (is_replica) node_.stored(stores_.front().id, apply(stores_.front()));
        stores_.pop_front();
    }

    void put(key_id key, write_id write, const std::string& value, duration now) override {
        if (is_causal_) {
            const auto assign = [&](auto& cell, auto self) { return cell.assign(self, value); };
            update(write, &maps::causal,
                   [&](auto& map, auto self) { return map.update(self, key, assign); });
        } else {
            const auto stamp = node_.next_stamp(wall_ms(now));
            update(write, &maps::plain,
                   [&](auto& map, auto self) { return map.put(self, stamp, key, value); });
        }
    }
    void erase(key_id key, write_id write, duration now) override {
        if (is_causal_) {
            update(write, &maps::causal,
                   [&](auto& map, auto self) { return map.erase(self, key); });
        } else {
            const auto stamp = node_.next_stamp(wall_ms(now));
            update(write, &maps::plain,
                   [&](auto& map, auto self) { return map.erase(self, stamp, key); });
        }
    }
    bool acknowledged(write_id write, std::size_t level) override {
        if constexpr (is_replica)
            return node_.acknowledged(tickets_.at(write), static_cast<gossip::by>(level));
        return true;
    }
    bool caught_up() const override { return !awaits_readiness_ || node_.caught_up(); }

    void leave(duration within) override {
        if (within > duration::zero()) return node_.leave(within);
        node_.leave();
        has_left_ = true;
    }
    bool has_left() const override { return has_left_; }

    std::uint64_t digest() const override { return node_.root().lo ^ node_.context_digest().lo; }

    void add_statistics(named_numbers& sums) const override {
        for (const auto& [name, count] : events_) sums[name] += count;
        const auto counts = node_.statistics();
#define JOINERY_ADD_COUNTER(name) sums[#name] += static_cast<double>(counts.name)
        JOINERY_ADD_COUNTER(items_received);
        JOINERY_ADD_COUNTER(items_duplicate);
        JOINERY_ADD_COUNTER(items_by_tree);
        JOINERY_ADD_COUNTER(tree_overloads);
        JOINERY_ADD_COUNTER(too_many_zones);
        JOINERY_ADD_COUNTER(pull_retries);
        JOINERY_ADD_COUNTER(pulls_given_up);
        JOINERY_ADD_COUNTER(deferred_bulk);
        JOINERY_ADD_COUNTER(repair_sessions);
        JOINERY_ADD_COUNTER(entries_repaired);
        JOINERY_ADD_COUNTER(state_transfers);
        JOINERY_ADD_COUNTER(state_transfers_given_up);
        JOINERY_ADD_COUNTER(sweeps);
        JOINERY_ADD_COUNTER(sweeps_given_up);
        JOINERY_ADD_COUNTER(sweep_bytes_out);
        JOINERY_ADD_COUNTER(membership.suspicions);
        JOINERY_ADD_COUNTER(membership.deaths);
#undef JOINERY_ADD_COUNTER
        for (std::size_t kind = 1; kind < counts.bytes_out_by_kind.size(); ++kind)
            sums["bytes_of_kind_" + std::to_string(kind)] +=
                static_cast<double>(counts.bytes_out_by_kind[kind]);
    }

private:
    static constexpr bool is_replica = std::is_same_v<Node, gossip::replica<maps>>;

    template <class Field, class Mutator>
    void update(write_id write, Field field, const Mutator& mutator) {
        const auto changes = [&](gossip::changes<maps>& change) { change(field, mutator); };
        if constexpr (is_replica)
            tickets_[write] = node_.update(changes);
        else
            node_.update(changes);
    }

    /// Returns the birth of the file, or 0 if it is gone.
    std::uint64_t apply(const gossip::store_request& request) {
        using kind = gossip::store_request::kind;
        if (request.what != kind::append) files_.erase(request.name);
        if (request.what == kind::erase) return 0;
        stored_file& file = files_[request.name];
        if (file.born == 0) file.born = ++last_birth_;
        file.bytes.insert(file.bytes.end(), request.bytes.begin(), request.bytes.end());
        return file.born;
    }

    Node node_;
    disk& files_;
    decltype(member_setup::on_member) on_member_;
    bool is_causal_;
    bool awaits_readiness_;
    bool has_left_ = false;
    std::uint64_t last_birth_;
    named_numbers events_;
    gossip::watch_handle watch_;
    std::deque<gossip::store_request> stores_;
    std::map<write_id, gossip::ticket> tickets_;
};

inline gossip::identity identity_of(const member_setup& setup, std::mt19937_64& random) {
    gossip::identity identity;
    identity.name = setup.name;
    identity.address = setup.name;
    identity.zone = setup.zone;
    identity.seeds = setup.seeds;
    identity.expect = static_cast<decltype(identity.expect)>(setup.expect);
    identity.started_ms = wall_ms(setup.now);
    identity.secret.assign(32, std::byte{42});
    for (std::byte& each : identity.entropy) each = static_cast<std::byte>(random());
    for (const auto& [name, file] : *setup.files) {
        auto& record = identity.stored.emplace_back();
        record.name = name;
        record.bytes = file.bytes;
        record.born = file.born;
    }
    return identity;
}

inline void configure(gossip::config& config, const member_options& given) {
    config.interval = given.interval;
    config.fanout = given.fanout.value_or(config.fanout);
    config.relay_bytes = given.relay_bytes.value_or(config.relay_bytes);
    config.push_bytes = given.push_bytes.value_or(config.push_bytes);
    config.bulk_bytes = given.bulk_bytes.value_or(config.bulk_bytes);
    config.max_datagram = given.max_datagram.value_or(config.max_datagram);
    config.spanning_tree = given.spanning_tree.value_or(config.spanning_tree);
    config.compression = given.compression.value_or(config.compression);
}

inline std::unique_ptr<member> make_member(const member_setup& setup) {
    std::mt19937_64 random(setup.random_seed);
    const gossip::identity identity = identity_of(setup, random);
    gossip::config config = gossip::config_of(identity);
    configure(config, setup.options);
    if (setup.options.replica)
        return std::make_unique<joinery_member<gossip::replica<maps>>>(setup, identity, config);
    config.incarnation = random();
    return std::make_unique<joinery_member<gossip::engine<maps>>>(setup, config, random());
}

} // namespace gossip_matrix
