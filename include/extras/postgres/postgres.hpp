// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/backoff.hpp"
#include "../../storage/key_value.hpp"
#include "../detail/stores/new_version.hpp"
#include "detail/postgres_cluster.hpp"
#include "detail/postgres_values.hpp"
#include "postgres_transaction.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

// Needs the C client of PostgreSQL (Debian: libpq-dev) and the library pq.

namespace joinery::extras {

/// Versioned values in a table of PostgreSQL, on whichever of its hosts is the primary.
///
/// State      a connection to the primary, and one to a standby once a read allows that.
/// Invariant  nothing goes to a primary whose timeline is older than another that was seen.
/// Cost       one round trip for a call, and one transaction for each batch.
class postgres : public storage::key_value {
public:
    struct options {
        std::string table = "joinery_values"; ///< made at the first call if it is missing
        std::string schema = {};              ///< empty: by the search path
        std::string password_file = {};       ///< its first line, read at each connect
        milliseconds max_lag{1000};           ///< a stale read has all writes older than this
        /// A timeout bounds the whole call. Otherwise it restarts whenever 32 KiB have moved.
        bool fixed_deadline = false;
    };
    struct standby {
        std::size_t host = 0;  ///< its place in the connection string
        std::uint64_t lag = 0; ///< bytes of the primary's log that it has not replayed
    };

    /// `where` is a connection string or URI of libpq. The first call connects.
    explicit postgres(const std::string& where) : postgres(where, options{}) {}
    postgres(const std::string& where, const options& with)
        : cluster_(where, with.password_file),
          table_(with.schema, with.table),
          schema_(with.schema),
          max_lag_(std::clamp<milliseconds>(with.max_lag, {}, std::chrono::hours(24))),
          fixed_deadline_(with.fixed_deadline) {}

    /// Calls f(transaction) and commits. After a serialization failure or a deadlock it calls f
    /// again, and gives `conflict` when the time is over. What f throws rolls back and is passed
    /// on.
    template <std::invocable<postgres_transaction&> F>
    storage::status transaction(isolation level, F f,
                                milliseconds timeout = storage::default_timeout) {
        const auto end = begin_call(timeout);
        containers::backoff<std::chrono::microseconds> delays(milliseconds(1), milliseconds(100));
        for (;;) {
            host* const on = cluster_.writable(end.at());
            if (on == nullptr) return {outcome::unavailable, cluster_.reason};
            auto made = postgres_transaction(*on, end, is_in_transaction_).run(level, f);
            if (made.outcome != outcome::conflict) return made;
            const auto pause = detail::jitter(delays.next());
            if (clock::now() + pause >= end.at()) return made;
            std::this_thread::sleep_for(pause);
        }
    }

