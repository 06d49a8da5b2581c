// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/ring.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../peer.hpp"
#include "member.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::gossip::detail {

/// The numbers that were sent to somebody and prove something if they come back.
///
/// State      number -> whom it was sent to, and when; the numbers by age.
/// Invariant  at most `most`; each stays open for its time, so that late answers count.
/// Cost       O(log most); nothing is allocated while their number does not grow.
class questions {
public:
    static constexpr std::size_t most = 4096;
    struct question {
        member_id whom = nobody; ///< of a ping
        std::string address;     ///< of a hello
        bool repeated = false;   ///< it was sent to where another one was answered from
        std::size_t size = 0;    ///< of a ping that tries the path; else 0
        time_point sent;
    };

    /// Valid until the next one is opened.
    question& open(std::uint64_t number, time_point now) {
        if (ages_.size() >= most) drop();
        ages_.push({now, number});
        question& made = open_[number];
        made.sent = now;
        return made;
    }
    const question* find(std::uint64_t number) const {
        const auto at = open_.find(number);
        return at == open_.end() ? nullptr : &at->second;
    }
    void close(std::uint64_t number) { open_.erase(number); }
    void expire(time_point then) {
        while (!ages_.empty() && ages_.front().first < then) drop();
    }

private:
    void drop() {
        open_.erase(ages_.front().second);
        ages_.pop();
    }

    containers::tree_map<std::uint64_t, question, 128> open_;
    containers::ring<std::pair<time_point, std::uint64_t>> ages_;
};

} // namespace joinery::gossip::detail
