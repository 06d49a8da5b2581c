// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

namespace joinery::stream::detail {

/// The names in a folder of which nobody knows whether they are durable, since the sync after their
/// last change failed.
///
/// State      each name with the number of that failure.
/// Invariant  a later sync settles the failures that came before it began, in any thread.
class doubtful_names {
public:
    void add(const std::string& name) {
        const std::lock_guard one_at_a_time(guard_);
        names_[name] = ++failures_;
    }
    bool contains(const std::string& name) const {
        const std::lock_guard one_at_a_time(guard_);
        return names_.contains(name);
    }
    /// Failures so far: to be read before a sync, and settled after it.
    std::uint64_t failures() const {
        const std::lock_guard one_at_a_time(guard_);
        return failures_;
    }
    void settle(std::uint64_t failures) {
        const std::lock_guard one_at_a_time(guard_);
        std::erase_if(names_, [&](const auto& each) { return each.second <= failures; });
    }

private:
    mutable std::mutex guard_;
    std::map<std::string, std::uint64_t> names_;
    std::uint64_t failures_ = 0;
};

} // namespace joinery::stream::detail
