// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../apps/build.hpp"

#include <optional>
#include <string>
#include <utility>

// The rows of gossip::document_set: see README.md. ../drivers/sets has the workloads.
namespace joinery::bench::document_sets {

using apps::build;
using drivers::side;
using std::string;

/// Of a cost at ten times the job, divided by the cost at the smaller one.
inline constexpr aim linear{12, 10};
/// The same for a cost that is counted for each document or link, or that should not grow at all.
inline constexpr aim constant{1.2, 1};
/// Of a ratio to the peer.
inline constexpr aim no_worse{1, 1};

inline side ours(drivers::words arguments) {
    return drivers::ours(std::move(arguments), "joinery_bench_sets");
}
inline side theirs(drivers::words arguments) {
    return drivers::automerge_repo.with(std::move(arguments));
}

/// The rows of a sync whose figures begin with `phase`.
inline void traffic(build& rows, const string& prefix, const side& workload, const string& phase,
                    const std::optional<aim>& bytes = {}, const std::optional<aim>& trips = {}) {
    rows.figure(prefix + "bytes", "B", workload, phase + "-bytes", bytes);
    rows.figure(prefix + "round trips", "", workload, phase + "-trips", trips);
}

inline void reconnects(build& rows) {
    const side small = ours({"reconnects", "10000", "200"});
    traffic(rows, "set, all equal: ", small, "equal", aim{50, 42}, aim{0.5, 0.5});
    rows.figure("set, all equal: documents opened", "", small, "equal-reads", aim{0, 0});
    traffic(rows, "set, 1 changed on the server: ", small, "server-1", aim{1070, 970}, aim{5, 4.5});
    traffic(rows, "set, 1 changed on the device: ", small, "device-1", aim{750, 685},
            aim{3.9, 3.5});
    traffic(rows, "set, 100 changed on the server: ", small, "server-100", aim{85'000, 77'000},
            aim{26, 23.5});
    traffic(rows, "set, 100 changed on the device: ", small, "device-100", aim{40'000, 36'000},
            aim{17, 15.5});

    const side large = ours({"reconnects", "100000", "200"});
    traffic(rows, "set of 100,000, all equal: ", large, "equal", aim{50, 42}, aim{0.5, 0.5});
    traffic(rows, "set of 100,000, 1 changed on the server: ", large, "server-1");
}

inline void first_syncs(build& rows) {
    const side download = ours({"download", "10000", "200"});
    traffic(rows, "set, first download: ", download, "download", aim{13.2e6, 12e6}, aim{700, 100});
    const side upload = ours({"upload", "10000", "200"});
    traffic(rows, "set, first upload: ", upload, "upload", aim{13.2e6, 12e6}, aim{700, 100});
    rows.figure("set, first upload: writes for a document", "", upload, "upload-writes-each");
}

/// Ten devices read what one types.
inline void keystrokes(build& rows) {
    const side single = ours({"typing", "1", "200", "10", "1000", "1"});
    const string prefix = "set, a keystroke: ";
    rows.figure(prefix + "writer's bytes", "B", single, "writer-bytes", aim{175, 100});
    rows.figure(prefix + "reader's bytes", "B", single, "reader-bytes", aim{120, 100});

    const side counted = ours({"typing", "1", "200", "10", "200", "1"});
    rows.count(prefix + "writer's instructions", {counted, "writer"});
    rows.count(prefix + "server's instructions", {counted, "server"});
    rows.count(prefix + "ten readers' instructions", {counted, "readers"});
    rows.count_beyond(prefix + "server's instructions beyond an answer", {counted, "server"},
                      {counted, "answer"}, {23'100, 21'000});

    const side burst = ours({"typing", "1", "200", "10", "100", "10"});
    const string ten = "set, ten keystrokes in a trip: ";
    rows.figure(ten + "writer's writes", "", burst, "writer-writes", aim{11, 10.1});
    rows.figure(ten + "server's writes", "", burst, "server-writes", aim{1.1, 1});
    rows.figure(ten + "reader's writes", "", burst, "reader-writes", aim{1.1, 1});
}

inline void on_files(build& rows) {
    const side memory = ours({"memory", "10000", "200"});
    rows.figure("set on files: heap when idle", "MiB", memory, "idle", aim{1.54, 1.4});
    rows.figure("set on files: heap with 100 busy documents", "MiB", memory, "busy", aim{2.4, 2.1});
    rows.figure("set on files: heap with a full cache", "MiB", memory, "full", aim{4.5, 4.1});
    rows.figure("set on files: open files", "", memory, "files", aim{2, 2});
    rows.figure("set on files, 20 KB: heap with a full cache", "MiB",
                ours({"memory", "500", "20000"}), "full");

    const side timed = ours({"on-files", "1000"});
    rows.time("set on files: wall time of a first download of 1,000", {timed, "download"});
    rows.time("set on files: wall time of a keystroke", {timed, "keystroke"});
}

/// All counts are of instructions.
inline void growth(build& rows) {
    const side small = ours({"large-set", "10000"}), large = ours({"large-set", "100000"});
    const auto both = [&](const string& label, const string& phase, const aim& ratio,
                          const std::optional<aim>& count = {}) {
        rows.count("set of 100,000: " + label, {large, phase}, count);
        rows.count_over("set, ten times the documents: " + label, {large, phase}, {small, phase},
                        ratio);
    };
    both("start", "start", linear);
    both("serve a folder", "serve-folder", constant, aim{99'000, 90'000});
    both("serve all", "serve-all", linear, aim{78e6, 71e6});
    both("reconnect", "equal", linear);
    both("reconnect with a change", "server-1", linear);
    both("first write", "first-write", linear);
    rows.count_over("set, ten times the documents: downloading each",
                    {ours({"download", "10000", "200"}), "download"},
                    {ours({"download", "1000", "200"}), "download"}, constant);

    const side few = ours({"cursors", "100", "10"}), many = ours({"cursors", "1000", "10"});
    const string prefix = "set, ten times the links: ";
    rows.count_over(prefix + "connecting each", {many, "connect"}, {few, "connect"}, constant);
    rows.count_over(prefix + "ending each", {many, "end"}, {few, "end"}, constant);
    const auto fan_out = [](const string& readers) {
        return apps::phase{ours({"typing", "1", "200", readers, "20", "1"}), "server"};
    };
    rows.count("set, 1,000 links: a keystroke", fan_out("1000"));
    rows.count_over(prefix + "a keystroke", fan_out("1000"), fan_out("100"), linear);
}

/// Notes of so many letters. `count` of them exceed the default cache.
inline void by_size(build& rows, const string& size, const string& letters, const string& count) {
    const string prefix = "set, " + size + ": ";
    const side download = ours({"download", count, letters});
    rows.figure(prefix + "bytes to download each", "B", download, "download-bytes-each");
    rows.figure(prefix + "round trips to download " + count, "", download, "download-trips");
    traffic(rows, prefix + "1 changed on the server: ", ours({"reconnects", count, letters}),
            "server-1");

    const side busy = ours({"typing-during-download", count, letters});
    rows.figure(prefix + "download before a keystroke is saved", "B", busy, "until-saved");
    rows.figure(prefix + "download before a keystroke arrives", "B", busy, "until-seen");

    const side cached = ours({"typing", "1", letters, "1", "1000", "1"});
    const side uncached = ours({"typing", count, letters, "1", count, "1"});
    rows.time(prefix + "CPU of a keystroke", {cached, "keystroke"});
    rows.time(prefix + "CPU of a keystroke beyond the cache", {uncached, "keystroke"});
    rows.figure(prefix + "bytes written beyond the cache", "B", uncached, "server-written-bytes");
}

inline void long_session(build& rows) {
    const side session = ours({"long-session", "40000"});
    const string prefix = "set, two type 40,000 keys: ";
    rows.figure(prefix + "bytes for a late one", "B", session, "late-bytes", aim{295, 200});
    rows.count_over(prefix + "late over early instructions", {session, "late"}, {session, "early"},
                    constant);
    rows.figure(prefix + "round trips for a third to join", "", session, "joining-trips");
}

inline void beside_automerge_repo(build& rows) {
    const auto figures = [&](const string& name, const string& unit, const side& joinery,
                             const side& peer, const string& printed) {
        rows.figure(name + ", Joinery", unit, joinery, printed);
        rows.figure(name + ", automerge-repo", unit, peer, printed);
    };
    const auto times = [&](const string& name, const side& joinery, const side& peer,
                           const string& phase) {
        rows.time_over(name + " over automerge-repo", {joinery, phase}, {peer, phase}, no_worse);
        rows.time(name + ", Joinery", {joinery, phase});
        rows.time(name + ", automerge-repo", {peer, phase});
    };
    const auto sync = [&](const string& label, const string& workload, const string& phase) {
        const string prefix = "set of 1,000, " + label + ": ";
        const side joinery = ours({workload, "1000", "200"}),
                   peer = theirs({workload, "1000", "200"});
        figures(prefix + "bytes", "B", joinery, peer, phase + "-bytes");
        figures(prefix + "round trips", "", joinery, peer, phase + "-trips");
        times(prefix + "CPU", joinery, peer, phase);
    };
    sync("all equal", "reconnects", "equal");
    sync("1 changed", "reconnects", "server-1");
    sync("first download", "download", "download");

    const side joinery = ours({"typing", "1", "200", "1", "500", "1"});
    const side peer = theirs({"typing", "200", "1", "500"});
    figures("set, one reader: writer's bytes", "B", joinery, peer, "writer-bytes");
    figures("set, one reader: reader's bytes", "B", joinery, peer, "reader-bytes");
    times("set, one reader: CPU of a keystroke", joinery, peer, "keystroke");
}

inline void add_rows(rows& table) {
    build rows(table, "-O2");
    reconnects(rows);
    first_syncs(rows);
    keystrokes(rows);
    on_files(rows);
    growth(rows);
    by_size(rows, "300 B", "200", "2000");
    by_size(rows, "20 KB", "20000", "500");
    by_size(rows, "200 KB", "200000", "50");
    long_session(rows);
    beside_automerge_repo(rows);
}

} // namespace joinery::bench::document_sets
