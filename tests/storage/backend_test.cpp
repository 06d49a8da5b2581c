// SPDX-License-Identifier: Apache-2.0
#include "../extras/support/scratch.hpp"
#include "bucket_backend.hpp"

#include "../support/backend_suite.hpp"
#include "../support/disk.hpp"
#include <extras/store_result.hpp>
#include <gossip/storage.hpp>
#include <storage/file_backend.hpp>
#include <stream/directory_store.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <memory>
#include <span>
#include <string>
#include <sys/file.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace backend_test {

namespace storage = joinery::storage;
namespace testing = joinery::testing;
using storage_test::bug;
using kind = storage::store_request::kind;

namespace {

std::string joined(const std::vector<std::string>& lines) {
    std::string all;
    for (const auto& each : lines) all += each + "\n";
    return all;
}
std::string check_bucket(bug planted) {
    storage_test::bucket place;
    return joined(
        testing::check_backend([&] { return storage_test::bucket_backend(place, planted); },
                               {.set_failing = [&](bool on) { place.loses_replies = on; }}));
}

// A disk whose folders cannot be synced while the test says so.
struct stuck_folders : storage::record_files {
    std::shared_ptr<bool> is_stuck = std::make_shared<bool>(false);
    int sync(int handle) {
        return *is_stuck && size(handle) < 0 ? -EIO : record_files::sync(handle);
    }
};

// A real disk that counts calls.
struct counted_files : storage::record_files {
    struct counts {
        int writes = 0, syncs = 0, closes = 0;
        bool fails_writes = false, fails_syncs = false;
    };
    std::shared_ptr<counts> seen = std::make_shared<counts>();

    std::int64_t write(int handle, std::span<const std::byte> from) {
        ++seen->writes;
        const auto written = record_files::write(handle, from);
        return seen->fails_writes ? -ENOSPC : written;
    }
    int sync(int handle) {
        ++seen->syncs;
        return seen->fails_syncs ? -EIO : record_files::sync(handle);
    }
    void close(int handle) {
        ++seen->closes;
        record_files::close(handle);
    }
};

// A folder whose record "log" has two bytes, and is open.
struct open_log {
    open_log() {
        REQUIRE((write(1) && write(1)));
        *files.seen = {};
    }
    bool write(std::size_t size, kind what = kind::append, const std::string& name = "log") {
        const std::vector<storage::store_request> one{
            {1, what, name, std::vector<std::byte>(size)}};
        return backend.perform(one).at(0).ok();
    }

    extras_test::scratch place;
    std::filesystem::path folder = place.path() / "data", log = folder / "log";
    counted_files files;
    storage::basic_file_backend<counted_files> backend{folder, 100, files};
};

// A power failure frees the lock, so two of these can be open.
struct powered : storage::basic_file_backend<testing::disk_files> {
    static bool is_locked() { return false; }
};

auto open_on(testing::disk& disk) {
    return storage::basic_file_backend("/app/data", 1000, disk.files());
}
bool append_ones(auto& backend) {
    const storage::store_request write{1, kind::append, "log", std::vector(20, std::byte{1})};
    return backend.perform({&write, 1}).at(0).ok();
}

// Takes a lock as release 0.2 does.
class old_lock {
public:
    explicit old_lock(const std::filesystem::path& path)
        : handle_(::open(path.c_str(), O_RDONLY | O_CLOEXEC)),
          is_held_(::flock(handle_, LOCK_EX | LOCK_NB) == 0) {
        REQUIRE(handle_ >= 0);
    }
    old_lock(const old_lock&) = delete;
    old_lock& operator=(const old_lock&) = delete;
    ~old_lock() { ::close(handle_); }
    bool is_held() const { return is_held_; }

private:
    int handle_;
    bool is_held_;
};

} // namespace

TEST_CASE("The file backend passes the suite on a real disk") {
    const extras_test::scratch place;
    CHECK(joined(testing::check_backend([&] { return storage::file_backend(place.path() / "a"); },
                                        {.many = 20})) == "");
}

TEST_CASE("The file backend passes the suite through failed writes and power failures") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        CAPTURE(seed);
        testing::disk disk(seed);
        const auto open = [&] {
            disk.cut_power();
            return powered{storage::basic_file_backend("/data", 2'000'000, disk.files())};
        };
        const auto set_failing = [&](bool on) {
            disk.faults.sync_errors = disk.faults.write_errors = on ? 300 : 0;
        };
        CHECK(joined(testing::check_backend(open, {set_failing, 20, seed})) == "");
    }
}

