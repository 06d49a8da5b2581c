// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../support/samples.hpp"

#include "../../support/disk.hpp"
#include <stream/archive.hpp>
#include <stream/directory_store.hpp>
#include <stream/transfer.hpp>

#include <map>

namespace archive_disk_test {

using namespace stream_test;
namespace testing = joinery::testing;
using stream::list_state;
using store_type = stream::basic_directory_store<testing::disk_files>;
using archive = stream::archive<store_type>;

namespace {

const std::filesystem::path records = "/store/records";

// A job with one member, of whose bytes a little changes from epoch to epoch.
class job {
public:
    explicit job(std::uint64_t seed, std::size_t size = 9000) : chance_(seed), bytes_(size) {
        for (auto& each : bytes_) each = static_cast<std::byte>(chance_.below(256));
    }
    stream::certificate next() {
        bytes_[static_cast<std::size_t>(chance_.below(bytes_.size()))] ^= std::byte{1};
        auto what = said(++epoch_, "p0", "");
        what.root = pool.add_local(bytes_, epoch_);
        what.bytes = bytes_.size();
        CHECK(state_.submit(what).first == stream::verdict::accepted);
        return *newest(state_);
    }
    /// The same with all bytes changed.
    stream::certificate anew() {
        for (auto& each : bytes_) each ^= std::byte{1};
        return next();
    }
    stream::transfer pool;

private:
    rng chance_;
    std::vector<std::byte> bytes_;
    std::uint64_t epoch_ = 0;
    stream::checkpoint state_ = with_plan({"p0"}, stream::ack_policy::nobody);
};

store_type open(testing::disk& on) { return store_type("/store", on.files()); }

// Whether exactly these can be had, whole.
bool holds(const archive& kept, const std::vector<stream::certificate>& all) {
    for (const auto& each : all) {
        stream::transfer to;
        if (!kept.load(each, to).empty()) return false;
    }
    return kept.certificates() == all;
}

} // namespace

TEST_CASE("a list of checkpoints that cannot be read costs none of them") {
    testing::disk disk(1);
    job source(1);
    store_type store = open(disk);
    archive kept(store);
    CHECK(kept.state() == list_state::whole);
    std::vector<stream::certificate> all;
    for (int i = 0; i < 4; ++i) kept.keep(source.pool, all.emplace_back(source.next()));
    const auto keep_next = [&] { kept.keep(source.pool, all.emplace_back(source.next())); };

    SUBCASE("one flipped bit: the copy stands in, and both are written anew") {
        CHECK(disk.flip_bit(records / "checkpoints"));
        CHECK(kept.state() == list_state::copied);
        CHECK(holds(kept, all));
        SUBCASE("by keep") { keep_next(); }
        SUBCASE("by forget_below") {
            kept.forget_below(3);
            all.erase(all.begin(), all.begin() + 2);
        }
        CHECK(kept.state() == list_state::whole);
        CHECK(disk.flip_bit(records / "checkpoints-copy"));
        CHECK(holds(kept, all));
    }
    SUBCASE("a sector that fails") {
        CHECK(disk.spoil(records / "checkpoints"));
        CHECK(kept.state() == list_state::copied);
        keep_next();
        CHECK(kept.state() == list_state::whole);
        CHECK(holds(kept, all));
    }
    SUBCASE("reads that fail change nothing") {
        const auto objects = store.digests();
        disk.faults.read_errors = 1000;
        CHECK_THROWS_AS(kept.certificates(), stream::store_failure);
        CHECK_THROWS_AS(kept.forget_below(9), stream::store_failure);
        CHECK_THROWS_AS(kept.keep(source.pool, all.back()), stream::store_failure);
        disk.faults.read_errors = 0;
        CHECK(store.digests() == objects);
        CHECK(holds(kept, all));
    }
    SUBCASE("without a copy all objects stay until the list is made again") {
        CHECK(disk.flip_bit(records / "checkpoints"));
        CHECK(disk.flip_bit(records / "checkpoints-copy"));
        CHECK(kept.state() == list_state::lost);
        const auto objects = store.digests();
        kept.forget_below(9);
        CHECK(store.digests() == objects);
        const auto before = all;
        keep_next();
        CHECK(kept.certificates() == std::vector{all.back()});
        const auto late = source.next();
        kept.keep(source.pool, late);
        kept.forget_below(late.epoch);
        CHECK(kept.state() == list_state::lost);
        for (const auto& each : objects) CHECK(store.contains(each));
        all = {late};
        SUBCASE("from certificates that are known elsewhere") {
            kept.relist(before);
            all = before;
            all.push_back(late);
        }
        SUBCASE("from nothing: they are given up") {
            kept.relist({});
            kept.forget_below(0);
            CHECK(store.digests().size() < objects.size());
        }
        CHECK(kept.state() == list_state::whole);
        CHECK(holds(kept, all));
    }
    SUBCASE("leaves that cannot be read: their chunks stay") {
        const auto objects = store.digests();
        char name[33];
        const auto& root = all.back().submissions[0].root;
        std::snprintf(name, sizeof name, "%016llx%016llx", static_cast<unsigned long long>(root.hi),
                      static_cast<unsigned long long>(root.lo));
        CHECK(disk.flip_bit(std::filesystem::path("/store/objects") / name));
        kept.forget_below(all.back().epoch);
        CHECK(store.digests() == objects);
        kept.keep(source.pool, all.back());
        kept.forget_below(all.back().epoch);
        CHECK(store.digests().size() < objects.size());
        CHECK(holds(kept, {all.back()}));
    }
}

TEST_CASE("one damaged place in many chunks that were written together costs one of them") {
    job source(1, 200'000);
    std::size_t whole = 0;
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        testing::disk disk(seed);
        store_type store = open(disk);
        archive kept(store);
        const auto what = source.next();
        kept.keep(source.pool, what);
        std::vector<std::string> packs;
        CHECK(disk.files().list("/store/packs", packs) == 0);
        REQUIRE(packs.size() == 1);
        CHECK(disk.flip_bit("/store/packs/" + packs.front()));
        disk.kill(1);
        store_type reopened = open(disk);
        stream::transfer to;
        const auto found = archive(reopened).load(what, to);
        CHECK(found.size() <= 1);
        whole += found.empty() ? 1U : 0U;
        archive(reopened).keep(source.pool, what);
        CHECK(holds(archive(reopened), {what}));
    }
    CHECK(whole < 10); // the table, or the digest of the file
}

TEST_CASE("what is left of chunks that were written together is moved together") {
    testing::disk disk(1);
    job source(1, 200'000);
    store_type store = open(disk);
    archive kept(store);
    std::vector<std::string> packs;
    for (int i = 0; i < 30; ++i) {
        stream::certificate what;
        for (int changes = 0; changes < 10; ++changes) what = source.next();
        kept.keep(source.pool, what);
        kept.forget_below(what.epoch);
        CHECK(holds(kept, {what}));
    }
    CHECK(disk.files().list("/store/packs", packs) == 0);
    std::uint64_t bytes = 0;
    for (const auto& each : packs) {
        const int file = disk.files().open("/store/packs/" + each);
        bytes += static_cast<std::uint64_t>(disk.files().size(file));
        disk.files().close(file);
    }
    CHECK(bytes < 3 * 200'000);
}

TEST_CASE("an archive forgets on a full disk, and then has room") {
    for (const bool out_of_files : {false, true}) {
        testing::disk disk(1);
        job source(1);
        store_type store = open(disk);
        archive kept(store);
        std::vector<stream::certificate> all;
        (out_of_files ? disk.faults.max_files : disk.faults.max_bytes) = out_of_files ? 30 : 60'000;
        const auto fill = [&] {
            for (;;) kept.keep(source.pool, all.emplace_back(source.next()));
        };
        CHECK_THROWS_AS(fill(), stream::store_failure);
        // To the last byte, so that not even a shorter list has room.
        const auto exactly = [&] {
            for (std::size_t size = 4096; size > 0; size /= 2)
                for (std::uint64_t i = 0;; ++i) {
                    std::vector<std::byte> bytes(size);
                    std::fill(bytes.begin(), bytes.end(), static_cast<std::byte>(i));
                    store.put({size, i}, bytes);
                }
        };
        CHECK_THROWS_AS(exactly(), stream::store_failure);
        all.pop_back();
        kept.forget_below(all.back().epoch);
        CHECK(holds(kept, {all.back()}));
        const auto next = source.next();
        kept.keep(source.pool, next);
        CHECK(holds(kept, {all.back(), next}));
    }
}

TEST_CASE("an archive loses no checkpoint to outages, errors, full disks and flipped bits") {
    std::uint64_t outages = 0, full = 0, flipped = 0, errors = 0;
    const auto all_seeds = seeds(1000);
    for (const std::uint64_t seed : all_seeds) {
        INFO("JOINERY_SEED=" << seed);
        rng chance(seed);
        auto chances = testing::disk_faults::usual();
        const std::size_t size = seed % 4 < 2 ? 9000 : 40'000; // in files of their own, or together
        if (seed % 2 == 0) chances.max_bytes = 4 * size;
        testing::disk disk(seed);
        job source(seed, size);
        std::map<std::uint64_t, stream::certificate> there;
        for (int life = 0; life < 6; ++life) {
            disk.faults = chances;
            disk.stop_after(50 + chance.below(600));
            std::optional<store_type> store;
            while (!disk.is_stopped()) {
                try {
                    if (!store) store.emplace(open(disk));
                    archive kept(*store);
                    if (chance.chance(2, 3)) {
                        auto what = source.next();
                        if (chance.chance(1, 4)) what = source.anew();
                        kept.keep(source.pool, what);
                        there.emplace(what.epoch, what);
                    } else if (!there.empty()) {
                        auto floor = there.rbegin()->first - chance.below(2);
                        there.erase(there.begin(), there.lower_bound(floor));
                        kept.forget_below(floor);
                    }
                } catch (const stream::store_failure&) {}
            }
            chance.chance(1, 2) ? disk.cut_power() : disk.kill(1);
            disk.faults = testing::disk_faults();
            if (chance.chance(1, 2))
                disk.flip_bit(records / (seed % 3 == 0 ? "checkpoints" : "checkpoints-copy"));
            store.reset();
            store.emplace(open(disk));
            const archive kept(*store);
            const auto listed = kept.certificates();
            CHECK(kept.state() != list_state::lost);
            for (const auto& [epoch, each] : there) {
                CHECK(std::find(listed.begin(), listed.end(), each) != listed.end());
                stream::transfer to;
                CHECK(kept.load(each, to).empty());
            }
            disk.kill(1);
        }
        outages += disk.counts().outages;
        full += disk.counts().full;
        flipped += disk.counts().flipped;
        errors += disk.counts().sync_errors;
    }
    MESSAGE(all_seeds.size() << " runs: " << outages << " outages, " << full << " times full, "
                             << flipped << " bits flipped, " << errors << " syncs failed");
    if (all_seeds.size() < 20) return; // too few to meet everything
    for (const auto count : {outages, full, flipped, errors}) CHECK(count > 0);
}

} // namespace archive_disk_test
