// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "../../../crdt/detail/shared/footprint.hpp"
#include "../../../crdt/lattice.hpp"
#include "../../../wire/fields.hpp"
#include "../../../wire/hash.hpp"
#include "../engine_core.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

template <class T>
concept expiring_field = requires { T::lifetime_ms; };

/// The number of expiring maps in a T: itself, its fields, and those of nested structs.
template <class T>
consteval std::size_t expiring_field_count() {
    if constexpr (wire::reflected<T>)
        return []<class... Field>(wire::fields<Field...>) {
            return (std::size_t{0} + ... +
                    expiring_field_count<typename Field::template type<T>>());
        }(wire::fields_of<T>{});
    else
        return expiring_field<T> ? 1 : 0;
}

/// Expires the expiring maps of an engine or a replica by the wall clock. For a state without any,
/// each call is empty.
///
/// State      for each such field, whether it follows the wall clock, and its greatest stamp.
/// Invariant  a field follows the wall clock only once it has got a stamp or a horizon near that
///            clock, since its stamps may be event times. It stops when the program expires it.
/// Cost       O(fields) a call, and that of the entries that expire.
template <class State>
class auto_expiry {
public:
    static constexpr std::size_t field_count = expiring_field_count<State>();

    /// The ids of the fields that follow the wall clock, ascending. Store them with the state.
    std::vector<std::uint64_t> running_fields() const {
        std::vector<std::uint64_t> ids;
        for (const field& each : fields_)
            if (each.is_running) ids.push_back(each.id);
        std::ranges::sort(ids);
        return ids;
    }
    /// The ids of all fields.
    std::vector<std::uint64_t> all_fields() {
        std::vector<std::uint64_t> ids;
        for_each([&](const field& its, auto) { ids.push_back(its.id); });
        return ids;
    }
    /// The state was loaded, and these of its fields followed the wall clock when it was stored.
    void begin_with(const State& state, std::span<const std::uint64_t> running) {
        for_each([&](field& its, auto get) {
            its.seen = get(state).max_stamp();
            its.is_running = !its.is_manual && std::ranges::contains(running, its.id);
            its.was_manual = !its.is_running && get(state).horizon() != 0;
        });
        first_wall_ms_ = 0;
    }

    /// Marks an update while it lives, so that none begins inside of it.
    class update_scope {
    public:
        explicit update_scope(auto_expiry& of) : depth_(of.open_updates_) { ++depth_; }
        update_scope(const update_scope&) = delete;
        update_scope& operator=(const update_scope&) = delete;
        ~update_scope() { --depth_; }

    private:
        unsigned& depth_;
    };
    /// An update has made this delta.
    void note_update(const State& delta) {
        if (is_expiring_) return;
        for_each([&](field& its, auto get) {
            if (get(delta).horizon() == 0) return;
            its.is_manual = true;
            its.is_running = false;
        });
    }

    /// Starts the fields that have got a stamp near the wall clock. maintain() does so too.
    void note_stamps(const State& state, const engine_core& core) {
        if (core.settings().auto_expire && core.wall_ms() != 0)
            start_fields(state, core.wall_ms(), core.settings().max_ahead_ms);
    }

    /// After a tick or a new wall time: may update the `member`. If that fails, as for lack of
    /// memory, the next call tries again.
    void maintain(auto& member, const engine_core& core) noexcept {
        if constexpr (field_count != 0) {
            const std::uint64_t wall_ms = core.wall_ms();
            if (!core.settings().auto_expire || wall_ms == 0 || open_updates_ != 0) return;
            const std::uint64_t near_ms = core.settings().max_ahead_ms;
            start_fields(member.state(), wall_ms, near_ms);

            // Members that round alike make the same delta, so one that has got it sends nothing.
            const std::uint64_t horizon_ms = core.agreed_wall_ms(member.caught_up()) / 1000 * 1000;
            if (horizon_ms == expired_ms_ || core.run().is_leaving) return;
            is_expiring_ = true;
            try {
                expire(member, horizon_ms, near_ms);
                expired_ms_ = horizon_ms;
            } catch (...) {
                expired_ms_ = 0;
            }
            is_expiring_ = false;
        }
    }

private:
    struct field {
        std::uint64_t id = 0; ///< a hash of the names that lead to it
        crdt::stamp_t seen = 0;
        bool is_running = false;
        bool is_manual = false;  ///< the program has called expire in this run
        bool was_manual = false; ///< it did so before the state was stored
    };

    /// Calls f(field, get) for each field, where get(state) is its map.
    template <class F>
    void for_each(F f) {
        std::size_t next = 0;
        visit<State>([](auto& state) -> auto& { return state; }, 0, next, f);
    }
    template <class T, class Get, class F>
    void visit(Get get, std::uint64_t id, std::size_t& next, F& f) {
        if constexpr (expiring_field<T>) {
            fields_[next].id = id;
            f(fields_[next++], get);
        } else if constexpr (expiring_field_count<T>() != 0) {
            wire::for_each_field<T>([&]<class Field>(Field) {
                const auto inner = [get](auto& state) -> auto& { return Field::get(get(state)); };
                visit<typename Field::template type<T>>(inner, wire::mix(id, Field::id), next, f);
            });
        }
    }

    // A new stamp has come at some time between the former wall time and this one.
    void start_fields(const State& state, std::uint64_t wall_ms, std::uint64_t near_ms) {
        const std::uint64_t former_ms = std::exchange(wall_ms_, wall_ms);
        if (first_wall_ms_ == 0) first_wall_ms_ = wall_ms;
        const auto is_near = [near_ms](std::uint64_t a, std::uint64_t b) {
            return (std::max)(a, b) - (std::min)(a, b) <= near_ms;
        };
        for_each([&](field& its, auto get) {
            if (get(state).was_expire_called()) {
                its.is_manual = true;
                its.is_running = false;
            }
            const crdt::stamp_t stamp = get(state).max_stamp();
            if (std::exchange(its.seen, stamp) == stamp || its.is_manual) return;
            const std::uint64_t ms = stamp >> 16U;
            if (is_near(ms, wall_ms) || (former_ms != 0 && is_near(ms, former_ms)))
                its.is_running = true;
        });
    }

    // The horizon also moves now and then while nothing is due. That starts the field on a member
    // that has joined after the last write.
    void expire(auto& member, std::uint64_t horizon_ms, std::uint64_t near_ms) {
        for_each([&](const field& its, auto get) {
            const auto& map = get(member.state());
            if (!its.is_running || horizon_ms <= map.horizon()) return;
            // The program may still have its loop, and gets time to show that.
            if (its.was_manual && horizon_ms < first_wall_ms_ + near_ms) return;
            const bool is_lagging = horizon_ms > (map.max_stamp() >> 16U) + near_ms / 2;
            if (!map.has_expired(horizon_ms) && (map.empty() || !is_lagging)) return;
            update_state(member, [&](State& state) {
                State delta{};
                get(delta) = get(state).follow_clock(horizon_ms);
                return delta;
            });
        });
    }
    /// All fields share one instantiation of update().
    static void update_state(auto& member, containers::function_ref<State(State&)> mutate) {
        member.update(crdt::detail::in_place{
            [mutate](State& state, crdt::replica_id) { return mutate(state); }});
    }

    std::array<field, field_count> fields_{};
    std::uint64_t wall_ms_ = 0;
    std::uint64_t first_wall_ms_ = 0; ///< since the state was loaded
    std::uint64_t expired_ms_ = 0;    ///< the latest horizon that was tried
    unsigned open_updates_ = 0;
    bool is_expiring_ = false;
};

} // namespace joinery::gossip::detail
