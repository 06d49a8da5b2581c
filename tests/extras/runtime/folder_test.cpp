// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../skip.hpp"
#include "../support/child.hpp"
#include "../support/scratch.hpp"

#include "../../support/disk.hpp"
#include <extras/folder.hpp>
#include <gossip/random.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <sys/resource.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace folder_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
namespace testing = joinery::testing;
using extras_test::scratch;
using kind = gossip::store_request::kind;
using namespace std::chrono_literals;

namespace {

std::vector<std::byte> bytes(std::string_view text) {
    const auto* from = reinterpret_cast<const std::byte*>(text.data());
    return {from, from + text.size()};
}
std::string text(const std::vector<std::byte>& bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
gossip::store_request write(std::uint64_t id, kind what, std::string name,
                            std::string_view content = {}) {
    return {id, what, std::move(name), bytes(content)};
}

template <class Folder>
std::vector<extras::store_result> results(Folder& of, std::size_t count) {
    std::vector<extras::store_result> all;
    for (int tries = 0; all.size() < count && tries < 5000; ++tries) {
        while (auto next = of.poll()) all.push_back(*next);
        if (all.size() < count) std::this_thread::sleep_for(1ms);
    }
    REQUIRE(all.size() == count);
    return all;
}
extras::store_result perform(extras::folder& in, gossip::store_request what) {
    in.push(std::move(what));
    return results(in, 1).front();
}

std::map<std::string, std::string> contents(const std::vector<gossip::stored_record>& records) {
    std::map<std::string, std::string> all;
    for (const auto& each : records) all[each.name] = each.readable ? text(each.bytes) : "?";
    return all;
}

} // namespace

TEST_CASE("What was stored is there at the next start, with the birth of its file") {
    const scratch place;
    const auto path = place.path() / "new" / "anna";
    std::map<std::string, std::uint64_t> born;
    {
        extras::folder folder(path);
        CHECK(folder.take_records().empty());
        CHECK(folder.is_locked());
        folder.push(write(1, kind::append, "log", "one "));
        folder.push(write(2, kind::append, "log", "two "));
        folder.push(write(3, kind::replace, "snapshot", "old"));
        folder.push(write(4, kind::replace, "snapshot", "new"));
        folder.push(write(5, kind::replace, "gone", "x"));
        folder.push(write(6, kind::erase, "gone"));
        folder.push(write(7, kind::erase, "never-there"));
        folder.push(write(8, kind::append, "log", "three"));
        const auto all = results(folder, 8);
        for (std::size_t i = 0; i < all.size(); ++i) {
            CHECK(all[i].id == i + 1);
            CHECK(all[i].error == "");
        }
        born = {{"log", all[7].born}, {"snapshot", all[3].born}};
        CHECK(all[6].born == 0);
        CHECK(folder.is_idle());
    }
    CHECK((std::filesystem::status(path).permissions() & std::filesystem::perms(0077)) ==
          std::filesystem::perms::none);
    extras::folder again(path);
    const auto records = again.take_records();
    CHECK(contents(records) ==
          std::map<std::string, std::string>{{"log", "one two three"}, {"snapshot", "new"}});
    for (const auto& each : records) CHECK(each.born == born.at(each.name));
    CHECK_THROWS_AS(again.push(write(1, kind::append, "../log")), std::invalid_argument);
}

TEST_CASE("A folder whose log is deleted under it acknowledges nothing more, and is fenced") {
    const scratch place;
    extras::folder folder(place.path());
    REQUIRE(perform(folder, write(1, kind::append, "log", "first")).ok());
    std::filesystem::remove(place.path() / "log");
    CHECK_FALSE(perform(folder, write(2, kind::append, "log", "second")).ok());
    CHECK(folder.fenced().starts_with("something else has changed or deleted"));
}

TEST_CASE("A copy of a record is born later than the record") {
    const scratch place;
    std::uint64_t born = 0;
    {
        extras::folder folder(place.path());
        born = perform(folder, write(1, kind::replace, "log", "x")).born;
    }
    if (!joinery_test::has(born != 0, "a file system that knows when a file was created")) return;
    std::this_thread::sleep_for(20ms);
    std::filesystem::copy_file(place.path() / "log", place.path() / "copy");
    std::filesystem::rename(place.path() / "copy", place.path() / "log");
    CHECK(extras::folder(place.path()).take_records().at(0).born > born);
}

TEST_CASE("One folder belongs to one object, in this process and in others") {
    const scratch place;
    std::optional<extras::folder> first(place.path());
    CHECK_THROWS_AS(extras::folder(place.path()), stream::store_in_use);
    const auto another_process = [&] {
        extras_test::child other([&] {
            try {
                const extras::folder second(place.path());
                return 0;
            } catch (const stream::store_in_use&) {
                return 1;
            }
        });
        return other.wait();
    };
    CHECK(another_process() == 1);
    first.reset();
    CHECK(another_process() == 0);
}

TEST_CASE("What is no file, or too large, is there and unreadable, and stays") {
    const scratch place;
    std::ofstream(place.path() / "target") << "secret";
    std::filesystem::create_symlink(place.path() / "target", place.path() / "link");
    REQUIRE(::mkfifo((place.path() / "pipe").c_str(), 0600) == 0);
    std::filesystem::create_directory(place.path() / "folder");
    std::ofstream(place.path() / "large") << std::string(1001, 'x');
    std::ofstream(place.path() / "log.joinery-new") << "half";
    std::ofstream(place.path() / "Notes.txt") << "the user's";
    extras::folder_options small;
    small.max_record = 1000;
    extras::folder folder(place.path(), small);
    CHECK(contents(folder.take_records()) ==
          std::map<std::string, std::string>{
              {"folder", "?"}, {"large", "?"}, {"link", "?"}, {"pipe", "?"}, {"target", "secret"}});
    CHECK_FALSE(std::filesystem::exists(place.path() / "log.joinery-new"));
    CHECK(std::filesystem::exists(place.path() / "Notes.txt"));

    CHECK_FALSE(perform(folder, write(1, kind::append, "link", "x")).ok());
    CHECK_FALSE(perform(folder, write(2, kind::append, "pipe", "x")).ok());
    CHECK_FALSE(perform(folder, write(3, kind::replace, "log", std::string(1001, 'x'))).ok());
    CHECK(perform(folder, write(4, kind::replace, "link", "mine")).ok());
    std::string target;
    std::ifstream(place.path() / "target") >> target;
    CHECK(target == "secret");
}

TEST_CASE("On a full disk a record stays as it was, and goes on when there is room") {
    const scratch place;
    ::rlimit before{};
    REQUIRE(::getrlimit(RLIMIT_FSIZE, &before) == 0);
    {
        extras::folder folder(place.path());
        CHECK(perform(folder, write(1, kind::append, "log", "kept ")).ok());
        ::rlimit small = before;
        small.rlim_cur = 64 * 1024;
        REQUIRE(::setrlimit(RLIMIT_FSIZE, &small) == 0);
        const std::string much(100 * 1024, 'x');
        const auto appended = perform(folder, write(2, kind::append, "log", much));
        const auto replaced = perform(folder, write(3, kind::replace, "snapshot", much));
        const auto next = perform(folder, write(4, kind::append, "log", "and on"));
        REQUIRE(::setrlimit(RLIMIT_FSIZE, &before) == 0);
        CHECK(appended.error.find("log: File too large") != std::string::npos);
        CHECK_FALSE(replaced.ok());
        CHECK(next.ok());
        CHECK(perform(folder, write(5, kind::replace, "snapshot", much)).ok());
    }
    CHECK_FALSE(std::filesystem::exists(place.path() / "snapshot.joinery-new"));
    CHECK(contents(extras::folder(place.path()).take_records()).at("log") == "kept and on");
}

namespace {

/// A disk whose syncs wait for the test.
class held_files : public joinery::storage::record_files {
public:
    struct gate {
        std::mutex guard;
        std::condition_variable changed;
        bool is_open = true;
        int syncs = 0;

