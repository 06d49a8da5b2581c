// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../codec.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <utility>

namespace joinery::wire::detail {

/// Reads a value that Joinery has stored. Its writer has held it, with all copies of its keys, and
/// it must open under the limits that it opened under before. So those copies are not charged.
class stored_reader : public reader {
public:
    explicit stored_reader(std::span<const std::byte> bytes, const limits& allowed = {},
                           unknown_fields unknown = unknown_fields::refuse)
        : reader(bytes, allowed, unknown) {
        shared_keys::charge_nothing(*this);
    }
};

/// try_decode() of such a value.
template <class T>
std::optional<T> try_decode_stored(std::span<const std::byte> bytes, const limits& allowed,
                                   error& why) noexcept {
    stored_reader r(bytes, allowed);
    return decode_frame<T>(r, why);
}

/// decode() of such a value.
template <class T>
T decode_stored(std::span<const std::byte> bytes, const limits& allowed = {}) {
    error why;
    auto value = try_decode_stored<T>(bytes, allowed, why);
    if (!value) throw decode_error(why);
    return std::move(*value);
}

/// decode_nested() of such a value.
template <class T>
bool decode_stored_nested(std::span<const std::byte> bytes, T& value, const limits& allowed) {
    stored_reader r(bytes, allowed);
    error why;
    auto read = guarded<T>(r, why, [&](T& into) { get(r, into); });
    if (read) value = std::move(*read);
    return read.has_value();
}

} // namespace joinery::wire::detail
