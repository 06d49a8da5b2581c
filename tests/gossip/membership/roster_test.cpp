// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The table of members, and how two of them find out what one has that the other has not.
#include "../support/seeds.hpp"

#include <gossip/detail/datagram/roster.hpp>
#include <gossip/detail/membership/members.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace roster_test {

namespace gossip = joinery::gossip;
namespace detail = joinery::gossip::detail;
using detail::member;
using detail::member_id;
using detail::roster;
using namespace std::chrono_literals;

namespace {

struct row {
    std::uint64_t run = 0;
    std::string address, name;
    bool live = false;
};
using table = std::map<member_id, row>;

// Whether a look-up finds just those of the rows that it should.
template <class F>
std::set<member_id> those(const table& rows, F is) {
    std::set<member_id> found;
    for (const auto& [number, each] : rows)
        if (is(each)) found.insert(number);
    return found;
}
std::set<member_id> numbers(const joinery::containers::column<member*>& of) {
    std::set<member_id> found;
    for (const member* each : of) found.insert(each->number);
    return found;
}

void check(roster& all, const table& rows) {
    REQUIRE(all.size() == rows.size());
    const auto live = those(rows, [](const row& each) { return each.live; });
    CHECK(std::set(all.live().begin(), all.live().end()) == live);
    CHECK(all.live().size() == live.size());
    for (const auto& [number, each] : rows) {
        REQUIRE(all.find(number) != nullptr);
        CHECK(all.find(number)->live() == each.live);
        CHECK(all.find(each.run, each.address) == all.find(number));
        CHECK(all.find(each.run, each.address + "x") == nullptr);
        CHECK(numbers(all.at(each.address)) ==
              those(rows, [&](const row& other) { return other.address == each.address; }));
        if (!each.name.empty())
            CHECK(numbers(all.called(each.name)) ==
                  those(rows, [&](const row& other) { return other.name == each.name; }));
        const auto live_there = those(
            rows, [&](const row& other) { return other.live && other.address == each.address; });
        CHECK(all.is_live_at(each.address) == !live_there.empty());
        std::set<member_id> sender;
        all.for_each_of(static_cast<std::uint32_t>(each.run >> 32U),
                        [&](const member& other) { return sender.insert(other.number).second; });
        CHECK(sender ==
              those(rows, [&](const row& other) { return other.run >> 32U == each.run >> 32U; }));
        std::set<member_id> later; // in its part, behind it
        all.for_each_in(detail::bucket_of(each.run), each.run,
                        [&](const member& other) { return later.insert(other.number).second; });
        CHECK(later == those(rows, [&](const row& other) {
                  return detail::bucket_of(other.run) == detail::bucket_of(each.run) &&
                         other.run > each.run;
              }));
    }
}

// A member alone, which does nothing by itself.
struct side {
    explicit side(const std::string& name, std::size_t max_datagram = 1400)
        : self(settings_of(name, max_datagram), 1) {
        self.clock.advance(gossip::time_point{1h}, gossip::time_point::max(), 1s);
    }
    static gossip::membership_config settings_of(const std::string& name, std::size_t most) {
        gossip::membership_config made;
        made.name = name;
        made.address = name + ":1";
        made.max_datagram = most;
        return made;
    }
    member& meet(std::uint64_t run, const std::string& address) {
        member& made = self.links.roster.add(run, address);
        made.listed = true;
        self.links.roster.enliven(made);
        return made;
    }
    // What it says next, without its kind.
    std::vector<std::byte> next() {
        const auto* said = self.links.queue.take();
        if (said == nullptr) return {};
        return {said->bytes.begin() + 1, said->bytes.end()};
    }
    detail::this_member self;
    detail::roster_sync sync;
};

template <class Message>
Message read(const std::vector<std::byte>& body) {
    Message made;
    detail::bytes_view rest;
    REQUIRE(detail::decode_front(body, made, rest));
    return made;
}

} // namespace

