// SPDX-License-Identifier: Apache-2.0
// The launcher: the sequential answer, then the cluster with its kills and its cut, then what its
// disks have, compared count by count.

#include "demo_answer.hpp"
#include "demo_options.hpp"
#include "demo_story.hpp"
#include "launching.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <exception>
#include <string>
#include <string_view>
#include <unistd.h>
#include <vector>

namespace {

using namespace cluster;

std::string size_of(std::uint64_t bytes) {
    if (bytes < 1000) return std::to_string(bytes) + " bytes";
    char text[32];
    std::snprintf(text, sizeof text, bytes < 1'000'000 ? "%.1f KB" : "%.1f MB",
                  static_cast<double>(bytes) / (bytes < 1'000'000 ? 1e3 : 1e6));
    return text;
}

void introduce(const demo_options& options, std::uint64_t takes_ms, const counts_by_label& right) {
    const std::uint64_t seconds = takes_ms / 1000 + 8; // with starts, kills and the last copies
    std::printf(
        "%zu worker processes count the words of %s of text and tell each other over UDP.\n"
        "Two are killed on the way, one of them with its disk, and one is cut off (seed %llu).\n"
        "This takes about %llu seconds, and more on a busy machine.\n"
        "\n"
        "  partition    a part of the files; one worker counts it at a time\n"
        "  stable       of counts: on two disks, so that they outlive a worker and its disk\n"
        "  certificate  how far each partition is stable, with a digest of its counts\n"
        "\n"
        "A program that knows nothing of this has counted %llu words, %llu of them distinct.\n"
        "The cluster has to find the same count for each word, and the same totals.\n"
        "\n",
        options.nodes, size_of(right.at("bytes")).c_str(),
        static_cast<unsigned long long>(options.seed), static_cast<unsigned long long>(seconds),
        static_cast<unsigned long long>(right.at("words")),
        static_cast<unsigned long long>(right.at("distinct_words")));
    std::fflush(stdout);
}

void play(demo_story& story, const demo_options& options) {
    const bool odd = options.seed % 2 == 1;
    story.start(options.nodes);
    story.until_counted(38, 48);
    story.lose_one(false, odd);
    if (options.rescale) story.join(3);
    story.until_counted(60, 68);
    story.cut_one_off();
    story.lose_one(true, !odd);
    story.finish();
}

bool run_demo(const demo_options& options, const run_directory& directory) {
    const std::size_t partitions = 4 * options.nodes;
    const counts_by_label right =
        right_answer(built_program("cluster_sequential"), directory.path() + "/sequential.txt",
                     partitions, options.inputs);
    const std::uint64_t bytes = right.at("bytes");
    const std::uint64_t takes_ms =
        std::max<std::uint64_t>(options.rate != 0   ? bytes * 1000 / options.rate
                                : bytes < 1'000'000 ? 8000
                                                    : 32000,
                                1);
    introduce(options, takes_ms, right);

    const std::string program = built_program("cluster_worker");
    std::vector<std::string> command{
        program,
        "--cluster",
        "demo-" + std::to_string(::getpid()),
        "--partitions",
        std::to_string(partitions),
        "--copies",
        "2",
        "--epochs",
        "4",
        "--record-bytes",
        std::to_string(std::clamp<std::uint64_t>(bytes / (50 * partitions), 1, 4096)),
        "--takes-ms",
        std::to_string(takes_ms),
        "--hold",
        "940",
        "--report-ms",
        "100"};
    command.insert(command.end(), options.inputs.begin(), options.inputs.end());
    demo_workers workers(command, directory.path(), options.port);
    demo_story story(workers, partitions, options.seed,
                     std::chrono::seconds(120 + 3 * takes_ms / 1000));
    play(story, options);

    const std::string report = directory.path() + "/restored.txt";
    const std::string digest = print_answer(workers, program, report, right);
    const std::uint64_t sent = workers.total(&worker_view::sent);
    const std::uint64_t gossiped = workers.total(&worker_view::gossiped);
    std::printf("The workers sent %s for %s of text", size_of(sent).c_str(),
                size_of(bytes).c_str());
    if (bytes >= 1'000'000) {
        const auto text = static_cast<double>(bytes);
        std::printf(": %.2f bytes a byte to gossip, %.2f to copy counts",
                    static_cast<double>(gossiped) / text,
                    static_cast<double>(sent - std::min(gossiped, sent)) / text);
    }
    std::printf(".\n\n");
    checks made;
    check_answer(made, workers, digest, read_report(report), right);
    return made.all();
}

} // namespace

int main(int argc, char** argv) {
    std::signal(SIGPIPE, SIG_IGN);
    if (argc > 1 && std::string_view(argv[1]) == "--help") {
        std::fputs(std::string(demo_usage).c_str(), stdout);
        return 0;
    }
    try {
        const demo_options options = parse_demo_options(arguments(argc, argv));
        const run_directory directory("cluster", options.keep);
        if (options.keep) std::printf("stores, logs and reports: %s\n", directory.path().c_str());
        const bool right = run_demo(options, directory);
        std::printf("\n%s\n", right ? "The cluster's answer is the sequential one."
                                    : "The cluster's answer is WRONG.");
        return right ? 0 : 1;
    } catch (const std::exception& error) {
        std::fflush(stdout);
        std::fprintf(stderr, "cluster_demo: %s\n", error.what());
        return 2;
    }
}
