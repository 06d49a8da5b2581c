// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "postgres_link.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// The table of extras::postgres and its statements.
///
/// A single put is one statement, and so are puts without conditions. Any other batch is two: the
/// first locks its rows, and inserts an expired row for a missing one, so that absence is locked
/// too. The second sees what was committed meanwhile, decides and writes. All lock rows in the
/// order of the primary key, so they cannot deadlock.
///
/// A check that passes commits, since callers take it as proof that what they have read is durable.
/// One that expects absence and finds the key is only a read, if it is alone in its batch.
class postgres_values {
public:
    enum statement : std::uint8_t {
        get,
        scan,
        put,
        put_all,
        create,
        replace,
        lock,
        apply,
        purge,
        lock_absent,
        confirm_absent
    };

    postgres_values(const std::string& schema, const std::string& table)
        : name_((schema.empty() ? "" : quoted(schema) + ".") + quoted(table)) {
        all[get] = spell("SELECT value, version FROM {t} WHERE NOT is_fence AND key=$1 AND {live}");
        all[scan] = spell(R"(
            SELECT value, version, key, found FROM (
              SELECT *, count(*) OVER () AS found,
                sum(length(value)) OVER (ORDER BY key) - length(value) AS bytes
              FROM (SELECT * FROM {t} WHERE NOT is_fence AND key >= $1 AND key < $2 AND {live}
                    ORDER BY key LIMIT $3) AS page) AS sized
            WHERE bytes < 16777216 ORDER BY key)");
        all[put] = spell("INSERT INTO {t} VALUES (false, $1, $2, $3, {now} + $4) {or update}");
        all[put_all] = spell(R"(
            INSERT INTO {t} SELECT false, key, value, next, {now} + ttl FROM {writes}
            ORDER BY key {or update} RETURNING {durably})");
        all[create] = all[put] + spell(" WHERE NOT {live} RETURNING {durably}");
        all[put] += spell(" RETURNING {durably}");
        all[replace] = spell(R"(
            UPDATE {t} SET value = $2, version = $3, expires = {now} + $4
            WHERE NOT is_fence AND key = $1 AND version = $5 AND {live} RETURNING {durably})");
        all[lock] = spell(R"(
            INSERT INTO {t} SELECT action = 3, key, '', 0, '-infinity'
            FROM unnest($1::int8[], $2::bytea[]) AS w(action, key)
            WHERE (SELECT {publish $3}) IS NOT NULL ORDER BY 1, 2
            ON CONFLICT (is_fence, key) DO UPDATE SET version = 0 WHERE false)");
        all[apply] = spell(R"(
            WITH w AS MATERIALIZED (
              SELECT *, (SELECT version FROM {t} WHERE {its row} AND {live}) AS seen FROM {writes}),
            verdict AS (SELECT NOT EXISTS (SELECT FROM w WHERE
              CASE action WHEN 3 THEN expect < seen ELSE expect <> coalesce(seen, 0) END) AS ok),
            written AS (UPDATE {t} SET value = w.value, version = next, expires = {now} + ttl
              FROM w, verdict WHERE {its row} AND ok AND action IN (0, 3)),
            erased AS (DELETE FROM {t} USING w, verdict WHERE {its row} AND
              CASE WHEN ok AND action <> 2 THEN action = 1 ELSE seen IS NULL END)
            SELECT {durably} FROM verdict WHERE ok)");
        all[purge] = spell(R"(
            DELETE FROM {t} WHERE ctid = ANY (ARRAY(
              SELECT ctid FROM {t} WHERE expires < now() LIMIT $1 FOR UPDATE SKIP LOCKED)))");
        all[lock_absent] = spell(R"(
            INSERT INTO {t} SELECT false, $1::bytea, '', 0, '-infinity'
            WHERE (SELECT {publish $2}) IS NOT NULL
              AND NOT EXISTS (SELECT FROM {t} WHERE NOT is_fence AND key = $1 AND {live})
            ON CONFLICT (is_fence, key) DO UPDATE SET version = 0 WHERE false)");
        all[confirm_absent] = spell(R"(
            DELETE FROM {t} WHERE NOT is_fence AND key = $1 AND NOT {live} RETURNING {durably})");
    }

    /// Makes the table if it is missing; only that needs the right to create.
    postgres_answer open(postgres_link& on, postgres_link::clock::time_point end) const {
        on.send("SELECT WHERE to_regclass($1) IS NOT NULL", std::array{name_.c_str()});
        auto made = on.finish(end);
        if (!made.ok() || PQntuples(made.results[0].get()) == 1) return made;
        on.send("CREATE TABLE " + name_ +
                " (is_fence bool, key bytea, value bytea NOT NULL, "
                "version int8 NOT NULL, expires timestamptz, PRIMARY KEY (is_fence, key))");
        made = on.ask("CREATE INDEX ON " + name_ + " (expires) WHERE expires IS NOT NULL", end);
        const bool lost_race =
            made.state == "42P07" || made.state == "23505" || made.state == "42710";
        return lost_race ? postgres_answer{{storage::outcome::ok}} : std::move(made);
    }