TEST_CASE("members are found by number, run, address and name, whatever became of others") {
    for (const std::uint64_t seed : gossip_test::seeds(20)) {
        INFO("seed " << seed);
        gossip::random chance(seed);
        roster all;
        table rows;
        const auto text = [&](const char* of) { return of + std::to_string(chance.below(6)); };
        for (std::uint64_t step = 0; step < 300; ++step) {
            const auto any = [&] {
                return std::next(rows.begin(), static_cast<long>(chance.below(rows.size())));
            };
            const std::uint64_t act = rows.empty() ? 0 : chance.below(rows.size() > 30 ? 5 : 6);
            if (act == 0 || act == 5) {
                // Few first halves, so that datagrams of two members begin alike.
                const std::uint64_t run = chance.below(8) << 61U | chance.below(2) << 32U | step;
                const std::string address = text("a");
                rows[all.add(run, address).number] = {run, address, "", false};
            } else if (act == 1) {
                const auto at = any();
                const std::string name = text("n");
                all.rename(*all.find(at->first), name);
                at->second.name = name;
            } else if (const auto at = any(); at->second.live) {
                const auto before = all.changes();
                all.retire(*all.find(at->first));
                CHECK(all.changes() != before);
                at->second.live = false;
            } else if (act == 2) {
                const auto before = all.changes();
                all.enliven(*all.find(at->first));
                CHECK(all.changes() != before);
                at->second.live = true;
            } else {
                all.erase(*all.find(at->first));
                CHECK(all.find(at->first) == nullptr);
                rows.erase(at);
            }
        }
        check(all, rows);
    }
}

TEST_CASE("sums of the live tell rosters apart, whatever the order in which members came") {
    const std::vector<std::uint64_t> runs{1, 2, std::uint64_t{1} << 59U, ~std::uint64_t{0}};
    roster one, other;
    for (const std::uint64_t each : runs) one.enliven(one.add(each, "a"));
    for (auto each = runs.rbegin(); each != runs.rend(); ++each)
        other.enliven(other.add(*each, "b"));
    CHECK(one.sums() == other.sums());
    const auto before = one.sums();
    one.retire(*one.find(2, "a"));
    for (std::size_t part = 0; part < detail::buckets; ++part)
        CHECK((one.sums()[part] != before[part]) == (part == 0));
    one.enliven(*one.find(2, "a"));
    CHECK(one.sums() == before);
    one.count(77, true); // its own run, which the others see
    CHECK(one.sums() != before);
    one.count(77, false);
    CHECK(one.sums() == before);
}

TEST_CASE("who compares rosters learns page by page of all that the other one knows") {
    for (const std::size_t max_datagram : {1400U, 900U}) {
        CAPTURE(max_datagram);
        side knows("knows", max_datagram), asks("asks", max_datagram);
        std::set<std::uint64_t> missing;
        for (std::uint64_t each = 1; each <= 400; ++each) {
            const std::uint64_t run = each * 0x9e3779b97f4a7c15U;
            const std::string address = "member" + std::to_string(each) + ":7000";
            member& made = knows.meet(run, address);
            if (each % 10 == 0) {
                knows.self.links.roster.retire(made); // it has died
                continue;
            }
            if (each % 4 == 0)
                asks.meet(run, address);
            else
                missing.insert(run);
        }
        member& other = asks.meet(5, "knows:1");
        member& asker = knows.meet(6, "asks:1");
        asks.sync.begin(asks.self, other);
        asks.sync.begin(asks.self, other); // one comparison at a time
        std::set<std::uint64_t> heard;
        std::size_t pages = 0;
        for (auto said = asks.next(); !said.empty(); said = asks.next(), ++pages) {
            REQUIRE(pages < 100);
            detail::roster_sync::answer(knows.self, asker, read<detail::sync_message>(said));
            const auto body = knows.next();
            CHECK(body.size() + 1 + detail::link::overhead <= max_datagram);
            const auto page = read<detail::page_message>(body);
            CHECK(!asks.sync.take(asks.self, asks.meet(1000 + pages, "liar:1"), page));
            REQUIRE(asks.sync.take(asks.self, other, page));
            for (const auto& each : page.hints) {
                CHECK(each.run != asker.run);
                CHECK(heard.insert(each.run).second); // each once
                const member* known = knows.self.links.roster.find(each.run, each.address);
                REQUIRE(known != nullptr);
                CHECK((each.is == detail::hint::state::there) == known->live());
            }
        }
        CHECK(pages > 5);
        CHECK(std::includes(heard.begin(), heard.end(), missing.begin(), missing.end()));
        CHECK(knows.self.counts.pages == pages);
        CHECK(asks.self.counts.syncs == 1);
    }
}

TEST_CASE("rosters that stay different are compared ever less often, until one has changed") {
    side at("a");
    member& other = at.meet(5, "b:1");
    std::vector<gossip::duration> pauses;
    auto last = at.self.now();
    for (auto now = last; pauses.size() < 11; now += 100ms) {
        at.self.clock.advance(now, gossip::time_point::max(), 1s);
        at.sync.begin(at.self, other);
        if (at.next().empty()) continue;
        pauses.push_back(at.self.now() - last);
        last = at.self.now();
        if (pauses.size() == 8) at.meet(6, "c:1");
    }
    CHECK(pauses == std::vector<gossip::duration>{0s, 1s, 2s, 4s, 8s, 16s, 32s, 32s, 32s, 1s, 2s});
}

} // namespace roster_test
