// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "key_value_types.hpp"

#include <algorithm>
#include <charconv>
#include <ranges>
#include <utility>

namespace joinery::storage {

struct message {
    std::string body = {};
    std::chrono::milliseconds delay{0};
    std::string dedup_id =
        {}; ///< the message is dropped if dedup_window has seen this; empty: none
};
struct receipt {
    std::string id = {};       ///< the same in all attempts
    std::uint32_t attempt = 0; ///< from 1
};
struct delivery : receipt {
    std::string body = {};
};
/// As an argument: one receipt or delivery, or a range of them.
struct receipts {
    receipts(const receipt& one) : all{one} {}
    receipts(const std::ranges::range auto& many) : all(std::begin(many), std::end(many)) {}
    std::vector<receipt> all;
};
struct queue_result : status {
    std::size_t count = 0;               ///< of the messages to which the call has applied
    std::vector<delivery> messages = {}; ///< of pull() and dead_letters()
};
struct queue_counts : status {
    std::uint64_t ready = 0, delayed = 0, in_flight = 0, dead = 0;
};
/// All consumers of a queue should have the same.
struct queue_options {
    std::uint32_t max_attempts = 5;  ///< then a message is a dead letter
    std::uint32_t max_in_flight = 0; ///< over all consumers; 0: no limit
    std::chrono::milliseconds dedup_window = std::chrono::minutes(5);
    std::chrono::milliseconds timeout = default_timeout; ///< of each call
};

/// Delivers each message at least once, until it is acknowledged or dead. See
/// docs/extras/databases.md.
///
/// Each call is atomic, and all times are by the server's clock. A call with receipts applies to
/// the current ones, and is `conflict` if any is stale. Calls throw store_error and
/// std::invalid_argument. One thread at a time may use a store and its queues.
class work_queue {
public:
    using milliseconds = std::chrono::milliseconds;
    static constexpr std::size_t max_batch = 200, max_body = 256 << 10, max_name = 200;

    virtual ~work_queue() = default;

    template <std::convertible_to<std::string_view> Text> // so that braces always mean messages
    queue_result push(const Text& body) {
        return push({message{std::string(body)}});
    }
    queue_result push(const std::vector<message>& all) {
        for (const message& each : all) {
            check_size("a body's length", each.body.size(), max_body);
            check_size("a dedup id's length", each.dedup_id.size(), max_name);
            checked(each.delay);
        }
        return run({.what = verb::push, .count = all.size(), .messages = all});
    }
    /// Up to `most` messages, which no other pull gets for `visibility`. It does not wait for any.
    /// A last attempt that follows a timeout comes alone.
    queue_result pull(std::size_t most, milliseconds visibility) {
        return run({verb::pull, (std::min)(most, max_batch), checked(visibility)});
    }
    /// The new visibility timeout counts from now.
    queue_result extend(const receipts& of, milliseconds visibility) {
        return settle(verb::extend, of, visibility);
    }
    queue_result ack(const receipts& of) { return settle(verb::ack, of); }
    /// Ends the attempt. The next is due after `delay`, unless this was the last.
    queue_result nack(const receipts& of, milliseconds delay = {}) {
        return settle(verb::nack, of, delay);
    }
    /// Hands messages back untried. The next delivery has the same attempt, and so the same
    /// receipt: do not use these again.
    queue_result release(const receipts& of) { return settle(verb::release, of); }
    /// Up to `most` dead letters after the first `skip`. They stay where they are.
    queue_result dead_letters(std::size_t most = max_batch, std::uint32_t skip = 0) {
        return run({.what = verb::list, .count = (std::min)(most, max_batch), .skip = skip});
    }
    queue_result remove_dead(const receipts& of) { return settle(verb::remove, of); }
    /// Each becomes a new message, with a new id.
    queue_result requeue_dead(const receipts& of) { return settle(verb::requeue, of); }
    virtual queue_counts counts() = 0;

protected:
    enum class verb : std::uint8_t {
        push,
        pull,
        extend,
        ack,
        nack,
        list,
        remove,
        requeue,
        counts,
        release
    };
    struct call {
        verb what = verb::counts;
        std::size_t count = 0;
        milliseconds time{0}; ///< the visibility timeout or the delay
        std::span<const receipt> receipts = {};
        std::span<const message> messages = {};
        std::uint32_t skip = 0;

        bool writes() const { return what != verb::list && what != verb::counts; }
    };

    work_queue(std::string name, const queue_options& with) : name_(std::move(name)), with_(with) {
        const auto other = name_.find_first_not_of(
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.:/-");
        if (name_.empty() || name_.size() > max_name || other != std::string::npos)
            throw std::invalid_argument("queue: a name has 1 to 200 letters, digits and _.:/-");
        if (with.max_attempts == 0) throw std::invalid_argument("queue: max_attempts is 0");
        checked(with.dedup_window);
        with_.timeout = std::clamp<milliseconds>(with.timeout, {}, std::chrono::hours(24));
    }

    std::string name_;
    queue_options with_;

private:
    virtual queue_result do_run(const call& asked) = 0;

    queue_result run(const call& asked) {
        check_size("a batch's length", asked.count, max_batch);
        return asked.count == 0 ? queue_result{{outcome::ok}} : do_run(asked);
    }
    queue_result settle(verb what, const receipts& of, milliseconds time = {}) {
        for (const receipt& each : of.all) {
            const std::string_view id = each.id, first = id.substr(0, id.find('-'));
            if (first == id || !is_number(first) || !is_number(id.substr(first.size() + 1)))
                throw std::invalid_argument("queue: not the id of a message");
        }
        queue_result made = run({what, of.all.size(), checked(time), of.all});
        if (!made.ok() || made.count == of.all.size()) return made;
        return {{outcome::conflict, "a receipt is stale"}, made.count};
    }
    static bool is_number(std::string_view text) { // Redis would take 01 for 1
        std::uint64_t number = 0;
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
        return error == std::errc() && end == text.data() + text.size() &&
               (text[0] != '0' || text == "0");
    }
    static milliseconds checked(milliseconds time) {
        if (time.count() >= 0 && time <= std::chrono::days(36'500)) return time;
        throw std::invalid_argument("queue: a delay, visibility or window is 0 to 100 years");
    }
    static void check_size(const char* what, std::size_t size, std::size_t most) {
        if (size > most)
            throw store_error(store_error::cause::too_large,
                              std::string("queue: ") + what + " exceeds " + std::to_string(most));
    }
};

} // namespace joinery::storage
