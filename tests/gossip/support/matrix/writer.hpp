// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ledger.hpp"
#include "options.hpp"

#include <gossip/random.hpp>

#include <cstring>
#include <utility>

namespace gossip_matrix {

/// Evenly in [0, 1).
inline double fraction(joinery::gossip::random& random) {
    return static_cast<double>(random.next() >> 11U) * 0x1p-53;
}

/// The application of one member: it chooses keys and values, and awaits acknowledgements.
class writer {
public:
    writer(const options& given, ledger& history, const view& self, std::uint64_t seed)
        : given_(given), history_(history), self_(self), random_(seed), keys_(given.keys) {}

    void queue_write() { ++queued_writes_; }
    /// Writes of new keys, which are neither overwritten nor awaited.
    void queue_burst(std::size_t keys) { queued_burst_ += keys; }
    void drop_queued() { queued_writes_ = queued_burst_ = 0; }
    bool has_queued() const { return queued_writes_ + queued_burst_ != 0; }

    /// Makes as many queued writes as fit into a turn, and returns their bytes.
    std::size_t write_queued(member& to, duration now) {
        std::size_t count = 0;
        for (; count < writes_a_turn && queued_burst_ != 0; ++count, --queued_burst_)
            put(to, history_.new_key(), now);
        for (; count < writes_a_turn && queued_writes_ != 0; ++count, --queued_writes_) {
            const write_id write = put_or_erase(to, now);
            if (fraction(random_) < given_.await)
                awaited_.push_back({write, now + given_.await_after});
        }
        return count * given_.size;
    }

    void poll_acknowledgements(member& from, duration now) {
        while (!awaited_.empty() && awaited_.front().from <= now &&
               from.acknowledged(awaited_.front().write, given_.ack_level)) {
            history_.on_acknowledged(awaited_.front().write, now);
            awaited_.pop_front();
        }
    }

    duration next_deadline(duration now) const {
        if (has_queued()) return now;
        if (!awaited_.empty() && awaited_.front().from > now) return awaited_.front().from;
        return duration::max();
    }

private:
    static constexpr std::size_t writes_a_turn = 1000;

    struct awaited_write {
        write_id write;
        duration from;
    };

    write_id put_or_erase(member& to, duration now) {
        const auto any_key = static_cast<key_id>(random_.below(history_.last_key() + 1));
        if (fraction(random_) >= given_.removes || !history_.may_remove(self_, any_key))
            return put(to, key_to_write(), now);
        const write_id write = history_.add_write(self_, any_key, true, now);
        to.erase(any_key, write, now);
        return write;
    }

    key_id key_to_write() {
        if (keys_.empty()) return history_.new_key();
        key_id& key = keys_[random_.below(keys_.size())];
        if (key == 0 || history_.is_removed(key)) key = history_.new_key();
        return key;
    }

    write_id put(member& to, key_id key, duration now) {
        const write_id write = history_.add_write(self_, key, false, now);
        std::string value(given_.size, ' ');
        joinery::gossip::random letters(write);
        for (char& each : value) each = static_cast<char>('a' + letters.below(26));
        std::memcpy(value.data(), &write, sizeof write);
        to.put(key, write, value, now);
        return write;
    }

    const options& given_;
    ledger& history_;
    const view& self_;
    joinery::gossip::random random_;
    std::vector<key_id> keys_;
    std::size_t queued_writes_ = 0;
    std::size_t queued_burst_ = 0;
    std::deque<awaited_write> awaited_;
};

} // namespace gossip_matrix
