// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "value_codec.hpp"

#include <algorithm>
#include <cstddef>
#include <type_traits>
#include <utility>

namespace joinery::stream::detail::keyed {

/// Estimates how much a program adds to the values that it gets by reference. It measures some of
/// them before and after the change, and takes each for all changes since the last.
///
/// Cost       large values are measured seldom: about 64 bytes for each change.
template <class Value>
class growth_meter {
public:
    explicit growth_meter(std::size_t& memory) : memory_(memory) {}

    /// The value must stay in its place until the next call of any function here.
    Value& watch(Value& value) {
        if constexpr (!std::is_trivially_copyable_v<Value>) {
            settle();
            if (++changes_ < period_) return value;
            watched_ = &value;
            size_before_ = size_of(value);
        }
        return value;
    }
    void settle() {
        if (watched_ == nullptr) return;
        const std::size_t changes = std::exchange(changes_, 0);
        memory_ += changes * size_of(*std::exchange(watched_, nullptr));
        memory_ -= (std::min)(changes * size_before_, memory_);
        period_ = (std::max)(least_period, size_before_ / 64);
    }
    void cancel() {
        watched_ = nullptr;
        changes_ = period_ = 0;
    }

private:
    static constexpr std::size_t least_period = 7;

    static std::size_t size_of(const Value& value) {
        wire::writer counter = wire::writer::counting();
        value_codec<Value>::put(counter, value, {});
        return counter.size();
    }

    std::size_t& memory_;
    const Value* watched_ = nullptr;
    std::size_t size_before_ = 0, changes_ = 0, period_ = 0;
};

} // namespace joinery::stream::detail::keyed
