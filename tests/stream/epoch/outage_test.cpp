// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../support/samples.hpp"

#include "../../support/disk.hpp"
#include "../../support/store_outage.hpp"
#include <stream/directory_store.hpp>
#include <testing/store_suite.hpp>

#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace outage_test {

using namespace stream_test;
namespace testing = joinery::testing;
using testing::disk_files;

namespace {

template <class Files>
using store_on = stream::basic_directory_store<Files>;

// The mistakes that only an outage shows: no sync at all, none of the folders, ...
class syncs_nothing : public disk_files {
public:
    explicit syncs_nothing(disk_files files) : disk_files(files) {}
    int sync(int) { return 0; }
};
class syncs_files_only : public disk_files {
public:
    explicit syncs_files_only(disk_files files) : disk_files(files) {}
    int sync(int handle) { return size(handle) < 0 ? 0 : disk_files::sync(handle); }
};
// ... and a failed sync that counts as done.
class ignores_failures : public disk_files {
public:
    explicit ignores_failures(disk_files files) : disk_files(files) {}
    int sync(int handle) { return std::max(disk_files::sync(handle), 0); }
};

template <class Files>
auto opener() {
    return [](disk_files files) { return store_on<Files>("/data/deep/store", Files(files)); };
}

template <class Files>
std::set<std::string> broken_by_outages(std::uint64_t runs) {
    std::set<std::string> all;
    for (std::uint64_t seed = 1; seed <= runs && all.empty(); ++seed)
        all = testing::store_outage(opener<Files>(), seed).run();
    return all;
}

// The store of most tests here, with the files that it left.
struct machine {
    explicit machine(std::uint64_t seed) : disk(seed) { start(); }
    void start() { store.emplace("/data/deep/store", disk.files()); }
    void cut_power() {
        disk.cut_power();
        store.reset();
        start();
    }
    std::vector<std::string> files(const char* folder) {
        std::vector<std::string> names;
        CHECK(disk.files().list(std::filesystem::path("/data/deep/store") / folder, names) == 0);
        return names;
    }

    testing::disk disk;
    std::optional<store_on<disk_files>> store;
};

void add(testing::disk_counts& sum, const testing::disk_counts& each) {
    sum.outages += each.outages;
    sum.lost += each.lost;
    sum.torn += each.torn;
    sum.reordered += each.reordered;
    sum.read_errors += each.read_errors;
    sum.write_errors += each.write_errors;
    sum.sync_errors += each.sync_errors;
    sum.interrupted += each.interrupted;
    sum.cut_short += each.cut_short;
    sum.full += each.full;
}

} // namespace

TEST_CASE("a directory loses nothing that it acknowledged when the power fails") {
    testing::disk_counts sum;
    const auto all = seeds(2000);
    for (const std::uint64_t seed : all) {
        INFO("JOINERY_SEED=" << seed);
        auto chances = testing::disk_faults::usual();
        if (seed % 3 == 0) chances.max_bytes = 20'000;
        if (seed % 3 == 1) chances.max_files = 12;
        testing::store_outage tried(opener<disk_files>(), seed, chances);
        for (const auto& each : tried.run()) FAIL_CHECK(each);
        add(sum, tried.counts());
    }
    MESSAGE(all.size() << " runs, " << sum.outages << " outages, " << sum.lost << " changes lost, "
                       << sum.torn << " torn, " << sum.reordered << " reordered, "
                       << sum.read_errors << " reads failed, " << sum.write_errors << " writes, "
                       << sum.sync_errors << " syncs, " << sum.full << " times full");
    if (all.size() < 20) return; // too few to meet everything
    for (const auto count :
         {sum.outages, sum.lost, sum.torn, sum.reordered, sum.read_errors, sum.write_errors,
          sum.sync_errors, sum.interrupted, sum.cut_short, sum.full})
        CHECK(count > 0);
}

