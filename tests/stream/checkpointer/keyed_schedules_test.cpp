// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The checkpointer's random schedules, with keyed state and with an outbox.
#include "simulation/kafka_handovers.hpp"
#include "simulation/outbox_rows.hpp"

#include <cases.hpp>

namespace keyed_schedules_test {

using namespace checkpointer_simulation;

void check_seen(counters& seen, std::initializer_list<const char*> all) {
    for (const std::string what : all) CHECK_MESSAGE(seen[what] > 0, what);
}

TEST_CASE("under random faults keyed state equals plain maps, and survivors keep their groups") {
    counters seen;
    const auto played = for_each_seed(0, joinery_test::share_of(60U), [&](world& w, auto) {
        play_keyed(w, [] { return std::make_unique<stream::detail::keyed::block_store>(); });
        for (const auto& [what, times] : w.seen) seen[what] += times;
    });
    if (played >= 60)
        check_seen(seen, {"fetched group", "kept group", "trimmed journal", "disk error",
                          "logged object_damaged", "dropped entry", "finished drop", "reused id"});
}

TEST_CASE("under random faults an outbox delivers each row once, and in order for each group") {
    counters seen;
    const auto played = for_each_seed(0, joinery_test::share_of(40U), [&](world& w, auto) {
        const auto sink = attach_outboxes(w);
        for (millis at{0}; at < 35s; at += w.between(2s, 20s)) {
            w.after(at, [sink] { sink->is_away = true; });
            w.after(at += w.between(0ms, 3s), [sink] { sink->is_away = false; });
        }
        play(w, [&] { choose_journals(w); });
        expect(sink->size() == w.around.records(), "the job has finished without all its rows");
        for (const auto& [what, times] : w.seen) seen[what] += times;
        seen["replayed record"] += w.around.reads - w.around.records();
    });
    if (played >= 40) check_seen(seen, {"late step", "replayed record"});
}

TEST_CASE("under random faults each row arrives once when key groups share transactions of Kafka") {
    for_each_seed(0, joinery_test::share_of(4U), [&](world& w, auto seed) {
        const auto sink = attach_kafka(w, /*is_mixed=*/seed % 2 == 1);
        for (millis at{0}; at < 35s; at += w.between(2s, 20s)) {
            w.after(at, [sink] { sink->is_away = true; });
            w.after(at += w.between(0ms, 3s), [sink] { sink->is_away = false; });
        }
        play(w, [&] { choose_journals(w); });
        expect(sink->size() == w.around.records(), "the job has finished without all its rows");
    });
}

TEST_CASE("each row arrives once while former owners write to Kafka in shared transactions") {
    counters seen;
    const auto played = for_each_seed(0, joinery_test::share_of(30U), [&](world& w, auto seed) {
        kafka_handovers(w, /*is_mixed=*/seed % 2 == 1).play();
        for (const auto& [what, times] : w.seen) seen[what] += times;
    });
    if (played >= 30)
        check_seen(seen, {"shared commit", "lone commit", "commit by a producer for each group",
                          "lost answer of a commit", "timed out transaction", "fenced transaction",
                          "former owner woke in a transaction", "key of a rival", "kept carrier",
                          "regained slot"});
}

TEST_CASE(
    "rows arrive although all workers are killed after the end has committed, with the sink away") {
    for_each_seed(0, 1, [](world& w, auto) {
        const auto sink = attach_outboxes(w);
        w.options.has_journals = true;
        w.options.object_bytes = 4096;
        w.start(3);
        w.run_for(10s);
        sink->is_away = true;
        w.run_for(3s);
        w.around.has_input = false;
        w.await(30s, "the end never commits",
                [&] { return w.stored().kind == stream::epoch_kind::end; });
        w.run_for(5s);
        expect(!w.stored().is_finished && sink->size() < w.around.records(),
               "the job has finished without its sink");
        replace(w, w.those(health::well), health::dead);
        w.run_for(20s);
        sink->is_away = false;
        w.finish(60s);
        expect(sink->size() == w.around.records(), "the job has finished without all its rows");
    });
}

} // namespace keyed_schedules_test
