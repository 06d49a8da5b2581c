// SPDX-License-Identifier: Apache-2.0
// The rows of crdt::text and crdt::rich_text. bench/text/histories puts the editing histories into
// the folder JOINERY_BENCH_TEXT.
#include "drivers/comparison.hpp"
#include "measure.hpp"
#include "rows.hpp"
#include "text/rich.hpp"

#include <crdt/text.hpp>
#include <wire/codec.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>

namespace {

namespace bench = joinery::bench;
namespace crdt = joinery::crdt;
namespace drivers = joinery::bench::drivers;
namespace wire = joinery::wire;

const crdt::replica_id author{0x0123'4567'89ab'cdef}, other{0xfedc'ba98'7654'3210};

template <class F>
double timed(F f) {
    const auto start = bench::thread_ns();
    f();
    return bench::thread_ns() - start;
}

void history(bench::rows& rows, const std::string& name, const std::string& folder,
             double delta_bytes) {
    const std::string prefix = "text " + name + " ";
    const drivers::words arguments{"text", folder + "/" + name + ".edits", "9"};
    const drivers::comparison sides{
        prefix,
        drivers::ours(arguments, "joinery_bench_texts"),
        {drivers::diamond_types.with(arguments), drivers::loro.with(arguments)},
        {{"typed", "typed", "ms"},
         {"update", "deltas made", "ms"},
         {"apply", "deltas merged", "ms"},
         {"delta", "bytes a delta", "B"},
         {"save", "save", "ms"},
         {"saved", "saved bytes", "B"},
         {"open", "open", "ms"},
         {"edit", "open and one edit", "ms"},
         {"memory", "memory", "B"}},
        {{"typed over diamond-types", {1.7, 1}},
         {"open over Loro", {3, 1.5}},
         {"open and one edit over Loro", {0.15, 0.07}},
         {"bytes a delta", {delta_bytes, delta_bytes * 0.8}}}};
    sides.add_rows(rows);

    const std::string memory = prefix + "memory after load over the text";
    rows.section({memory}, [&](bench::rows&) {
        const drivers::figures own = drivers::run(sides.joinery);
        rows.figure(memory, "x", own.at("memory") / own.at("length"), {15, 8});
    });
}

std::uint32_t depth_of(const crdt::text& text, std::uint64_t& sum) {
    std::uint32_t most = 0;
    text.content().for_runs([&](const auto& first, auto, std::size_t n) {
        most = std::max(most, first.in->depth);
        sum += n * first.in->depth;
    });
    return most;
}

void long_lives(bench::rows& rows) {
    std::size_t told = 0;
    const double took = timed([&] {
        crdt::text all;
        for (std::size_t i = 0; i < 4000; ++i)
            told += wire::encoded_size(all.insert(i % 2 == 0 ? author : other, i, "x"));
    });
    rows.figure("text 4000 appends in turn", "ms", took * 1e-6, {10, 5});
    rows.figure("text bytes a delta of appends in turn", "B", double(told) / 4000, {85, 70});

    crdt::text rewritten;
    rewritten.insert(author, 0, std::string(60, 'x'));
    std::uint64_t random = 1;
    for (int i = 0; i < 8000; ++i) { // 400 times 60 characters, three at a time
        random = wire::mix(random);
        const auto at = static_cast<std::size_t>(random % 58);
        rewritten.erase(author, at, 3);
        rewritten.insert(author, at, "abc");
    }
    std::uint64_t sum = 0;
    depth_of(rewritten, sum);
    rows.figure("text mean path after 400 rewrites", "steps", double(sum) / 60, {50, 30});
}

} // namespace

int main(int argc, char** argv) {
    const auto given = bench::options::of(argc, argv);
    const char* folder = std::getenv("JOINERY_BENCH_TEXT");
    if (folder == nullptr) {
        std::fputs("scripts/bench text prepares this benchmark and runs it\n", stderr);
        return 2;
    }
    bench::pin();
    bench::rows rows("text", given);
    history(rows, "automerge-paper", folder, 45);
    history(rows, "seph-blog1", folder, 72);
    long_lives(rows);
    bench::rich::add_rows(rows, std::string(folder) + "/seph-blog1.edits");
    return rows.finish();
}
