// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/backoff.hpp"
#include "postgres_link.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Finds the primary among some hosts, and says which standby is recent enough.
///
/// State      the greatest timeline seen of each system; positions of the primary's log, each with
///            the time at which it was asked for; a survey of the hosts, which outlives a call.
/// Invariant  a primary is taken only after all hosts were asked, and on the greatest timeline. A
///            standby that has replayed a position has all that was committed before its time.
class postgres_cluster {
public:
    using clock = postgres_link::clock;
    using milliseconds = std::chrono::milliseconds;

    struct host : postgres_link {
        using postgres_link::postgres_link;
        std::pair<std::uint64_t, std::uint64_t> history; ///< system identifier and timeline
        bool is_primary = false;
        clock::time_point rests_until; ///< as a standby
    };
    /// Null on a primary.
    static constexpr const char* replayed =
        "SELECT CASE WHEN pg_is_in_recovery() THEN (pg_last_wal_replay_lsn() - '0/0')::int8 END";

    postgres_cluster(const std::string& where, const std::string& password_file) try {
        postgres_hosts all(where);
        all.set("target_session_attrs", "any");
        for (postgres_hosts& each : all.split())
            hosts.push_back(std::make_unique<host>(std::move(each), password_file));
    } catch (const std::runtime_error& wrong) {
        throw std::invalid_argument(std::string("postgres: ") + wrong.what());
    }

    /// Null if there is none by `end`; see `reason`. Throws store_error if a host denies access and
    /// no other is the primary.
    host* primary(clock::time_point end) {
        if (primary_ != nullptr && primary_->is_open()) return primary_;
        primary_ = nullptr;
        containers::backoff delays(milliseconds(10), milliseconds(500));
        while (survey(end)) {
            const auto denial = std::exchange(denial_, nullptr);
            if (choose()) return primary_;
            if (denial) std::rethrow_exception(denial);
            std::this_thread::sleep_until((std::min)(clock::now() + delays.next(), end));
        }
        return nullptr;
    }
    /// The same without a look at the socket, for what may be sent again.
    host* readable(clock::time_point end) {
        return primary_ != nullptr && primary_->seems_open() ? primary_ : primary(end);
    }
    /// The same, but null while an earlier commit waits for a standby.
    host* writable(clock::time_point end) {
        if (primary(end) == nullptr) return nullptr;
        positions_.clear();
        if (clock::now() < end && primary_->session.may_write(end)) return primary_;
        reason = clock::now() < end ? primary_->session.reason() : "timeout before the write";
        return nullptr;
    }

    /// What a standby must have replayed to have the own writes, and to lag by at most `lag`.
    std::optional<std::uint64_t> position(milliseconds lag, clock::time_point end) {
        const auto now = clock::now();
        while (!positions_.empty() && now - positions_.front().first >= lag) positions_.pop_front();
        if (positions_.empty() ? primary(end) != nullptr
                               : now - positions_.back().first > lag / 4 && primary_ != nullptr &&
                                     primary_->is_open()) {
            const auto made = primary_->ask("SELECT (pg_current_wal_flush_lsn() - '0/0')::int8",
                                            positions_.empty() ? end : now + (end - now) / 2);
            if (made.ok()) positions_.emplace_back(now, number_at(made.results[0], 0, 0));
        }
        return positions_.empty() ? std::nullopt : std::optional(positions_.front().second);
    }
    /// Whether this host is connected, and a standby on the primary's timeline.
    bool follows(host& it, clock::time_point end) {
        if (&it == primary_ || clock::now() < it.rests_until) return false;
        try {
            if (it.is_open() || identify(it, end)) {
                if (!it.is_primary && it.history == history_) return true;
                if (primary_ != nullptr && newest_[history_.first] > history_.second)
                    primary_->session.drop("another server has taken over");
            }
        } catch (const storage::store_error&) { // its session has the reason
        }
        rest(it);
        return false;
    }
    static void rest(host& it) {
        it.session.drop(it.session.reason());
        it.rests_until = clock::now() + std::chrono::seconds(5);
    }

