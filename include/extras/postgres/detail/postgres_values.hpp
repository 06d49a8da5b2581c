// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "postgres_link.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// The table of extras::postgres and its statements.
///
/// A single put is one statement. Any other batch is two: the first locks its rows in the order of
/// their keys, so batches cannot deadlock, and inserts an expired row for a missing one, so that
/// absence is locked too. The second sees what was committed meanwhile, decides and writes.
class postgres_values {
public:
    enum statement : std::uint8_t { get, scan, put, create, replace, lock, apply, purge };

    postgres_values(const std::string& schema, const std::string& table)
        : name_((schema.empty() ? "" : quoted(schema) + ".") + quoted(table)) {
        const std::string its = name_ + " AS its ";
        const std::string is_live = " (its.expires IS NULL OR its.expires > clock_timestamp()) ";
        const auto after = [](const std::string& ttl) {
            return "clock_timestamp() + nullif(" + ttl + "::int8, 0) * interval '1 ms' ";
        };
        all[get] =
            "SELECT value, version FROM " + its + "WHERE NOT is_fence AND key = $1 AND" + is_live;
        all[scan] = "SELECT value, version, key, found FROM (SELECT *, count(*) OVER () AS found, "
                    "sum(length(value)) OVER (ORDER BY key) - length(value) AS bytes FROM (SELECT "
                    "* FROM " +
                    its + "WHERE NOT is_fence AND key >= $1 AND key < $2 AND" + is_live +
                    "ORDER BY key LIMIT $3) AS page) AS sized WHERE bytes < 16777216 ORDER BY key";
        all[put] = "INSERT INTO " + its + "VALUES (false, $1, $2, $3, " + after("$4") +
                   ") ON CONFLICT (is_fence, key) DO UPDATE SET value = excluded.value, version = "
                   "excluded.version, expires = " +
                   after("$4");
        all[create] = all[put] + "WHERE NOT" + is_live;
        all[replace] = "UPDATE " + its + "SET value = $2, version = $3, expires = " + after("$4") +
                       "WHERE NOT is_fence AND key = $1 AND version = $5 AND" + is_live;
        all[lock] = "INSERT INTO " + its +
                    "SELECT action = 3, key, '', 0, '-infinity' FROM unnest("
                    "$1::int8[], $2::bytea[]) AS w(action, key) ORDER BY 1, 2 ON CONFLICT "
                    "(is_fence, key) DO UPDATE SET version = 0 WHERE false";
        const std::string is_row = " its.is_fence = (action = 3) AND its.key = w.key ";
        all[apply] =
            "WITH w AS MATERIALIZED (SELECT *, (SELECT version FROM " + its + "WHERE" + is_row +
            "AND" + is_live +
            ") AS seen FROM unnest($1::int8[], $2::bytea[], $3::bytea[], "
            "$4::int8[], $5::int8[], $6::int8[]) AS w(action, key, value, next, ttl, expect)), "
            "verdict AS (SELECT NOT EXISTS (SELECT FROM w WHERE CASE action WHEN 3 THEN expect < "
            "seen ELSE expect <> coalesce(seen, 0) END) AS ok), written AS (UPDATE " +
            its + "SET value = w.value, version = next, expires = " + after("ttl") +
            "FROM w, verdict "
            "WHERE" +
            is_row + "AND ok AND action IN (0, 3)), erased AS (DELETE FROM " + its +
            "USING w, verdict WHERE" + is_row +
            "AND CASE WHEN ok AND action <> 2 THEN action = 1 "
            "ELSE seen IS NULL END) SELECT FROM verdict WHERE ok";
        all[purge] = "DELETE FROM " + name_ + " WHERE ctid = ANY (ARRAY(SELECT ctid FROM " + name_ +
                     " WHERE expires < now() LIMIT $1 FOR UPDATE SKIP LOCKED))";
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
    void send(postgres_link& on, storage::batch writes, storage::version next) const {
        const storage::write& one = writes.front();
        if (writes.size() > 1 || one.fence || one.action != storage::action::put)
            return send_locked(on, writes, next);
        const auto version = binary(next.token), ttl = binary(one.ttl.count());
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

    std::array<std::string, 8> all;

private:
    static std::string quoted(const std::string& name) {
        if (name.empty() || name.size() > 63 || name.find('\0') != std::string::npos)
            throw std::invalid_argument("postgres: a name has 1 to 63 bytes, and no zero byte");
        std::string made = "\"";
        for (const char each : name) made.append(each == '"' ? 2 : 1, each);
        return made + '"';
    }
    // The actions are those of storage::action, and 3 for a fence.
    void send_locked(postgres_link& on, storage::batch writes, storage::version next) const {
        constexpr std::uint64_t sign = std::uint64_t{1} << 63U; // makes int8 order tokens
        std::map<std::string_view, std::pair<std::uint64_t, std::uint64_t>> fences;
        for (const storage::write& each : writes) {
            if (!each.fence) continue;
            const std::uint64_t token = each.fence->token;
            auto& [least, most] = fences.try_emplace(each.fence->name, token, token).first->second;
            least = (std::min)(least, token);
            most = (std::max)(most, token);
        }
        // A binary array: dimensions, may have nulls, type (bytea or int8), length, first index.
        std::array<std::string, 6> columns;
        for (std::size_t at = 0; at < columns.size(); ++at)
            columns[at] = binary(1, 4) + binary(1, 4) + binary(at == 1 || at == 2 ? 17 : 20, 4) +
                          binary(writes.size() + fences.size(), 4) + binary(1, 4);
        const auto add = [&](const std::array<std::string_view, 6>& row) {
            for (std::size_t at = 0; at < row.size(); ++at)
                columns[at]
                    .append(at == 5 && row[at].empty() ? binary(-1, 4) : binary(row[at].size(), 4))
                    .append(row[at]);
        };
        for (const storage::write& each : writes)
            add({binary(each.action), each.key, each.value, binary(next.token),
                 binary(each.ttl.count()), each.expect ? binary(each.expect->token) : ""});
        for (const auto& [name, its] : fences)
            add({binary(3), name, "", binary(its.second ^ sign), binary(0),
                 binary(its.first ^ sign)});
        on.send(all, lock, {columns[0], columns[1]});
        on.send(all, apply,
                {columns[0], columns[1], columns[2], columns[3], columns[4], columns[5]});
    }

    std::string name_;
};

} // namespace joinery::extras::detail
