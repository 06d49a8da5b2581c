// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/g_counter.hpp>
#include <gossip/random.hpp>
#include <stream/checkpointer.hpp>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

namespace checkpointer_simulation {

using namespace joinery;
using namespace std::chrono_literals;

using checkpointer = stream::checkpointer<crdt::g_counter>;
using millis = std::chrono::milliseconds;
using epoch_name = std::pair<std::uint64_t, std::uint64_t>; ///< generation and epoch
using counters = std::map<std::string, std::uint64_t>;

inline constexpr millis forever = 1000h;

inline void expect(bool holds, const char* otherwise) {
    if (!holds) throw std::runtime_error(otherwise);
}

/// What all parts of a simulation share: time, chance, and counts of what has happened.
class stage {
public:
    explicit stage(std::uint64_t seed) : random(seed) {}

    gossip::random random;
    counters seen;

    millis now() const { return now_; }
    std::size_t below(std::size_t count) { return static_cast<std::size_t>(random.below(count)); }
    bool one_in(std::size_t count) { return below(count) == 0; }
    millis between(millis least, millis most) {
        return least + millis(below(static_cast<std::size_t>((most - least).count()) + 1));
    }

    void after(millis delay, std::function<void()> action) {
        calendar_.emplace(now_ + delay, std::move(action));
    }
    void advance(millis by) {
        now_ += by;
        while (!calendar_.empty() && calendar_.begin()->first <= now_)
            calendar_.extract(calendar_.begin()).mapped()();
    }

    void log(const auto&... words) const {
        if (!is_verbose_) return;
        std::cout << now_.count();
        ((std::cout << ' ' << words), ...) << '\n';
    }

private:
    millis now_{0};
    std::multimap<millis, std::function<void()>> calendar_;
    bool is_verbose_ = std::getenv("JOINERY_VERBOSE") != nullptr;
};

} // namespace checkpointer_simulation