    std::vector<std::unique_ptr<host>> hosts;
    std::uint64_t failovers = 0;
    std::string reason = "timeout while connecting";

private:
    // The role, the system and the timeline. A standby's control file learns of a timeline late,
    // and its receiver tells few roles.
    postgres_answer ask_identity(host& it, clock::time_point end) const {
        const auto ask = [&](const std::string& history) {
            if (it.session.may_prepare())
                it.send("SET default_transaction_isolation='read committed'");
            return it.ask("SELECT (NOT pg_is_in_recovery())::int, " + history, end);
        };
        auto made = ask(
            "(pg_control_system()).system_identifier, CASE "
            "WHEN pg_is_in_recovery() THEN greatest((pg_control_checkpoint()).timeline_id, "
            "(pg_control_recovery()).min_recovery_end_timeline, (SELECT received_tli FROM "
            "pg_stat_wal_receiver)) ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))"
            "::bit(32)::int END");
        if (made.state != "55000" && made.state != "0A000" && !made.state.starts_with("42"))
            return made;
        // The server withholds them. With one host, each start counts as another system.
        if (hosts.size() == 1)
            return ask("(extract(epoch FROM pg_postmaster_start_time()) * 1e6)::int8, 1");
        made.reason = "to choose among several hosts needs their timelines: " + made.reason;
        if (made.state == "55000") made.state = "0A000"; // which is `unsupported`
        return made;
    }
    bool identify(host& it, clock::time_point end) {
        it.is_primary = false;
        if (!it.connect(end)) return false;
        const auto made = ask_identity(it, end);
        if (!made.ok()) it.session.drop(made.reason);
        made.check();
        if (!made.ok()) return false;
        const postgres_result& row = made.results.back();
        it.is_primary = number_at(row, 0, 0) == 1;
        it.history = {number_at(row, 0, 1), number_at(row, 0, 2)};
        newest_[it.history.first] = (std::max)(newest_[it.history.first], it.history.second);
        return true;
    }
    // Whether each host has answered, refused, or been silent for its whole connect_timeout.
    bool survey(clock::time_point end) {
        for (; surveyed_ < hosts.size(); ++surveyed_, waited_ = {}) {
            host& it = *hosts[surveyed_];
            const auto start = clock::now();
            const auto patience = start + it.session.settings().timeout() - waited_;
            if (start >= end) return false;
            try {
                if (identify(it, (std::min)(end, patience)) || clock::now() < end) continue;
                waited_ += clock::now() - start;
                if (patience > end) return false;
                it.session.drop("timeout while connecting");
            } catch (const storage::store_error&) {
                denial_ = std::current_exception();
            }
        }
        surveyed_ = 0;
        return true;
    }
    bool choose() {
        reason = "no primary";
        for (const auto& each : hosts) {
            if (!each->is_primary || each->history.second < newest_[each->history.first])
                reason += "; " + (each->session.get() == nullptr ? each->session.reason()
                                  : each->is_primary ? "a former primary, on an older timeline"
                                                     : "a standby");
            else if (each->is_open() && (primary_ == nullptr || each->history == history_))
                primary_ = each.get();
        }
        if (primary_ == nullptr) return false;
        for (const auto& each : hosts)
            if (each.get() != primary_ && each->session.get() != nullptr)
                each->session.drop("idle");
        if (history_.second != 0 && history_ != primary_->history) ++failovers;
        history_ = primary_->history;
        positions_.clear();
        reason = "timeout while connecting";
        return true;
    }

    host* primary_ = nullptr;
    std::pair<std::uint64_t, std::uint64_t> history_; ///< of the last primary
    std::map<std::uint64_t, std::uint64_t> newest_;
    std::deque<std::pair<clock::time_point, std::uint64_t>> positions_;
    std::size_t surveyed_ = 0;
    clock::duration waited_{}; ///< for the host that is being asked
    std::exception_ptr denial_;
};

} // namespace joinery::extras::detail