TEST_CASE("A bucket without append, lock and birth times passes the suite") {
    CHECK(check_bucket(bug::none) == "");
}

TEST_CASE("The suite names each planted bug of a backend") {
    for (const auto& each : std::vector<std::pair<bug, std::string>>{
             {bug::unpadded_numbers, "appends keep their order"},
             {bug::one_page, "all of many records are listed"},
             {bug::erases_by_prefix, "an erase leaves records with similar names"},
             {bug::replace_keeps_appends, "a replace drops what was appended"},
             {bug::drops_empty, "a record may be empty"},
             {bug::forgets_count, "an append follows what an earlier process wrote"},
             {bug::keeps_failed_append, "an append after a failed one follows"},
             {bug::hides_failures, "a write that fails says so"},
             {bug::no_fence, "a second user is refused, or fences the first"},
             {bug::constant_birth, "births are 0, or greater for later records"},
             {bug::birth_not_kept, "a record is found with the birth"},
             {bug::sorts_results, "each write has a result with its id"}}) {
        CAPTURE(each.second);
        CHECK(check_bucket(each.first).find(each.second) != std::string::npos);
    }
}

TEST_CASE("No append to a new file succeeds before its name is synced") {
    const extras_test::scratch place;
    const stuck_folders files;
    storage::basic_file_backend backend(place.path(), 100, files);
    const auto append = [&](std::size_t size) {
        const std::vector<storage::store_request> one{
            {1, kind::append, "log", std::vector<std::byte>(size)}};
        return backend.perform(one).at(0).ok();
    };
    *files.is_stuck = true;
    CHECK_FALSE(append(1));
    CHECK_FALSE(append(2));
    *files.is_stuck = false;
    CHECK(append(4));
    CHECK(std::filesystem::file_size(place.path() / "log") == 4);
}

TEST_CASE("A record survives a power failure although the start that made its folder was killed") {
    for (std::uint64_t seed = 0; seed < 140; ++seed) {
        CAPTURE(seed);
        testing::disk disk(seed);
        disk.stop_after(1 + seed % 10);
        try {
            open_on(disk);
        } catch (const storage::store_failure&) {}
        disk.kill(1);
        {
            auto backend = open_on(disk);
            backend.read_all();
            REQUIRE(append_ones(backend));
        }
        disk.cut_power();
        CHECK(open_on(disk).read_all().size() == 1);
    }
}

TEST_CASE("An empty folder opens on a file system that may not change or show those above it") {
    struct confined_files : storage::record_files {
        std::string folder;
        int refusal = 0;

        int make_directory(const std::filesystem::path&) const { return refusal; }
        int open(const std::filesystem::path& path) {
            return path.string().starts_with(folder) ? record_files::open(path) : refusal;
        }
    };
    for (const int refusal : {-EACCES, -ENOENT, -EXDEV, -EINVAL}) {
        const extras_test::scratch place;
        storage::basic_file_backend backend(place.path(), 1000,
                                            confined_files{{}, place.path(), refusal});
        CHECK(backend.read_all().empty());
        CHECK(append_ones(backend));
    }
}

TEST_CASE("What read_all returns is durable, although an earlier process failed to sync it") {
    for (std::uint64_t seed = 0; seed < 140; ++seed) {
        CAPTURE(seed);
        testing::disk disk(seed);
        {
            auto backend = open_on(disk);
            backend.read_all();
            REQUIRE(append_ones(backend));
            disk.faults.sync_errors = 1000;
            disk.stop_after(1 + seed % 7);
            REQUIRE_FALSE(append_ones(backend));
        }
        disk.faults = {};
        disk.kill(1);
        const auto found = open_on(disk).read_all().at(0).bytes;
        disk.cut_power();
        CHECK(open_on(disk).read_all().at(0).bytes == found);
    }
}

TEST_CASE_FIXTURE(open_log, "An append is one write and one sync of an open file") {
    auto moved = std::move(backend);
    backend = std::move(moved);
    for (int i = 0; i < 3; ++i) CHECK(write(30));
    CHECK(files.seen->writes == 3);
    CHECK(files.seen->syncs == 3);
    CHECK(files.seen->closes == 0);
    CHECK_FALSE(write(9)); // beyond max_record
    CHECK(std::filesystem::file_size(log) == 92);
}

