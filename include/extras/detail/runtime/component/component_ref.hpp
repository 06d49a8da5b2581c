// SPDX-License-Identifier: Apache-2.0
#pragma once

// The one place that finds out which optional calls a component has.

#include "../../../component.hpp"
#include "component_port.hpp"
#include "component_status.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

template <class Component>
concept polls_store = requires(Component& it) { it.poll_store(); };
template <class Component>
concept observes_wall = requires(Component& it) { it.observe_wall(std::declval<std::uint64_t>()); };
template <class Component>
concept polls_failure = requires(Component& it) { it.poll_failure(); };
template <class Component>
concept drains = requires(Component& it) {
    it.drain();
    it.is_drained();
};
template <class Component>
concept quiesces = requires(Component& it) {
    it.quiesce();
    it.is_quiet();
};
template <class Component>
concept has_voters = requires(Component& it, const std::string& name) {
    { it.absent_voters() } -> std::same_as<std::vector<std::string>>;
    { it.remove(name) } -> std::same_as<bool>;
};
/// Only engines and replicas do: another type's leave(duration) may mean something else.
template <class Component>
concept hands_over = requires(Component& it) {
    joinery_core_of(it);
    it.leave(gossip::duration());
};
template <class Component>
concept sharded = requires(Component& it) {
    it.status().unavailable;
    it.status(std::uint32_t{0}).owners;
};
template <class Component>
concept checkpoints = requires(Component& it) {
    it.poll_request();
    it.status().open_epoch;
};
template <class Component>
concept has_lags = requires(Component& it) { it.lags().begin()->deltas; };
template <class Component>
concept has_live_status = requires(Component& it) { stream::live_status(it.live_status()); };

/// A component may have a struct of its own, with or without the last three fields.
template <class Status>
stream::partition_status as_partition_status(const Status& its) {
    const auto number = [](auto value) { return static_cast<std::uint64_t>(value); };
    stream::partition_status made{static_cast<std::uint32_t>(its.partition), number(its.counted),
                                  number(its.stable), number(its.put_out)};
    if (its.end) made.end = number(*its.end);
    if (its.run) made.run = *its.run;
    if (its.stopped) made.stopped = *its.stopped;
    if constexpr (requires { its.lost; }) {
        if (its.lag) made.lag = number(*its.lag);
        made.skipped = number(its.skipped);
        made.lost = number(its.lost);
    }
    return made;
}

/// These two also accept types that do not model extras::component.
template <class Component>
component_status status_for_json([[maybe_unused]] std::string_view name,
                                 [[maybe_unused]] Component& of) {
    component_status made;
    if constexpr (requires { of.members(); }) {
        made.members.emplace(of.members());
        if constexpr (has_lags<Component>)
            for (const gossip::lag& each : of.lags()) made.lags.push_back(each);
        if constexpr (requires { of.partition_statuses(); }) {
            stream::live_status live;
            if constexpr (has_live_status<Component>) live = of.live_status();
            std::vector<stream::partition_status> partitions;
            for (const auto& each : of.partition_statuses())
                partitions.push_back(detail::as_partition_status(each));
            made.details = detail::job_json(name, of.self(), *made.members, partitions, live);
        }
    }
    if constexpr (sharded<Component>) {
        auto whole = of.status();
        const auto shard_at = [&](std::uint32_t shard) { return of.status(shard); };
        made.details +=
            detail::shards_json<decltype(whole), decltype(shard_at(0))>(whole, shard_at);
    }
    if constexpr (checkpoints<Component>) made.details += detail::checkpointer_json(of.status());
    if constexpr (requires { of.statistics(); }) made.statistics.emplace(of.statistics());
    return made;
}
template <class Component>
component_status status_for_metrics([[maybe_unused]] std::string_view name,
                                    [[maybe_unused]] Component& of) {
    component_status made;
    if constexpr (requires { of.statistics(); }) {
        if constexpr (has_lags<Component>) made.lags = of.lags();
        made.statistics.emplace(of.statistics());
    }
    if constexpr (requires { detail::job_metrics(name, of.partition_statuses()); })
        made.details = detail::job_metrics(name, of.partition_statuses());
    if constexpr (sharded<Component>) made.details += detail::shard_metrics(name, of.status());
    if constexpr (checkpoints<Component>)
        made.details += detail::checkpointer_metrics(name, of.status());
    if constexpr (has_live_status<Component>)
        made.details += detail::live_metrics(name, of.live_status());
    return made;
}

/// Adapts any component to component_port. A missing optional call is a no-op and never delays the
/// host. A wrapper derives from this and overrides what it changes.
template <class Component>
class component_ref : public component_port {
    static constexpr optional_calls has{.store = polls_store<Component>,
                                        .observe_wall = observes_wall<Component>,
                                        .poll_failure = polls_failure<Component>,
                                        .drain = drains<Component>,
                                        .quiesce = quiesces<Component>,
                                        .voters = has_voters<Component>,
                                        .hand_over = hands_over<Component>};
    static_assert(!has.store || storing_component<Component>,
                  "poll_store() needs stored(id, born) and failed(id)");

public:
    explicit component_ref(Component& its) : its_(its) {}