    /// Those that answer and follow the primary. None if the primary does not answer.
    std::vector<standby> standbys(milliseconds timeout = storage::default_timeout) {
        const auto end = begin_call(timeout).at();
        const auto position = cluster_.position({}, end);
        std::vector<standby> all;
        for (std::size_t at = 0; position && at < cluster_.hosts.size(); ++at)
            if (const auto its = replayed(*cluster_.hosts[at], half_way(end)))
                all.push_back({at, *position - (std::min)(*position, *its)});
        return all;
    }
    /// How many calls a standby has answered.
    std::uint64_t standby_reads() const { return standby_reads_; }
    std::uint64_t failovers() const override { return cluster_.failovers; }
    storage::capabilities capabilities() const override {
        return {.max_key = max_key,
                .max_value = 16U << 20U,
                .max_batch = 10'000,
                .has_ttl = true,
                .has_fences = true,
                .keeps_acknowledged = true};
    }

private:
    friend class postgres_queue;
    using clock = std::chrono::steady_clock;
    using deadline = detail::transfer_deadline;
    using outcome = storage::outcome;
    using host = detail::postgres_cluster::host;
    using answer = detail::postgres_answer;
    using table = detail::postgres_values;
    static constexpr std::size_t max_key = 2048; // an entry of an index has at most 2,704 bytes
    static constexpr std::size_t max_batch_bytes = 256U << 20U;

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        const answer found = read(how, [&](host& on) {
            for (const std::string& key : keys) on.send(table_.all, table::get, {key});
        });
        std::vector<storage::get_result> all(keys.size(), {{found.outcome, found.reason}});
        for (std::size_t at = 0; found.ok() && at < keys.size(); ++at) {
            if (PQntuples(found.results[at].get()) == 0) continue;
            all[at].value = detail::text_at(found.results[at], 0, 0);
            all[at].version = {detail::number_at(found.results[at], 0, 1)};
        }
        return all;
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        const answer found = read(how, [&](host& on) {
            on.send(table_.all, table::scan,
                    {(std::max)(prefix, cursor), std::string(prefix).append(max_key + 1, '\xFF'),
                     table::binary(limit)});
        });
        storage::scan_result page{{found.outcome, found.reason}};
        if (!found.ok()) return page;
        const detail::postgres_result& rows = found.results[0];
        for (int at = 0; at < PQntuples(rows.get()); ++at)
            page.entries.push_back({detail::text_at(rows, at, 2),
                                    detail::text_at(rows, at, 0),
                                    {detail::number_at(rows, at, 1)}});
        const std::size_t size = page.entries.size();
        if (size == limit || (size > 0 && size < detail::number_at(rows, 0, 3)))
            page.cursor = page.entries.back().key + '\0';
        return page;
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        const auto end = begin_call(timeout);
        for (const storage::batch writes : batches) weigh(writes);
        std::vector<storage::apply_result> all(batches.size());
        for (std::size_t at = 0, count = 0; at < all.size(); at += count) {
            count = window_of(batches.subspan(at));
            host* const on = cluster_.writable(end.at());
            if (const answer ready = open(on, end.at()); ready.ok())
                write(*on, batches.subspan(at, count), std::span(all).subspan(at, count), end);
            else
                std::ranges::fill(std::span(all).subspan(at, count),
                                  storage::apply_result{{outcome::unavailable, ready.reason}});
        }
        return all;
    }

    // How many go in one round trip.
    static std::size_t window_of(std::span<const storage::batch> batches) {
        constexpr std::size_t most = 4096, most_bytes = 16U << 20U;
        std::size_t count = 0;
        for (std::size_t bytes = 0; count < (std::min)(most, batches.size()) && bytes < most_bytes;)
            for (const storage::write& each : batches[count++]) bytes += each.value.size();
        return count;
    }
    void weigh(storage::batch writes) {
        std::size_t bytes = 0;
        for (const storage::write& each : writes) {
            bytes += each.value.size();
            if (each.ttl.count() != 0) ++expiring_;
        }
        if (bytes > max_batch_bytes)
            throw storage::store_error(storage::store_error::cause::too_large,
                                       "postgres: the values of a batch exceed 256 MiB");
    }
    void write(host& on, std::span<const storage::batch> batches,
               std::span<storage::apply_result> results, const deadline& end) {
        for (std::size_t at = 0; at < batches.size(); ++at) {
            results[at].version = detail::new_version();
            table_.send(on, batches[at], results[at].version, end.at());
            on.sync();
        }
        // Writers delete expired rows, up to twice as many as they make.
        const bool purges = expiring_ >= 64;
        if (purges) {
            on.send(table_.all, table::purge, {table::binary(2 * std::exchange(expiring_, 0))});
            on.sync();
        }
        std::vector<answer> errors;
        for (storage::apply_result& each : results) {
            answer made = on.receive(end);
            each.outcome = made.outcome;
            each.reason = made.reason;
            if (made.ok() && *PQcmdTuples(made.results.back().get()) == '0')
                each = {{outcome::conflict, "an expectation or a fence does not hold"}};
            if (made.outcome != outcome::unavailable) continue;
            each.version = {};
            errors.push_back(std::move(made));
        }
        if (purges) on.receive(end);
        for (const answer& each : errors) {
            if (each.state == "25006") on.session.drop(each.reason); // read only
            each.check();
        }
    }

