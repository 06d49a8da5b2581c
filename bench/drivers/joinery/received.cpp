// SPDX-License-Identifier: Apache-2.0
// The core of what an engine or a replica does with the bytes of a delta, as in typed_state::take:
// it decodes them, reads their stamp, and merges them into a state with a Merkle index.
// The arguments are: received ENTRIES. Half as many deltas are received.
#include "data.hpp"
#include "meters.hpp"
#include "workload.hpp"

#include <crdt/lww_map.hpp>
#include <gossip/detail/state/delta_reader.hpp>
#include <gossip/detail/state/indexed_state.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace joinery::bench::driver {
namespace {

using map = crdt::lww_map<std::string, std::string>;

std::string sixteen_digits(std::uint64_t number) {
    return std::to_string(mix(number) | std::uint64_t{1} << 63U).substr(3, 16);
}

map put(map& into, std::uint64_t key, std::uint64_t time) {
    return into.put({7}, first_stamp + time, "user:" + sixteen_digits(key), sixteen_digits(time));
}

void receive_deltas(const arguments& given, figures& measured) {
    const std::uint64_t entries = std::stoull(given.at(1));
    map sender;
    for (std::uint64_t i = 0; i < entries; ++i) put(sender, i, i);
    gossip::detail::indexed_state<map> receiver{wire::keyed_hasher(bytes(32))};
    receiver.assign(sender);
    require(receiver.size() == entries, "the index lacks entries"); // this call builds the index
    std::vector<bytes> deltas;
    for (std::uint64_t i = 0; i < entries / 2; ++i)
        deltas.push_back(wire::encode_nested(put(sender, i * 3 % entries, entries + i)));

    gossip::detail::delta_reader<map> reader;
    std::uint64_t skipped = 0;
    const double ns = counted([&] {
        for (const bytes& each : deltas) {
            map delta;
            crdt::report found;
            reader.read(each, {}, delta, skipped, [](const std::string&) {});
            require(crdt::max_stamp(delta) != 0, "a delta has no stamp");
            require(receiver.merge(delta, found, each, &delta).changed, "a delta has no news");
        }
    });
    require(receiver.state() == sender, "the receiver differs from the sender");
    measured.add_mean("apply", ns, deltas.size());
}

const registration received("received", receive_deltas);

} // namespace
} // namespace joinery::bench::driver
