// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <coordination/cell.hpp>
#include <coordination/fence.hpp>

#include <concepts>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace joinery::testing {

/// Cells in the memory of one thread, for tests. Copies are independent.
///
/// State      each cell, and how many writes there were.
/// Value      as coordination::cell says. A watch ends at once. `next` is what happens to the next
///            write: its answer is lost, or it gets lost itself.
class memory_lock_store {
public:
    static constexpr bool versions_rise = true;
    enum class fault : std::uint8_t { none, answer_lost, request_lost };

    fault next = fault::none;

    coordination::answer read(const std::string& name, coordination::duration) const {
        const auto at = cells_.find(name);
        if (at == cells_.end()) return {coordination::outcome::done};
        return {coordination::outcome::done, at->second.first, at->second.second};
    }
    coordination::answer compare_and_set(const std::string& name, std::uint64_t version,
                                         const std::string& value, coordination::duration within) {
        const fault now = std::exchange(next, fault::none);
        auto found = read(name, within);
        const bool fits = found.version == version && now != fault::request_lost;
        if (fits) cells_[name] = {++writes_, value};
        if (now != fault::none) return {};
        if (fits) return {coordination::outcome::done, writes_, value};
        found.what = coordination::outcome::refused;
        return found;
    }
    coordination::answer watch(const std::string& name, std::uint64_t version,
                               coordination::duration within) const {
        auto found = read(name, within);
        if (found.version <= version) found.what = coordination::outcome::unchanged;
        return found;
    }

    /// Calls f() if the fence is that of a holder, and says whether it was.
    template <std::invocable F>
    bool write(const coordination::fence& shown, F f) {
        const auto after = coordination::admit(cells_[shown.name].second, shown);
        if (!after) return false;
        f();
        if (*after != cells_[shown.name].second) cells_[shown.name] = {++writes_, *after};
        return true;
    }

    /// Writes a cell if the fence is that of a holder.
    coordination::answer write(const coordination::fence& shown, const std::string& name,
                               const std::string& value, coordination::duration = {}) {
        coordination::check_target(shown, name);
        const bool is_taken = write(shown, [&] { cells_[name] = {++writes_, value}; });
        if (!is_taken) return {coordination::outcome::refused};
        return {coordination::outcome::done, cells_[name].first, value};
    }

    std::uint64_t writes() const { return writes_; }

    friend bool operator==(const memory_lock_store&, const memory_lock_store&) = default;

private:
    std::map<std::string, std::pair<std::uint64_t, std::string>> cells_;
    std::uint64_t writes_ = 0;
};

static_assert(coordination::cell<memory_lock_store>);

} // namespace joinery::testing
