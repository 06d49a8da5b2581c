// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <span>
#include <string_view>

namespace joinery::extras::detail {

/// Unpacks gzip members one after the other. The readers of files know zlib only through this, so
/// the compiled library does not link it.
class inflater {
public:
    enum class result { more, member_ends, truncated, damaged };
    using factory = std::unique_ptr<inflater> (*)();

    inflater() = default;
    inflater(const inflater&) = delete;
    inflater& operator=(const inflater&) = delete;
    virtual ~inflater() = default;

    /// Removes from the front of both what it has read and written. Throws std::bad_alloc.
    virtual result unpack(std::span<char>& packed, std::span<char>& room) = 0;
    /// What is wrong, after result::damaged.
    virtual std::string_view damage() const = 0;
};

} // namespace joinery::extras::detail