        void set(bool open) {
            const std::lock_guard held(guard);
            is_open = open;
            syncs = 0;
            changed.notify_all();
        }
    };
    explicit held_files(std::shared_ptr<gate> its) : gate_(std::move(its)) {}

    int sync(int handle) {
        std::unique_lock held(gate_->guard);
        gate_->changed.wait(held, [&] { return gate_->is_open; });
        ++gate_->syncs;
        return record_files::sync(handle);
    }

private:
    std::shared_ptr<gate> gate_;
};

} // namespace

TEST_CASE("Nobody waits for a slow disk, and what waits for it shares syncs") {
    const scratch place;
    const auto gate = std::make_shared<held_files::gate>();
    extras::folder_options options;
    options.max_waiting = 1000;
    {
        extras::basic_folder<held_files> folder(place.path(), options, held_files(gate));
        gate->set(false);
        folder.push(write(0, kind::replace, "log", "begin "));
        for (std::uint64_t i = 1; i <= 100; ++i)
            folder.push(write(i, kind::append, "log", "0123456789"));
        CHECK_FALSE(folder.has_room());
        CHECK_FALSE(folder.is_idle());
        CHECK_FALSE(folder.poll());
        gate->set(true);
        for (const auto& each : results(folder, 101)) CHECK(each.ok());
        CHECK(folder.has_room());
        CHECK(gate->syncs <= 4); // file and folder for the first, and as much for all others
    }
    options.patience = 20ms;
    {
        extras::basic_folder<held_files> folder(place.path(), options, held_files(gate));
        gate->set(false);
        folder.push(write(0, kind::append, "log", "late"));
    } // does not hang
    gate->set(true);
    for (int tries = 0; tries < 1000; ++tries) { // the lock is free once the disk has answered
        try {
            extras::folder again(place.path());
            CHECK(contents(again.take_records()).at("log").size() == 1010);
            return;
        } catch (const stream::store_in_use&) {
            std::this_thread::sleep_for(5ms);
        }
    }
    FAIL("the folder stays locked");
}

namespace {

extras::detail::record_writer simulated(const char* path, testing::disk& on) {
    return {joinery::storage::basic_file_backend(path, 1000, on.files()),
            extras::detail::unknown_birth::trusted};
}

} // namespace

TEST_CASE("What was to follow a failed append fails too, until the component knows") {
    testing::disk disk(1);
    auto records = simulated("/data", disk);
    const auto append = [](std::uint64_t id, std::string_view content, std::uint64_t told) {
        return extras::detail::waiting_write{write(id, kind::append, "log", content), told};
    };
    const auto first = std::vector{append(1, "a", 0)};
    CHECK(records.perform(first).at(0).ok());
    disk.faults.sync_errors = 1000;
    const auto second = std::vector{append(2, "b", 1)};
    CHECK_FALSE(records.perform(second).at(0).ok());
    disk.faults.sync_errors = 0;
    // The first of these two was asked for before anybody heard of the failure.
    const auto third = std::vector{append(3, "c", 1), append(4, "b", 2), append(5, "c", 2)};
    const auto done = records.perform(third);
    CHECK_FALSE(done.at(0).ok());
    CHECK(done.at(1).ok());
    CHECK(done.at(2).ok());
    disk.cut_power();
    CHECK(contents(simulated("/data", disk).read_all()).at("log") == "abc");
}

namespace {

/// What a record may be, by the contract of gossip::store_request. Nothing: there is none.
struct expected {
    std::set<std::optional<std::string>> contents{std::nullopt};
    bool must_be_replaced = false;