    answer read(const storage::read_options& how, const auto& send) {
        const auto end = begin_call(how.timeout);
        if (how.stale && cluster_.hosts.size() > 1)
            if (answer made = read_stale(send, end); made.ok()) return made;
        for (bool is_first = true;; is_first = false) { // a read may be sent again
            host* const on = cluster_.readable(end.at());
            answer made = open(on, end.at());
            if (made.ok()) {
                send(*on);
                made = on->finish(end);
                made.check();
            }
            if (made.outcome != outcome::unknown) return made;
            if (!is_first || end.has_passed()) return {{outcome::unavailable, made.reason}};
        }
    }
    // The position is asked first, so the reads' snapshots are at least as new.
    answer read_stale(const auto& send, const deadline& end) {
        const auto needed = cluster_.position(max_lag_, end.at());
        for (std::size_t left = cluster_.hosts.size(); needed && left > 0; --left, ++turn_) {
            host& on = *cluster_.hosts[turn_ % cluster_.hosts.size()];
            const auto until = half_way(end.at());
            if (!cluster_.follows(on, until) || !on.prepare(table_.all, until).ok()) continue;
            on.send(detail::postgres_cluster::replayed);
            send(on);
            const deadline its_end(std::chrono::ceil<milliseconds>(until - clock::now()),
                                   fixed_deadline_);
            answer made = on.finish(its_end);
            end.count(its_end.moved());
            if (made.outcome == outcome::unknown) detail::postgres_cluster::rest(on);
            if (!made.ok()) continue;
            const std::uint64_t position = detail::number_at(made.results[0], 0, 0);
            if (position == 0) on.session.drop("promoted"); // follows() will look at it again
            if (position < *needed) continue;
            made.results.erase(made.results.begin());
            ++standby_reads_;
            return made;
        }
        return {};
    }
    std::optional<std::uint64_t> replayed(host& on, clock::time_point end) {
        if (!cluster_.follows(on, end)) return std::nullopt;
        const answer made = on.ask(detail::postgres_cluster::replayed, end);
        if (made.ok() && PQgetisnull(made.results[0].get(), 0, 0) == 0)
            return detail::number_at(made.results[0], 0, 0);
        on.session.drop(made.reason);
        return std::nullopt;
    }

    // Whether the primary has the table and its statements.
    answer open(host* on, clock::time_point end) {
        if (on == nullptr) return {{outcome::unavailable, cluster_.reason}};
        answer made{{outcome::ok}};
        if (opened_ != failovers()) made = table_.open(*on, end);
        if (made.ok()) made = on->prepare(table_.all, end);
        made.check();
        if (made.ok()) opened_ = failovers();
        return made;
    }
    deadline begin_call(milliseconds timeout) const {
        if (is_in_transaction_)
            throw std::logic_error("postgres: inside a transaction, use its query()");
        return {std::clamp<milliseconds>(timeout, {}, std::chrono::hours(24)), fixed_deadline_};
    }
    static clock::time_point half_way(clock::time_point end) {
        return end - (end - clock::now()) / 2;
    }

    detail::postgres_cluster cluster_;
    table table_;
    std::string schema_;
    milliseconds max_lag_;
    bool fixed_deadline_;
    std::optional<std::uint64_t> opened_; ///< failovers() when the table was last seen
    std::size_t turn_ = detail::new_version().token % 1024; ///< spreads objects over standbys
    std::size_t expiring_ = 63; ///< writes with a ttl since the last purge; the first brings one
    std::uint64_t standby_reads_ = 0;
    bool is_in_transaction_ = false;
};

} // namespace joinery::extras
