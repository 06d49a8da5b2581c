// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../worker_options.hpp"
#include "../job/blob_exchange.hpp"
#include "../own_limits.hpp"
#include "codes.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A shard's part of the first sealed pane of a partition that ends after a time. Every owner of
/// the partition gives the same answer, or none.
struct pane_request {
    std::uint32_t partition = 0;
    std::uint32_t shard = 0;
    timestamp after;

    wire::digest name() const {
        return {std::uint64_t{partition} << 32U | shard,
                static_cast<std::uint64_t>(after.time_since_epoch().count())};
    }
    static pane_request named(const wire::digest& name) {
        return {static_cast<std::uint32_t>(name.hi >> 32U), static_cast<std::uint32_t>(name.hi),
                timestamp(std::chrono::milliseconds(static_cast<std::int64_t>(name.lo)))};
    }
};

/// Carries panes from the owners of partitions to the owners of shards.
///
/// State      what is being fetched; the last answer for each partition and shard, for a second.
template <class = void> // so that only a program with a worker compiles it
class basic_pane_exchange {
public:
    using bytes = std::vector<std::byte>;
    struct pane {
        pane_request asked;
        timestamp end;
        bytes rows;
    };

    basic_pane_exchange(const gossip::identity& who, const worker_options& options)
        : exchange_(who.secret,
                    {.max_datagram = options.max_datagram, .spare = who.overhead, .by_name = true},
                    who.code) {}

    static bool is_mine(std::span<const std::byte> datagram) {
        return blob_exchange::is_mine(datagram, true);
    }
    void receive(const std::string& from, std::span<const std::byte> datagram,
                 gossip::time_point now) {
        exchange_.receive(from, datagram, now);
    }

    /// Asks these addresses in turn. What is not wanted again before the next tick is given up.
    void want(const pane_request& what, const std::vector<std::string>& owners) {
        wanted_.insert(what.name());
        exchange_.want(what.name(), owners);
    }
    void tick(gossip::time_point now) {
        now_ = now;
        exchange_.keep([&](const wire::digest& name) { return wanted_.contains(name); });
        wanted_.clear();
        exchange_.tick(now);
        std::erase_if(answers_, [&](const auto& each) {
            return now >= each.second.used + std::chrono::seconds(1);
        });
    }
    gossip::time_point next_deadline() const { return exchange_.next_deadline(); }

    std::optional<pane> poll_arrived() {
        while (const auto next = exchange_.poll_arrived()) {
            wire::reader r(next->second, limits_for(next->second));
            const timestamp end = get_time(r);
            if (r.ok())
                return pane{pane_request::named(next->first), end,
                            bytes(r.ahead().begin(), r.ahead().end())};
        }
        return std::nullopt;
    }

    /// find(pane_request) returns the end and the rows of the pane, or nothing.
    template <class Find>
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer, Find find) {
        return exchange_.poll_outgoing(buffer, [&](const wire::digest& name) -> const bytes* {
            auto known = answers_.find(name.hi);
            if (known == answers_.end() || known->second.name != name) {
                const auto found = find(pane_request::named(name));
                if (!found) return nullptr;
                wire::writer w;
                put_time(w, found->first);
                w.raw(found->second);
                blob_exchange::name(name, w);
                known = answers_.insert_or_assign(name.hi, answer{name, w.take(), {}}).first;
            }
            known->second.used = now_;
            return &known->second.whole;
        });
    }

private:
    struct answer {
        wire::digest name;
        bytes whole;
        gossip::time_point used;
    };

    blob_exchange exchange_;
    std::set<wire::digest> wanted_;
    std::map<std::uint64_t, answer> answers_;
    gossip::time_point now_{};
};
using pane_exchange = basic_pane_exchange<>;

} // namespace joinery::stream::detail
