// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/claims.hpp"

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace joinery::coordination {

/// What a holder shows with each write. The stores of extras/ compare it with the cell in the same
/// atomic step; another system can refuse a token that is smaller than the greatest it has seen.
struct fence {
    std::string name;         ///< of the cell
    std::uint64_t token = 0;  ///< greater than that of every earlier holder
    std::uint64_t period = 0; ///< not 0: the write is a task of this period, done with it

    friend bool operator==(const fence&, const fence&) = default;
};

/// For the authors of stores: what the cell's value is after a write with this fence, or nothing if
/// the write must be refused. `value` must not change until both are written.
inline std::optional<std::string> admit(std::string_view value, const fence& shown) {
    detail::claims all;
    if (!all.decode(value) || all.standing_of(shown.token) != detail::standing::holds)
        return std::nullopt;
    if (shown.period == 0) return std::string(value);
    if (!all.finish(shown.token, shown.period)) return std::nullopt;
    return all.encode();
}

/// For the authors of stores: whether a write with this fence may go to a cell. A lock's own cell
/// is written by the lock alone; anything else in it would end all locks there.
inline void check_target(const fence& shown, std::string_view cell) {
    if (cell == shown.name)
        throw std::invalid_argument("the cell \"" + shown.name + "\" has locks; write another one");
}

} // namespace joinery::coordination
