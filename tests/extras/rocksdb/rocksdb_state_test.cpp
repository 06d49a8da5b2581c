// SPDX-License-Identifier: Apache-2.0
#include "../../stream/checkpointer/simulation/followers.hpp"
#include "../../stream/support/journal_keeper.hpp"
#include "../../stream/support/store_model.hpp"
#include "../runtime/checkpointed_job.hpp"

#include <extras/encoded_store.hpp>
#include <extras/rocksdb/rocksdb_state.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/zstd/zstd_compressor.hpp>

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <csignal>
#include <fstream>
#include <sys/resource.h>
#include <sys/stat.h>

namespace rocksdb_state_test {

using namespace joinery;
using namespace std::chrono_literals;
using doctest::Contains;
using extras_test::scratch;
using keyed_support::journal_keeper;

constexpr extras::rocksdb_state_options small{.memory_bytes = 8 << 20};

TEST_CASE("under random faults keyed state on RocksDB equals plain maps") {
    checkpointer_simulation::for_each_seed(0, 1, [](checkpointer_simulation::world& w, auto) {
        const auto folder = std::make_shared<scratch>();
        checkpointer_simulation::play_keyed(w, [&w, folder] {
            return extras::rocksdb_state(folder->path() / std::to_string(w.around.runs.size()),
                                         small);
        });
    });
}

TEST_CASE("under random faults copies on RocksDB equal plain maps") {
    checkpointer_simulation::for_each_seed(0, 1, [](checkpointer_simulation::world& w, auto) {
        auto& followers = checkpointer_simulation::attach_followers(w);
        followers.make_store = [&w, folder = std::make_shared<scratch>()] {
            return extras::rocksdb_state(folder->path() / std::to_string(w.around.runs.size()),
                                         small);
        };
        checkpointer_simulation::play_followers(w, followers);
    });
}

TEST_CASE("large journals are loaded in several runs, also over a group that was there") {
    const scratch folder;
    journal_keeper job;
    stream::keyed_state writer,
        reader(extras::rocksdb_state(folder.path(), small), {.max_pending_bytes = 100'000});
    job.restore(writer);
    const auto written = writer.ordered_table<std::uint16_t>(1),
               read = reader.ordered_table<std::uint16_t>(1);
    std::set<std::uint16_t> plain;
    for (std::uint16_t round = 0; round < 2; ++round) {
        const std::uint16_t step = round == 0 ? 1 : 2;
        for (std::uint16_t key = round; key < 12'000; key += step) {
            if (round == 0) written.put(0, *plain.insert(key).first);
            if (round == 1 && plain.erase(key) != 0) written.erase(0, key);
        }
        job.run_epoch(writer);
        journal_keeper copy = job;
        CHECK(copy.restore(reader).size() == 1);
        std::set<std::uint16_t> found;
        read.scan(0, {}, {}, [&](std::uint16_t key, auto) { found.insert(key); });
        CHECK((found == plain));
    }
}

TEST_CASE("the store on RocksDB equals a plain map, wherever it has met tombstones") {
    const scratch folder;
    // With the least memory it flushes, and forgets the runs of tombstones again and again.
    for (const std::size_t memory_bytes : {small.memory_bytes, std::size_t{16} << 10U}) {
        const std::uint64_t seed = memory_bytes;
        CAPTURE(seed);
        extras::detail::rocksdb_store store(folder.path(), memory_bytes);
        keyed_support::store_model(store, seed).run(40);
    }
}

/// Counts the tombstones that RocksDB steps over in a long run with few live entries.
struct long_run : journal_keeper {
    using list_key = std::pair<std::uint64_t, std::uint64_t>;
    static constexpr std::uint64_t epoch_records = 20, epochs = 70, counted_epochs = 10;

    long_run() { restore(state); }

    /// For the last epochs, with their commits and sweeps.
    std::uint64_t tombstones_per_record(auto process) {
        rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
        for (std::uint64_t number = 0; number < epochs * epoch_records; ++number) {
            if (number == (epochs - counted_epochs) * epoch_records)
                rocksdb::get_perf_context()->Reset();
            process(number);
            if ((number + 1) % epoch_records == 0) run_epoch(state);
        }
        return rocksdb::get_perf_context()->internal_delete_skipped_count /
               (counted_epochs * epoch_records);
    }
    /// Returns whether the list had an item.
    bool pop(std::uint64_t list) const {
        bool is_found = false;
        lists.scan(0, {list, 0U}, {list + 1, 0U}, [&](const list_key& key, auto) {
            is_found = lists.erase(0, key);
            return false;
        });
        return is_found;
    }

    scratch folder;
    stream::keyed_state state{extras::rocksdb_state(folder.path())};
    stream::ordered_table<list_key> lists = state.ordered_table<list_key>(1);
};

TEST_CASE_FIXTURE(long_run, "scans and sweeps do not step over old tombstones again and again") {
    constexpr std::uint64_t limit = 30, live = 40;
    SUBCASE("in a join's buffer") {
        const auto list_of = [](std::uint64_t number) { return number * 0x9e3779b97f4a7c15 >> 1U; };
        CHECK(tombstones_per_record([&](std::uint64_t number) {
                  REQUIRE_FALSE(pop(list_of(number)));
                  lists.put(0, {list_of(number), 0});
                  if (number >= live) REQUIRE(pop(list_of(number - live)));
              }) < limit);
    }
    SUBCASE("in queues that are served in turns") {
        CHECK(tombstones_per_record([&](std::uint64_t number) {
                  lists.put(0, {number % 10, number});
                  if (number >= live) REQUIRE(pop(number % 10));
              }) < limit);
    }
    SUBCASE("in lists that end in tombstones") {
        CHECK(tombstones_per_record([&](std::uint64_t number) {
                  lists.put(0, {number % 10, epochs * epoch_records - number});
                  if (number >= live)
                      lists.erase(0, {number % 10, epochs * epoch_records - number + live});
                  lists.scan(0, {number % 10, 0U}, {number % 10 + 1, 0U}, [](auto&&...) {});
              }) < limit);
    }
    SUBCASE("among timers, of which some are late") {
        const auto timers = state.timers<std::uint64_t>(2);
        CHECK(tombstones_per_record([&](std::uint64_t number) {
                  const stream::timestamp now(1ms * static_cast<int>(number));
                  timers.fire(0, now, [](auto&&...) {});
                  timers.set(0, now + 40ms, number);
                  if ((number + 1) % epoch_records == 0) timers.set(0, {}, number);
              }) < limit);
    }
}

TEST_CASE("only a folder of its own is emptied, and by one state at a time") {
    const scratch folder;
    std::ofstream(folder.path() / "precious") << "data";
    CHECK_THROWS_WITH_AS(extras::rocksdb_state(folder.path()), Contains("has other files"),
                         stream::keyed_state_error);
    CHECK(std::filesystem::exists(folder.path() / "precious"));
    {
        const auto first = extras::rocksdb_state(folder.path() / "own");
        CHECK_THROWS_WITH(extras::rocksdb_state(folder.path() / "own"),
                          Contains("another process"));
    }
    std::filesystem::create_directories(folder.path() / "own/state/left by a crash");
    const auto again = extras::rocksdb_state(folder.path() / "own");
    CHECK_FALSE(std::filesystem::exists(folder.path() / "own/state/left by a crash"));
}

TEST_CASE("other users cannot read the local state, whatever the umask is") {
    const scratch folder;
    const ::mode_t before = ::umask(0);
    const auto store = extras::rocksdb_state(folder.path());
    ::umask(before);
    REQUIRE(std::filesystem::exists(folder.path() / "state/rocksdb"));
    CHECK(std::filesystem::status(folder.path() / "state").permissions() ==
          std::filesystem::perms::owner_all);
}

/// Meanwhile no file can grow beyond a megabyte.
struct full_disk {
    full_disk() {
        ::getrlimit(RLIMIT_FSIZE, &before);
        const rlimit limited{1 << 20, before.rlim_max};
        ::setrlimit(RLIMIT_FSIZE, &limited);
    }
    ~full_disk() {
        ::setrlimit(RLIMIT_FSIZE, &before);
        std::signal(SIGXFSZ, handler);
    }
    rlimit before{};
    void (*handler)(int) = std::signal(SIGXFSZ, SIG_IGN);
};

TEST_CASE(
    "a full disk fails the worker with the folder's name, and another has all that was committed") {
    const scratch folder;
    journal_keeper job;
    stream::keyed_state state(extras::rocksdb_state(folder.path() / "a", small));
    stream::keyed_state loading(extras::rocksdb_state(folder.path() / "b", small)), other;
    job.restore(state);
    const auto table = state.table<std::uint64_t, std::string>(1);
    const auto fill = [&] {
        while (job.epoch < 50) {
            table.put(0, job.epoch + 1, std::string(1'100'000, 'v'));
            job.run_epoch(state);
        }
    };
    {
        const full_disk limit;
        CHECK_THROWS_WITH_AS(fill(), Contains((folder.path() / "a has failed").c_str()),
                             stream::keyed_state_error);
        CHECK_THROWS_WITH(job.restore(loading), Contains("File too large"));
    }
    CHECK_THROWS_WITH(table.contains(0, 1), Contains("after an error needs a restore"));
    job.restore(other);
    CHECK(other.table<std::uint64_t, std::string>(1).contains(0, job.epoch));
}

TEST_CASE("a bit that flips in a staged journal fails the restore") {
    journal_keeper job;
    stream::keyed_state writer;
    job.restore(writer);
    const auto written = writer.table<int, std::string>(1);
    for (int key = 0; key < 3; ++key) written.put(0, key, std::string(100'000, 'v'));
    job.run_epoch(writer);
    const std::vector<std::byte>& bytes = job.journals.at(0).bytes;
    const std::size_t last = bytes.size() - 1;

    for (const std::size_t flipped : {std::size_t{0}, std::size_t{1000}, last / 2, last - 1}) {
        CAPTURE(flipped);
        const scratch folder;
        stream::keyed_state reader(extras::rocksdb_state(folder.path(), small),
                                   {.max_pending_bytes = 100'000});
        reader.begin_restore(job.next_generation());
        reader.load({0, 0, {bytes.begin(), bytes.end() - 1}});
        std::fstream(folder.path() / "state/journal-0")
            .seekp(static_cast<std::streamoff>(flipped))
            .put(static_cast<char>(bytes[flipped] ^ std::byte{1}));
        CHECK_THROWS_WITH_AS(reader.load({0, last, {bytes.back()}}), Contains("is damaged"),
                             stream::keyed_state_error);
    }
}

TEST_CASE("journals are compressed and encrypted by an encoded_store, and restored through it") {
    using checkpointer = extras::shared_checkpointer<>;
    shared_checkpointer_test::job job;
    job.options.has_journals = true;
    job.options.inputs.clear();
    std::ofstream(job.folder.path() / "keys") << std::string(64, 'a') << '\n';
    std::filesystem::permissions(job.folder.path() / "keys", std::filesystem::perms::owner_read);
    struct connection {
        connection(const std::string& file, const extras::codec& how)
            : database(file), store(database, how) {}
        extras::sqlite database;
        extras::encoded_store store;
    };
    const extras::codec at_rest{.compressor = extras::zstd_compressor(),
                                .keys = extras::sodium_keys({.file = job.folder.path() / "keys"})};
    const auto open = [&] {
        const auto both = std::make_shared<connection>(job.file, at_rest);
        return std::shared_ptr<storage::key_value>(both, &both->store);
    };

    const std::string secret(100'000, 's');
    for (const bool is_first : {true, false}) {
        extras::host host = job.host();
        checkpointer checkpoints(host, open, job.options);
        stream::keyed_state state(extras::rocksdb_state(job.folder.path() / "scratch", small));
        const auto table = state.table<int, std::string>(1);
        const auto restore = std::get<checkpointer::restore>(checkpoints.poll(60s).value());
        REQUIRE(state.restore(checkpoints, restore));
        CHECK((table.find(0, 1) == (is_first ? std::nullopt : std::optional(secret))));
        CHECK(checkpoints.status().restored_bytes / secret.size() == (is_first ? 0 : 1));
        if (!is_first) break;
        checkpoints.confirm_restore(restore.generation);
        table.put(0, 1, secret);
        const auto begin = std::get<checkpointer::begin>(checkpoints.poll(60s).value());
        checkpoints.submit(begin.generation, begin.epoch, {.journals = state.seal(begin.epoch)});
        REQUIRE(std::holds_alternative<checkpointer::committed>(checkpoints.poll(60s).value()));
    }
    extras::sqlite(job.file).for_each("", [&](const storage::entry& each) {
        CHECK(each.value.size() < 2000);
        CHECK(each.value.find("string") == std::string::npos); // the table's type
    });
}

} // namespace rocksdb_state_test
