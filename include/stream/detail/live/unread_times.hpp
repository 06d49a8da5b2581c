// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../message.hpp"
#include "../../timestamp.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

namespace joinery::stream::detail {

/// The least event time that is still to come in a finite input, as a preview of it has found.
///
/// State      for each file, the minima of its suffixes. Files may then be read in any order.
/// Cost       at most 16 bytes for each distinct time of a file, so round times down to panes.
class unread_times {
public:
    /// Takes the records of each file in their order.
    void add(const bookmark& record, timestamp time) {
        std::vector<minimum>& minima = files_[record.file];
        while (!minima.empty() && minima.back().time >= time) minima.pop_back();
        minima.push_back({record.end, time});
    }
    /// The file has been read up to here.
    void pass(const bookmark& read) {
        const auto found = files_.find(read.file);
        if (found == files_.end()) return;
        std::erase_if(found->second, [&](const minimum& each) { return each.end <= read.end; });
        if (found->second.empty()) files_.erase(found);
    }
    /// end_of_time if no record is left.
    timestamp least() const {
        timestamp found = end_of_time;
        for (const auto& [file, minima] : files_) found = (std::min)(found, minima.front().time);
        return found;
    }

private:
    struct minimum {
        std::uint64_t end = 0; ///< of the last record with that time
        timestamp time;
    };

    std::map<std::uint64_t, std::vector<minimum>> files_; ///< none is empty; ends and times rise
};

} // namespace joinery::stream::detail
