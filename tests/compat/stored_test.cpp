// SPDX-License-Identifier: Apache-2.0
// Today's headers read what write_states.hpp stored with each release.
#include <doctest/doctest.h>

#include "releases.hpp"
#include "types.hpp"
#include "write_states.hpp"

#include <stream/directory_store.hpp>

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include <stdlib.h> // mkdtemp

namespace {

using namespace compat;
using bytes = std::vector<std::byte>;
using crdt::replica_id;
using std::filesystem::path;

const replica_id ann = replica_id::of("ann", 1);
const replica_id cat = replica_id::of("cat", 1); // who has written none of it

bytes contents(const path& file) {
    std::ifstream in(file, std::ios::binary);
    REQUIRE_MESSAGE(in, file.string());
    bytes all;
    for (std::istreambuf_iterator<char> at(in), end; at != end; ++at)
        all.push_back(static_cast<std::byte>(*at));
    return all;
}

struct foreign {
    static constexpr std::string_view schema_name = "somebody else's";
    void write(wire::writer&) const {}
    void read(wire::reader&) {}
};

template <class T>
wire::errc refusal(const bytes& damaged) {
    wire::error why;
    CHECK(!wire::try_decode<T>(damaged, {}, why));
    return why.code;
}

template <class T>
void check_refusals(const bytes& good) {
    CHECK(refusal<foreign>(good) == wire::errc::wrong_type);
    bytes bad = good;
    bad.push_back(std::byte{0});
    CHECK(refusal<T>(bad) == wire::errc::trailing_bytes);
    for (const std::size_t left : {std::size_t{0}, std::size_t{5}, good.size() - 1}) {
        bad.assign(good.begin(), good.begin() + static_cast<std::ptrdiff_t>(left));
        CHECK(refusal<T>(bad) != wire::errc::none);
    }
    bad = good;
    bad[2] = std::byte{200};
    CHECK(refusal<T>(bad) == wire::errc::unsupported_version);
    bad[0] = std::byte{'?'};
    CHECK(refusal<T>(bad) == wire::errc::bad_magic);
}

/// A stored value, after everything that holds for each: it can be written again and read back,
/// a fresh state learns it by merging, and damaged or foreign bytes are refused.
template <class T>
T open(const path& release, const char* name) {
    INFO((release / name).string());
    const bytes stored = contents(release / name);
    wire::error why;
    auto value = wire::try_decode<T>(stored, {}, why);
    REQUIRE_MESSAGE(value, std::string(wire::message(why.code)));
    CHECK(wire::decode<T>(wire::encode(*value)) == *value);
    if constexpr (wire::reflected<T> || requires(T& a) { a.merge(a); }) {
        T fresh;
        CHECK(crdt::merge(fresh, *value));
        CHECK(fresh == *value);
        CHECK(!crdt::merge(fresh, *value));
    }
    check_refusals<T>(stored);
    return std::move(*value);
}

void for_each_release(const releases::check& check) {
    static const releases all(states_writer::write);
    all.for_each(check);
}

using texts = std::vector<text>;

} // namespace

TEST_CASE("stored counters have their values and go on counting") {
    for_each_release([](const path& release) {
        auto grown = open<crdt::g_counter>(release, "g_counter");
        CHECK(grown.value() == 7);
        grown.increment(ann, 1);
        CHECK(grown.value() == 8);
        CHECK(open<crdt::pn_counter>(release, "pn_counter").value() == -15);
        auto reset = open<crdt::causal_counter>(release, "causal_counter");
        CHECK(reset.value() == 7);
        reset.increment(ann, 2);
        CHECK(reset.value() == 9);
        const auto stock = open<crdt::bounded_counter>(release, "bounded_counter");
        CHECK(stock.value() == 11);
        CHECK(stock.rights(ann) == 3);
        CHECK(stock.rights(replica_id::of("bob", 1)) == 8);
        const auto visitors = open<crdt::hyperloglog<text>>(release, "hyperloglog");
        CHECK(visitors.value() == doctest::Approx(1000).epsilon(0.05));
        auto again = visitors;
        for (int i = 0; i < 1000; ++i) again.add(cat, "visitor " + std::to_string(i));
        CHECK(again == visitors);
        const auto versions = open<crdt::version_vector>(release, "version_vector");
        CHECK(versions.get(ann) == 9);
        const auto seen = open<crdt::causal_context>(release, "causal_context");
        CHECK(seen.size() == 4);
        CHECK(seen.contains({ann, 7}));
        CHECK(!seen.contains({ann, 4}));
    });
}

