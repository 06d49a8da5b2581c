// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../dot.hpp"
#include "sequence_path.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace joinery::crdt::detail {

// A place as bytes that ascend as places do: at, side (0 or 2), rank, birth and owner of each step
// from the root, then the index and 1. A number is a byte for its sign and length, and its
// magnitude, most significant byte first; of negative ones all bits are flipped.

inline void put_ordered(std::string& to, std::uint64_t magnitude, bool negative) {
    unsigned length = 0;
    while (length < 8 && magnitude >> (8 * length) != 0) ++length;
    to.push_back(static_cast<char>(negative ? 127 - length : 128 + length));
    for (auto i = length; i-- != 0;) {
        const auto byte = static_cast<unsigned char>(magnitude >> (8 * i));
        to.push_back(static_cast<char>(negative ? ~byte : byte));
    }
}
inline void put_ordered(std::string& to, std::int64_t value) {
    const auto bits = static_cast<std::uint64_t>(value);
    put_ordered(to, value < 0 ? ~bits + 1 : bits, value < 0);
}

inline std::string place_bytes(const sequence_place& place) {
    std::string made;
    for (std::uint32_t depth = 1; depth <= place.in->depth; ++depth) {
        const auto& step = at_depth(place.in, depth)->step;
        put_ordered(made, step.at);
        put_ordered(made, step.right ? 2 : 0, false);
        put_ordered(made, step.rank);
        put_ordered(made, step.birth, false);
        put_ordered(made, step.owner.value, false);
    }
    put_ordered(made, place.index);
    put_ordered(made, 1, false);
    return made;
}

/// Reads the numbers of such bytes.
class ordered_numbers {
public:
    explicit ordered_numbers(std::string_view from) : left_(from) {}

    bool ok() const { return ok_; }
    bool done() const { return left_.empty(); }

    std::uint64_t magnitude(bool& negative) {
        const unsigned head = left_.empty() ? 0 : static_cast<unsigned char>(left_[0]);
        negative = head < 128;
        const unsigned length = negative ? 127 - head : head - 128;
        if (length > 8 || left_.size() <= length || (negative && length == 0)) return fail();
        std::uint64_t value = 0;
        for (unsigned i = 1; i <= length; ++i) {
            const auto byte = static_cast<unsigned char>(left_[i]);
            value = value << 8U | static_cast<unsigned char>(negative ? ~byte : byte);
        }
        if (length != 0 && value >> (8 * (length - 1)) == 0) return fail(); // too long a form
        left_.remove_prefix(length + 1);
        return value;
    }
    std::uint64_t natural(std::uint64_t most) {
        bool negative = false;
        const auto value = magnitude(negative);
        return negative || value > most ? fail() : value;
    }
    std::int64_t integer() {
        bool negative = false;
        const auto value = magnitude(negative);
        if (value > max_count) return static_cast<std::int64_t>(fail());
        return negative ? -static_cast<std::int64_t>(value) : static_cast<std::int64_t>(value);
    }

private:
    std::uint64_t fail() {
        ok_ = false;
        left_ = {};
        return 0;
    }

    std::string_view left_;
    bool ok_ = true;
};

struct anchor_access;

/// A place that stands alone, with its path.
struct free_place {
    bunch_path path;
    std::int64_t index = 0;

    sequence_place place() const { return {path.get(), index}; }
};

/// Nothing if the bytes are no place. With `check` alone the path is not made.
inline std::optional<free_place> place_of_bytes(std::string_view bytes, bool check = false) {
    ordered_numbers from(bytes);
    free_place made;
    for (std::size_t steps = 0; from.ok(); ++steps) {
        const auto at = from.integer();
        const auto side = from.natural(2);
        if (side == 1) {
            made.index = at;
            if (steps == 0 || !from.done()) return std::nullopt;
            return made;
        }
        const auto rank = from.integer();
        const auto birth = from.natural(max_count);
        const replica_id owner{from.natural(~std::uint64_t{0})};
        if (from.ok() && !check)
            made.path = bunch_path(made.path.get(), {at, side == 2, rank, birth, owner});
    }
    return std::nullopt;
}

} // namespace joinery::crdt::detail