TEST_CASE_FIXTURE(open_log, "A failed append to an open file is cut off, and closes it") {
    SUBCASE("write") { files.seen->fails_writes = true; }
    SUBCASE("sync") { files.seen->fails_syncs = true; }
    CHECK_FALSE(write(8));
    CHECK(std::exchange(*files.seen, {}).closes == 1);
    CHECK(write(4));
    CHECK(std::filesystem::file_size(log) == 6);
}

TEST_CASE_FIXTURE(open_log, "An append goes to the file that has the record's name now") {
    SUBCASE("replaced by the backend") { CHECK(write(2, kind::replace)); }
    SUBCASE("replaced by a copy") {
        std::filesystem::copy_file(log, folder / "other");
        std::filesystem::rename(folder / "other", log);
    }
    CHECK(write(98));
    CHECK(std::filesystem::file_size(log) == 100);
}

TEST_CASE_FIXTURE(open_log, "Nothing is appended to a file that something else has changed") {
    SUBCASE("deleted") { std::filesystem::remove(log); }
    SUBCASE("truncated") { std::filesystem::resize_file(log, 0); }
    SUBCASE("extended") { std::filesystem::resize_file(log, 3); }
    SUBCASE("overwritten at the same size") { std::ofstream(log) << "ab"; }
    SUBCASE("replaced at the same size") {
        std::ofstream(folder / "other") << "ab";
        std::filesystem::rename(folder / "other", log);
    }
    SUBCASE("changed since read_all") {
        const auto elsewhere = place.path() / "elsewhere";
        backend = decltype(backend)(elsewhere, 100, files);
        backend = decltype(backend)(folder, 100, files);
        backend.read_all();
        std::ofstream(log) << "ab";
    }
    const storage::store_request append{1, kind::append, "log", {std::byte{1}}};
    for (int tries = 0; tries < 2; ++tries) {
        const storage::store_result result = backend.perform({&append, 1}).at(0);
        CHECK(result.was_changed);
        CHECK(result.error == "something else has changed or deleted " + log.string());
    }
    CHECK(files.seen->writes == 0);
    CHECK((write(5, kind::replace) && write(1)));
}

TEST_CASE_FIXTURE(open_log, "An append fails if a restart would not find the open file") {
    const auto elsewhere = place.path() / "elsewhere";
    SUBCASE("the folder is deleted") { std::filesystem::remove_all(folder); }
    SUBCASE("the folder has moved") { std::filesystem::rename(folder, elsewhere); }
    SUBCASE("a link leads to it") {
        std::filesystem::rename(log, elsewhere);
        std::filesystem::create_symlink(elsewhere, log);
    }
    CHECK_FALSE(write(1));
}

TEST_CASE_FIXTURE(open_log, "At most four files stay open, and no erased one") {
    CHECK(write(0, kind::erase));
    CHECK(files.seen->closes == 2); // the file, and the folder after its sync
    for (int i = 0; i < 9; ++i) CHECK(write(0, kind::replace, std::to_string(i)));
    *files.seen = {};
    for (int i = 0; i < 9; ++i) {
        CHECK(write(1, kind::append, std::to_string(i)));
        CHECK(i + 1 - files.seen->closes <= 4);
    }
}

TEST_CASE_FIXTURE(open_log, "Records are listed without being read, and are read one at a time") {
    REQUIRE(write(3, kind::replace, "other"));
    std::ofstream(folder / "half.joinery-new") << "left by a crash";
    std::ofstream(folder / "Notes.txt") << "no record";
    std::filesystem::create_directory(folder / "folder");
    storage::any_backend any = std::move(backend);
    *files.seen = {};
    CHECK(any.record_names() == std::vector<std::string>{"folder", "log", "other"});
    CHECK(files.seen->syncs == 1); // of the folder; each read has one too
    CHECK_FALSE(std::filesystem::exists(folder / "half.joinery-new"));

    CHECK(any.read_one("other").value().bytes.size() == 3);
    CHECK_FALSE(any.read_one("folder").value().readable);
    CHECK_FALSE(any.read_one("missing"));
    CHECK_THROWS_AS(any.read_one("../data/log"), storage::store_failure);
}