    /// Queues a batch. It has applied if its last statement counts a row.
    void send(postgres_link& on, storage::batch writes, storage::version next,
              postgres_link::clock::time_point end) const {
        const storage::write& one = writes.front();
        const bool is_single = writes.size() == 1 && !one.fence;
        if (is_single && one.action == storage::action::check && one.expect == storage::absent) {
            on.send(all, lock_absent, {one.key, binary(postgres_stalls::time_until(end), 4)});
            on.send(all, confirm_absent, {one.key});
            return;
        }
        if (!is_single || one.action != storage::action::put)
            return send_rows(on, writes, next, end);
        const auto version = binary(next.token), time = interval(one.ttl);
        const std::string_view ttl = time.empty() ? postgres_link::null : time;
        if (one.expect && one.expect != storage::absent)
            on.send(all, replace, {one.key, one.value, version, ttl, binary(one.expect->token)});
        else
            on.send(all, one.expect ? create : put, {one.key, one.value, version, ttl});
    }
    static std::string binary(auto number, std::size_t size = 8) {
        std::string made(size, '\0');
        for (auto left = static_cast<std::uint64_t>(number); size > 0; left >>= 8U)
            made[--size] = static_cast<char>(left & 0xFFU);
        return made;
    }

    std::array<std::string, confirm_absent + 1> all;

private:
    static std::string quoted(const std::string& name) {
        if (name.empty() || name.size() > 63 || name.find('\0') != std::string::npos)
            throw std::invalid_argument("postgres: a name has 1 to 63 bytes, and no zero byte");
        std::string made = "\"";
        for (const char each : name) made.append(each == '"' ? 2 : 1, each);
        return made + '"';
    }
    std::string spell(std::string text) const {
        const std::map<std::string, std::string> parts{
            {"{t}", name_ + " AS its"},
            // In each write, since a reload or a pooler changes the session's setting.
            {"{durably}", postgres_session::durably},
            {"{publish $2}", postgres_stalls::publish("$2")},
            {"{publish $3}", postgres_stalls::publish("$3")},
            {"{now}", "clock_timestamp()"},
            {"{live}", "(its.expires IS NULL OR its.expires > clock_timestamp())"},
            {"{its row}", "its.is_fence = (action = 3) AND its.key = w.key"},
            {"{or update}", "ON CONFLICT (is_fence, key) DO UPDATE SET value = excluded.value, "
                            "version = excluded.version, expires = excluded.expires"},
            {"{writes}", "unnest($1::int8[], $2::bytea[], $3::bytea[], $4::int8[], $5::interval[], "
                         "$6::int8[]) AS w(action, key, value, next, ttl, expect)"}};
        for (auto at = text.find('{'); at != std::string::npos; at = text.find('{', at)) {
            const auto& [from, to] = *parts.find(text.substr(at, text.find('}', at) + 1 - at));
            text.replace(at, from.size(), to);
            at += to.size();
        }
        return text;
    }
    // Microseconds, days and months; NULL for never.
    static std::string interval(std::chrono::milliseconds ttl) {
        return ttl.count() == 0 ? "" : binary(ttl.count() * 1000) + binary(0);
    }
    // The actions are those of storage::action, and 3 for a fence.
    void send_rows(postgres_link& on, storage::batch writes, storage::version next,
                   postgres_link::clock::time_point end) const {
        constexpr std::uint64_t sign = std::uint64_t{1} << 63U; // makes int8 order tokens
        std::map<std::string_view, std::pair<std::uint64_t, std::uint64_t>> fences;
        for (const storage::write& each : writes) {
            if (!each.fence) continue;
            const std::uint64_t token = each.fence->token;
            auto& [least, most] = fences.try_emplace(each.fence->name, token, token).first->second;
            least = (std::min)(least, token);
            most = (std::max)(most, token);
        }
        // A binary array: dimensions, may have nulls, type, length, first index.
        constexpr int types[] = {20, 17, 17, 20, 1186, 20};
        std::array<std::string, 6> columns;
        for (std::size_t at = 0; at < columns.size(); ++at)
            columns[at] = binary(1, 4) + binary(1, 4) + binary(types[at], 4) +
                          binary(writes.size() + fences.size(), 4) + binary(1, 4);
        const auto add = [&](const std::array<std::string_view, 6>& row) {
            for (std::size_t at = 0; at < row.size(); ++at)
                columns[at]
                    .append(at >= 4 && row[at].empty() ? binary(-1, 4) : binary(row[at].size(), 4))
                    .append(row[at]);
        };
        for (const storage::write& each : writes)
            add({binary(each.action), each.key, each.value, binary(next.token), interval(each.ttl),
                 each.expect ? binary(each.expect->token) : ""});
        for (const auto& [name, its] : fences)
            add({binary(3), name, "", binary(its.second ^ sign), "", binary(its.first ^ sign)});
        const bool is_plain = fences.empty() && std::ranges::all_of(writes, [](const auto& each) {
                                  return each.action == storage::action::put && !each.expect;
                              });
        end += postgres_stalls::time_to_send(columns[1].size() + columns[2].size());
        if (!is_plain)
            on.send(all, lock,
                    {columns[0], columns[1], binary(postgres_stalls::time_until(end), 4)});
        on.send(all, is_plain ? put_all : apply,
                {columns[0], columns[1], columns[2], columns[3], columns[4], columns[5]});
    }

    std::string name_;
};

} // namespace joinery::extras::detail
