// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "workload.hpp"

#include <shards.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::sharded {

struct add {
    BOOST_HANA_DEFINE_STRUCT(add, (std::string, item), (std::uint32_t, cents));
    static constexpr std::string_view schema_name = "add";
    void operator()(gossip::changes<cart>& change) const {
        change(&cart::items, [&](auto& items, auto me) { return items.add(me, item); });
        change(&cart::cents, [&](auto& sum, auto me) { return sum.increment(me, cents); });
    }
};
using cart_node = shards::node<cart, add>;

/// Calls f(name, cart) for all that a member holds.
template <class F>
void for_each_cart(const cart_node& node, F f) {
    for (std::uint32_t shard = 0; shard < shards::options{}.shards; ++shard)
        node.for_each_space(shard, [&](std::string_view name, const cart* its) { f(name, *its); });
}

inline bool is_settled(cart_node& node, std::size_t members) {
    const shards::status its = node.status();
    return its.ready && its.members.size() == members && its.current == its.owned &&
           its.outgoing == 0 && std::ranges::all_of(its.members, &shards::member_status::reachable);
}

/// Makes the calls of a job through one member. A call that fails is made again.
class client {
public:
    client(cart_node& node, workload load) : node_(node), load_(load) {}

    std::vector<std::string> only;    ///< if there are any, these carts take turns
    std::vector<std::uint64_t> times; ///< of the job's calls, from when they were due, in ns
    std::uint64_t written = 0;        ///< writes of the job that are done
    std::uint64_t failed = 0;         ///< calls that were not, and reads of an empty cart

    void begin(const job& next) {
        job_ = next;
        began_ = replicas::ns_of();
        begun_ = ended_ = written = failed = 0;
        times.clear();
    }
    /// Makes the calls that are due. True once all have ended.
    bool advance() {
        const std::uint64_t now = replicas::ns_of();
        for (; begun_ < job_.count && begun_ - ended_ < job_.open; ++begun_) {
            const auto due = job_.rate == 0 ? now : began_ + begun_ * 1'000'000'000 / job_.rate;
            if (due > now) break;
            call(job_.first + begun_, due);
        }
        return ended_ == job_.count;
    }

private:
    void call(std::uint64_t number, std::uint64_t due) {
        const std::string name = only.empty() ? load_.cart_of(number) : only[number % only.size()];
        if (wire::mix(number, 3) % 100 < job_.reads)
            return node_.read(name, {}, [this, number, due](const shards::read_result<cart>& got) {
                end(got.value && cents_of(*got.value) != 0, number, due);
            });
        node_.write(name, add{load_.item_of(number), 1},
                    {.copies = job_.copies, .partial = job_.partial},
                    [this, number, due](const shards::write_result& got) {
                        written += got.outcome == shards::outcome::done ? 1 : 0;
                        end(got.outcome == shards::outcome::done, number, due);
                    });
    }
    void end(bool is_done, std::uint64_t number, std::uint64_t due) {
        if (!is_done && ++failed < 10'000) return call(number, due);
        ++ended_;
        if (job_.open == 1 || job_.rate != 0) times.push_back(replicas::ns_of() - due);
    }

    cart_node& node_;
    workload load_;
    job job_;
    std::uint64_t began_ = 0;
    std::uint64_t begun_ = 0;
    std::uint64_t ended_ = 0;
};

} // namespace joinery::bench::sharded
