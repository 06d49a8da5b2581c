// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "keeper.hpp"

#include <utility>

namespace joinery::extras {

/// Renews the lease of a lock or an election on a background thread. See keeper for the members.
/// It is a class because clang before 19 cannot deduce template arguments through an alias.
template <coordination::cell Store, class Component>
class lease_renewer : public keeper<Store, Component> {
public:
    lease_renewer(Store store, Component component)
        : keeper<Store, Component>(std::move(store), std::move(component)) {}
};

} // namespace joinery::extras
