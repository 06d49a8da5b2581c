// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"

#include <algorithm>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::stream::detail {

/// Which members of a plan signed.
///
/// State      a bit per index of the plan's members.
/// Join       union.
/// Invariant  no trailing zero byte.
class signer_set {
public:
    void add(std::size_t member) {
        if (member / 8 >= bits_.size()) bits_.resize(member / 8 + 1);
        bits_[member / 8] = static_cast<std::uint8_t>(bits_[member / 8] | 1U << (member % 8));
    }
    bool empty() const { return bits_.empty(); }
    bool contains(std::size_t member) const {
        return member / 8 < bits_.size() && ((bits_[member / 8] >> (member % 8)) & 1U) != 0;
    }
    /// How many of the first `members` signed.
    std::size_t count(std::size_t members) const {
        std::size_t sum = 0;
        for (std::size_t i = 0; i < bits_.size() && i * 8 < members; ++i) {
            const unsigned mask = members - i * 8 >= 8 ? 0xffU : (1U << (members - i * 8)) - 1U;
            sum += static_cast<std::size_t>(std::popcount(bits_[i] & mask));
        }
        return sum;
    }

    bool merge(const signer_set& other) {
        bool grew = false;
        if (other.bits_.size() > bits_.size()) bits_.resize(other.bits_.size());
        for (std::size_t i = 0; i < other.bits_.size(); ++i) {
            grew |= (other.bits_[i] & ~bits_[i]) != 0;
            bits_[i] = static_cast<std::uint8_t>(bits_[i] | other.bits_[i]);
        }
        return grew;
    }
    signer_set difference(const signer_set& known) const {
        signer_set lacking = *this;
        for (std::size_t i = 0; i < (std::min)(bits_.size(), known.bits_.size()); ++i)
            lacking.bits_[i] = static_cast<std::uint8_t>(bits_[i] & ~known.bits_[i]);
        while (!lacking.bits_.empty() && lacking.bits_.back() == 0) lacking.bits_.pop_back();
        return lacking;
    }

    void write(wire::writer& w) const { wire::put(w, bits_); }
    void read(wire::reader& r) {
        wire::get(r, bits_);
        if (r.ok() && !bits_.empty() && bits_.back() == 0) r.fail(wire::errc::non_canonical);
    }

    friend bool operator==(const signer_set&, const signer_set&) = default;
    friend std::strong_ordering operator<=>(const signer_set&, const signer_set&) = default;

private:
    std::vector<std::uint8_t> bits_;
};

} // namespace joinery::stream::detail
