// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/hash.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip {

/// A node that keys may be placed on.
struct place {
    std::string name;
    std::string zone;
    std::uint32_t weight = 1; ///< its share of the keys; 0: none
    bool healthy = true;      ///< suspected ones keep their keys and are asked last

    friend bool operator==(const place&, const place&) = default;
};

/// Which of the places keep a key, the same on every machine that has the same places.
///
/// State      the places by name, the number of replicas.
/// Value      owners(key): the places of greatest score, in different zones if there are enough.
/// Invariant  a place that comes or goes moves only keys that it gets or had, except that a zone's
///            coming or going may move a replica between zones.
/// Cost       owners O(places * replicas); no state per key.
/// Source     rendezvous hashing, Thaler and Ravishankar 1998; weights as in Mosharaf et al. 2015.
class placement {
public:
    placement(std::vector<place> places, std::size_t replicas)
        : places_(std::move(places)), replicas_(replicas) {
        std::sort(places_.begin(), places_.end(),
                  [](const place& a, const place& b) { return a.name < b.name; });
        const auto same = [](const place& a, const place& b) { return a.name == b.name; };
        places_.erase(std::unique(places_.begin(), places_.end(), same), places_.end());
        std::erase_if(places_, [](const place& each) { return each.weight == 0; });
        for (const place& each : places_)
            seeds_.push_back(wire::content_hash64(std::as_bytes(std::span(each.name))));
    }

    const std::vector<place>& places() const { return places_; }

    /// The names of those that keep the key, the primary first; fewer if there are fewer places.
    std::vector<std::string> owners(std::string_view key) const {
        return names(choose(wire::content_hash64(std::as_bytes(std::span(key)))));
    }
    std::vector<std::string> owners(std::uint64_t key_hash) const {
        return names(choose(key_hash));
    }

    /// All places, by their position in places(): the key's owners, then those next in line.
    std::vector<std::size_t> order(std::uint64_t key_hash) const {
        std::vector<std::size_t> all = ranked(key_hash);
        auto rest = all.begin();
        for (std::size_t chosen = 0; chosen < replicas_; ++chosen, ++rest) {
            const auto best = std::find_if(rest, all.end(), [&](std::size_t each) {
                return std::none_of(all.begin(), rest, [&](std::size_t other) {
                    return places_[other].zone == places_[each].zone;
                });
            });
            if (best == all.end()) break;
            std::rotate(rest, best, best + 1);
        }
        return all;
    }

    /// Whom a router asks for the key, in this order: its owners, those in `zone` before the
    /// others behind the primary, healthy before suspected; then whoever would own it next.
    std::vector<std::string> preference(std::string_view key, const std::string& zone = {},
                                        std::size_t beyond = 1) const {
        const auto hash = wire::content_hash64(std::as_bytes(std::span(key)));
        auto chosen = choose(hash);
        const auto farther = [&](std::size_t at) {
            return std::pair(!places_[at].healthy, places_[at].zone != zone);
        };
        if (!chosen.empty()) {
            const bool primary_well = places_[chosen.front()].healthy;
            std::stable_sort(chosen.begin() + (primary_well ? 1 : 0), chosen.end(),
                             [&](std::size_t a, std::size_t b) { return farther(a) < farther(b); });
        }
        for (const std::size_t each : ranked(hash)) {
            if (beyond == 0) break;
            if (std::find(chosen.begin(), chosen.end(), each) != chosen.end()) continue;
            chosen.push_back(each);
            --beyond;
        }
        return names(chosen);
    }

private:
    // A weight w wins with chance w / sum: the least of -ln(u) / w, here in fixed point.
    std::uint64_t cost(std::size_t at, std::uint64_t key) const {
        return minus_log2(wire::mix(seeds_[at], key)) / places_[at].weight;
    }

    // -log2((x + 1) / 2^64) in units of 2^-52, from integers alone: equal on every machine. The
    // fraction's bits come one by one from repeated squaring.
    static std::uint64_t minus_log2(std::uint64_t x) {
        if (x == 0) return std::uint64_t{64} << 52U;
        const auto width = static_cast<unsigned>(std::bit_width(x));
        std::uint64_t mantissa = x << (64 - width) >> 32U; // in [2^31, 2^32)
        std::uint64_t log = std::uint64_t{width - 1} << 52U;
        for (unsigned bit = 51; bit >= 28; --bit) {
            mantissa = mantissa * mantissa >> 31U;
            const std::uint64_t carry = mantissa >> 32U; // a branch on it cannot be predicted
            mantissa >>= carry;
            log += carry << bit;
        }
        return (std::uint64_t{64} << 52U) - log;
    }

    std::vector<std::size_t> ranked(std::uint64_t key) const {
        std::vector<std::pair<std::uint64_t, std::size_t>> all;
        all.reserve(places_.size());
        for (std::size_t at = 0; at < places_.size(); ++at) all.emplace_back(cost(at, key), at);
        std::sort(all.begin(), all.end());
        std::vector<std::size_t> order;
        order.reserve(all.size());
        for (const auto& [score, at] : all) order.push_back(at);
        return order;
    }

    // The best of all; then the best of the zones that have none yet; then the best of the rest.
    std::vector<std::size_t> choose(std::uint64_t key) const {
        if (replicas_ == 1 && !places_.empty()) {
            std::pair<std::uint64_t, std::size_t> best{~std::uint64_t{0}, 0};
            for (std::size_t at = 0; at < places_.size(); ++at)
                best = (std::min)(best, {cost(at, key), at});
            return {best.second};
        }
        std::vector<std::size_t> chosen = order(key);
        chosen.resize((std::min)(replicas_, chosen.size()));
        return chosen;
    }

    std::vector<std::string> names(const std::vector<std::size_t>& chosen) const {
        std::vector<std::string> all;
        for (const std::size_t each : chosen) all.push_back(places_[each].name);
        return all;
    }

    std::vector<place> places_;
    std::vector<std::uint64_t> seeds_;
    std::size_t replicas_;
};

} // namespace joinery::gossip