    void note(const gossip::store_request& what, bool ok) {
        std::optional<std::string> next;
        if (what.what == kind::append) {
            if (ok) next = contents.begin()->value_or("") + text(what.bytes);
            if (!ok) return;
        } else if (what.what == kind::replace) {
            next = text(what.bytes);
        }
        if (ok) contents.clear();
        contents.insert(next);
        must_be_replaced = !ok;
    }
    /// After a power failure, bytes of failed appends may follow.
    bool allows(const std::optional<std::string>& found, bool torn) const {
        return std::any_of(contents.begin(), contents.end(), [&](const auto& each) {
            return each == found || (torn && found && found->starts_with(each.value_or("")));
        });
    }
};

} // namespace

TEST_CASE("Whatever the disk does, what counts as stored is there after a power failure") {
    std::uint64_t failures = 0, outages = 0;
    for (std::uint64_t seed = 0; seed < 300; ++seed) {
        testing::disk disk(seed);
        gossip::random random(seed);
        std::map<std::string, expected> model;
        for (int life = 0; life < 5; ++life) {
            disk.faults = {};
            std::optional records(simulated("/data/anna", disk));
            std::map<std::string, std::string> found = contents(records->read_all());
            for (auto& [name, each] : model) {
                const auto at = found.find(name);
                const auto now = at == found.end() ? std::nullopt : std::optional(at->second);
                CAPTURE(seed);
                REQUIRE(each.allows(now, outages > 0));
                each = {{now}, false};
            }
            disk.faults = testing::disk_faults::usual();
            disk.faults.sync_errors = 100;
            disk.faults.max_bytes = 200 + random.below(300);
            std::uint64_t told = 0;
            for (std::uint64_t left = 1 + random.below(9); left > 0; --left) {
                std::vector<extras::detail::waiting_write> batch;
                const std::uint64_t size = 1 + random.below(4), kinds = random.chance(1, 3) ? 3 : 1;
                for (std::uint64_t i = 0; i < size; ++i) {
                    const std::string name(1, static_cast<char>('a' + random.below(3)));
                    const std::string content(1 + random.below(30), static_cast<char>('a' + i));
                    auto what = std::array{kind::append, kind::replace, kind::erase}.at(
                        random.below(kinds));
                    if (what == kind::append && model[name].must_be_replaced) what = kind::replace;
                    batch.push_back({write(i, what, name, content), told});
                }
                const auto done = records->perform(batch);
                told += done.size();
                for (std::size_t i = 0; i < done.size(); ++i) {
                    model[batch[i].request.name].note(batch[i].request, done[i].ok());
                    failures += done[i].ok() ? 0U : 1U;
                }
            }
            records.reset();
            disk.cut_power();
            ++outages;
        }
    }
    CHECK(failures > 1000);
}

namespace {

/// Notes its batches as "NAME:BYTES ...", and answers as the first record's name says.
struct noting_backend {
    std::vector<std::string>* batches;

