// SPDX-License-Identifier: Apache-2.0
#pragma once

// The reference answers: one pass over the events, without any header of Joinery.

#include "events.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace nexmark {

class sequential {
public:
    sequential(std::uint64_t events, std::uint64_t density) : events_(events), density_(density) {}

    /// The rows of a query's table, sorted, with | between the columns.
    std::vector<std::string> rows(const std::string& query) const {
        table all;
        if (query == "q1")
            all = conversion();
        else if (query == "q5")
            all = hot_items();
        else if (query == "q7")
            all = highest_bids();
        else if (query == "q8")
            all = new_users();
        else if (query == "q17")
            all = statistics();
        else
            throw std::invalid_argument("the query must be q1, q5, q7, q8 or q17");
        std::sort(all.begin(), all.end());
        return all;
    }

private:
    using table = std::vector<std::string>;
    using number = std::int64_t;

    static std::string row(number first, const auto&... others) {
        std::ostringstream line;
        line << first;
        ((line << '|' << others), ...);
        return line.str();
    }
    void for_each(kind wanted, auto f) const {
        for (std::uint64_t n = 0; n < events_; ++n)
            if (const event e = event_at(n, density_); e.kind == wanted) f(e);
    }

    table conversion() const {
        table all;
        for_each(kind::bid, [&](const event& e) {
            all.push_back(row(e.auction, e.person, e.price * 908, e.time, e.text));
        });
        return all;
    }

    table hot_items() const {
        std::map<number, std::map<number, number>> windows;
        for_each(kind::bid, [&](const event& e) {
            for (number start = e.time / 2000 * 2000; start + 10'000 > e.time; start -= 2000)
                ++windows[start][e.auction];
        });
        table all;
        for (const auto& [start, counts] : windows) {
            number most = 0;
            for (const auto& [auction, bids] : counts) most = (std::max)(most, bids);
            for (const auto& [auction, bids] : counts)
                if (bids == most) all.push_back(row(start, auction, bids));
        }
        return all;
    }

    table highest_bids() const {
        std::map<number, number> highest;
        for_each(kind::bid, [&](const event& e) {
            number& price = highest[e.time / 10'000];
            price = (std::max)(price, e.price);
        });
        table all;
        for_each(kind::bid, [&](const event& e) {
            if (e.price == highest[e.time / 10'000])
                all.push_back(row(e.auction, e.person, e.price, e.time, e.text));
        });
        return all;
    }

    table new_users() const {
        std::set<std::pair<number, number>> sellers;
        for_each(kind::auction,
                 [&](const event& e) { sellers.emplace(e.person, e.time / 10'000); });
        table all;
        for_each(kind::person, [&](const event& e) {
            if (sellers.contains({e.person, e.time / 10'000}))
                all.push_back(row(e.person, e.text, e.time / 10'000 * 10'000));
        });
        return all;
    }

    table statistics() const {
        std::map<std::pair<number, number>, std::vector<number>> by_auction_and_day;
        for_each(kind::bid, [&](const event& e) {
            by_auction_and_day[{e.auction, e.time / 86'400'000}].push_back(e.price);
        });
        table all;
        for (auto& [key, prices] : by_auction_and_day) {
            std::sort(prices.begin(), prices.end());
            const auto middle = std::lower_bound(prices.begin(), prices.end(), 10'000);
            const auto high = std::lower_bound(prices.begin(), prices.end(), 1'000'000);
            number sum = 0;
            for (const number price : prices) sum += price;
            all.push_back(row(key.first, key.second, prices.size(), middle - prices.begin(),
                              high - middle, prices.end() - high, prices.front(), prices.back(),
                              sum / std::ssize(prices), sum));
        }
        return all;
    }

    std::uint64_t events_;
    std::uint64_t density_;
};

} // namespace nexmark
