// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "value_memory.hpp"

#include <algorithm>
#include <cstddef>
#include <type_traits>
#include <utility>

namespace joinery::stream::detail::keyed {

/// Keeps the memory of a table's changed values in a sum. A program changes a value through a
/// reference, so the meter measures it at the table's next change.
///
/// Cost       a few steps for each change, and for each element that was decoded or added. Each
///            value has its own budget, so a large one does not delay the measuring of others.
template <class Value>
class growth_meter {
    static constexpr bool owns_memory = !std::is_trivially_copyable_v<Value>;

    struct no_account {};
    struct value_account {
        value_memory::estimate last; ///< its bytes are part of the sum
        std::size_t budget = 0;      ///< steps
    };

public:
    /// What the meter knows about one value. It lies beside the value.
    using account = std::conditional_t<owns_memory, value_account, no_account>;

    explicit growth_meter(std::size_t& memory) : memory_(memory) {}

    /// For a decoded value whose encoding the caller has added to the sum. The unknown fields of a
    /// later program stay there, and the first measurement replaces the rest.
    account account_for([[maybe_unused]] std::size_t encoded_bytes,
                        [[maybe_unused]] const auto& unknown_fields) {
        account result;
        if constexpr (owns_memory) {
            const std::size_t kept = estimator_.measure(unknown_fields).bytes;
            result.last.bytes = encoded_bytes - (std::min)(kept, encoded_bytes);
        }
        return result;
    }
    /// Measures a value that was just decoded. Returns by how much it exceeds its encoding.
    std::size_t measure_decoded([[maybe_unused]] const Value& value,
                                [[maybe_unused]] account& known) {
        if constexpr (owns_memory) {
            const std::size_t encoded_bytes = known.last.bytes;
            measure(value, known);
            return known.last.bytes - (std::min)(encoded_bytes, known.last.bytes);
        }
        return 0;
    }
    /// Both must stay in their places until the next call of a function below.
    Value& watch(Value& value, [[maybe_unused]] account& known) {
        if constexpr (owns_memory) {
            settle();
            known.budget += steps_per_change;
            if (known.budget >= known.last.steps) {
                watched_ = &value;
                account_ = &known;
            }
        }
        return value;
    }
    /// For a value that is about to be destroyed.
    void release([[maybe_unused]] const account& known) {
        if constexpr (owns_memory) {
            if (account_ == &known) watched_ = nullptr;
            settle();
            memory_ -= (std::min)(known.last.bytes, memory_);
        }
    }
    /// Measures the value of the last change.
    void settle() {
        if constexpr (owns_memory)
            if (watched_ != nullptr) measure(*std::exchange(watched_, nullptr), *account_);
    }
    void cancel() {
        watched_ = nullptr;
        estimator_.reset();
    }

private:
    static constexpr std::size_t steps_per_change = 4, steps_per_new_element = 2;

    void measure(const Value& value, value_account& known) {
        const value_memory::estimate now = estimator_.measure(value);
        const value_memory::estimate before = std::exchange(known.last, now);
        memory_ += now.bytes;
        memory_ -= (std::min)(before.bytes, memory_);
        known.budget -= before.steps;
        if (now.steps > before.steps)
            known.budget += steps_per_new_element * (now.steps - before.steps);
    }

    std::size_t& memory_;
    value_memory estimator_;
    const Value* watched_ = nullptr;
    account* account_ = nullptr;
};

} // namespace joinery::stream::detail::keyed
