// SPDX-License-Identifier: Apache-2.0
// Messages above a datagram: how they are kept for others, and fetched piece by piece.
#include <gossip/detail/datagram/blobs.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <vector>

namespace fetching_test {

namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using gossip::detail::blobs;
using gossip::detail::offer_message;
using gossip::detail::piece_message;
using namespace std::chrono_literals;

namespace {

constexpr gossip::time_point start{1h};
constexpr std::size_t most = 100'000;

std::vector<std::byte> bytes_of(std::size_t length, std::uint64_t seed = 1) {
    gossip::random chance(seed);
    std::vector<std::byte> made(length);
    for (std::byte& each : made) each = static_cast<std::byte>(chance.next());
    return made;
}
const auto is_idle = [](gossip::detail::member_id) { return false; };
offer_message offer_of(std::uint64_t name, std::uint64_t length) { return {{name, name}, length}; }

} // namespace

TEST_CASE("a message is served until the cap is full, the oldest goes first") {
    blobs at(1000, 2500);
    std::vector<offer_message> offers;
    for (std::uint64_t each = 0; each < 4; ++each) offers.push_back(at.serve(bytes_of(1000, each)));
    for (std::uint64_t each = 0; each < 4; ++each) {
        CHECK(offers[each].length == 1000);
        const auto found = at.find(offers[each].digest);
        CHECK(found.size() == (each < 2 ? 0U : 1000U));
    }
    at.serve(bytes_of(1000, 2)); // is there, and is the latest now
    at.serve(bytes_of(500, 9));
    CHECK(at.find(offers[2].digest).size() == 1000);
    CHECK(at.find(offers[3].digest).size() == 1000);
    at.serve(bytes_of(500, 10));
    CHECK(at.find(offers[2].digest).size() == 1000);
    CHECK(at.find(offers[3].digest).empty());
    const auto large = at.serve(bytes_of(5000));
    CHECK(at.find(large.digest).size() == 5000); // the last one always
}

TEST_CASE("lengths up to the limit are acceptable") {
    const blobs at(1000, 2500);
    CHECK(!at.acceptable(0));
    CHECK(at.acceptable(1));
    CHECK(at.acceptable(1000));
    CHECK(!at.acceptable(1001));
}

TEST_CASE("a message is asked for in ranges and is there once all have come, in any order") {
    std::set<gossip::detail::member_id> sources;
    for (const std::uint64_t seed : {1U, 2U, 3U}) {
        gossip::random chance(seed);
        const auto sent = bytes_of(most - 7);
        const wire::digest digest = wire::content_digest(sent);
        blobs at(most, most);
        CHECK(!at.next_question(digest, 1000, start, chance));
        CHECK(at.accept({digest, sent.size()}, 5));
        CHECK(at.accept({digest, sent.size()}, 6));
        CHECK(!at.is_receiving());
        std::vector<gossip::detail::byte_range> asked;
        std::vector<std::byte> whole;
        std::size_t pieces = 0;
        auto last = blobs::progress::more;
        while (last == blobs::progress::more) {
            if (const auto next = at.next_question(digest, 1000, start + 1s, chance)) {
                sources.insert(next->to);
                asked.insert(asked.end(), next->ranges.begin(), next->ranges.end());
                CHECK(asked.size() <= 256);
                CHECK(at.next_deadline() == start + 1s);
            }
            REQUIRE(!asked.empty());
            const auto which = asked.begin() + static_cast<long>(chance.below(asked.size()));
            const auto bytes = std::span(sent).subspan(which->offset, which->length);
            const piece_message piece{digest, which->offset, bytes};
            last = at.take(piece, whole, start + 1s);
            if (last == blobs::progress::more) {
                CHECK(at.is_receiving());
                CHECK(at.take(piece, whole, start + 1s) == blobs::progress::useless); // once more
            }
            asked.erase(which);
            ++pieces;
        }
        CHECK(last == blobs::progress::complete);
        CHECK(whole == sent);
        CHECK(pieces == 100); // nothing was asked for twice
        CHECK(!at.is_receiving());
        CHECK(at.next_deadline() == gossip::time_point::max());
        CHECK(at.take({digest, 0, sent}, whole, start + 1s) == blobs::progress::useless);
    }
    CHECK(sources == std::set<gossip::detail::member_id>{5, 6});
}

TEST_CASE("pieces that overlap, are empty or stand beyond the end are useless") {
    const auto sent = bytes_of(1000);
    const wire::digest digest = wire::content_digest(sent);
    blobs at(most, most);
    at.accept({digest, 1000}, 5);
    std::vector<std::byte> whole;
    const auto take = [&](std::uint64_t offset, std::size_t from, std::size_t length) {
        return at.take({digest, offset, std::span(sent).subspan(from, length)}, whole, start + 1s);
    };
    using progress = blobs::progress;
    CHECK(take(200, 200, 100) == progress::more);
    CHECK(take(0, 0, 0) == progress::useless);
    CHECK(take(1000, 0, 1) == progress::useless);
    CHECK(take(999, 0, 2) == progress::useless);
    CHECK(take(~std::uint64_t{0}, 0, 2) == progress::useless);
    CHECK(take(199, 199, 2) == progress::useless);
    CHECK(take(299, 299, 2) == progress::useless);
    CHECK(take(250, 250, 10) == progress::useless);
    CHECK(take(0, 0, 200) == progress::more);
    CHECK(take(999, 999, 1) == progress::more);
    CHECK(take(300, 300, 699) == progress::complete);
    CHECK(whole == sent);
}

TEST_CASE("four messages of the greatest size are fetched at once, two of one source") {
    blobs at(most, most);
    CHECK(at.accept(offer_of(1, most), 5));
    CHECK(at.accept(offer_of(2, most), 5));
    CHECK(!at.accept(offer_of(3, 1), 5)); // leaves room for others
    CHECK(at.accept(offer_of(2, most), 6));
    CHECK(at.accept(offer_of(3, most), 5)); // since 2 may come from elsewhere
    CHECK(at.accept(offer_of(4, most), 6));
    CHECK(!at.accept(offer_of(5, 1), 7));
    // Small ones cost something too, so that they are few.
    blobs small(most, most);
    std::size_t accepted = 0;
    for (std::uint64_t each = 1; each <= 1000; ++each)
        accepted += small.accept(offer_of(each, 1), each);
    CHECK(accepted == 4 * most / 1024);
}

TEST_CASE("what does not come is asked for eight times more, and then there is room again") {
    blobs at(most, most);
    gossip::random chance(1);
    at.accept(offer_of(1, most), 5);
    at.accept(offer_of(2, most), 5);
    std::size_t given_up = 0, again = 0;
    for (auto now = start; given_up == 0; now += 1s) {
        REQUIRE(again < 100);
        for (const std::uint64_t each : {1U, 2U}) {
            const auto next = at.next_question({each, each}, 1000, now + 1s, chance);
            if (next) CHECK(next->ranges.front().offset == 0);
            if (next) CHECK(next->ranges.size() == 32);
        }
        CHECK(at.overdue(now + 999ms, given_up, is_idle, start).empty());
        again += at.overdue(now + 1s, given_up, is_idle, start).size();
    }
    CHECK(given_up == 2);
    CHECK(again == 16);
    CHECK(at.accept(offer_of(3, most), 5));
    CHECK(at.accept(offer_of(4, most), 5));
}

TEST_CASE("a piece that comes is progress: the count of vain questions begins anew") {
    const auto sent = bytes_of(20'000);
    const wire::digest digest = wire::content_digest(sent);
    blobs at(most, most);
    at.accept({digest, sent.size()}, 5);
    std::vector<std::byte> whole;
    std::size_t given_up = 0;
    for (std::size_t each = 0; each < 20; ++each) {
        for (int vain = 0; vain < 8; ++vain)
            CHECK(at.overdue(start + 1s, given_up, is_idle, start).size() == 1);
        CHECK(!at.is_receiving());
        at.take({digest, each * 1000, std::span(sent).subspan(each * 1000, 1000)}, whole,
                start + 1s);
    }
    CHECK(given_up == 0);
    CHECK(whole == sent);
}

TEST_CASE("blobs whose source is busy are not given up, and many are asked for ever more seldom") {
    blobs at(most, most);
    at.accept(offer_of(1, most), 5);
    std::size_t given_up = 0;
    const auto is_busy = [](auto source) { return source == 5; };
    for (int each = 0; each < 20; ++each)
        CHECK(at.overdue(start, given_up, is_busy, start).size() == 1);

    at = blobs(most, most);
    for (std::uint64_t each = 1; each <= 17; ++each) REQUIRE(at.accept(offer_of(each, 100), 5));
    std::vector<int> asked;
    for (int timeout = 1; timeout <= 50; ++timeout)
        if (!at.overdue(start, given_up, is_busy, start).empty()) asked.push_back(timeout);
    CHECK(asked == std::vector{1, 2, 4, 8, 16, 32, 48});
    CHECK(given_up == 0);
}

TEST_CASE("a member that offers a message again and again keeps no other source out") {
    blobs at(most, most);
    for (int each = 0; each < 100; ++each) at.accept(offer_of(1, 1000), 5);
    for (std::uint64_t source = 6; source < 100; ++source) at.accept(offer_of(1, 1000), source);
    gossip::random chance(1);
    std::uint64_t last = 0;
    for (int each = 0; each < 100; ++each)
        last = std::max(last, blobs(at).next_question({1, 1}, 500, start, chance)->to);
    CHECK(last == 12); // eight sources
}

} // namespace fetching_test
