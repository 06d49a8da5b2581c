// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <crdt/g_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/struct.hpp>
#include <stream/detail/worker/checkpoint_request.hpp>
#include <stream/detail/worker/job_checkpoint.hpp>
#include <stream/detail/worker/piece_codec.hpp>
#include <stream/detail/worker/shared_progress.hpp>
#include <stream/detail/worker/transfers.hpp>
#include <stream/partition.hpp>
#include <testing/network.hpp>

#include "../support/run_lengths.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

// What workers make of bytes from each other.
namespace worker_bytes_test {

namespace {

using namespace joinery;
using namespace std::chrono_literals;
using stream::detail::job_checkpoint;
using bytes = std::vector<std::byte>;

bytes blob(std::size_t size, std::uint8_t seed) {
    bytes made(size);
    for (std::size_t i = 0; i < size; ++i)
        made[i] = static_cast<std::byte>((i * 7 + i / 256 + seed) % 251);
    return made;
}

bytes some_cut() {
    stream::detail::checkpoint_header head;
    head.track = {{1, 77}, 3};
    head.at = {40, 39, 5, 0};
    head.before = {20, {1, 2}};
    head.since = {20, 19, 4, 0};
    head.records = 20;
    return job_checkpoint::encode(head, blob(30, 1), blob(50, 2));
}

/// Cuts at the offsets 1 to `count`, of which the first and every fourth have an image.
stream::detail::checkpoint_index index_of(std::uint64_t count, std::size_t increment = 10) {
    stream::detail::checkpoint_index made;
    stream::detail::checkpoint_header head;
    for (head.at.offset = 1; head.at.offset <= count; ++head.at.offset) {
        head.first = head.at.offset == 1;
        std::optional<bytes> image;
        if (head.first || head.at.offset % 4 == 0) image = blob(20, 1);
        const job_checkpoint next =
            job_checkpoint::read(job_checkpoint::encode(head, bytes(increment), image)).value();
        head.before = {next.offset(), next.root()};
        made.add(next, true);
    }
    return made;
}
stream::stable_cut top_of(const stream::detail::checkpoint_index& index, std::uint64_t offset) {
    return {offset, index.find({}, offset)->root()};
}

/// A member that answers each question with the same bytes, or never.
struct holder {
    gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                            gossip::time_point now) {
        const auto taken = shared.engine().receive(from, datagram, now);
        take_messages(now);
        return taken;
    }
    void tick(gossip::time_point now) {
        shared.engine().tick(now);
        peers.channels().tick(shared.engine(), now);
        take_messages(now);
    }
    void take_messages(gossip::time_point now) {
        peers.channels().receive(shared.engine(), now);
        peers.receive(now);
    }
    gossip::time_point next_deadline() const {
        return std::min(shared.engine().next_deadline(), peers.channels().next_deadline());
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (auto next = shared.engine().poll_outgoing(buffer)) return next;
        if (answer) peers.serve([&](auto&, auto&) { return *answer; });
        return peers.channels().poll_outgoing(shared.engine(), buffer);
    }

    stream::detail::shared_progress shared;
    stream::detail::peer_transfers peers;
    std::optional<bytes> answer;
};

} // namespace

