// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "../../../crdt/detail/shared/footprint.hpp"
#include "../../../wire/fields.hpp"
#include "../../event.hpp"

#include <cstdint>
#include <functional>
#include <stdexcept>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::gossip {
template <class K, class V>
class presence;
}

namespace joinery::gossip::detail {

class engine_core;
template <class Field>
class presence_keeper;

/// Only declared. It also takes a class that derives from a presence.
template <class K, class V>
presence_keeper<presence<K, V>> keeper_for(const presence<K, V>& field);
template <class T>
using keeper_type = decltype(detail::keeper_for(std::declval<const T&>()));

template <class T>
concept presence_field = requires { typename keeper_type<T>; };

template <class State, class Select>
using selected_field = std::remove_cvref_t<std::invoke_result_t<const Select&, const State&>>;

template <class T>
consteval bool has_presence() {
    if constexpr (wire::reflected<T>)
        return []<class... Field>(wire::fields<Field...>) {
            return (... || has_presence<typename Field::template type<T>>());
        }(wire::fields_of<T>{});
    else
        return presence_field<T>;
}

/// The keepers of the presence fields in a T. for_each calls f(keeper, get), where get(state) is
/// the keeper's field; `outer` leads from the state to the T.
template <class T>
struct keepers {
    static void for_each(auto& /*self*/, auto /*outer*/, auto& /*f*/) {}
};
template <presence_field T>
struct keepers<T> {
    keeper_type<T> keeper;
    static void for_each(auto& self, auto outer, auto& f) { f(self.keeper, outer); }
};
template <class T, class Fields>
struct keepers_in_fields;
template <class T, class... Field>
struct keepers_in_fields<T, wire::fields<Field...>> {
    template <class Of>
    struct inside : keepers<typename Of::template type<T>> {};

    std::tuple<inside<Field>...> all;
    static void for_each(auto& self, auto outer, auto& f) {
        (..., inside<Field>::for_each(
                  std::get<inside<Field>>(self.all),
                  [outer](auto& state) -> auto& { return Field::get(outer(state)); }, f));
    }
};
template <wire::reflected T>
    requires(has_presence<T>())
struct keepers<T> : keepers_in_fields<T, wire::fields_of<T>> {};

/// Connects an engine or a replica, the `member`, with the keepers of its state's presence fields.
/// For a state without any, each call is empty.
template <class State>
class presence_fields {
public:
    /// See watcher::record.
    void record(const State* delta) noexcept {
        for_each(*this, [&](auto& keeper, auto get) {
            keeper.record(delta == nullptr ? nullptr : &get(*delta));
        });
    }
    /// After anything but a tick: updates the views.
    void follow(engine_core& core, const State& state) noexcept {
        try_each(core, [&](auto& keeper, auto get) { keeper.follow(core, get(state)); });
    }
    /// After a tick: the same, and may update the state.
    void maintain(auto& member, engine_core& core) noexcept {
        const bool has_succeeded = try_each(core, [&](auto& keeper, auto get) {
            with_host(keeper, get, member, core, [&](const auto& on) { keeper.maintain(on); });
        });
        if (has_succeeded && failure_ == failure::reported) failure_ = failure::none;
    }

    /// Calls f(keeper, host) for the selected field.
    template <class Select, class F>
    void write(const Select& select, auto& member, const engine_core& core, F f) {
        with_selected(*this, select, member.state(), [&](auto& keeper, auto get) {
            with_host(keeper, get, member, core, [&](const auto& on) { f(keeper, on); });
        });
    }
    auto& keeper_of(const auto& select, const State& state) { return find(*this, select, state); }
    auto& keeper_of(const auto& select, const State& state) const {
        return find(*this, select, state);
    }

private:
    enum class failure : std::uint8_t { none, unreported, reported };

    static void for_each(auto& self, auto f) {
        keepers<State>::for_each(self.keepers_, [](auto& state) -> auto& { return state; }, f);
    }
    /// Returns false if f has thrown for any field. Its keeper continues at the next call.
    bool try_each(auto& core, auto f) noexcept {
        bool has_succeeded = true;
        for_each(*this, [&](auto& keeper, auto get) {
            try {
                f(keeper, get);
            } catch (...) {
                has_succeeded = false;
                if (failure_ == failure::none) failure_ = failure::unreported;
            }
            if (failure_ == failure::unreported) failure_ = report(core);
        });
        return has_succeeded;
    }
    static failure report(auto& core) noexcept try {
        core.emit_event(event_kind::presence_failed, 0);
        return failure::reported;
    } catch (...) { // the event needs memory too
        return failure::unreported;
    }
    template <class Select>
    static void with_selected(auto& self, const Select& select, const State& state, auto f) {
        using field = selected_field<State, Select>;
        static_assert(presence_field<field>, "put, erase and present take a gossip::presence");
        bool is_found = false;
        for_each(self, [&](auto& keeper, auto get) {
            if constexpr (std::is_same_v<decltype(get(state)), const field&>) {
                if (&get(state) != &std::invoke(select, state)) return;
                is_found = true;
                f(keeper, get);
            }
        });
        if (!is_found) throw std::invalid_argument("presence: the field is no member of the state");
    }
    template <class Self, class Select>
    static auto& find(Self& self, const Select& select, const State& state) {
        using keeper = keeper_type<selected_field<State, Select>>;
        std::conditional_t<std::is_const_v<Self>, const keeper, keeper>* found = nullptr;
        with_selected(self, select, state, [&](auto& its, auto) { found = &its; });
        return *found;
    }
    template <class Keeper>
    static void with_host(Keeper&, auto get, auto& member, const engine_core& core, auto f) {
        const auto update = [&](auto mutate) {
            update_state(member, [&](State& state) {
                State delta{};
                get(delta) = mutate(get(state));
                return delta;
            });
        };
        f(typename Keeper::host{core, get(member.state()), update});
    }
    /// All writes share one instantiation of update().
    static void update_state(auto& member, containers::function_ref<State(State&)> mutate) {
        member.update(crdt::detail::in_place{
            [mutate](State& state, crdt::replica_id) { return mutate(state); }});
    }

    keepers<State> keepers_;
    failure failure_ = failure::none;
};

} // namespace joinery::gossip::detail
