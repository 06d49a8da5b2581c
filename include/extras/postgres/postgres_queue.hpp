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
///            the former value in `was_due`, and a nack or a release clears that. A last attempt
///            that was released is due since the epoch, so that it still comes alone.
/// Cost       one transaction and one round trip for a call; an empty pull may take two.
class postgres_queue final : public storage::work_queue {
public:
    /// `store` must outlive the queue. Throws std::invalid_argument.
    postgres_queue(postgres& store, std::string name, const storage::queue_options& with = {})
        : work_queue(std::move(name), with), store_(&store) {
        std::ostringstream schema;
        if (!store.schema_.empty()) schema << std::quoted(store.schema_, '"', '"') << '.';
        table_ = schema.str() + "joinery_queue";
        for (const char* each : statements) all_.push_back(spell(std::string("{types} ") + each));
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
    using values = detail::postgres_values;

    // One for each verb; a push without dedup ids; a purge of expired ids; and the start of each
    // transaction: a queue's statistics are always out of date, so the planner gets no choice.
    static constexpr std::size_t plain_push = 10, purge = 11, begin = 12;
    static constexpr std::array statements{
        R"(, given AS (SELECT * FROM unnest($3, $4, $5) WITH ORDINALITY g(ms, body, dedup_id, n)),
        fresh AS (INSERT INTO {t}_seen AS its SELECT DISTINCT $1, dedup_id, {later}
          FROM given WHERE dedup_id <> '' ORDER BY 2 ON CONFLICT (queue, dedup_id)
          DO UPDATE SET expires = excluded.expires WHERE its.expires <= {now} RETURNING dedup_id)
        {insert} FROM given WHERE dedup_id = '' OR
          n IN (SELECT min(n) FROM given JOIN fresh USING (dedup_id) GROUP BY dedup_id))",
        R"(, due AS (SELECT ctid AS place,
            attempt + 1 = {max_attempts} AND (was_due IS NOT NULL OR visible_at = 'epoch') AS alone
          FROM {t} WHERE queue = $1 AND visible_at BETWEEN $6 AND {now}
          ORDER BY visible_at LIMIT CASE {limit} WHEN 0 THEN {count} ELSE least({count},
            (SELECT greatest(0, {limit} - count(*)) FROM {t} WHERE queue = $1 AND {held})) END
          FOR UPDATE SKIP LOCKED),
        batch AS (SELECT place, row_number() OVER so_far = 1 OR NOT bool_or(alone) OVER so_far AS ok
          FROM due WINDOW so_far AS (ROWS UNBOUNDED PRECEDING)),
        pulled AS (UPDATE {t} SET attempt = attempt + (attempt < {max_attempts})::int,
            was_due = visible_at, visible_at = {later or dead}
          WHERE ctid = ANY (ARRAY(SELECT place FROM batch WHERE ok))
          RETURNING id, attempt, body, NOT {dead}, was_due)
        SELECT * FROM pulled ORDER BY was_due)",
        "UPDATE {t} SET visible_at = {later} WHERE {given} AND {out} AND ({limit} = 0 OR {held})",
        "DELETE FROM {t} WHERE {given} AND {out}",
        "UPDATE {t} SET was_due = NULL, visible_at = {later or dead} WHERE {given} AND {out}",
        R"(SELECT id, attempt, body, true FROM {t} WHERE queue = $1 AND visible_at = 'infinity'
        LIMIT {count} OFFSET {skip})",
        "DELETE FROM {t} WHERE {given} AND {dead}",
        R"(UPDATE {t} SET id = $8 || 99 + array_position($2, id), attempt = 0,
          visible_at = {now}, was_due = NULL WHERE {given} AND {dead})",
        R"(SELECT count(*) FILTER (WHERE visible_at <= {now}),
          count(*) FILTER (WHERE visible_at > {now} AND NOT {dead} AND was_due IS NULL),
          count(*) FILTER (WHERE {held}), count(*) FILTER (WHERE {dead})
        FROM {t} WHERE queue = $1)",
        R"(UPDATE {t} SET attempt = attempt - 1, was_due = NULL, visible_at =
          CASE WHEN attempt > 1 AND attempt = {max_attempts} THEN 'epoch' ELSE {now} END
        WHERE {given} AND {out})",
        "{insert} FROM unnest($3, $4) WITH ORDINALITY g(ms, body, n)",
        R"(DELETE FROM {t}_seen WHERE ctid = ANY (ARRAY(SELECT ctid FROM {t}_seen
          WHERE expires < {now} LIMIT 2 * {count} FOR UPDATE SKIP LOCKED)))",
        R"(SELECT {durably}, set_config('plan_cache_mode', 'force_generic_plan', true),
          set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
          set_config('jit', 'off', true), {publish timeout},
          CASE WHEN {limit} > 0 THEN pg_advisory_xact_lock(1785686377, hashtext($1)) END)"};
    static constexpr std::array tables{
        R"(CREATE TABLE {t} (queue text COLLATE "C", id text COLLATE "C" PRIMARY KEY,
          attempt int8, visible_at timestamptz, body bytea, was_due timestamptz))",
        R"(CREATE TABLE {t}_seen (queue text COLLATE "C", dedup_id bytea, expires timestamptz,
          PRIMARY KEY (queue, dedup_id)))",
        "CREATE INDEX ON {t} (queue, visible_at)", "CREATE INDEX ON {t}_seen (expires)"};

    std::string spell(std::string text) const {
        static const std::map<std::string_view, std::string> parts{
            {"{types}", "WITH types AS (SELECT $1::text, $2::text[], $3::int8[], $4::bytea[], "
                        "$5::bytea[], $6::timestamptz, $7::int8[], $8::text)"},
            {"{durably}", detail::postgres_session::durably},
            {"{insert}", "INSERT INTO {t} SELECT $1, $8 || 99 + n, 0, "
                         "{now} + (1000 * ms + n) * interval '1 us', body"},
            {"{count}", "$7[1]"},
            {"{skip}", "$7[2]"},
            {"{limit}", "$7[3]"},
            {"{max_attempts}", "(SELECT $7[4])"},
            {"{later}", "(SELECT {now} + $7[5] * interval '1 ms')"},
            {"{publish timeout}", detail::postgres_stalls::publish("$7[6]")},
            {"{now}", "statement_timestamp()"},
            {"{later or dead}",
             "CASE WHEN attempt < {max_attempts} THEN {later} ELSE 'infinity' END"},
            {"{dead}", "(NOT isfinite(visible_at))"},
            {"{out}", "was_due IS NOT NULL AND NOT {dead}"},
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

    // An old snapshot keeps deleted rows at the head of the index. So a pull starts where the last
    // has ended; it sweeps from the head, for late commits, for a twentieth of the time.
    storage::queue_result do_run(const call& asked) override {
        for (const auto end = store_->begin_call(with_.timeout);;) {
            const auto began = clock::now();
            const bool sweeps = began >= next_sweep_;
            const answer made = ask(asked, end, sweeps ? head : position_);
            if (!made.ok()) return {made};
            const detail::postgres_result& rows = made.results[1];
            const int size = PQntuples(rows.get());
            storage::queue_result result{made, std::stoul(PQcmdTuples(rows.get()))};
            for (int at = 0; at < size; ++at) {
                const auto attempt = static_cast<std::uint32_t>(detail::number_at(rows, at, 1));
                if (detail::number_at(rows, at, 3) == 0) continue; // it has just died
                result.messages.push_back(
                    {{detail::text_at(rows, at, 0), attempt}, detail::text_at(rows, at, 2)});
            }
            if (asked.what != verb::pull) return result;
            const auto pause = std::min<clock::duration>(20 * (clock::now() - began), max_pause);
            if (sweeps || size == 0) next_sweep_ = sweeps ? began + pause : began;
            if (size > 0) position_ = detail::number_at(rows, size - 1, 4);
            result.count = result.messages.size();
            if (size == 0 ? sweeps : result.count > 0) return result;
        }
    }
    answer ask(const call& asked, const detail::transfer_deadline& end, std::uint64_t start = head,
               bool creates = false) {
        auto& hosts = store_->cluster_;
        auto* const on = asked.writes() ? hosts.writable(end.at()) : hosts.primary(end.at());
        if (on == nullptr) return {{storage::outcome::unavailable, hosts.reason}};
        if (creates) {
            for (const char* each : tables) on->send(spell(each));
            const answer made = on->finish(end); // another client may have been faster
            if (made.state != "42P07" && made.state != "42710" && made.state != "23505")
                made.check();
        }
        answer made = on->prepare(all_, end.at(), 'q');
        const bool is_sent = made.ok() && on->seems_open();
        if (is_sent) send(*on, asked, start);
        if (made.ok()) made = on->finish(end);
        if (made.state == "42P01" && !creates) return ask(asked, end, start, true); // no table
        if (made.state == "25006") on->session.drop(made.reason);                   // read only
        made.check();
        // A pull skips the rows that a stalled client has locked, so no timeout would free them.
        if (made.ok() && asked.what == verb::pull)
            on->session.evict_stalled(with_.timeout, end.at());
        if (!made.ok() && !(is_sent && asked.writes()))
            made.outcome = storage::outcome::unavailable;
        return made;
    }
    void send(detail::postgres_link& on, const call& asked, std::uint64_t start) const {
        const bool pushes = asked.what == verb::push;
        const bool holds = asked.what == verb::pull || asked.what == verb::extend;
        const std::size_t size = asked.receipts.size() + asked.messages.size();
        std::string ids = list(25, asked.receipts.size()), numbers = list(20, size),
                    settings = list(20, 6);
        std::string bodies = list(17, asked.messages.size()), dedup_ids = bodies;
        const auto add = [](std::string& to, std::string_view bytes) {
            to.append(values::binary(bytes.size(), 4)).append(bytes);
        };
        for (const storage::receipt& each : asked.receipts) {
            add(ids, each.id);
            add(numbers, values::binary(each.attempt));
        }
        for (const storage::message& each : asked.messages) {
            add(numbers, values::binary(each.delay.count()));
            add(bodies, each.body);
            add(dedup_ids, each.dedup_id);
        }
        for (const std::size_t each : std::array<std::size_t, 4>{
                 asked.count, asked.skip, holds ? with_.max_in_flight : 0, with_.max_attempts})
            add(settings, values::binary(each));
        add(settings, values::binary((pushes ? with_.dedup_window : asked.time).count()));
        const auto timeout = with_.timeout + detail::postgres_stalls::time_to_send(bodies.size());
        add(settings, values::binary(timeout.count()));
        // New ids begin with the time only to be neighbours in the index.
        const std::string from = values::binary(start),
                          token =
                              std::to_string(std::chrono::system_clock::now().time_since_epoch() /
                                             milliseconds(1)) +
                              '-' + std::to_string(1 + (detail::new_version().token >> 11U));
        const bool dedups =
            std::ranges::any_of(asked.messages, [](auto& it) { return !it.dedup_id.empty(); });
        const std::string_view null = detail::postgres_link::null;
        on.send(all_, begin, {name_, null, null, null, null, null, settings, null}, 'q');
        on.send(all_, pushes && !dedups ? plain_push : static_cast<std::size_t>(asked.what),
                {name_, ids, numbers, bodies, dedup_ids, from, settings, token}, 'q');
        if (dedups)
            on.send(all_, purge, {name_, null, null, null, null, null, settings, null}, 'q');
    }
    // The start of a binary array: dimensions, may have nulls, type, length, first index.
    static std::string list(int type, std::size_t size) {
        return values::binary(1, 4) + values::binary(0, 4) + values::binary(type, 4) +
               values::binary(size, 4) + values::binary(1, 4);
    }

    static constexpr std::uint64_t head = std::uint64_t{1} << 63U; // -infinity
    static constexpr std::chrono::seconds max_pause{10};
    postgres* store_;
    std::string table_;
    std::vector<std::string> all_;
    std::uint64_t position_ = head;
    clock::time_point next_sweep_;
};

} // namespace joinery::extras
