// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "component.hpp"
#include "detail/gathering.hpp"

#include <cstddef>
#include <string>
#include <utility>

namespace joinery::coordination {

/// Opens once so many have arrived, and stays open. It has no I/O: extras/advance.hpp runs it.
///
/// State      whether this one has arrived.
/// Value      in a cell of its own: who has arrived, each once however often it says so.
class latch : public component<detail::gathering_rule> {
public:
    /// `who` differs for each that arrives, and `size` is the same for all.
    latch(std::string cell, std::string who, std::size_t size)
        : component(std::move(cell), detail::gathering_rule(std::move(who), size, 1)) {}

    void arrive() { its_.rule().enter((time_point::max)()); }
    bool is_open() const { return its_.seen().round > 1; }

    friend bool operator==(const latch&, const latch&) = default;
};

} // namespace joinery::coordination
