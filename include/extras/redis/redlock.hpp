// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/backoff.hpp"
#include "../advance.hpp"
#include "../detail/stores/calls.hpp"
#include "../detail/stores/new_version.hpp"
#include "detail/redis_client.hpp"

#include <condition_variable>
#include <list>
#include <mutex>

namespace joinery::extras {

struct redlock_options {
    std::chrono::milliseconds max_ttl{30'000}; ///< the same for all clients of these servers
    std::chrono::milliseconds timeout{500};    ///< for the answers to one request
    bool quarantine = true; ///< a server grants nothing for `max_ttl` after it has started
};

/// A lock without a fencing token: nothing refuses the writes of a holder that has stalled.
struct unfenced_lease : storage::status {
    std::string name = {};
    std::string owner = {}; ///< random; with the name, any process can extend and release
    coordination::time_point valid_until = {};

    bool held(coordination::time_point now = steady_now()) const { return now < valid_until; }
};

/// Locks on a majority of independent Redis servers, or on one master. Threads may share it. Each
/// server in use has a thread, so that a silent one delays no other. See
/// docs/extras/redis.md#redlock.
class redlock {
public:
    using milliseconds = std::chrono::milliseconds;

    /// Throws std::invalid_argument, as calls do for a name or a ttl out of range.
    explicit redlock(const redis_options& where, redlock_options options = {})
        : options_(options), prefix_(where.prefix + "l:") {
        detail::check_time("redlock: max_ttl", options.max_ttl);
        detail::check_time("redlock: the timeout", options.timeout);
        if (where.servers.empty() || where.cluster || !where.sentinel_master.empty())
            servers_.emplace_back(where);
        else
            for (const std::string& each : where.servers) {
                if (std::ranges::count(where.servers, each) > 1)
                    throw std::invalid_argument("redlock: a server is listed twice");
                redis_options one = where;
                one.servers = {each};
                servers_.emplace_back(one);
            }
    }

