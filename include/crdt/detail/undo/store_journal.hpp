// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/journal.hpp"
#include "../causal/store_shortcuts.hpp"
#include "../sequence/sequence_views.hpp"
#include "../tree/tree_store.hpp"

#include <optional>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// Calls f(view) with what a user sees of a live dot. That is its view, except for the top of a
/// ring in an ordered tree: an undo returns that to the top, and not into the ring.
template <class Store, class F>
void with_shown_view(const Store& live, const dot& d, const typename Store::view& v, const F& f) {
    using view = typename Store::view;
    if constexpr (is_tree_store<Store>) {
        const auto* const node = tree_access::index(live).find(*v.key);
        if (node == nullptr || node->ring != node || node->place.source != d) return f(v);
        const auto shown = node->place->at_top();
        f(view{v.key, {&shown}});
    } else if constexpr (is_map_store<Store>) {
        with_shown_view(*live.below(*v.key), d, v.below,
                        [&](const auto& below) { f(view{v.key, below}); });
    } else {
        f(v);
    }
}

/// Puts the dots of a store below a key of a map, unless the map holds them.
template <class Map>
void copy_below(Map& map, const key_of_map<Map>& key, store_below<Map> store) {
    Map lifted;
    lifted.adopt(key, store);
    store_shortcuts::copy(map, lifted, store_shortcuts::live_dots(lifted));
}

/// Copies what is cancelled in a store. `Interface` is journal<Store>, or derives from it.
template <class Store, class Interface>
class copying_journal : public Interface {
public:
    void record(const Store& live, const causal_context& claimed, const Store* kept) final {
        if constexpr (views_sequence<typename Store::view>) {
            cancelled_.copy_from(live,
                                 kept != nullptr ? claimed.difference(kept->live_dots()) : claimed);
        } else {
            live.for_each_in(claimed, [&](const dot& d, const auto& v) {
                if (kept != nullptr && kept->holds(d)) return;
                with_shown_view(live, d, v, [&](const auto& shown) {
                    store_shortcuts::put_if_absent(cancelled_, d, shown);
                });
            });
        }
    }
    Store& cancelled() { return cancelled_; }

protected:
    ~copying_journal() = default;

private:
    Store cancelled_;
};

template <class Store>
class store_journal final : public copying_journal<Store, journal<Store>> {};

template <class Store>
using map_journal_of = map_journal<Store, key_of_map<Store>, store_below<Store>>;

/// That of a map also has a journal for the value that was updated last.
template <is_map_store Store>
class store_journal<Store> final : public copying_journal<Store, map_journal_of<Store>> {
    using base = copying_journal<Store, map_journal_of<Store>>;
    using key_type = key_of_map<Store>;

public:
    journal<store_below<Store>>& below(const key_type& key) override {
        flush();
        key_ = key;
        return of_value_;
    }
    Store& cancelled() {
        flush();
        return base::cancelled();
    }

private:
    void flush() {
        store_below<Store>& of_value = of_value_.cancelled();
        if (of_value.dot_count() == 0) return;
        detail::copy_below(base::cancelled(), *key_, of_value);
        of_value = {};
    }

    std::optional<key_type> key_;
    store_journal<store_below<Store>> of_value_;
};

} // namespace joinery::crdt::detail
