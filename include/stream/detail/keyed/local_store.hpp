// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "records.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace joinery::stream::detail::keyed {

/// Returns whether the scan goes on. It must not call the store.
using visitor = containers::function_ref<bool(const record&)>;

/// The committed entries of a worker's key groups. It is disposable: it begins empty, and syncs
/// nothing. After an exception its content is undefined, until a group is cleared.
class local_store {
public:
    virtual ~local_store() = default;

    /// The value is valid until the next call.
    virtual std::optional<std::string_view> get(std::uint32_t group, std::string_view key) = 0;
    /// Visits the keys from `from` to before `to`, in order.
    virtual void scan(std::uint32_t group, std::string_view from, std::string_view to,
                      visitor visit) = 0;
    /// The keys of the records ascend strictly.
    virtual void apply(std::uint32_t group, std::span<const record> records) = 0;
    /// The same for a restore, with many records.
    virtual void load(std::uint32_t group, std::span<const record> records) {
        apply(group, records);
    }
    /// Drops the group's entries, and what is staged for it.
    virtual void clear(std::uint32_t group) = 0;

    // The parts of a journal come in any order, so it is staged before it is played.
    virtual void stage(std::uint32_t group, std::uint64_t offset, std::string_view bytes) = 0;
    virtual void read_staged(std::uint32_t group, std::uint64_t offset, std::span<char> into) = 0;
    virtual void drop_staged(std::uint32_t group) = 0;
};

/// It lies behind all keys, since no table has this id.
inline constexpr std::string_view end_of_keys = "\xff";

} // namespace joinery::stream::detail::keyed
