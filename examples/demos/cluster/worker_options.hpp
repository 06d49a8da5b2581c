// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "arguments.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cluster {

inline constexpr std::string_view worker_usage =
    "usage: cluster_worker --name NAME --store DIRECTORY [option...] INPUT_DIRECTORY...\n"
    "       cluster_worker --restore DIRECTORY --out FILE\n"
    "  --name NAME          unique in the cluster\n"
    "  --store DIRECTORY    keeps what is counted in DIRECTORY/NAME; workers may share it\n"
    "  --seed-address A     a worker to join, as 127.0.0.1:7000\n"
    "  --port P             UDP; 0 (default): a free one\n"
    "  --cluster LABEL      workers of another label are not listened to\n"
    "  --workers N          members to wait for before anything is counted (default 1)\n"
    "  --copies N           disks that keep the counts of a partition (default: those of all)\n"
    "  --partitions N       partitions of the whole input (default 1)\n"
    "  --epochs E           about how often the largest partition is stored (default 10)\n"
    "  --cut-every N        records of a partition between two stored states, in place of "
    "--epochs\n"
    "  --record-bytes N     lines are counted in records of at least N bytes (default 4096)\n"
    "  --takes-ms MS        the pace: a partition takes so long; 0 (default): as fast as it goes\n"
    "  --hold PERMILLE      count no more of each partition before the command finish\n"
    "  --report-ms MS       how often progress is written (default 200)\n"
    "  --restore DIRECTORY  write what the workers of this --store have counted to --out FILE\n"
    "Commands on the standard input: cut, heal, finish, digest, stop.\n"
    "--fresh and --relay-bytes N are taken and not needed any more.\n";

struct worker_options {
    std::string name;
    std::string store;
    std::string seed_address;
    std::uint16_t port = 0;
    std::string cluster = "joinery-cluster";
    std::size_t workers = 1;
    std::size_t copies = 0; // 0: all
    std::size_t partitions = 1;
    std::uint64_t epochs = 10;
    std::uint64_t cut_every = 0; // 0: by epochs
    std::size_t record_bytes = 4096;
    std::chrono::milliseconds takes{0};
    std::uint64_t hold = 0;
    std::chrono::milliseconds report{200};
    std::vector<std::string> inputs;
    std::string restore;
    std::string out;
};

inline void check(const worker_options& options) {
    if (!options.restore.empty()) {
        if (options.out.empty()) throw failure("--restore needs --out");
    } else if (options.name.empty() || options.store.empty() || options.inputs.empty()) {
        throw failure("--name, --store and an input directory are needed; see --help");
    }
    if (options.partitions == 0 || options.epochs == 0)
        throw failure("there is at least one partition and one epoch");
}

// Throws failure for what it does not understand.
inline worker_options parse_worker_options(arguments words) {
    worker_options read;
    while (words.more()) {
        const std::string word = words.next();
        if (word == "--name")
            read.name = words.value();
        else if (word == "--store")
            read.store = words.value();
        else if (word == "--seed-address")
            read.seed_address = words.value();
        else if (word == "--port")
            read.port = static_cast<std::uint16_t>(words.number(65535));
        else if (word == "--cluster")
            read.cluster = words.value();
        else if (word == "--workers")
            read.workers = words.number(99);
        else if (word == "--copies")
            read.copies = words.number(99);
        else if (word == "--partitions")
            read.partitions = words.number(99);
        else if (word == "--epochs")
            read.epochs = words.number(1000);
        else if (word == "--cut-every")
            read.cut_every = words.number();
        else if (word == "--record-bytes")
            read.record_bytes = words.number(std::size_t{1} << 30U);
        else if (word == "--takes-ms")
            read.takes = std::chrono::milliseconds(words.number(1'000'000'000'000));
        else if (word == "--hold")
            read.hold = words.number(1000);
        else if (word == "--report-ms")
            read.report = std::chrono::milliseconds(words.number(60000));
        else if (word == "--restore")
            read.restore = words.value();
        else if (word == "--out")
            read.out = words.value();
        else if (word == "--relay-bytes")
            words.number(std::size_t{1} << 30U);
        else if (word.starts_with("-") && word != "--fresh")
            throw failure("unknown option " + word);
        else if (word != "--fresh")
            read.inputs.push_back(word);
    }
    check(read);
    return read;
}

} // namespace cluster
