// SPDX-License-Identifier: Apache-2.0
// The folder of a replica whose snapshot is in pieces, damaged in any way.
#include "../gossip/support/replica_store.hpp"
#include "../gossip/support/shop_replica.hpp"
#include "target.hpp"

#include <gossip/detail/durable/recovery.hpp>
#include <gossip/detail/shared/log_file.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace recovery_target {

namespace {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using gossip_test::shop_state;

struct folder {
    std::vector<gossip::stored_record> records; ///< the snapshot, and its log
    shop_state state;
    crdt::replica_id id;
};

folder written() {
    gossip::identity who;
    who.name = "anna";
    who.entropy.fill(std::byte{1});
    gossip_test::shop_replica at(who);
    gossip_test::simulated_store disk;
    gossip::random chance(1);
    for (int step = 0; step < 100; ++step) {
        for (std::uint32_t n = 1; step == 20 && n <= 60; ++n) gossip_test::order(at, n);
        disk.clock_ns += 100'000'000;
        at.tick(gossip::time_point{} + std::chrono::milliseconds(100 * step));
        disk.sync(at, chance, 1);
    }
    fuzz::require(disk.disk.size() == 2 && disk.disk.at("replica").bytes.size() < 100, "no pieces");
    return {disk.records(), at.state(), at.self()};
}

// True if it has added an entry that is chained rightly.
bool damage(gossip::stored_record& record, fuzz::source& in) {
    const std::size_t how = in.below(6);
    const std::size_t low = in.byte();
    const std::size_t at = (low + std::size_t{256} * in.byte()) % (record.bytes.size() + 1);
    const auto place = record.bytes.begin() + static_cast<std::ptrdiff_t>(at);
    if (how == 0 && at < record.bytes.size()) *place ^= std::byte{in.byte()};
    if (how == 1) record.bytes.resize(at);
    if (how == 2) record.readable = false;
    if (how == 3) ++record.born;
    if (how < 4) return false;
    const fuzz::view more = in.part();
    if (how == 4 || record.name == "replica") {
        record.bytes.insert(place, more.begin(), more.end());
        return false;
    }
    gossip::log_file log(gossip::log_file::number_of(record.name));
    log.read(record.bytes, [](auto, auto) {});
    log.add(static_cast<gossip::log_entry>(low % 4), more, 1);
    const fuzz::bytes& entry = log.write(1);
    record.bytes.insert(record.bytes.end(), entry.begin(), entry.end());
    return true;
}

} // namespace

// Input: for each damage a record, a kind, a place, and what it needs.
void run(const std::uint8_t* data, std::size_t size) {
    static const folder whole = written();
    fuzz::source in(std::as_bytes(std::span(data, size)));
    auto records = whole.records;
    bool forged = false;
    for (int left = 8; left > 0 && !in.empty(); --left)
        forged = damage(records[in.below(records.size())], in) || forged;
    try {
        const gossip::detail::recovery<shop_state> found("anna", records, {});
        if (forged) return;
        const auto &log = records[1].bytes, &all = whole.records[1].bytes;
        const bool is_cut = std::ranges::mismatch(log, all).in1 == log.end();
        fuzz::require(!is_cut || found.damaged_logs.empty(), "a torn end is taken for damage");
        fuzz::require(crdt::leq(found.content.state, whole.state), "a state that never was");
        fuzz::require(!found.doubt.empty() ||
                          (found.id == whole.id && found.content.state == whole.state),
                      "it keeps its id without its snapshot");
    } catch (const joinery::wire::decode_error&) {
        fuzz::require(forged, "damage is taken for another version");
    }
}

const fuzz::target target("recovery", run);

} // namespace recovery_target
