// SPDX-License-Identifier: Apache-2.0
#pragma once

// What compression and encryption add to a durable write of 4 KiB of prose.

#include "../../tests/checkout.hpp"
#include "../../tests/extras/support/scratch.hpp"
#include "../../tests/extras/support/whole_files.hpp"
#include "calls.hpp"

#include <extras/encoded_backend.hpp>
#include <extras/encoded_store.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/zstd/zstd_compressor.hpp>
#include <storage/file_backend.hpp>

#include <cstddef>
#include <filesystem>
#include <string>

namespace joinery::bench::databases {

inline std::string at_rest_row(const std::string& what, const std::string& place) {
    return what + " of 4 KiB in " + place + ", over a plain durable write";
}

inline void codec_rows(rows& table, const std::string& what, const extras::codec& how, double bar) {
    const std::string licence = extras_test::read_file(joinery_test::checkout() / "LICENSE");
    require(licence.size() > 8192, "the file LICENSE is missing");
    // SQLite skips pages that stay the same, so each write has another text.
    std::size_t writes = 0;
    const auto prose = [&] { return licence.substr(++writes * 37 % 4096, 4096); };
    const extras_test::scratch folder;
    const auto compare = [&](const std::string& place, auto write, auto& encoded, auto& plain) {
        if (!table.wanted(at_rest_row(what, place))) return;
        const auto [ours, bound] = in_turns(
            what, [&](std::size_t i) { write(encoded, i); }, "plain",
            [&](std::size_t i) { write(plain, i); }, 1, 100);
        table.times(at_rest_row(what, place), ours, bound, {bar, 1.05});
    };

    extras::sqlite inner(folder.path() / "encoded.db"), db(folder.path() / "plain.db");
    extras::encoded_store store(inner, how);
    compare(
        "SQLite",
        [&](storage::key_value& to, std::size_t i) { checked(to.put(std::to_string(i), prose())); },
        store, db);

    extras::encoded_backend backend(storage::file_backend(folder.path() / "encoded"), how);
    storage::file_backend files(folder.path() / "plain");
    const auto append = [&](auto& to, std::size_t) {
        const std::string text = prose();
        const auto bytes = std::as_bytes(std::span(text));
        const storage::store_request write{
            1, storage::store_request::kind::append, "log", {bytes.begin(), bytes.end()}};
        require(to.perform({&write, 1}).front().ok(), "an append has failed");
    };
    compare("a folder", append, backend, files);
}

inline void at_rest_rows(rows& table) {
    const extras_test::scratch folder;
    extras_test::write_file(folder.path() / "keys", std::string(64, 'a'));
    codec_rows(table, "compression", {.compressor = extras::zstd_compressor()}, 1.10);
    codec_rows(table, "encryption", {.keys = extras::sodium_keys({folder.path() / "keys"})}, 1.15);
}

} // namespace joinery::bench::databases
