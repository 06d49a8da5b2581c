// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "postgres_session.hpp"

#include <chrono>
#include <optional>
#include <stdexcept>
#include <string>

namespace joinery::extras::detail {

/// The table joinery_cells of a database, found or made. All names are quoted by the server.
struct postgres_table {
    /// Two rows are no cells. This one has the epoch as its version, and where that began.
    static constexpr const char* epoch_row = "\001epoch";
    /// This one has the greatest version that was ever deleted.
    static constexpr const char* deleted_row = "\001deleted";

    std::string schema;  ///< as an identifier
    std::string literal; ///< the qualified name, as a string constant

    std::string name() const { return schema + ".joinery_cells"; }

    /// The table in the schema `wanted`; if that is empty, the one that the database has.
    static postgres_table open(postgres_session& session, const std::string& wanted) {
        const auto end = postgres_session::clock::now() + std::chrono::seconds(10);
        auto found = find(session, wanted, end);
        if (!found) found = make(session, wanted, end);
        if (!session.ask("SELECT FROM " + found->name() + " LIMIT 0", {}, end))
            session.fail("read " + found->name());
        found->record_deletions(session, end);
        return *found;
    }

private:
    using time_point = postgres_session::clock::time_point;

    static std::string limit(time_point end) {
        return postgres_stalls::limit(postgres_stalls::time_until(end));
    }
    static std::string quoted(const std::string& schema) {
        return "quote_ident(" + schema + "), quote_literal(quote_ident(" + schema +
               ") || '.joinery_cells')";
    }
    // The search path chooses among several tables only if it leads to another schema than the
    // role's own: the default path gives each role a table, and so locks, of its own.
    static std::optional<postgres_table> find(postgres_session& session, const std::string& wanted,
                                              time_point end) {
        const auto all =
            session.ask("SELECT " + quoted("nspname") +
                            ", (pg_table_is_visible(c.oid) AND nspname <> current_user)::text "
                            "FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
                            "WHERE relname = 'joinery_cells' AND relkind IN ('r', 'p') AND "
                            "relpersistence <> 't' "
                            "AND $1::text IN ('', nspname::text) ORDER BY 1",
                        {wanted}, end);
        if (!all) session.fail("look for the table joinery_cells");
        const int count = PQntuples(all.get());
        if (count == 0) return std::nullopt;
        std::string schemas;
        for (int row = 0; row < count; ++row) {
            if (count == 1 || text_at(all, row, 2) == "true")
                return postgres_table{text_at(all, row, 0), text_at(all, row, 1)};
            schemas += (row == 0 ? "" : ", ") + text_at(all, row, 0);
        }
        throw std::runtime_error("several schemas have a table joinery_cells (" + schemas +
                                 "): choose one by postgres_lock_store::options::schema");
    }
    // Under a lock, or two roles that start at the same time would each make one.
    static postgres_table make(postgres_session& session, const std::string& wanted,
                               time_point end) {
        const postgres_session::transaction all(session, end);
        const auto must = [&](const std::string& text, postgres_session::values with) {
            auto made = all.is_open() ? session.exchange(text, with, end) : nullptr;
            if (!made) session.fail("make the table joinery_cells");
            return made;
        };
        const auto place =
            must("SELECT " + quoted("its") +
                     ", pg_advisory_xact_lock(x'6a6f696e657279'::bigint)::text, " +
                     postgres_session::durably + ", " + limit(end) +
                     " FROM coalesce(nullif($1::text, ''), current_schema(), 'public') AS its",
                 {wanted});
        if (const auto found = find(session, wanted, end)) return *found;
        postgres_table made{text_at(place, 0, 0), text_at(place, 0, 1)};
        must("CREATE TABLE " + made.name() +
                 " (name text PRIMARY KEY, version bigint NOT NULL, value bytea NOT NULL)",
             {});
        must("COMMIT", {});
        return made;
    }
    // A role without the right, or one that finds the table busy, leaves this to a later one.
    void record_deletions(postgres_session& session, time_point end) const {
        const auto lacks = session.ask(
            "SELECT WHERE has_table_privilege($1::text, 'TRIGGER') AND NOT pg_is_in_recovery() "
            "AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = $1::text::regclass AND tgname "
            "= 'joinery_deleted')",
            {name()}, end);
        if (!lacks || PQntuples(lacks.get()) == 0) return;
        const postgres_session::transaction all(session, end);
        const std::string function = schema + ".joinery_deleted()";
        for (const std::string& each :
             {std::string("SET LOCAL lock_timeout = 200"), "SELECT " + limit(end),
              "CREATE OR REPLACE FUNCTION " + function +
                  " RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN EXECUTE format("
                  "'INSERT INTO %s AS its SELECT $1, max(version), $2 FROM gone HAVING count(*) > "
                  "0 "
                  "ON CONFLICT (name) DO UPDATE SET version = greatest(its.version, "
                  "excluded.version)', "
                  "TG_RELID::regclass) USING text '" +
                  deleted_row + "', bytea ''; RETURN NULL; END $$",
              "CREATE TRIGGER joinery_deleted AFTER DELETE ON " + name() +
                  " REFERENCING OLD TABLE AS gone EXECUTE FUNCTION " + function,
              std::string("COMMIT")})
            if (!all.is_open() || !session.exchange(each, {}, end)) return;
    }
};

} // namespace joinery::extras::detail
