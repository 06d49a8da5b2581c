// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/backoff.hpp"
#include "redis_topology.hpp"

#include <map>
#include <span>

namespace joinery::extras::detail {

/// A command on its way. It is `ok` once it has a reply, which may be an error.
struct redis_request : storage::status {
    std::string command = {};
    unsigned slot = 0;
    bool writes = false;
    bool stale = false;           ///< a replica may answer
    std::string_view script = {}; ///< the source, if the command is EVALSHA
    redis_reply reply = {};

    std::string server = {}; ///< to which a redirect has led
    bool asking = false;
    bool done = false;
    int redirects = 0;
    int losses = 0;
};

/// Brings commands to the servers of their slots, in one pipeline for each server. A write is sent
/// again only after a reply which says that it did not run.
class redis_client {
public:
    explicit redis_client(redis_options options)
        : options_(checked(std::move(options))), topology_(options_) {}

    const redis_options& options() const { return options_; }
    const redis_topology& topology() const { return topology_; }
    std::uint64_t failovers() const { return topology_.failovers() + restarts_; }
    /// Tells one start of a master from another; empty before a connect, or if INFO is denied.
    std::string run_id(const std::string& address) { return links_[{address, false}].run_id; }

    /// Throws store_error if a login, a certificate or an option is refused.
    void run(std::span<redis_request> requests, const transfer_deadline& end) {
        const auto is_open = [](const redis_request& each) { return !each.done; };
        containers::backoff delays(std::chrono::milliseconds(10), std::chrono::milliseconds(100));
        for (redis_time now = redis_clock::now(); now < end.at(); now = redis_clock::now()) {
            // Sentinel leaves a deposed master writable for some seconds, so it is asked often.
            const auto period = std::chrono::milliseconds(in_doubt_          ? 100
                                                          : options_.cluster ? 10'000
                                                                             : 1000);
            if (can_fail_over() && now - refreshed_ >= period) refresh({}, half_way(end.at()));
            must_pause_ = false;
            exchange(requests, now, end);
            if (!moved_to_.empty()) refresh(std::exchange(moved_to_, {}), end.at());
            if (std::ranges::none_of(requests, is_open)) return;
            if (!must_pause_) continue;
            in_doubt_ = true;
            now = redis_clock::now();
            const auto pause = delays.next();
            const auto spread = now.time_since_epoch() % pause;
            std::this_thread::sleep_until((std::min)(end.at(), now + pause + spread));
        }
        for (redis_request& each : requests)
            if (!each.done && each.reason.empty()) each.reason = "timed out";
    }
    /// Asks who has which slots. If nobody says, the last answer stays.
    bool refresh(const std::string& first, redis_time end) {
        end = (std::min)(end, redis_clock::now() + options_.connect_timeout);
        no_master_.clear();
        try {
            topology_.refresh(options_, in_doubt_, first, end);
            in_doubt_ = false;
        } catch (const redis_failure& failure) {
            no_master_ = failure.what();
        }
        refreshed_ = redis_clock::now();
        return no_master_.empty();
    }

private:
    struct link {
        std::optional<redis_connection> connection;
        std::string run_id;
        redis_time used;
        std::vector<redis_request*> queue;
        bool waits = false;
        bool can_wait = false;                // the server has taken a WAIT
        bool is_read_only = false;            // this connection has refused a write
        std::optional<redis_time> was_master; // when the one server last said so
    };
    using place = std::pair<std::string, bool>; // an address, and whether it is taken for a replica

    static redis_options checked(redis_options options) {
        const bool has_sentinels = !options.sentinel_master.empty();
        if (options.servers.empty() || (options.cluster && has_sentinels) ||
            (options.servers.size() > 1 && !options.cluster && !has_sentinels))
            throw std::invalid_argument("redis: give one server, or several with either "
                                        "sentinel_master or cluster");
        for (const std::string& each : options.servers) {
            const std::size_t colon = each.find_last_not_of("0123456789");
            if (colon == std::string::npos || colon == 0 || each[colon] != ':' ||
                each.back() == ':' || each.find_first_of("/@, ") != std::string::npos)
                throw std::invalid_argument("redis: each server must be one host:port, as db:6379");
        }
        return options;
    }
    bool can_fail_over() const { return options_.cluster || !options_.sentinel_master.empty(); }

