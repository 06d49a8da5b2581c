// SPDX-License-Identifier: Apache-2.0
// The counters and the version vector. The arguments are: counter TYPE REPLICAS.
#include "data.hpp"
#include "meters.hpp"
#include "workload.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/version_vector.hpp>
#include <wire/codec.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace joinery::bench::driver {
namespace {

constexpr std::uint64_t earlier_updates = 1000;
constexpr std::uint64_t counted_updates = 500;

double total_of(const auto& counter) { return static_cast<double>(counter.value()); }

double total_of(const crdt::version_vector& clock) {
    std::uint64_t sum = 0;
    clock.for_each([&](crdt::replica_id, std::uint64_t count) { sum += count; });
    return static_cast<double>(sum);
}

template <class Counter>
void update_and_apply(const arguments& given, figures& measured) {
    const std::uint64_t replicas = std::stoull(given.at(2));
    require(replicas > 0, "it takes a replica");
    const auto random_writer = [&](std::uint64_t nth) { return writer_id(mix(nth) % replicas); };
    Counter sender;
    for (std::uint64_t i = 0; i < replicas; ++i) sender.increment(writer_id(i));
    for (std::uint64_t i = 0; i < earlier_updates; ++i) sender.increment(random_writer(i));
    Counter receiver = sender;

    std::vector<crdt::replica_id> writers;
    for (std::uint64_t i = 0; i < counted_updates; ++i)
        writers.push_back(random_writer(earlier_updates + i));
    std::vector<bytes> deltas;
    deltas.reserve(writers.size());
    const double update_ns = counted([&] {
        for (const crdt::replica_id writer : writers)
            deltas.push_back(wire::encode_nested(sender.increment(writer)));
    });
    const double apply_ns = counted([&] {
        for (const bytes& each : deltas) {
            Counter delta;
            require(wire::decode_nested(each, delta), "a delta was refused");
            receiver.merge(delta);
        }
    });
    require(receiver == sender, "the receiver differs from the sender");

    measured.add_mean("update", update_ns, counted_updates);
    measured.add_mean("apply", apply_ns, counted_updates);
    measured.add("check-total", total_of(receiver));
    measured.add_digest("digest-deltas", digest_of_bytes(deltas));
}

void run_counter(const arguments& given, figures& measured) {
    const std::map<std::string, workload> by_name{
        {"g_counter", update_and_apply<crdt::g_counter>},
        {"pn_counter", update_and_apply<crdt::pn_counter>},
        {"version_vector", update_and_apply<crdt::version_vector>}};
    require(by_name.contains(given.at(1)), "there is no such type");
    by_name.at(given[1])(given, measured);
}

const registration counters("counter", run_counter);

} // namespace
} // namespace joinery::bench::driver
