// SPDX-License-Identifier: Apache-2.0
// The record replica-members: the names of which a replica needs a majority.
#include <gossip/detail/durable/electorate.hpp>

#include "target.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace members_target {

namespace {

namespace wire = joinery::wire;
using joinery::gossip::detail::electorate;

// What is accepted can be stored and read again, and is refused once it is torn or has a wrong bit.
void read_record(fuzz::view record, std::size_t place) {
    std::optional<electorate> found;
    fuzz::bounded(record.size(), 64, "memory of the members",
                  [&] { found = electorate::decoded(record); });
    if (!found) return;
    fuzz::bytes stored = found->encoded();
    fuzz::require(stored.size() <= record.size(), "the record has grown");
    const auto again = electorate::decoded(stored);
    fuzz::require(again && again->size() == found->size() && again->encoded() == stored,
                  "other members after a restart");
    fuzz::require(!electorate::decoded(fuzz::view(stored).first(place % stored.size())),
                  "a torn record is accepted");
    stored[place / 8 % stored.size()] ^= std::byte{1} << (place % 8);
    fuzz::require(!electorate::decoded(stored), "a damaged record is accepted");
}

} // namespace

// Input: two bytes that say where to damage it; a record, read as it is and with its right hash.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    const std::size_t low = in.byte();
    const std::size_t place = low + std::size_t{256} * in.byte();
    read_record(in.all(), place);

    wire::writer hash;
    hash.fixed64(wire::content_hash64(in.all()));
    fuzz::bytes record(in.all().begin(), in.all().end());
    record.insert(record.end(), hash.bytes().begin(), hash.bytes().end());
    read_record(record, place);
}

const fuzz::target target("members", run);

} // namespace members_target
