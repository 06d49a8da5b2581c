// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../causal_context.hpp"

namespace joinery::crdt::detail {

/// While an undo_history records an update, the causal value has a journal, and tells it what it is
/// about to cancel. Only undo_history.hpp implements one.
template <class Store>
class journal {
public:
    /// The dots of `live` that lie in `claimed` are about to go, unless `kept`, if any, has them.
    virtual void record(const Store& live, const causal_context& claimed, const Store* kept) = 0;

protected:
    ~journal() = default;
};

/// What the journal of a dot_map<K, Inner> always is.
template <class Store, class K, class Inner>
class map_journal : public journal<Store> {
public:
    /// The journal for an update of the value under `key`; valid until the next call.
    virtual journal<Inner>& below(const K& key) = 0;

protected:
    ~map_journal() = default;
};

} // namespace joinery::crdt::detail
