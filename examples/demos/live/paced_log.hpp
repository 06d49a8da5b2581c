// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/extras/access_log.hpp>
#include <joinery/extras/zlib/logs.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace live {

// Access logs whose old lines appear over some time, as if they were being written. The workers
// would otherwise have read them before the first kill. A real job needs none of this.
class paced_log : public joinery::extras::access_log<joinery::extras::logs> {
public:
    // The first lines[p] lines of partition p appear from `begin` on, within `length`.
    paced_log(const std::vector<std::string>& patterns, std::vector<std::uint64_t> lines,
              joinery::stream::timestamp begin, std::chrono::milliseconds length)
        : access_log(joinery::extras::logs(patterns)),
          lines_(std::move(lines)),
          next_(lines_.size()),
          begin_(begin),
          length_(length) {}

    void resume(std::uint32_t p, const joinery::stream::resume_point& point) {
        next_[p] = point.offset;
        access_log::resume(p, point);
    }
    std::optional<joinery::stream::message> poll_message(std::uint32_t p) {
        if (is_early(p)) return std::nullopt;
        auto record = access_log::poll_message(p);
        if (record) next_[p] = record->offset + 1;
        return record;
    }
    bool caught_up(std::uint32_t p) {
        return (lines_[p] == 0 || passed() >= 1) && access_log::caught_up(p);
    }

private:
    double passed() const {
        return std::chrono::duration<double>(std::chrono::system_clock::now() - begin_) / length_;
    }
    bool is_early(std::uint32_t p) const {
        return next_[p] < lines_[p] &&
               static_cast<double>(next_[p]) > passed() * static_cast<double>(lines_[p]);
    }

    std::vector<std::uint64_t> lines_;
    std::vector<std::uint64_t> next_; // offsets
    joinery::stream::timestamp begin_;
    std::chrono::milliseconds length_;
};

} // namespace live