    void exchange(std::span<redis_request> requests, redis_time now, const transfer_deadline& end) {
        for (auto& each : links_) each.second.queue.clear();
        std::erase_if(links_, [&](const auto& each) {
            return now - each.second.used > std::chrono::minutes(1) &&
                   !topology_.is_master(each.first.first);
        });
        for (redis_request& each : requests) {
            if (each.done) continue;
            const redis_topology::range* range = topology_.find(each.slot);
            if (!each.server.empty())
                links_[{each.server, false}].queue.push_back(&each);
            else if (range == nullptr)
                postpone(each, no_master_.empty() ? "no server has the slot" : no_master_);
            else if (each.stale && !range->replicas.empty())
                links_[{range->replicas[choice_ % range->replicas.size()], true}].queue.push_back(
                    &each);
            else
                links_[{range->master, false}].queue.push_back(&each);
        }
        for (auto& [at, each] : links_)
            if (!each.queue.empty()) send(at, each, now, end);
        for (auto& [at, each] : links_)
            if (!each.queue.empty()) receive(at, each, end);
    }
    void send(const place& at, link& to, redis_time now, const transfer_deadline& end) {
        bool is_sent = false;
        try {
            const bool was_idle = now - std::exchange(to.used, now) > std::chrono::milliseconds(1);
            if (!to.connection || !to.connection->is_usable(was_idle) ||
                is_demoted(to, now, end.at()))
                connect(at, to, at.second ? half_way(end.at()) : end.at());
            std::string bytes;
            std::size_t count = to.queue.size();
            to.waits = false;
            for (redis_request* each : to.queue) {
                if (each->command.size() > 64U << 10U) use_source(*each); // or it might go twice
                if (each->asking) bytes += redis_command({"ASKING"});
                count += each->asking ? 1U : 0U;
                bytes += each->command;
                to.waits = to.waits || (each->writes && options_.wait_for_replicas > 0);
            }
            if (to.waits && !to.can_wait) try_wait(to, end.at());
            const auto left = end.at() - redis_clock::now();
            if (left.count() <= 0) throw redis_failure("timed out");
            if (to.waits)
                bytes += redis_command({"WAIT", std::to_string(options_.wait_for_replicas),
                                        std::to_string(1 + left / std::chrono::milliseconds(2))});
            is_sent = true;
            to.connection.value().send(bytes, count + (to.waits ? 1U : 0U), end);
        } catch (const redis_failure& failure) {
            fail(at, to, 0, is_sent, failure);
        }
    }
    // After a write it would be too late to throw.
    static void try_wait(link& to, redis_time end) {
        const redis_reply reply = to.connection.value().ask(redis_command({"WAIT", "0", "1"}), end);
        if (const auto lasting = reply.lasting_error()) throw *lasting;
        to.can_wait = true;
    }
    // The address may lead to another server by now. A write finds that out by READONLY; a read
    // has to ask.
    static bool is_demoted(link& to, redis_time now, redis_time end) try {
        if (to.is_read_only) return true;
        return to.was_master && now - *to.was_master > std::chrono::seconds(1) &&
               !to.queue.front()->writes && is_replica(to, end);
    } catch (const redis_failure&) {
        return true;
    }
    // Unlike ROLE and INFO, HELLO needs no permission.
    static bool is_replica(link& to, redis_time end) {
        const auto role =
            to.connection.value().ask(redis_command({"HELLO", "2"}), end).field("role");
        if (role == "master") to.was_master = redis_clock::now();
        return role == "replica";
    }
    void connect(const place& at, link& to, redis_time end) try {
        end = (std::min)(end, redis_clock::now() + options_.connect_timeout);
        redis_connection& made = to.connection.emplace(at.first, options_.login, options_.tls, end);
        const redis_reply info = made.ask(redis_command({"INFO", "server"}), end);
        if (info.is_error() && info.code() != "NOPERM" && !info.text.starts_with("ERR unknown"))
            throw redis_failure(info.text.substr(0, 200));
        to.is_read_only = false;
        if (!can_fail_over() && is_replica(to, end) && to.was_master)
            throw redis_failure("the master has become a replica");
        if (options_.cluster && at.second) made.ask(redis_command({"READONLY"}), end);
        if (!options_.sentinel_master.empty()) {
            const redis_reply role = made.ask(redis_command({"ROLE"}), end);
            if (role.code() == "NOPERM") throw redis_denied(role.text.substr(0, 200));
            if (role.at(0).text != (at.second ? "slave" : "master"))
                throw redis_failure("its role is not what the Sentinel says");
        }
        const std::size_t found = info.text.find("run_id:");
        if (at.second || found == std::string::npos) return;
        const std::string before = std::exchange(to.run_id, info.text.substr(found + 7, 40));
        if (!before.empty() && before != to.run_id) ++restarts_;
    } catch (const storage::store_error&) {
        to.connection.reset();
        throw;
    }
    void receive(const place& at, link& from, const transfer_deadline& end) {
        std::size_t answered = 0;
        std::string shortfall;
        try {
            for (redis_request* each : from.queue) {
                if (each->asking) next_reply(at, from, end);
                take(*each, next_reply(at, from, end), at);
                ++answered;
            }
            if (!from.waits) return;
            const redis_reply copies = next_reply(at, from, end);
            if (copies.number >= options_.wait_for_replicas) return;
            shortfall = copies.is_error() ? copies.text.substr(0, 200)
                                          : "only " + std::to_string(copies.number) +
                                                " replicas have confirmed the write";
        } catch (const redis_failure& failure) {
            fail(at, from, answered, true, failure);
            shortfall = at.first + ": " + failure.what();
        }
        for (redis_request* each : from.queue)
            if (from.waits && each->writes && each->ok() && !each->reply.is_error())
                finish(*each, storage::outcome::unknown, shortfall);
    }
    // A silent server may have been replaced, which is worth five questions a second.
    redis_reply next_reply(const place& at, link& from, const transfer_deadline& end) {
        for (;;) {
            const transfer_deadline turn(
                (std::min)(at.second ? half_way(end.at()) : end.at(),
                           redis_clock::now() + std::chrono::milliseconds(200)));
            std::optional<redis_reply> reply = from.connection.value().receive(turn);
            end.count(turn.moved());
            if (reply) return std::move(*reply);
            // Under a fixed deadline, a slow replica must leave time for the master.
            if (at.second && options_.fixed_deadline) throw redis_failure("timed out");
            if (turn.moved() > 0 && !end.has_passed()) continue;
            if (at.second || end.has_passed()) throw redis_failure("timed out");
            if (!can_fail_over() || !topology_.is_master(at.first)) continue;
            in_doubt_ = true;
            try {
                refresh({}, end.at());
            } catch (const storage::store_error&) { // to throw would say that nothing was written
                continue;
            }
            if (!topology_.is_master(at.first))
                throw redis_failure("another master has taken over");
        }
    }

