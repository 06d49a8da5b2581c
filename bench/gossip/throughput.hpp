// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "clusters.hpp"

#include <crdt/or_set.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::gossiping {

/// Two engines with default settings on 1 Gbit/s and 1 ms. Half of the datagrams come 2 ms later,
/// and those that would wait for more than 8 ms, which is 1 MB, are lost.
class fast_pair {
public:
    using engine = gossip::engine<crdt::or_set<std::string>>;

    /// MB of elements that arrive in a second, while the writer stays at most 2 MB ahead.
    double write_for(gossip::duration length) {
        const std::size_t before = arrived();
        for (const auto end = now_ + length; now_ < end; step())
            for (int each = 0; each < 12 && written_ < arrived() + 2000; ++each)
                ends_[0].update([&](auto& set, auto self) {
                    std::string text = std::to_string(++written_);
                    text.resize(1000, 'x');
                    return set.add(self, text);
                });
        return static_cast<double>(arrived() - before) / 1000 / seconds(length);
    }
    void rest_for(gossip::duration length) {
        for (const auto end = now_ + length; now_ < end;) step();
    }

private:
    std::size_t arrived() const { return ends_[1].state().size(); }

    void step() {
        now_ += 100us;
        for (auto at = line_.begin(); at != line_.end() && at->first <= now_;
             at = line_.erase(at)) {
            const auto& [from, bytes] = at->second;
            ends_[1 - from].receive(name_of(from), bytes, now_);
        }
        for (std::size_t from = 0; from < 2; ++from) {
            if (ends_[from].next_deadline() <= now_) ends_[from].tick(now_);
            send(from);
        }
    }
    void send(std::size_t from) {
        std::array<std::byte, 1400> buffer;
        while (const auto out = ends_[from].poll_outgoing(buffer)) {
            if (out->to != name_of(1 - from) || busy_[from] > now_ + 8ms) continue;
            busy_[from] = std::max(busy_[from], now_) + 8ns * static_cast<int>(out->size + 28);
            line_.emplace(busy_[from] + (chance_.chance(1, 2) ? 1ms : 3ms),
                          std::pair(from, std::vector(buffer.data(), buffer.data() + out->size)));
        }
    }

    std::array<engine, 2> ends_{engine(config_of(0, 2), 1), engine(config_of(1, 2), 2)};
    std::array<gossip::time_point, 2> busy_{};
    std::multimap<gossip::time_point, std::pair<std::size_t, std::vector<std::byte>>> line_;
    gossip::random chance_{3};
    gossip::time_point now_{};
    std::size_t written_ = 0;
};

inline void throughput(rows& into) {
    fast_pair both;
    both.rest_for(10s);
    into.plain("throughput of a pair, its first 2 s", "MB/s", both.write_for(2s), better::more);
    into.figure("throughput of a pair", "MB/s", both.write_for(4s), {50, 100}, better::more);
}

} // namespace joinery::bench::gossiping
