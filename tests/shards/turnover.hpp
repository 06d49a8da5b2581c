// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "accounts.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>

namespace shard_tests {

/// A cluster whose members are replaced, oldest first, while one cart is written 20 times a second.
/// A step that does not end throws std::runtime_error.
class turnover {
public:
    turnover(std::size_t members, bool hand_on_ids, std::uint64_t seed)
        : all_(members + 1, {.shards = 1, .least_log = 0}, seed, {}, hand_on_ids), chance_(seed) {
        if (!all_.settle()) throw std::runtime_error("the cluster does not start");
        drain(vacant_);
    }

    /// A member joins under a new name on an empty disk; then the oldest drains, or crashes.
    void replace(bool crashes = false) {
        all_.renamed[vacant_] = "n" + std::to_string(++steps_);
        all_.wipe(vacant_);
        write_until([&] { return all_[vacant_].caught_up(); });
        vacant_ = member(0);
        if (!crashes) return drain(vacant_);
        all_.net.stop(vacant_);
        all_[member(0)].remove(all_[vacant_].name());
        const time_point noticed = all_.net.now() + std::chrono::seconds(10);
        write_until([&] { return all_.net.now() >= noticed; });
    }
    /// The next member stops, and starts on a copy of its files.
    void restart_on_copy() {
        const std::size_t i = member(++steps_);
        shut_down(i);
        all_.disks[i]->copy_files();
        all_.restart(i);
        write_until([&] { return all_[i].caught_up(); });
    }

    struct result {
        std::size_t ids = 0;
        std::size_t bytes = 0; ///< of the cart
        bool is_exact = true;  ///< k equal copies count each write that was done, and none twice
    };
    result finish() {
        all_.net.run_for(std::chrono::seconds(6));
        const bool is_settled = all_.settle();
        const account cart = all_.read(member(0), "cart").value.value_or(account{});
        result made{.bytes = joinery::wire::encode_nested(cart).size()};
        std::size_t copies = 0;
        for (const std::size_t i : all_.all_but({vacant_}))
            all_[i].for_each_space(0, [&](auto, const account* its) {
                copies += its != nullptr && *its == cart ? 1U : 0U;
                made.ids = all_[i].status(0).ids;
            });
        made.is_exact = is_settled && copies == all_.options.replicas && done_ >= steps_ &&
                        cart.count.value() >= done_ && cart.count.value() <= not_refused_;
        return made;
    }

private:
    /// By age, from the oldest, and round again.
    std::size_t member(std::size_t n) const {
        return (vacant_ + 1 + n % (all_.size() - 1)) % all_.size();
    }
    void write() {
        const std::size_t via = member(joinery::wire::as_size(chance_.below(all_.size() - 1)));
        if (!all_.net.running(via)) return;
        ++not_refused_;
        all_[via].write("cart", add_item{"milk", 1}, {}, [this](const shards::write_result& ended) {
            done_ += ended.outcome == shards::outcome::done ? 1U : 0U;
            not_refused_ -= ended.outcome == shards::outcome::refused ? 1U : 0U;
        });
    }
    template <class F>
    void write_until(F holds) {
        for (int left = 2400; !holds(); --left) {
            if (left == 0) throw std::runtime_error("stuck in step " + std::to_string(steps_));
            write();
            all_.net.run_for(std::chrono::milliseconds(50));
        }
    }
    void drain(std::size_t i) {
        all_[i].drain();
        write_until([&] { return all_[i].drained() && all_[i].table_is_shared(); });
        shut_down(i);
    }
    void shut_down(std::size_t i) {
        write();
        if (!all_.shut_down(i)) throw std::runtime_error("a member does not become quiet");
    }

    bank all_;
    gossip::random chance_;
    std::size_t vacant_ = 0; ///< the address that the next member takes
    std::size_t steps_ = 0;
    std::uint64_t done_ = 0;
    std::uint64_t not_refused_ = 0;
};

} // namespace shard_tests