TEST_CASE("a store that does not sync, or only its files, is caught by an outage") {
    CHECK_FALSE(broken_by_outages<syncs_nothing>(50).empty());
    CHECK_FALSE(broken_by_outages<syncs_files_only>(50).empty());
    CHECK_FALSE(broken_by_outages<ignores_failures>(200).empty());
}

TEST_CASE("a directory on a simulated disk keeps every promise of a store") {
    testing::disk disk(1);
    disk.faults.interrupted = disk.faults.cut_short = 200;
    const auto open = [&] { return store_on<disk_files>("/store", disk.files()); };
    for (const auto& each : testing::check_store(open)) FAIL_CHECK(each);
    CHECK(disk.counts().interrupted > 0);
    CHECK(disk.counts().cut_short > 0);
}

TEST_CASE("folders made for a new store are synced, those above it too") {
    for (const std::uint64_t seed : seeds(100)) {
        INFO("JOINERY_SEED=" << seed);
        machine one(seed);
        one.store->save("lease", bytes_of("a"));
        one.cut_power();
        CHECK(one.store->load("lease") == bytes_of("a"));
    }
}

TEST_CASE("a put that fails leaves no file, and is not taken for done") {
    const auto bytes = std::vector<std::byte>(5000);
    const auto name = wire::content_digest(bytes);
    for (const std::uint64_t seed : seeds(100)) {
        INFO("JOINERY_SEED=" << seed);
        machine one(seed);
        one.disk.faults.max_bytes = 3000;
        CHECK_THROWS_AS(one.store->put(name, bytes), stream::store_failure);
        CHECK(one.files("objects").empty());
        one.disk.faults.max_bytes = testing::disk_faults().max_bytes;
        one.disk.faults.sync_errors = 500;
        bool is_put = false;
        while (!is_put) {
            try {
                one.store->put(name, bytes);
                is_put = true;
            } catch (const stream::store_failure&) {
                for (const auto& each : one.files("objects")) CHECK_FALSE(each.ends_with(".new"));
            }
        }
        one.disk.faults.sync_errors = 0;
        one.cut_power();
        CHECK(one.store->get(name) == bytes);
    }
}

TEST_CASE("a failed save leaves the old or the new record, and load tells which") {
    std::set<std::vector<std::byte>> found;
    for (const std::uint64_t seed : seeds(100)) {
        INFO("JOINERY_SEED=" << seed);
        machine one(seed);
        one.store->save("lease", bytes_of("old"));
        one.disk.faults.sync_errors = 700;
        try {
            one.store->save("lease", bytes_of("new"));
        } catch (const stream::store_failure&) {}
        one.disk.faults.sync_errors = 0;
        const auto told = one.store->load("lease").value();
        found.insert(told);
        one.cut_power();
        CHECK(one.store->load("lease") == told);
    }
    if (seeds(100).size() > 20) CHECK(found == std::set{bytes_of("old"), bytes_of("new")});
}

TEST_CASE("an interrupted sync is made again") {
    machine one(1);
    one.disk.faults.interrupted = 700;
    for (int i = 0; i < 20; ++i) one.store->save("lease", bytes_of(std::to_string(i)));
    CHECK(one.disk.counts().interrupted > 20);
    one.cut_power();
    CHECK(one.store->load("lease") == bytes_of("19"));
}

TEST_CASE("a file system that cannot sync folders is accepted, and the store says so") {
    machine one(1);
    CHECK(one.store->syncs_names());
    one.disk.faults.syncs_folders = false;
    one.start();
    CHECK_FALSE(one.store->syncs_names());
    one.store->save("lease", bytes_of("a"));
    CHECK(one.store->load("lease") == bytes_of("a"));
}

TEST_CASE("an earlier state of the whole disk opens as it was") {
    machine one(1);
    one.store->save("lease", bytes_of("old"));
    const testing::disk before = one.disk;
    one.store->save("lease", bytes_of("new"));
    one.disk.roll_back(before);
    one.start();
    CHECK(one.store->load("lease") == bytes_of("old"));
    CHECK(one.disk.counts().rolled_back == 1);
}

} // namespace outage_test