    optional_calls calls() override { return has; }

    gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                            gossip::time_point now) override {
        return its_.receive(from, std::as_const(datagram), std::as_const(now));
    }
    void observe_wall([[maybe_unused]] std::uint64_t ms) override {
        if constexpr (has.observe_wall) its_.observe_wall(std::uint64_t{ms});
    }
    void tick(gossip::time_point now) override { its_.tick(gossip::time_point{now}); }
    gossip::time_point next_deadline() override {
        return gossip::time_point(its_.next_deadline().time_since_epoch());
    }
    std::optional<gossip::outgoing> poll_outgoing(datagram_buffer& buffer) override {
        return its_.poll_outgoing(buffer);
    }
    std::optional<stream::worker_event> poll_event() override {
        if (const auto event = its_.poll_event()) return as_worker_event(*event);
        return std::nullopt;
    }
    std::optional<std::string> poll_failure() override {
        if constexpr (has.poll_failure)
            if (const auto why = its_.poll_failure()) return std::string(*why);
        return std::nullopt;
    }

    std::optional<gossip::store_request> poll_store() override {
        if constexpr (has.store)
            if (auto write = its_.poll_store()) return std::move(*write);
        return std::nullopt;
    }
    void stored([[maybe_unused]] std::uint64_t id, [[maybe_unused]] std::uint64_t born) override {
        if constexpr (has.store) its_.stored(id, born);
    }
    void failed([[maybe_unused]] std::uint64_t id) override {
        if constexpr (has.store) its_.failed(id);
    }
    void set_record_reader([[maybe_unused]] const record_reader& read) override {
        if constexpr (requires { its_.set_record_reader(read); }) its_.set_record_reader(read);
    }

    bool caught_up() override {
        if constexpr (requires { static_cast<bool>(its_.caught_up()); })
            return static_cast<bool>(its_.caught_up());
        return true;
    }
    std::vector<stream::job_wait> waits() override {
        if constexpr (has_live_status<Component>)
            return stream::live_status(its_.live_status()).waits;
        return {};
    }
    component_status status(status_format format, std::string_view name) override {
        return format == status_format::json ? detail::status_for_json(name, its_)
                                             : detail::status_for_metrics(name, its_);
    }
    gossip::statistics statistics() override {
        if constexpr (requires { its_.statistics(); }) return gossip::statistics(its_.statistics());
        return {};
    }
    std::vector<std::string> absent_voters() override {
        if constexpr (has.voters) return its_.absent_voters();
        return {};
    }
    bool remove_voter([[maybe_unused]] const std::string& name) override {
        if constexpr (has.voters) return its_.remove(name);
        return false;
    }

    void drain() override {
        if constexpr (has.drain) its_.drain();
    }
    bool is_drained() override {
        if constexpr (has.drain) return static_cast<bool>(its_.is_drained());
        return true;
    }
    void quiesce() override {
        if constexpr (has.quiesce) its_.quiesce();
    }
    bool is_quiet() override {
        if constexpr (has.quiesce) return static_cast<bool>(its_.is_quiet());
        return true;
    }
    bool has_live_peer() override {
        if constexpr (requires { its_.members(); })
            for (const gossip::peer& each : its_.members())
                if (each.live()) return true;
        return false;
    }
    successors find_successors() override {
        if constexpr (has.hand_over) {
            const auto& core = joinery_core_of(its_);
            if (core.run().is_leaving) return successors::stopping; // the program has said goodbye
            if (core.has_staying_peer()) return successors::available;
            const std::vector<gossip::peer> members = core.members();
            for (const gossip::peer& each : members)
                if (each.status == gossip::member_status::dead) return successors::down;
            if (!members.empty()) return successors::stopping;
        }
        return successors::unknown;
    }
    void begin_hand_over([[maybe_unused]] gossip::duration within) override {
        if constexpr (has.hand_over) its_.leave(within);
    }
    void leave() override {
        if constexpr (requires { its_.leave(); }) its_.leave();
    }

private:
    static stream::worker_event as_worker_event(const stream::worker_event& what) { return what; }
    static stream::worker_event as_worker_event(const gossip::event& what) {
        return {stream::worker_event_kind::gossip, 0, {}, {}, what};
    }

    Component& its_;
};

/// The adapter for a component, unless it is a component_port already.
template <class Component>
using port_of = std::conditional_t<std::derived_from<Component, component_port>, component_port&,
                                   component_ref<Component>>;

} // namespace joinery::extras::detail
