// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/struct.hpp>
#include <stream/detail/job/blob_exchange.hpp>
#include <stream/detail/job/cut.hpp>
#include <stream/partition.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// What workers make of bytes from each other.
namespace worker_bytes_test {

namespace {

using namespace joinery;
using namespace std::chrono_literals;
using stream::detail::blob_exchange;
using stream::detail::cut;
using bytes = std::vector<std::byte>;

bytes blob(std::size_t size, std::uint8_t seed) {
    bytes made(size);
    for (std::size_t i = 0; i < size; ++i)
        made[i] = static_cast<std::byte>((i * 7 + i / 256 + seed) % 251);
    return made;
}

/// One that fetches, and others that answer as a test says.
class fetching {
public:
    /// What a peer sends for a question about a blob; `lets` says whether its n-th datagram leaves.
    struct peer {
        std::map<wire::digest, bytes> has;
        std::function<bool(int)> lets = [](int) { return true; };
        blob_exchange exchange{{}, {}};
        int sent = 0;
    };

    peer& operator[](const std::string& name) { return peers_[name]; }
    blob_exchange& asker() { return asker_; }

    /// The bytes, if they come within half a minute.
    std::optional<bytes> wait_for(const wire::digest& root) {
        for (int steps = 0; steps < 6000; ++steps, now_ += 5ms) {
            asker_.tick(now_);
            while (auto sent = poll(asker_, nullptr)) answer(*sent);
            while (auto come = asker_.poll_arrived())
                if (come->first == root) return std::move(come->second);
        }
        return std::nullopt;
    }

private:
    using datagram = std::pair<std::string, bytes>;

    static std::optional<datagram> poll(blob_exchange& from, const peer* of) {
        bytes buffer(1400);
        const auto sent = from.poll_outgoing(buffer, [&](const wire::digest& root) {
            const auto at = of->has.find(root);
            return at == of->has.end() ? nullptr : &at->second;
        });
        if (!sent) return std::nullopt;
        buffer.resize(sent->size);
        return datagram{sent->to, std::move(buffer)};
    }

    void answer(const datagram& question) {
        peer& to = peers_[question.first];
        to.exchange.receive("asker", question.second, now_);
        while (const auto reply = poll(to.exchange, &to))
            if (to.lets(to.sent++)) asker_.receive(question.first, reply->second, now_);
    }

    blob_exchange asker_{{}, {}};
    std::map<std::string, peer> peers_;
    gossip::time_point now_ = gossip::time_point{} + 1h;
};

bytes some_cut() {
    stream::detail::cut_head head;
    head.track = {{1, 77}, 3};
    head.at = {40, 39, 5, 0};
    head.before = {20, {1, 2}};
    head.since = {20, 19, 4, 0};
    head.records = 20;
    return cut::encode(head, blob(30, 1), blob(50, 2));
}

} // namespace

TEST_CASE("who sends wrong bytes and falls silent does not keep a cut from coming (fault J8)") {
    const bytes right = blob(50'000, 1);
    const wire::digest root = wire::content_digest(right);
    fetching some;
    some["good"].has[root] = right;
    auto& liar = some["liar"];
    SUBCASE("of another length") {
        liar.has[root] = blob(70'000, 2);
        liar.lets = [](int n) { return n == 0; };
    }
    SUBCASE("of the same length") {
        liar.has[root] = blob(50'000, 2);
        liar.lets = [](int n) { return n == 0; };
    }
    SUBCASE("now and then") {
        liar.has[root] = blob(50'000, 2);
        liar.lets = [](int n) { return n % 40 == 0; };
    }
    SUBCASE("all of them") { liar.has[root] = blob(50'000, 2); }
    SUBCASE("none") {
        liar.lets = [](int) { return false; };
    }
    some.asker().want(root, {"liar", "good"});
    CHECK(some.wait_for(root) == right);
}

TEST_CASE("cuts that nobody sends do not keep others from coming (fault J9)") {
    const bytes right = blob(50'000, 1);
    const wire::digest root = wire::content_digest(right);
    fetching some;
    some["good"].has[root] = right;
    some["silent"].lets = [](int) { return false; };
    for (std::uint64_t i = 0; i < 20; ++i) some.asker().want({0, i}, {"silent"});
    some.asker().want(root, {"good"});
    CHECK(some.wait_for(root) == right);
}

TEST_CASE("a cut that was damaged anywhere is none, or another one") {
    const bytes whole = some_cut();
    const auto right = cut::read(whole);
    REQUIRE(right.has_value());
    CHECK(right->image().size() == 50);
    for (std::size_t i = 0; i < whole.size(); ++i) {
        const auto part =
            cut::read({whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(i)});
        CHECK((!part || part->root() != right->root()));
        for (unsigned bit = 0; bit < 8; ++bit) {
            bytes damaged = whole;
            damaged[i] ^= static_cast<std::byte>(1U << bit);
            const auto found = cut::read(damaged);
            CHECK((!found || found->root() != right->root()));
        }
    }
}

TEST_CASE("totals of more than 64 MiB are read again (fault J10)") {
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

TEST_CASE("a pn_counter in a step has the total of its partition (fault J23)") {
    stream::partition<revenue> counts({}, {}, {.cut_every = 1}, {});
    std::uint64_t offset = 0;
    for (const char* line : {"10", "-3", "1"}) counts.process(offset++, line);
    std::vector<int> shown;
    for (const cut& each : counts.take_cuts()) {
        revenue::totals changes;
        REQUIRE(stream::detail::read_totals(each.increment(), changes));
        shown.push_back(static_cast<int>(changes.find(1)->cents.value()));
    }
    CHECK(shown == std::vector{10, 7, 8});
}

} // namespace worker_bytes_test