TEST_CASE("a holder that fails does not keep an answer from coming") {
    const bytes right = blob(200'000, 1);
    testing::network<holder> net(1);
    for (const std::string name : {"asker", "bad", "good"}) {
        gossip::identity who;
        who.name = who.address = name;
        who.seeds = {"asker"};
        who.entropy.fill(static_cast<std::byte>(name[0]));
        net.add(name, {{who, {}, {}}, {who.random(0), {}}, right});
    }
    net.run_for(1s);
    SUBCASE("it has nothing") { net.engine(1).answer = bytes{}; }
    SUBCASE("it sends other bytes") { net.engine(1).answer = blob(100'000, 2); }
    SUBCASE("it does not answer") { net.engine(1).answer.reset(); }
    SUBCASE("it is gone") { net.stop(1); }
    const std::vector holders{net.engine(1).shared.self(), net.engine(2).shared.self()};
    const auto has_come = [&] {
        auto& transfers = net.engine(0).peers;
        if (transfers.take({}, [&](const bytes& answer) { return answer == right; })) return true;
        transfers.request_from({}, holders, {});
        return false;
    };
    CHECK(net.run_until(has_come, 3s));
    CHECK(net.bytes_sent(2) > right.size());
    CHECK(net.bytes_sent(2) < right.size() * 5 / 4);
}

TEST_CASE("an answer has the oldest cuts first, and none that is needless") {
    using request = stream::detail::checkpoint_request<>;
    using offsets = std::vector<std::uint64_t>;
    const auto answer = [](const auto& from, std::uint64_t has, const stream::stable_cut& top,
                           std::uint64_t base) {
        const auto asked =
            request::of(index_of(has, from.find({}, 1)->increment().size()), {}, top, base);
        offsets found;
        for (const job_checkpoint& each :
             request::decode_response(request::respond(from, asked.encode()), {}))
            found.push_back(each.offset());
        return found;
    };
    const auto small = index_of(10);
    CHECK(answer(small, 0, top_of(small, 5), 0) == offsets{1, 2, 3, 4, 5});
    CHECK(answer(small, 6, top_of(small, 10), 6) == offsets{7, 8, 9, 10});
    CHECK(answer(small, 2, top_of(small, 9), 6) == offsets{4, 5, 6, 7, 8, 9});
    CHECK(answer(small, 2, {10, {}}, 10) == offsets{8, 9, 10});
    CHECK(answer(small, 2, {10, {1, 2}}, 10).empty());
    CHECK(answer(small, 2, {11, {}}, 10).empty());
    const auto large = index_of(4, std::size_t{2} << 20U);
    CHECK(answer(large, 0, top_of(large, 4), 0) == offsets{1, 2});
    CHECK(answer(large, 0, top_of(large, 4), 3) == offsets{1, 2, 3});
}

TEST_CASE("a compressed piece yields its own bytes, within the limits, or nothing") {
    using stream::detail::piece_codec;
    static int calls = 0;
    stream::compressor counting = run_lengths::compressor();
    counting.decompress = [](auto packed, auto into) {
        return ++calls != 0 && run_lengths::compressor().decompress(packed, into);
    };
    piece_codec codec(counting);
    const auto written = [&](const bytes& raw) {
        wire::writer w;
        codec.write(w, raw, codec.format());
        return w.take();
    };
    const auto read = [&](const bytes& payload) -> std::optional<bytes> {
        wire::reader r(payload);
        if (const auto raw = codec.read(r)) return bytes(raw->begin(), raw->end());
        return std::nullopt;
    };
    const bytes even(5000), noisy = blob(5000, 1);
    CHECK(written(even).size() < 100);
    CHECK(written(noisy).size() == 5001);
    for (const bytes& raw : {even, noisy, bytes{}}) CHECK(read(written(raw)) == raw);

    calls = 0;
    for (const auto& [size, packed] : {std::pair<std::uint64_t, std::size_t>{1ULL << 60U, 60'000},
                                       {piece_codec::max_piece + 1, 60'000},
                                       {60'000, 200}}) {
        wire::writer bomb;
        bomb.varint(size);
        bomb.raw(bytes(8 + packed, std::byte{255}));
        CHECK(!read(bomb.take()));
    }
    CHECK(calls == 0);

    bytes other = written(even);
    other.back() = std::byte{1};
    CHECK(!read(other));
    CHECK(codec.format() == 0);
}

TEST_CASE("a cut that was damaged anywhere is none, or another one") {
    const bytes whole = some_cut();
    const auto right = job_checkpoint::read(whole);
    REQUIRE(right.has_value());
    CHECK(right->image().size() == 50);
    for (std::size_t i = 0; i < whole.size(); ++i) {
        const auto part =
            job_checkpoint::read({whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(i)});
        CHECK((!part || part->root() != right->root()));
        for (unsigned bit = 0; bit < 8; ++bit) {
            bytes damaged = whole;
            damaged[i] ^= static_cast<std::byte>(1U << bit);
            const auto found = job_checkpoint::read(damaged);
            CHECK((!found || found->root() != right->root()));
        }
    }
}

TEST_CASE("totals of more than 64 MiB are read again") {
    crdt::g_set<std::string> large;
    large.add({}, std::string(std::size_t{65} << 20U, 'x'));
    crdt::g_set<std::string> read;
    CHECK(stream::detail::read_totals(wire::encode_nested(large), read));
    CHECK(read.elements() == large.elements());
}

struct revenue {
    struct shop {
        BOOST_HANA_DEFINE_STRUCT(shop, (crdt::pn_counter, cents));
        bool operator==(const shop&) const = default;
    };
    using batch = std::map<int, int>;
    using totals = crdt::g_map<int, shop>;

    void process(batch& sums, std::string_view line) const {
        sums[1] += std::stoi(std::string(line));
    }
    totals fold(const batch& sums, crdt::replica_id by, const totals& before) const {
        return before.delta_of(sums, [&](shop& its, int sum) {
            return shop{sum < 0 ? its.cents.decrement(by, -sum) : its.cents.increment(by, sum)};
        });
    }
};

TEST_CASE("a pn_counter in a step has the total of its partition") {
    stream::partition<revenue> counts({}, {}, {.cut_every = 1}, {});
    std::uint64_t offset = 0;
    for (const char* line : {"10", "-3", "1"}) counts.process(offset++, line);
    std::vector<int> shown;
    for (const job_checkpoint& each : counts.take_cuts()) {
        revenue::totals changes;
        REQUIRE(stream::detail::read_totals(each.increment(), changes));
        shown.push_back(static_cast<int>(changes.find(1)->cents.value()));
    }
    CHECK(shown == std::vector{10, 7, 8});
}

} // namespace worker_bytes_test
