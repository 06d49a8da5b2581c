// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/work_queue.hpp"
#include "postgres.hpp"

#include <iomanip>
#include <sstream>

namespace joinery::extras {

/// A work queue in the table joinery_queue of the store's schema, which is made if it is missing.
///
/// State      a row is due from `visible_at` on, which is infinity for a dead letter. A pull keeps
///            the former value in `was_due`, and a nack clears that.
/// Cost       one transaction and one round trip for a call; an empty pull may take two.
class postgres_queue final : public storage::work_queue {
public:
    /// `store` must outlive the queue. Throws std::invalid_argument.
    postgres_queue(postgres& store, std::string name, const storage::queue_options& with = {})
        : work_queue(std::move(name), with), store_(&store) {
        std::ostringstream schema;
        if (!store.schema_.empty()) schema << std::quoted(store.schema_, '"', '"') << '.';
        table_ = schema.str() + "joinery_queue";
    }

    storage::queue_counts counts() override {
        const answer made = ask({}, store_->begin_call(with_.timeout));
        if (!made.ok()) return {made};
        const auto at = [&](int column) { return detail::number_at(made.results[1], 0, column); };
        return {made, at(0), at(1), at(2), at(3)};
    }

private:
    using clock = std::chrono::steady_clock;
    using answer = detail::postgres_answer;