TEST_CASE("stored registers and flags have their values") {
    for_each_release([](const path& release) {
        CHECK(open<crdt::max_register<std::int64_t>>(release, "max_register").value() == -3);
        CHECK(open<crdt::min_register<text>>(release, "min_register").value() == "apple");
        auto title = open<crdt::lww_register<text>>(release, "lww_register");
        CHECK(*title.value() == "new");
        title.assign(cat, 6, "older than the stored one");
        CHECK(*title.value() == "new");
        auto sides = open<crdt::mv_register<text>>(release, "mv_register");
        CHECK(sides.value() == texts{"left", "right"});
        sides.assign(cat, "middle");
        CHECK(sides.value() == texts{"middle"});
        const auto label = open<crdt::voted_register<text>>(release, "voted_register");
        CHECK(*label.value() == "cat");
        CHECK(open<crdt::ew_flag>(release, "ew_flag").value());
        CHECK(!open<crdt::dw_flag>(release, "dw_flag").value());
    });
}

TEST_CASE("stored sets have their elements and know what was removed") {
    for_each_release([](const path& release) {
        CHECK(open<crdt::g_set<text>>(release, "g_set").elements() ==
              std::set<text>{"a", "b", "c"});
        auto once = open<crdt::two_p_set<text>>(release, "two_p_set");
        once.add(cat, "gone");
        CHECK(once.elements() == texts{"here"});
        auto adds_win = open<tags>(release, "or_set");
        CHECK(adds_win.elements() == texts{"added again", "kept"});
        tags late; // from somebody who has heard of the first add only
        late.add(ann, "kept");
        late.add(ann, "removed");
        crdt::merge(adds_win, late);
        CHECK(!adds_win.contains("removed"));
        CHECK(open<crdt::rw_set<text>>(release, "rw_set").elements() == texts{"kept"});

        // 0 to 899 were added, then 0 to 99 removed; every fifth delta was lost.
        std::vector<std::uint32_t> expected;
        for (std::uint32_t i = 0; i < 900; ++i)
            if (i >= 100 && i % 5 != 4) expected.push_back(i);
        CHECK(open<crdt::or_set<std::uint32_t>>(release, "or_set_with_gaps").elements() ==
              expected);
    });
}

TEST_CASE("stored maps and logs have their entries") {
    for_each_release([](const path& release) {
        const auto words = open<word_counts>(release, "g_map");
        CHECK(words.size() == 4);
        CHECK(words.find("to")->value() == 2);
        CHECK(words.find("not")->value() == 1);
        using phone_book = crdt::lww_map<text, text>;
        CHECK(open<phone_book>(release, "lww_map").entries() ==
              std::vector<std::pair<text, text>>{{"ann", "789"}});
        const auto folders = open<crdt::or_map<text, tags>>(release, "or_map");
        CHECK(folders.keys() == texts{"updated"});
        CHECK(folders.find("updated")->elements() == texts{"meanwhile"});

        auto log = open<crdt::event_log<text>>(release, "event_log");
        texts left;
        log.for_each([&](const auto& event) { left.push_back(event.payload); });
        CHECK(left == texts{"three", "four", "two"}); // the last one takes "two" back
        CHECK(log.total() == 4);
        CHECK(log.net() == 3);
        CHECK(*log.find("reader") == "bob");
    });
}

TEST_CASE("stored structs have all fields, alone and in an engine that goes on") {
    for_each_release([](const path& release) {
        const auto check = [](const shop& all, int visits) {
            CHECK(all.visits.value() == visits);
            CHECK(all.window.goods.elements() == texts{"tea"});
            CHECK(all.window.money.value() == -30);
            CHECK(all.open.value());
            CHECK(*all.jobs.find("nightly") == job{"sweep", {4, true}, 8});
        };
        check(open<shop>(release, "shop"), 12);
        gossip::config settings;
        settings.name = settings.address = "ann";
        settings.incarnation = 1;
        gossip::engine<shop> engine(settings, 1);
        engine.restore(contents(release / "engine_snapshot"), 1);
        check(engine.state(), 42);
        engine.update(&shop::visits, [](auto& n, replica_id self) { return n.increment(self); });
        check(engine.state(), 43);
        engine.restore(engine.snapshot(), 2);
        check(engine.state(), 43);
        bytes cut = engine.snapshot();
        cut.pop_back();
        CHECK_THROWS_AS(engine.restore(cut, 3), wire::decode_error);
        check(engine.state(), 43);
    });
}