TEST_CASE_FIXTURE(open_log, "A release closes the record's file") {
    backend.release("missing");
    CHECK(files.seen->closes == 0);
    backend.release("log");
    CHECK(files.seen->closes == 1);
    CHECK(backend.read_one("log").value().bytes.size() == 2);
}

TEST_CASE_FIXTURE(open_log, "An append follows what read_one has found of a changed record") {
    std::ofstream(log, std::ios::app) << "more";
    REQUIRE_FALSE(write(1));
    CHECK(backend.read_one("log").value().bytes.size() == 6);
    CHECK(write(1));
    CHECK(std::filesystem::file_size(log) == 7);
}

TEST_CASE("What read_one returns after a failed write is durable, and takes appends") {
    for (const bool exists : {false, true})
        for (std::uint64_t calls = 1; calls < 12; ++calls) {
            CAPTURE(calls);
            testing::disk disk(calls);
            auto backend = open_on(disk);
            backend.record_names();
            if (exists) REQUIRE(append_ones(backend));
            disk.stop_after(calls);
            append_ones(backend);
            disk.kill(2); // no process of this test, so the disk only works again

            const auto size_in = [](auto&& place) {
                return place.read_one("log").value_or(storage::stored_record{}).bytes.size();
            };
            const std::size_t size = size_in(backend);
            testing::disk after_outage = disk;
            after_outage.cut_power();
            CHECK(size_in(open_on(after_outage)) == size);
            CHECK((append_ones(backend) && append_ones(backend)));
            CHECK(size_in(backend) == size + 40);
        }
}

TEST_CASE("A backend that reads only all records at once says so through any_backend") {
    static_assert(!storage::random_access_backend<storage_test::bucket_backend>);
    storage_test::bucket place;
    storage::any_backend any = storage_test::bucket_backend(place, bug{});
    const doctest::Contains advice("use a storage::file_backend");
    CHECK_THROWS_WITH_AS(any.record_names(), advice, storage::store_failure);
    CHECK_THROWS_WITH_AS(any.read_one("log"), advice, storage::store_failure);
    CHECK_THROWS_WITH_AS(any.release("log"), advice, storage::store_failure);
}

TEST_CASE("The file backend writes nothing under a name that is no record's") {
    const extras_test::scratch place;
    storage::file_backend backend(place.path() / "in");
    const std::vector<storage::store_request> one{{1, kind::replace, "../out", {}}};
    CHECK(backend.perform(one).at(0).error == "no name for a record: ../out");
    CHECK_FALSE(std::filesystem::exists(place.path() / "out"));
}

TEST_CASE("A process refuses a folder's second user although flock does nothing") {
    const extras_test::scratch place;
    storage::record_files files;
    const int handle = files.lock(place.path());
    REQUIRE(::flock(handle, LOCK_UN) == 0); // as under Emscripten
    CHECK_THROWS_AS(storage::file_backend(place.path()), storage::store_in_use);
    files.unlock(handle);
    CHECK_NOTHROW(storage::file_backend(place.path()));
}

TEST_CASE("Records and directory stores lock what release 0.2 locks") {
    const extras_test::scratch records, store;
    {
        const storage::file_backend backend(records.path());
        const joinery::stream::directory_store first(store.path()), second(store.path());
        CHECK_FALSE(old_lock(records.path() / ".lock").is_held());
        CHECK_FALSE(old_lock(store.path()).is_held());
    }
    const old_lock file(records.path() / ".lock"), folder(store.path());
    CHECK((file.is_held() && folder.is_held()));
    CHECK_THROWS_AS(storage::file_backend(records.path()), joinery::stream::store_in_use);
    CHECK_THROWS_AS(joinery::stream::directory_store(store.path()), storage::store_in_use);
}

TEST_CASE("The names of release 0.2 take designators and find their functions") {
    struct component {
        std::uint64_t told = 0;
        void stored(std::uint64_t id, std::uint64_t) { told = id; }
        void failed(std::uint64_t) {}
    } its;
    const joinery::gossip::store_request write{
        .id = 3, .what = kind::erase, .name = "a", .bytes = {}};
    const auto& [id, what, name, bytes] = write;
    tell(its, joinery::extras::store_result{.id = id, .born = 0, .error = {}});
    CHECK(its.told == 3);
    const extras_test::scratch place;
    joinery::storage::posix_files files;
    make_folders(files, place.path() / name);
    CHECK(std::filesystem::is_directory(place.path() / "a"));
}

} // namespace backend_test