    // One for each verb. The values are the name, ids, attempts or delays, bodies, dedup ids, and
    // where a pull starts.
    static constexpr std::array statements{
        R"(, given AS (SELECT * FROM unnest($3, $4, $5) WITH ORDINALITY g(ms, body, dedup_id, n)),
        fresh AS (INSERT INTO {t}_seen AS its SELECT DISTINCT $1, dedup_id, {now} + {window}
          FROM given WHERE dedup_id <> '' ORDER BY 2 ON CONFLICT (queue, dedup_id)
          DO UPDATE SET expires = excluded.expires WHERE its.expires <= {now} RETURNING dedup_id)
        INSERT INTO {t} SELECT $1, {token} || n, 0, {now} + (1000 * ms + n) * interval '1 us', body
        FROM given WHERE dedup_id = '' OR
          n IN (SELECT min(n) FROM given JOIN fresh USING (dedup_id) GROUP BY dedup_id))",
        R"(, pulled AS (UPDATE {t} SET attempt = attempt + ({has attempts})::int,
            was_due = visible_at, visible_at = {later or dead} WHERE ctid = ANY (ARRAY(
              SELECT ctid FROM {t} WHERE queue = $1 AND visible_at BETWEEN $6 AND {now}
              ORDER BY visible_at LIMIT CASE {limit} WHEN 0 THEN {count} ELSE least({count},
                (SELECT greatest(0, {limit} - count(*)) FROM {t} WHERE queue = $1 AND {held})) END
              FOR UPDATE SKIP LOCKED)) RETURNING *)
        SELECT id, attempt, body, isfinite(visible_at), was_due::text AS position
        FROM pulled ORDER BY was_due)",
        R"(UPDATE {t} SET visible_at = {later}
        WHERE {given} AND {out} AND ({limit} = 0 OR {held}) IS TRUE)",
        "DELETE FROM {t} WHERE {given} AND {out}",
        "UPDATE {t} SET was_due = NULL, visible_at = {later or dead} WHERE {given} AND {out}",
        "SELECT id, attempt, body, true FROM {t} WHERE queue = $1 AND {dead} LIMIT {count} {skip}",
        "DELETE FROM {t} WHERE {given} AND NOT isfinite(visible_at)",
        R"(UPDATE {t} SET id = {token} || array_position($2, id), attempt = 0, visible_at = {now},
          was_due = NULL WHERE {given} AND NOT isfinite(visible_at))",
        R"(SELECT count(*) FILTER (WHERE visible_at <= {now}),
          count(*) FILTER (WHERE visible_at > {now} AND NOT {dead} AND was_due IS NULL),
          count(*) FILTER (WHERE {held}), count(*) FILTER (WHERE {dead})
        FROM {t} WHERE queue = $1)"};

    // An old snapshot keeps deleted rows at the head of the index. So a pull starts where the last
    // has ended; it sweeps from the head, for late commits, for a twentieth of the time.
    storage::queue_result do_run(const call& asked) override {
        for (const auto end = store_->begin_call(with_.timeout);;) {
            const auto began = clock::now();
            const bool sweeps = began >= next_sweep_;
            const answer made = ask(asked, end, sweeps ? "-infinity" : position_);
            if (!made.ok()) return {made};
            const detail::postgres_result& rows = made.results[1];
            const int size = PQntuples(rows.get());
            storage::queue_result result{made, std::stoul(PQcmdTuples(rows.get()))};
            for (int at = 0; at < size; ++at)
                if (detail::number_at(rows, at, 3) == 1)
                    result.messages.push_back(
                        {{detail::text_at(rows, at, 0),
                          static_cast<std::uint32_t>(detail::number_at(rows, at, 1))},
                         detail::text_at(rows, at, 2)});
            if (asked.what != verb::pull) return result;
            const auto pause = std::min<clock::duration>(20 * (clock::now() - began), max_pause);
            if (sweeps || size == 0) next_sweep_ = sweeps ? began + pause : began;
            if (size > 0) position_ = detail::text_at(rows, size - 1, 4);
            result.count = result.messages.size();
            if (size == 0 ? sweeps : result.count > 0) return result;
        }
    }
    answer ask(const call& asked, clock::time_point end, const std::string& start = "-infinity") {
        auto* const on =
            asked.writes() ? store_->cluster_.writable(end) : store_->cluster_.primary(end);
        if (on == nullptr) return {{storage::outcome::unavailable, store_->cluster_.reason}};
        send(*on, asked, start);
        answer made = on->finish(end);
        if (made.state == "42P01") { // no table
            for (const char* each :
                 {"CREATE TABLE {t} (queue text COLLATE \"C\", id text COLLATE \"C\" PRIMARY KEY, "
                  "attempt int8, visible_at timestamptz, body bytea, was_due timestamptz)",
                  "CREATE INDEX ON {t} (queue, visible_at)",
                  "CREATE TABLE {t}_seen (queue text COLLATE \"C\", dedup_id bytea, expires "
                  "timestamptz, PRIMARY KEY (queue, dedup_id))",
                  "CREATE INDEX ON {t}_seen (expires)"})
                on->send(spell(each, asked));
            const answer created = on->finish(end); // another client may have been faster
            send(*on, asked, start);
            made = on->finish(end);
            if (made.state == "42P01") made = {created, {}, created.state};
        }
        if (made.state == "25006") on->session.drop(made.reason); // read only
        made.check();
        if (!made.ok() && !asked.writes()) made.outcome = storage::outcome::unavailable;
        return made;
    }
    void send(detail::postgres_link& on, const call& asked, const std::string& start) const {
        std::array<std::string, 4> lists; // each element follows a comma
        for (const storage::receipt& each : asked.receipts) {
            lists[0] += ',' + each.id;
            lists[1] += ',' + std::to_string(each.attempt);
        }
        for (const storage::message& each : asked.messages) {
            lists[1] += ',' + std::to_string(each.delay.count());
            add_bytes(lists[2], each.body);
            add_bytes(lists[3], each.dedup_id);
        }
        for (std::string& each : lists) each.replace(0, 1, "{") += '}';
        // A queue's statistics are always out of date, so the planner gets no choice.
        std::string first =
            "SELECT {durably}, set_config('enable_seqscan', 'off', true), "
            "set_config('enable_bitmapscan', 'off', true), set_config('jit', 'off', true)";
        if (with_.max_in_flight > 0 && (asked.what == verb::pull || asked.what == verb::extend))
            first += ", pg_advisory_xact_lock(1785686377, hashtext($1))";
        on.send(spell(first, asked) + ", $1::text", std::array{name_.c_str()});
        on.send("WITH types AS (SELECT $1::text, $2::text[], $3::int8[], $4::bytea[], $5::bytea[], "
                "$6::timestamptz) " +
                    spell(statements[static_cast<std::size_t>(asked.what)], asked),
                std::array{name_.c_str(), lists[0].c_str(), lists[1].c_str(), lists[2].c_str(),
                           lists[3].c_str(), start.c_str()});
        if (std::ranges::any_of(asked.messages, [](auto& it) { return !it.dedup_id.empty(); }))
            on.send(spell("DELETE FROM {t}_seen WHERE ctid = ANY (ARRAY(SELECT ctid FROM {t}_seen "
                          "WHERE expires < {now} LIMIT 2 * {count} FOR UPDATE SKIP LOCKED))",
                          asked));
    }
    std::string spell(std::string text, const call& asked) const {
        using std::to_string;
        const std::map<std::string_view, std::string> parts{
            {"{durably}", detail::postgres_session::durably},
            {"{count}", to_string(asked.count)},
            {"{skip}", "OFFSET " + to_string(asked.skip)},
            {"{limit}", to_string(with_.max_in_flight)},
            {"{window}", to_string(with_.dedup_window.count()) + " * interval '1 ms'"},
            {"{token}", "'" + to_string(detail::new_version().token) + "-'"},
            {"{now}", "statement_timestamp()"},
            {"{later}", "{now} + " + to_string(asked.time.count()) + " * interval '1 ms'"},
            {"{has attempts}", "attempt < " + to_string(with_.max_attempts)},
            {"{later or dead}", "CASE WHEN {has attempts} THEN {later} ELSE 'infinity' END"},
            {"{dead}", "visible_at = 'infinity'"},
            {"{out}", "was_due IS NOT NULL AND isfinite(visible_at)"},
            {"{held}", "{out} AND visible_at > {now}"},
            {"{given}", "id = ANY ($2) AND (queue = $1 AND (id, attempt) IN "
                        "(SELECT * FROM unnest($2, $3))) IS TRUE"}};
        for (auto at = text.find('{'); at != std::string::npos; at = text.find('{', at)) {
            const std::string part = text.substr(at, text.find('}', at) + 1 - at);
            text.replace(at, part.size(), part == "{t}" ? table_ : parts.at(part));
            if (part == "{t}") at += table_.size();
        }
        return text;
    }
    static void add_bytes(std::string& list, std::string_view bytes) {
        list += R"(,\\x)";
        for (const char each : bytes)
            for (const int shift : {4, 0}) list += "0123456789abcdef"[(each >> shift) & 15];
    }

    static constexpr std::chrono::seconds max_pause{10};
    postgres* store_;
    std::string table_, position_ = "-infinity";
    clock::time_point next_sweep_;
};

} // namespace joinery::extras