TEST_CASE("stored members have their values, whatever the initialisers") {
    for_each_release([](const path& release) {
        const auto jobs = open<std::vector<job>>(release, "jobs");
        CHECK(jobs == std::vector<job>{{"", {5, false}, -1},
                                       {"inner default", {3, true}, -1},
                                       {"zero", {0, false}, 0}});
    });
}

TEST_CASE("a stored partition goes on, and its checkpoint is known") {
    for_each_release([](const path& release) {
        auto east = open<partition>(release, "accumulator");
        CHECK(east.next() == 3);
        CHECK(east.state().size() == 3);
        wire::error why;
        CHECK(east.advance(contents(release / "accumulator_increment"), why));
        CHECK(east.next() == 6);
        CHECK(east.state().find("to")->value() == 2);

        auto known = open<stream::checkpoint>(release, "checkpoint");
        const auto proof = open<stream::certificate>(release, "certificate");
        CHECK(known.latest() == proof);
        CHECK(proof.epoch == 1);
        CHECK(proof.find("east")->offsets.at("east") == stream::offset_range{0, 6});
        CHECK(proof.find("west")->watermark == -5);
        const auto plan = open<stream::plan>(release, "plan");
        CHECK(plan.members == texts{"east", "west"});
        CHECK(plan.id() == proof.plan_id);
    });
}

TEST_CASE("a stored increment leads to the bytes of its certificate") {
    for_each_release([](const path& release) {
        auto east = open<partition>(release, "accumulator");
        wire::error why;
        REQUIRE(east.advance(contents(release / "accumulator_increment"), why));
        const auto proof = open<stream::certificate>(release, "certificate");
        CHECK(stream::verify(proof, "east", east.checkpoint_bytes()).ok());
    });
}

TEST_CASE("a stored folder gives its lease and its checkpoint") {
    for_each_release([](const path& release) {
        // A store may tidy up, so it gets a copy.
        text place = (std::filesystem::temp_directory_path() / "joinery-XXXXXX").string();
        REQUIRE(::mkdtemp(place.data()) != nullptr);
        std::filesystem::copy(release / "store", place, std::filesystem::copy_options::recursive);
        stream::directory_store disk(place);
        const auto lease = wire::decode<crdt::lease>(disk.load("lease").value());
        CHECK(lease == crdt::lease{6, true, 1234});
        CHECK(crdt::next_incarnation(lease, 1234, 0) == 6);
        CHECK(crdt::next_incarnation(lease, 1233, 0) == 7);
        const stream::archive kept(disk);
        const auto proofs = kept.certificates();
        REQUIRE(proofs.size() == 1);
        stream::transfer found;
        CHECK(kept.load(proofs[0], found).empty());
        REQUIRE(found.complete(proofs[0]));
        wire::error why;
        const auto west = partition::resume(found.serve(proofs[0].find("west")->root).value(), why);
        REQUIRE(west);
        CHECK(west->next() == 2);
        CHECK(west->state().find("that")->value() == 1);
        std::filesystem::remove_all(place);
    });
}

TEST_CASE("stored aggregates and ids have their values") {
    for_each_release([](const path& release) {
        auto windows = open<stream::windowed<tags>>(release, "windowed");
        CHECK(windows.size() == 2);
        CHECK(windows.find(0)->elements() == texts{"at 0"});
        CHECK(windows.expired(-60));
        CHECK(windows.is_emitted(0));
        CHECK(!windows.is_emitted(60));
        CHECK(windows.late() == 1);
        const auto parts = open<stream::partitioned<crdt::g_counter>>(release, "partitioned");
        CHECK(parts.find("east")->value() == 5);
        CHECK(parts.total().value() == 11);
        const auto sums = open<stream::source_keyed<sum>>(release, "source_keyed");
        CHECK(sums.find(ann)->all == -7);
        CHECK(sums.total().all == -4);
        const auto times = open<stream::frontier>(release, "frontier");
        CHECK(times.read(texts{"east", "west"}) == 400);
        auto offsets = open<stream::offset_filter>(release, "offset_filter");
        CHECK(offsets.prefix("east") == 3);
        CHECK(offsets.admit("east", 6).first == stream::admission::duplicate);
        CHECK(open<replica_id>(release, "replica_id") == ann);
        CHECK(open<crdt::dot>(release, "dot") == crdt::dot{ann, 77});
    });
}