    /// Tries until `patience` is over, and at least once. `conflict`: another owner has the lock.
    [[nodiscard]] unfenced_lease acquire(const std::string& name, milliseconds ttl,
                                         milliseconds patience = {}) {
        const auto start = steady_now();
        containers::backoff delays(milliseconds(2), milliseconds(200));
        for (;;) {
            const std::uint64_t random = detail::new_version().token;
            unfenced_lease lease;
            lease.name = name;
            lease.owner = std::to_string(random) + std::to_string(detail::new_version().token);
            static_cast<storage::status&>(lease) = ask(acquire_script, lease, ttl);
            const auto left = patience - std::chrono::ceil<milliseconds>(steady_now() - start);
            if (lease.ok() || left.count() <= 0) return lease;
            const auto pause = milliseconds(1) + detail::jitter(delays.next());
            std::this_thread::sleep_for((std::min)(left, pause));
        }
    }
    /// To `ttl` from now, unless it lasts longer. `conflict`: the lock is lost.
    storage::status extend(unfenced_lease& lease, milliseconds ttl) {
        return ask(extend_script, lease, ttl);
    }
    /// `conflict`: the lock was not this owner's any more.
    storage::status release(unfenced_lease& lease) {
        lease.valid_until = {};
        return ask(release_script, lease, options_.max_ttl);
    }

private:
    // The arguments are the owner, the ttl and the quarantine. An uptime may be a second too long.
    static constexpr std::string_view acquire_script = R"(
if redis.call('GET', KEYS[1]) then return 0 end
if ARGV[3] ~= '0' and 1000 * (redis.call('INFO', 'server'):match('uptime_in_seconds:(%d+)') - 1)
  < tonumber(ARGV[3]) then return redis.error_reply('QUARANTINED for max_ttl after its start') end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1)";
    static constexpr std::string_view extend_script = R"(
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
if redis.call('PEXPIRE', KEYS[1], ARGV[2], 'GT') == 0 then -- WAIT needs a write
  redis.call('SET', KEYS[1], ARGV[1], 'KEEPTTL')
end
return 1)";
    static constexpr std::string_view release_script = R"(
return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0)";

    struct votes {
        std::size_t open = 0, yes = 0, no = 0, unknown = 0;
        std::string reason = "timed out";
        std::exception_ptr thrown = {};
        std::condition_variable changed = {};
    };
    struct server {
        explicit server(const redis_options& where) : client(where) {}
        detail::redis_client client;
        std::vector<detail::redis_request> requests;
        std::vector<std::shared_ptr<votes>> counts; // one for each request
        std::condition_variable posted;
        bool is_running = false, is_failing = false;
        std::future<void> thread; // its destructor waits until all is sent
    };

    storage::status ask(std::string_view script, unfenced_lease& lease, milliseconds ttl) {
        if (lease.name.size() > 4096 || lease.owner.size() > 4096)
            throw std::invalid_argument("redlock: a name or an owner has more than 4,096 bytes");
        if (ttl < milliseconds(10) || ttl > options_.max_ttl)
            throw std::invalid_argument("redlock: a ttl is from 10 ms to max_ttl");
        const auto valid_until = steady_now() + ttl - ttl / 100 - milliseconds(2);
        const std::size_t all = servers_.size(), majority = all / 2 + 1;
        std::unique_lock only(mutex_);
        const std::shared_ptr<votes> got = post(script, lease, ttl);
        got->changed.wait_for(only, options_.timeout, [&] {
            // A tie does not wait for servers that have failed last time.
            const auto sound = std::ranges::count(servers_, false, &server::is_failing);
            return got->open == 0 || got->yes >= majority || got->no > all - majority ||
                   got->yes + got->no >= (std::max)(majority, static_cast<std::size_t>(sound));
        });
        if (got->yes >= majority && script == release_script) return {storage::outcome::ok};
        if (got->yes >= majority && steady_now() < valid_until) {
            lease.valid_until = (std::max)(lease.valid_until, valid_until);
            return {storage::outcome::ok};
        }
        if (script == acquire_script) post(release_script, lease, ttl);
        if (got->no > all - majority) {
            lease.valid_until = {};
            return {storage::outcome::conflict,
                    script == acquire_script ? "another owner has the lock" : "the lease is lost"};
        }
        if (got->thrown && got->yes + got->no < majority) std::rethrow_exception(got->thrown);
        const bool may_last =
            got->open + got->unknown > 0 || (got->yes > 0 && script != acquire_script);
        return {may_last ? storage::outcome::unknown : storage::outcome::unavailable,
                got->yes >= majority ? "granted too late" : "no majority: " + got->reason};
    }
    std::shared_ptr<votes> post(std::string_view script, const unfenced_lease& lease,
                                milliseconds ttl) {
        const std::string key = prefix_ + lease.name;
        detail::redis_request request;
        request.slot = detail::redis_slot(key);
        request.writes = true;
        request.command = detail::redis_command(
            {"EVAL", script, "1", key, lease.owner, std::to_string(ttl.count()),
             std::to_string(options_.quarantine ? options_.max_ttl.count() : 0)});
        auto count = std::make_shared<votes>();
        count->open = servers_.size();
        for (server& each : servers_) {
            if (!each.is_running)
                each.thread = std::async(std::launch::async, [this, &each] { serve(each); });
            each.is_running = true;
            each.requests.push_back(request);
            each.counts.push_back(count);
            each.posted.notify_one();
        }
        return count;
    }
    // In order, so that a release follows its grant. Requests that have gathered share a pipeline.
    void serve(server& to) {
        detail::block_signals();
        std::unique_lock only(mutex_);
        while (to.posted.wait_for(only, milliseconds(10), [&] { return !to.requests.empty(); })) {
            auto requests = std::exchange(to.requests, {});
            const auto counts = std::exchange(to.counts, {});
            only.unlock();
            std::exception_ptr thrown;
            try {
                to.client.run(requests, detail::redis_clock::now() + options_.timeout);
            } catch (...) {
                thrown = std::current_exception();
            }
            only.lock();
            for (std::size_t i = 0; i < requests.size(); ++i)
                to.is_failing = !add_vote(*counts[i], requests[i], thrown);
        }
        to.is_running = false;
    }
    // False if the server has said neither yes nor no. A yes that WAIT has not confirmed is none.
    static bool add_vote(votes& to, const detail::redis_request& asked, std::exception_ptr thrown) {
        const detail::redis_reply& reply = asked.reply;
        --to.open;
        to.changed.notify_one();
        if (reply.type == REDIS_REPLY_INTEGER && (asked.ok() || reply.number == 0)) {
            ++(reply.number == 0 ? to.no : to.yes);
            return true;
        }
        to.reason = reply.is_error() ? reply.reason() : asked.reason;
        if (const auto lasting = reply.lasting_error(); lasting && reply.code() != "WRONGTYPE")
            thrown = std::make_exception_ptr(*lasting);
        if (thrown) to.thrown = thrown;
        if (asked.outcome == storage::outcome::unknown) ++to.unknown;
        return false;
    }

    redlock_options options_;
    std::string prefix_;
    std::mutex mutex_;
    std::list<server> servers_; ///< the last member: its threads use all others
};

} // namespace joinery::extras