    static redis_time half_way(redis_time end) { return end - (end - redis_clock::now()) / 2; }
    // Turns EVALSHA into EVAL.
    static void use_source(redis_request& request) {
        if (request.script.empty()) return;
        std::string source;
        redis_word(source, "EVAL");
        redis_word(source, std::exchange(request.script, {}));
        constexpr std::size_t by_digest = sizeof "$7\r\nEVALSHA\r\n$40\r\n\r\n" - 1 + 40;
        request.command.replace(request.command.find('$'), by_digest, source);
    }

    void take(redis_request& request, redis_reply reply, const place& at) {
        const std::string_view code = reply.code();
        if (options_.cluster && (code == "MOVED" || code == "ASK")) {
            if (++request.redirects > 5)
                return finish(request, storage::outcome::unavailable, "more than five redirects");
            request.server = reply.text.substr(reply.text.rfind(' ') + 1, 300);
            if (request.server.rfind(':') == 0) // only a port
                request.server.insert(0, at.first.substr(0, at.first.rfind(':')));
            request.asking = code == "ASK";
            if (!request.asking) moved_to_ = request.server;
            must_pause_ = must_pause_ || request.redirects > 2; // the nodes disagree
        } else if (code == "NOSCRIPT" && !request.script.empty()) {
            use_source(request);
        } else if (code == "READONLY" || code == "MASTERDOWN") {
            links_.at(at).is_read_only = true;
            request.redirects -= request.asking ? 1 : 0;
            postpone(request, reply.reason());
            if (request.done) request.done = ++request.losses > 1; // once more, on a new connection
        } else if (code == "TRYAGAIN" || code == "CLUSTERDOWN" || code == "LOADING") {
            request.redirects -= request.asking ? 1 : 0; // it starts over, after a pause
            postpone(request, reply.text.substr(0, 200));
        } else {
            request.reply = std::move(reply);
            finish(request, storage::outcome::ok, {});
        }
    }
    void fail(const place& at, link& with, std::size_t answered, bool is_sent,
              const redis_failure& failure) {
        const std::string why = at.first + ": " + failure.what();
        with.connection.reset();
        if (at.second) topology_.forget_replica(at.first);
        in_doubt_ = in_doubt_ || !at.second;
        for (redis_request* each : std::span(with.queue).subspan(answered)) {
            if (is_sent && each->writes)
                finish(*each, storage::outcome::unknown, why);
            else if (is_sent && ++each->losses > 2)
                finish(*each, storage::outcome::unavailable, why);
            else if (is_sent || at.second)
                start_over(*each, why);
            else
                postpone(*each, why);
        }
        with.queue.resize(answered);
    }
    // Nothing has happened. One server alone is not waited for, since none will take its place.
    void postpone(redis_request& request, const std::string& why) {
        start_over(request, why);
        request.done = !can_fail_over();
        must_pause_ = true;
    }
    static void start_over(redis_request& request, const std::string& why) {
        request.reason = why;
        request.server.clear();
        request.asking = request.stale = false;
    }
    static void finish(redis_request& request, storage::outcome outcome, std::string why) {
        request.outcome = outcome;
        request.reason = std::move(why);
        request.done = true;
    }

    redis_options options_;
    redis_topology topology_;
    std::map<place, link> links_;
    redis_time refreshed_;
    std::string no_master_; // why the last refresh failed
    std::string moved_to_;
    bool in_doubt_ = true;
    bool must_pause_ = false;
    std::uint64_t restarts_ = 0;
    std::size_t choice_ = static_cast<std::size_t>(redis_clock::now().time_since_epoch().count());
};

} // namespace joinery::extras::detail
