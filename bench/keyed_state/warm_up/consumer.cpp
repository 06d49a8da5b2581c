// SPDX-License-Identifier: Apache-2.0
// One pod of job.hpp:
//
//   consumer warm|cold STORE KEYS START FOLDER NAME ADDRESS SEED SCRATCH
#include "../../deployment/pod.hpp"
#include "../connect.hpp"
#include "digest_sink.hpp"

#include <extras/consumer.hpp>
#include <extras/rocksdb/rocksdb_state.hpp>

#include <cstdint>
#include <cstdio>
#include <exception>
#include <string>
#include <vector>

namespace joinery::bench::keyed::warm_up {
namespace {

using row = std::uint64_t;
using value_table = stream::ordered_table<std::uint64_t, value>;

/// The row says whether an erased key was there, or has the first word of the updated value.
row apply_change(const value_table& table, const input& records,
                 const extras::consumer_record& record) {
    const change next = records.change_at(record.partition, record.offset);
    if (next.is_erasure) return table.erase(record.group, next.key) ? 1 : 0;
    value& stored = table.update(record.group, next.key);
    if (stored == value{}) stored = records.first_value(record.partition, next.key);
    return ++stored[0];
}

row hash_of_group(const value_table& table, std::uint32_t group) {
    digest entries;
    table.scan(group, {}, {},
               [&](std::uint64_t key, const value& stored) { entries.add(key, stored); });
    return entries.hash;
}

void work(const std::vector<std::string>& words) {
    const std::string &mode = words[1], &store = words[2], &folder = words[5], &scratch = words[9];
    input records(static_cast<std::uint32_t>(std::stoul(words[3])), std::stod(words[4]), folder);
    extras::host host(deployments::for_pod(
        {.name = words[6], .listen = words[7], .seeds = {words[8]}, .data = folder}));
    stream::keyed_state state(extras::rocksdb_state(scratch));
    const value_table table = state.ordered_table<std::uint64_t, value>(1);
    extras::threaded_outbox<row> output(
        host, state, [&] { return digest_sink{folder}; },
        [](digest& rows, row next) { rows.add(next); });

    extras::consumer loop(host, state, output);
    loop.read("changes", records, [&](const extras::consumer_record& record) {
        const std::uint64_t offset = record.offset;
        if (offset < records.keys)
            table.put(record.group, offset, records.first_value(record.partition, offset));
        else if (offset < records.last_offset())
            output.emit(record.group, apply_change(table, records, record));
        else
            output.emit(record.group, hash_of_group(table, record.group));
    });
    const stream::checkpointer_options options{
        .job = "bench", .key_groups = partition_count, .min_members = 2};
    loop.start([&] { return connect(store); },
               mode == "warm" ? deployments::with_warm_up(options) : options);
    deployments::run_pod(host, state, loop);
}

} // namespace
} // namespace joinery::bench::keyed::warm_up

int main(int argc, char** argv) try {
    if (argc != 10) return 2;
    joinery::bench::keyed::warm_up::work({argv, argv + argc});
} catch (const std::exception& failed) {
    std::fprintf(stderr, "error: %s\n", failed.what());
    return 1;
}
