// SPDX-License-Identifier: Apache-2.0
// config::compression: what it saves, between whom, and which limits hold for what is unpacked.
#include <crdt/lww_map.hpp>
#include <gossip/detail/datagram/compression.hpp>
#include <gossip/detail/sweep/record_stream.hpp>
#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include "../support/puppet.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace compression_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace detail = gossip::detail;
using namespace std::chrono_literals;

namespace {

using table = crdt::lww_map<std::uint64_t, std::string>;
using engine = gossip::engine<table>;

gossip::config named(const std::string& name, gossip::config settings) {
    settings.name = settings.address = name;
    settings.incarnation = 1;
    settings.seeds = {"writer"};
    return settings;
}

void put(engine& to, std::uint64_t keys, std::size_t bytes) {
    for (std::uint64_t key = 0; key < keys; ++key)
        to.update([&](table& all, crdt::replica_id self) {
            return all.put(self, all.stamp(key) + 1, key, std::string(bytes, 'x'));
        });
}

enum class path : std::uint8_t { items, blobs, repair, transfer };

/// The reader's counts when it has what the writer has written.
gossip::statistics receive_by(path way, bool writer_compresses, bool reader_compresses) {
    joinery::testing::network<engine> net(1, {50, 0, 1ms, 5ms});
    const bool has_items = way == path::items || way == path::blobs;
    net.add(
        "writer",
        engine(named("writer", {.dissemination = has_items, .compression = writer_compresses}), 1));
    if (way == path::transfer) put(net.engine(0), 3000, 100);
    net.add("reader", engine(named("reader", {.compression = reader_compresses}), 2));
    net.run_for(2s);
    if (way == path::blobs) put(net.engine(0), 2, 600'000);
    if (way == path::items || way == path::repair) put(net.engine(0), 500, 200);
    REQUIRE(net.run_until([&] { return net.engine(0).root() == net.engine(1).root(); }, 60s));
    CHECK((net.engine(0).state() == net.engine(1).state()));
    const gossip::statistics counts = net.engine(1).statistics();
    CHECK(counts.refused_malformed + counts.refused_unsupported == 0);
    CHECK((counts.state_transfers != 0) == (way == path::transfer));
    return counts;
}

} // namespace

TEST_CASE("items, blobs, answers and transfers are compressed, if both members have the option") {
    for (const path way : {path::items, path::blobs, path::repair, path::transfer}) {
        CAPTURE(static_cast<int>(way));
        const std::uint64_t plain = receive_by(way, false, false).bytes_in;
        CHECK(receive_by(way, true, true).bytes_in < plain / 3);
        CHECK(receive_by(way, true, false).bytes_in > plain / 10 * 9);
        CHECK(receive_by(way, false, true).bytes_in > plain / 10 * 9);
    }
}

TEST_CASE("a compressed message counts under the kind of its original") {
    const gossip::statistics counts = receive_by(path::items, true, true);
    CHECK(counts.bytes_in_by_kind.at(static_cast<std::size_t>(detail::kind::items)) > 5000);
}

TEST_CASE("what is unpacked has the limits of a blob, and must be items or an answer") {
    using status = gossip::receipt_status;
    const auto verdict = [](bool compression, const std::vector<std::byte>& message,
                            std::size_t max_blob = 100'000) {
        engine reader(named("reader", {.max_blob = max_blob, .compression = compression}), 1);
        gossip_test::puppet writer(named("writer", {}));
        const gossip::time_point now{1s};
        REQUIRE(writer.meet(reader, "reader", now));
        return reader.receive("writer", writer.seal(message), now).status;
    };
    const auto compressed = [](const std::vector<std::byte>& message) {
        return detail::compressed(message).value_or(std::vector<std::byte>());
    };
    const auto items = [&](std::size_t bytes) {
        table delta;
        delta.put({7}, 1, 1, std::string(bytes, 'x'));
        const auto encoded = joinery::wire::encode_nested(delta);
        return compressed(detail::encode_message(detail::items_message{{{{{7}, 1}, encoded}}}));
    };
    CHECK(verdict(true, items(99'000)) == status::ok);
    CHECK(verdict(true, items(5000), 1000) == status::ok); // as a large datagram would be
    CHECK(verdict(true, items(102'000)) == status::malformed);
    CHECK(verdict(false, items(200)) == status::unsupported);
    for (const detail::kind other : {detail::kind::compressed, detail::kind::state_chunk}) {
        std::vector<std::byte> message = items(200);
        message[1] = static_cast<std::byte>(other);
        CHECK(verdict(true, message) == status::malformed);
    }
}

TEST_CASE("a sender's window counts records as the receiver's limit does: unpacked") {
    detail::peer_table peers(named("writer", {.compression = true}), 1);
    detail::member reader;
    reader.capabilities = detail::capability::compression;
    detail::record_outbox<detail::sweep_chunk> outbox(1);
    const std::vector<std::byte> record(std::size_t{1} << 20U, std::byte{2});
    for (int megabytes = 0; megabytes < 9; ++megabytes) outbox.add(peers, reader, record);
    while (outbox.has_unsent()) outbox.send_next(peers, reader);
    CHECK(outbox.is_full());
}

TEST_CASE("a record of a transfer or a sweep has its limit when it is unpacked") {
    const detail::peer_table peers(named("reader", {.compression = true}), 1);
    const std::vector<std::byte> original(5001, std::byte{2});
    std::vector<std::byte> record = detail::compressed(original).value_or(original);
    CHECK_FALSE(peers.decompress(record, 4999));
    CHECK(peers.decompress(record, 5000));
    CHECK((record == original));
}

} // namespace compression_test