    static std::vector<gossip::stored_record> read_all() { return {{"b", {}}, {"a", {}}}; }
    static bool is_locked() { return false; }
    std::vector<extras::store_result> perform(std::span<const gossip::store_request> writes) const {
        if (writes.front().name == "throws") throw stream::store_failure("access denied");
        if (writes.front().name == "forgets") return {};
        std::string& line = batches->emplace_back();
        for (const auto& each : writes) line += each.name + ":" + text(each.bytes) + " ";
        return std::vector<extras::store_result>(writes.size());
    }
};

} // namespace

TEST_CASE("A backend gets one write of a record at a time, and appends joined") {
    std::vector<std::string> batches;
    extras::detail::record_writer writer(noting_backend{&batches},
                                         extras::detail::unknown_birth::doubted);
    const auto done = writer.perform({{write(1, kind::replace, "a", "1")},
                                      {write(2, kind::append, "a", "2")},
                                      {write(3, kind::append, "b", "3")},
                                      {write(4, kind::append, "a", "4")},
                                      {write(5, kind::erase, "a")}});
    CHECK(batches == std::vector<std::string>{"a:1 b:3 ", "a:24 ", "a: "});
    for (std::size_t i = 0; i < 5; ++i) CHECK(done.at(i).id == i + 1);
}

TEST_CASE("A folder takes any backend, and reports what that throws or leaves unanswered") {
    std::vector<std::string> batches;
    extras::folder folder(noting_backend{&batches});
    CHECK(folder.take_records().at(0).name == "a");
    CHECK((!folder.is_locked() && folder.syncs_names()));
    CHECK(perform(folder, write(1, kind::replace, "throws")).error == "access denied");
    CHECK_FALSE(perform(folder, write(2, kind::replace, "forgets")).ok());
    CHECK(perform(folder, write(3, kind::replace, "a")).ok());
}

} // namespace folder_test
