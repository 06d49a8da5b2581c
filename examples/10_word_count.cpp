// SPDX-License-Identifier: Apache-2.0
// Workers that count the words of a folder together: 10_word_count --input FOLDER, see --help.
// Start it several times with another --name and --listen; kill one with -9; start it again.
#include <joinery/crdt.hpp>
#include <joinery/extras/file_sink.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/extras/zlib/text_files.hpp> // link with -lz
#include <joinery/stream/worker.hpp>

#include <iostream>
#include <map>
#include <sstream>
#include <string>

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace stream = joinery::stream;

struct word_count {
    using batch = std::map<std::string, std::uint64_t>;
    using totals = crdt::g_map<std::string, crdt::g_counter>;

    void process(batch& words, std::string_view line) const {
        std::istringstream in{std::string(line)};
        for (std::string word; in >> word;) ++words[word];
    }
    // Called once for many lines; returns what they add to the totals.
    totals fold(const batch& words, crdt::replica_id partition, const totals& before) const {
        return before.delta_of(words, [&](crdt::g_counter& count, std::uint64_t number) {
            return count.increment(partition, number);
        });
    }
};

std::string lines(const word_count::totals& words) {
    std::string all;
    for (const auto& [word, count] : words.entries())
        all += word + ' ' + std::to_string(static_cast<std::uint64_t>(count.value())) + '\n';
    return all;
}

int main(int argc, char** argv) try {
    extras::host host(argc, argv, "Counts the words below --input FOLDER into --output FOLDER.");
    extras::text_files source(host.argument("input"), {.partitions = 16});
    extras::file_sink sink(host.argument("output", "out")); // what has changed, each change once
    const auto cut_every = host.number("cut-every", 10'000);
    stream::worker<word_count> worker(host.identity(),
                                      {.copies = 2, .cut_every = cut_every, .gather = true});
    if (!host.run(worker, source, [&](const auto& step) { sink.write(step, lines); })) return 1;
    std::cout << lines(worker.total()) << std::flush; // everything is counted everywhere
    return std::cout ? 0 : 1;
} catch (const std::exception& wrong) { // such as a folder that is not there
    std::cerr << wrong.what() << '\n';
    return 1;
}
