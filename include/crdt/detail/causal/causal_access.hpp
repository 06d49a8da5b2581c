// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../causal_context.hpp"
#include "store_shortcuts.hpp"

#include <utility>

namespace joinery::crdt::detail {

/// How or_map takes values apart into store and context and puts them together.
struct causal_access {
    template <class C>
    static C make(typename C::store live, causal_context seen) {
        C whole;
        whole.store_ = std::move(live);
        whole.context_ = std::move(seen);
        return whole;
    }
    /// A value that has seen just the live dots of a store.
    template <class C>
    static C make(const typename C::store& live) {
        return make<C>(live, store_shortcuts::live_dots(live));
    }
    template <class C>
    static typename C::store& live(C& c) {
        return c.store_;
    }
    template <class C>
    static void apply(C& c, C& delta) {
        c.apply_own(delta);
    }
    template <class C>
    static auto& cancelled(C& c) {
        return c.cancelled_;
    }
    template <class C>
    static const typename C::store& live(const C& c) {
        return c.store_;
    }
};

} // namespace joinery::crdt::detail
