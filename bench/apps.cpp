// SPDX-License-Identifier: Apache-2.0
// What the calls of real programs cost: see apps/README.md. drivers/apps has the workloads.
#include "apps/build.hpp"

#include <exception>
#include <iostream>
#include <string>

namespace joinery::bench::apps {
namespace {

using drivers::side;
using std::string;

void editor(build& rows, const string& size, const string& letters) {
    const string prefix = "editor, " + size + ": ";
    const side typing = rows.workload({"keystrokes", letters});
    const side yrs = drivers::yrs.with({"keystrokes", letters});

    rows.count(prefix + "a keystroke", {typing, "first-update"});
    rows.count(prefix + "a keystroke with a watch of the text",
               {rows.workload({"text-watch", letters}), "update"}, aim{120'000, 45'000});
    rows.count(prefix + "its message", {typing, "first-message"});
    rows.count(prefix + "an answer", {typing, "first-answer"}, aim{60'000, 30'000});
    rows.count(prefix + "an answer of yrs", {yrs, "first-answer"});
    // The bar is that of the count, divided by what yrs 0.28 takes.
    rows.count_over(prefix + "an answer over yrs", {typing, "first-answer"}, {yrs, "first-answer"},
                    aim{7.5, 0.5});
    rows.count(prefix + "a later answer", {typing, "later-answer"});
    rows.count(prefix + "a later answer of yrs", {yrs, "later-answer"});
    rows.count_over(prefix + "a later answer over yrs", {typing, "later-answer"},
                    {yrs, "later-answer"});
}

void editors(build& rows) {
    editor(rows, "2 KB", "2000");
    editor(rows, "20 KB", "20000");
    editor(rows, "200 KB", "200000");

    const auto watched = [&](const string& letters) {
        return phase{rows.workload({"row-watch", letters}), "update"};
    };
    const string name = "a keystroke with a watch of rows";
    rows.count("editor, 2 KB: " + name, watched("2000"), aim{240'000, 60'000});
    rows.count("editor, 20 KB: " + name, watched("20000"), aim{2'000'000, 60'000});
    rows.count("editor, 200 KB: " + name, watched("200000"));
    rows.count("editor, 20 KB: finding the row", {rows.workload({"keystrokes", "20000"}), "find"},
               aim{90'000, 2000});
}

/// Both pastes are divided by Loro's best case, which is the empty document.
void pastes(build& rows) {
    const string letters = "1048576";
    const side loro = drivers::loro.with({"paste", letters, "0"});
    const phase export_and_import{loro, "export-and-import"};
    const auto paste_into = [&](const string& target, const string& letters_before) {
        const string prefix = "paste of 1 MiB into " + target + ": ";
        for (const string step : {"write", "upload", "download"}) {
            const phase work{rows.workload({"paste", letters, letters_before}), step};
            rows.time_over(prefix + step + " over Loro's export and import", work,
                           export_and_import, {5, 0.5});
            rows.time(prefix + step, work);
        }
    };
    paste_into("a synced card", "2000");
    paste_into("an empty document", "0");
    rows.time("paste of 1 MiB: Loro's export and import", export_and_import);
    rows.time("paste of 1 MiB: Loro's write", {loro, "write"});
}

void first_syncs(build& rows) {
    for (const string direction : {"download", "upload"}) {
        const string prefix = "first " + direction + ": ";
        const auto of = [&](const string& entries) {
            return phase{rows.workload({"first-sync", entries, "3"}), direction};
        };
        const phase small = of("10000"), medium = of("100000"), large = of("1000000");
        rows.count(prefix + "an entry", small, aim{16'000, 8000});
        rows.time_over(prefix + "CPU time of 100,000 entries over 10,000", medium, small, {13, 11});
        rows.time_over(prefix + "CPU time of a million over 100,000", large, medium, {13, 11});
        rows.time(prefix + "CPU time of 100,000 entries", medium);
        rows.time(prefix + "CPU time of a million", large);
        rows.figure(prefix + "round trips of 100,000 entries", "", medium.side,
                    direction + "-round-trips");
        rows.figure(prefix + "bytes over the state's", "x", medium.side, direction + "-bytes");
    }
    rows.count("a copy in parts: an entry",
               {rows.workload({"copy-in-parts", "10000", "3"}), "copy"});
}

void many_ids(build& rows) {
    const side few = rows.workload({"few-changes", "10000", "3"});
    const side many = rows.workload({"few-changes", "10000", "1000"});
    rows.count("3 ids: a sync of 5 changes on each side", {few, "sync"});
    rows.count("1,000 ids: a sync of 5 changes on each side", {many, "sync"},
               aim{5'900'000, 2'500'000});
    rows.count("3 ids: an update and a fingerprint", {few, "fingerprint"});
    rows.count("1,000 ids: an update and a fingerprint", {many, "fingerprint"},
               aim{310'000, 100'000});
}

void opening(build& rows) {
    const side stored = rows.workload({"opening", "10000"});
    const phase compacted{stored, "compacted"}, never_synced{stored, "never-synced"};
    rows.count("opening: just compacted", compacted);
    rows.count("opening: never synced", never_synced);
    rows.count_over("opening: never synced over just compacted", never_synced, compacted,
                    aim{2, 1.2});
}

void records(build& rows) {
    const side counters = rows.workload({"counters", "10000", "1000"});
    const side users = rows.workload({"distinct-users", "3000", "20"});
    const side latencies = rows.workload({"latencies", "5000", "10"});
    const side top = rows.workload({"top-pages", "1000", "100000"});

    rows.count("a record: a flat hash map of counts", {counters, "flat-map"});
    rows.count("a record: g_map of g_counter, in place", {counters, "in-place"}, aim{550, 400});
    rows.count("a record: g_map of hyperloglog, in place", {users, "in-place"}, aim{1200, 900});
    rows.count("a record: g_map of quantiles, in place", {latencies, "in-place"}, aim{1650, 700});
    rows.count("a record: g_map of g_counter, with a delta", {counters, "update"}, aim{1040, 400});
    rows.count("a record: g_map of hyperloglog, with a delta", {users, "update"}, aim{2400, 900});
    rows.count("a record: g_map of quantiles, with a delta", {latencies, "update"}, aim{1650, 700});
    rows.count("a record: top, with a delta", {top, "add"}, aim{540, 540});
    rows.count("a record: top, in place", {top, "insert"});
}

void checkpoints(build& rows) {
    const side few = rows.workload({"hyperloglog", "300"});
    const side some = rows.workload({"hyperloglog", "3000"});
    const side many = rows.workload({"hyperloglog", "30000"});

    rows.count("hyperloglog of 300: encode", {few, "encode"}, aim{32'000, 15'000});
    rows.count("hyperloglog of 300: decode", {few, "decode"});
    rows.count("hyperloglog of 300: merge", {few, "merge"});
    rows.count("hyperloglog of 3,000: encode", {some, "encode"}, aim{130'000, 60'000});
    rows.count("hyperloglog of 3,000: decode", {some, "decode"}, aim{210'000, 60'000});
    rows.count("hyperloglog of 3,000: merge", {some, "merge"});
    rows.count("hyperloglog of 30,000: encode", {many, "encode"});
    rows.count("hyperloglog of 30,000: decode", {many, "decode"}, aim{23'000, 8000});
    rows.count("hyperloglog of 30,000: merge", {many, "merge"}, aim{27'000, 8000});
    rows.count("hyperloglog: value after a change", {some, "value"}, aim{100'000, 40'000});
}

void map_of_texts(build& rows) {
    const side texts = rows.workload({"texts"}), registers = rows.workload({"registers"});
    const auto beside_registers = [&](const string& name, const string& step, const aim& to) {
        rows.count("or_map of short texts: " + name, {texts, step}, to);
        rows.count("or_map of short registers: " + name, {registers, step});
    };
    beside_registers("insert", "insert", {25'000, 12'000});
    beside_registers("apply", "apply", {25'000, 12'000});
    beside_registers("erase", "erase", {25'000, 12'000});
    beside_registers("decode", "decode", {21'500, 5000});
    beside_registers("merge into an empty map", "merge-into-empty", {5100, 5100});
    beside_registers("difference of nearly equal maps", "difference", {68'000, 3000});
    rows.count("or_map of short texts: copy", {texts, "copy"});
}

void whole_states(build& rows) {
    const side map = rows.workload({"lww_map"});
    rows.count("lww_map: difference of nearly equal maps", {map, "difference"}, aim{235, 235});
    rows.count("lww_map: leq of nearly equal maps", {map, "leq"}, aim{170, 170});
    rows.count("lww_map: merge of nearly equal maps", {map, "merge-near"});
    rows.count("lww_map: merge into an empty map", {map, "merge-into-empty"}, aim{580, 580});
    rows.count("lww_map: copy", {map, "copy"});

    const side two_p_set = rows.workload({"two_p_set"}), g_set = rows.workload({"g_set"});
    rows.count("two_p_set: add", {two_p_set, "insert"}, aim{3700, 2500});
    rows.count("g_set: add", {g_set, "insert"});
    rows.count("two_p_set: merge of nearly equal sets", {two_p_set, "merge-near"}, aim{115, 115});
    rows.count("g_set: merge of nearly equal sets", {g_set, "merge-near"});
}

void json(build& rows) {
    const side both = rows.workload({"json"});
    rows.count("lww_map: to_json", {both, "to-json"}, aim{1480, 1100});
    rows.count("lww_map: from_json", {both, "from-json"}, aim{9100, 5000});
    rows.count("lww_map: printing", {both, "print"}, aim{1000, 700});
    rows.count("RapidJSON with std::map: writing", {both, "rapidjson-write"});
    rows.count("RapidJSON with std::map: reading", {both, "rapidjson-read"});
}

void add_rows(build rows) {
    editors(rows);
    pastes(rows);
    first_syncs(rows);
    many_ids(rows);
    opening(rows);
    records(rows);
    checkpoints(rows);
    map_of_texts(rows);
    whole_states(rows);
    json(rows);
}

} // namespace
} // namespace joinery::bench::apps

int main(int argc, char** argv) try {
    namespace bench = joinery::bench;
    const auto given = bench::options::of(argc, argv);
    bench::pin();
    bench::rows table("apps", given);
    for (const char* option : {"-O2", "-O3"}) bench::apps::add_rows({table, option});
    return table.finish();
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
