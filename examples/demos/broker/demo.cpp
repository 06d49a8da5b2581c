// SPDX-License-Identifier: Apache-2.0
// The launcher: the sequential answer, then a broker, a publisher and workers that die, then what
// the workers' disks have, compared count by count.

#include "../cluster/demo_answer.hpp"
#include "../cluster/demo_story.hpp"
#include "../cluster/launching.hpp"
#include "../cluster/text_source.hpp"
#include "broker_server.hpp"
#include "demo_options.hpp"
#include "publisher.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <string>
#include <string_view>
#include <unistd.h>
#include <vector>

namespace {

using namespace broker;
using cluster::built_program;

// The broker is down for a moment. Nobody is told which of the last messages it still got.
void lose_broker(cluster::demo_story& story, broker_server& server, publisher& input) {
    server.kill();
    story.say("KILLED    the broker by SIGKILL");
    story.say("WAITING   the workers and the publisher keep trying");
    server.start();
    input.go_back();
    story.say("RESTART   the broker comes back with its streams, the last messages are repeated");
}

void play(cluster::demo_story& story, broker_server& server, publisher& input,
          const demo_options& options) {
    const bool odd = options.seed % 2 == 1;
    story.start(options.workers);
    story.until_counted(28, 36);
    story.lose_one(false, odd);
    story.until_counted(50, 58);
    lose_broker(story, server, input);
    story.until_counted(72, 80);
    story.lose_one(true, !odd);
    story.until([&] { return input.finished(); });
    input.seal();
    story.finish();
}

bool run_demo(const demo_options& options, const cluster::run_directory& directory) {
    const std::size_t partitions = 2 * options.workers;
    const cluster::counts_by_label right =
        cluster::right_answer(built_program("../cluster/cluster_sequential"),
                              directory.path() + "/sequential.txt", partitions, options.inputs);
    const std::uint64_t bytes = right.at("bytes");
    const std::chrono::duration<double> takes(
        options.rate == 0 ? 15 : static_cast<double>(bytes) / static_cast<double>(options.rate));

    cluster::text_source text(options.inputs, partitions,
                              std::clamp<std::uint64_t>(bytes / (50 * partitions), 1, 4096));
    std::uint64_t records = 0;
    for (std::uint32_t p = 0; p < partitions; ++p) records += text.records(p);
    broker_server server(options.server, directory.path() + "/broker");
    publisher input(server.url(), text, takes);
    std::printf("seed %llu, broker at %s, %zu workers, %zu streams with %.1f MB of text\n",
                static_cast<unsigned long long>(options.seed), server.url().c_str(),
                options.workers, partitions, static_cast<double>(bytes) / 1e6);

    const std::string program = built_program("broker_worker");
    std::vector<std::string> command{
        program, "--cluster",   "broker-" + std::to_string(::getpid()), "--copies",
        "2",     "--cut-every", std::to_string(text.cut_every(8)),      "--report-ms",
        "100",   server.url()};
    command.insert(command.end(), input.streams().begin(), input.streams().end());
    cluster::demo_workers workers(command, directory.path(), 0);
    workers.expect(records);
    cluster::demo_story story(
        workers, partitions, options.seed,
        std::chrono::seconds(120 + static_cast<std::int64_t>(3 * takes.count())),
        [&] { input.publish(); });
    play(story, server, input, options);

    const std::string report = directory.path() + "/restored.txt";
    const std::string digest = print_answer(workers, program, report, right);
    std::printf("\n");
    cluster::checks made;
    made.check(input.stored() == records,
               std::to_string(records) + " messages are in the broker once, though " +
                   std::to_string(input.repeated()) + " were published again");
    check_answer(made, workers, digest, cluster::read_report(report), right);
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
        const demo_options options = parse_demo_options(cluster::arguments(argc, argv));
        const cluster::run_directory directory("broker", options.keep);
        if (options.keep) std::printf("stores and streams: %s\n", directory.path().c_str());
        const bool right = run_demo(options, directory);
        std::printf("\n%s\n", right ? "The workers' answer is the sequential one."
                                    : "The workers' answer is WRONG.");
        return right ? 0 : 1;
    } catch (const std::exception& error) {
        std::fflush(stdout);
        std::fprintf(stderr, "broker_demo: %s\n", error.what());
        return 2;
    }
}
