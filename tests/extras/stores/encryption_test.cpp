// SPDX-License-Identifier: Apache-2.0
// Compression and encryption at rest: the codec, its keys, both wrappers and the tool.
#include "../support/child.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include "../../support/backend_suite.hpp"
#include <crdt/g_counter.hpp>
#include <extras/encoded_backend.hpp>
#include <extras/encoded_store.hpp>
#include <extras/folder.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/tool.hpp>
#include <extras/zstd/zstd_compressor.hpp>
#include <storage/key_value_backend.hpp>
#include <testing/key_value_suite.hpp>
#include <testing/memory_store.hpp>

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <sys/mman.h>
#include <thread>
#include <vector>

namespace encryption_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
namespace testing = joinery::testing;
using doctest::Contains;
using extras::detail::byte_view;
using extras::detail::text_view;
using extras_test::read_file;
using extras_test::scratch;
using extras_test::write_file;
using std::filesystem::path;
using storage::store_error;
using storage::store_failure;
using kind = storage::store_request::kind;
using texts = std::map<std::string, std::string>;
using namespace std::chrono_literals;

namespace {

const std::string old_key = std::string(64, 'a') + '\n', new_key = std::string(64, 'b') + '\n';
const std::string secret = "the secret word is swordfish, " + std::string(200, '!');

/// A file of keys, and a codec that reads it at each use.
struct keyed {
    explicit keyed(const std::string& keys = old_key) {
        set(keys);
        how = {extras::zstd_compressor(), extras::sodium_keys({.file = file, .reload = 0ms})};
    }
    void set(const std::string& keys) const {
        write_file(place.path() / "next", keys);
        std::filesystem::rename(place.path() / "next", file);
    }

    scratch place;
    path file = place.path() / "keys";
    extras::codec how;
};

/// Calls `before` at each write.
struct watched_store : storage::key_value_wrapper {
    watched_store(storage::key_value& its, std::function<void()> f)
        : key_value_wrapper(its), before(std::move(f)) {}
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        before();
        return inner().apply_each(batches, timeout);
    }
    std::function<void()> before;
};

/// Records in memory, whose births are the numbers of their writes.
struct disk {
    texts records;
    std::map<std::string, std::uint64_t> births;
    std::uint64_t writes = 0;
    std::uint64_t fails_after = ~std::uint64_t{0};
};
struct on_disk {
    std::vector<storage::stored_record> read_all() const {
        std::vector<storage::stored_record> all;
        for (const auto& [name, text] : its->records)
            all.push_back({name,
                           {byte_view(text).begin(), byte_view(text).end()},
                           its->births[name],
                           name != "unreadable"});
        return all;
    }
    std::vector<storage::store_result> perform(std::span<const storage::store_request> all) const {
        std::vector<storage::store_result> results;
        for (const auto& [id, what, name, bytes] : all) {
            if (its->writes >= its->fails_after) {
                results.push_back({id, 0, "the disk is full"});
                continue;
            }
            ++its->writes;
            if (what != kind::append) its->records.erase(name);
            if (!its->records.contains(name)) its->births[name] = its->writes;
            if (what != kind::erase) its->records[name] += text_view(bytes);
            results.push_back({id, its->births[name], {}});
        }
        return results;
    }
    disk* its;
};

struct opened {
    opened(storage::any_backend inner, const extras::codec& how) : backend(std::move(inner), how) {
        for (const auto& each : backend.read_all()) {
            found[each.name] = text_view(each.bytes);
            births[each.name] = each.born;
        }
    }
    opened(disk& its, const extras::codec& how) : opened(on_disk{&its}, how) {}
    bool write(kind what, const std::string& name, const std::string& text) {
        const auto bytes = byte_view(text);
        const storage::store_request one{1, what, name, {bytes.begin(), bytes.end()}};
        return backend.perform({&one, 1}).front().ok();
    }

    extras::encoded_backend backend;
    texts found;
    std::map<std::string, std::uint64_t> births;
};

/// Whether opening throws and changes nothing.
bool is_refused(disk its, const extras::codec& how) {
    const std::uint64_t before = its.writes;
    try {
        const opened attempt(its, how);
    } catch (const store_failure&) {
        return its.writes == before;
    }
    return false;
}
bool is_refused(const extras::codec& how, const std::string& stored) {
    try {
        how.decode("name", stored);
    } catch (const store_error&) {
        return true;
    }
    return false;
}
std::string flipped(std::string bytes, std::size_t bit) {
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ 1 << bit % 8);
    return bytes;
}
std::string from_hex(const std::string& digits) {
    std::string bytes;
    for (std::size_t at = 0; at < digits.size(); at += 2)
        bytes += static_cast<char>(std::stoi(digits.substr(at, 2), nullptr, 16));
    return bytes;
}
texts files_in(const path& folder) {
    texts all;
    for (const auto& each : std::filesystem::directory_iterator(folder))
        if (each.path().filename() != ".lock") all[each.path().filename()] = read_file(each);
    return all;
}

} // namespace

TEST_CASE("stores and backends pass their suites through each kind of codec") {
    const keyed ring;
    for (const extras::codec& how :
         {ring.how, extras::codec{.keys = ring.how.keys}, extras::codec{ring.how.compressor}}) {
        testing::memory_store inner;
        CHECK(testing::key_value_suite(
                  [&] { return std::make_shared<extras::encoded_store>(inner, how); },
                  {.operations = 60, .pass_time = [&](auto by) { inner.advance(by); }})
                  .run() == std::vector<std::string>{});
        disk place;
        const auto set_failing = [&](bool on) { place.fails_after = on ? 0 : ~std::uint64_t{0}; };
        struct unlocked : on_disk {
            static bool is_locked() { return false; }
        };
        CHECK(testing::check_backend([&] { return extras::encode_with(how)(unlocked{{&place}}); },
                                     {.set_failing = set_failing, .many = 5}) ==
              std::vector<std::string>{});
    }
    const scratch folder;
    CHECK(testing::check_backend(
              [&] { return extras::encode_with(ring.how)(storage::file_backend(folder.path())); },
              {.many = 5}) == std::vector<std::string>{});
}

TEST_CASE("a value stays raw unless compression helps, and old values open") {
    const extras::codec how{extras::zstd_compressor()};
    gossip::random chance(1);
    std::string noise(4096, 0);
    for (char& each : noise) each = static_cast<char>(chance.next());
    CHECK(how.encode("k", noise) == noise);
    CHECK(how.encode("k", "short") == "short");
    CHECK(how.decode("k", "old") == "old");
    const std::string packed = how.encode("k", secret);
    CHECK(packed.size() < secret.size() / 2);
    CHECK(extras::codec{how.compressor, {}, 1000}.encode("k", secret) == secret);
    CHECK(how.decode("k", how.encode("k", packed)) == packed); // it looks like a header
    const std::string zeros(1U << 20U, 0);
    CHECK(how.encode("k", zeros).size() < 4200);
    CHECK(how.decode("k", how.encode("k", zeros)) == zeros);
    CHECK_THROWS_WITH_AS(extras::codec{}.decode("k", packed), Contains("no compressor"),
                         store_error);
}

TEST_CASE("a compression bomb is refused") {
    const extras::codec how{extras::zstd_compressor()};
    const std::string honest = how.encode("name", std::string(1U << 20U, 0));
    REQUIRE(honest.substr(8, 3) == "\x80\x80\x40");
    const auto stating = [&](const std::string& size) {
        return honest.substr(0, 8) + size + honest.substr(11);
    };
    const Contains unreserved("states a size that its bytes cannot have");
    CHECK_THROWS_WITH(how.decode("name", stating("\x80\x80\x80\x80\x80\x20")), unreserved); // 1 TiB
    CHECK_THROWS_WITH(how.decode("name", honest.substr(0, 200)), unreserved); // no padding
    CHECK_THROWS_WITH(how.decode("name", stating("\x10")), Contains("does not decompress"));
}

TEST_CASE("a flipped bit, swapped values and a wrong key are refused") {
    const keyed ring;
    const std::string stored = ring.how.encode("name", secret);
    CHECK(stored.find("swordfish") == std::string::npos);
    CHECK(stored != ring.how.encode("name", secret));
    std::size_t refused = 0;
    for (std::size_t bit = 0; bit < stored.size() * 8; ++bit)
        refused += is_refused(ring.how, flipped(stored, bit)) ? 1U : 0U;
    MESSAGE("flipped bits refused: " << refused);
    CHECK(refused == stored.size() * 8);
    for (std::size_t size = 0; size < stored.size(); ++size)
        CHECK(is_refused(ring.how, stored.substr(0, size)));

    testing::memory_store inner;
    extras::encoded_store db(inner, ring.how);
    db.put("anna", "1");
    inner.put("ben", *inner.get("anna").value);
    CHECK_THROWS_WITH_AS(db.get("ben"), Contains("ben: it was changed"), store_error);
    CHECK_THROWS_AS(db.scan(""), store_error);
    inner.put("ben", "plain");
    CHECK_THROWS_WITH(db.get("ben"), Contains("add `plain` to"));
    ring.set(new_key + "plain");
    CHECK(db.get("ben").value == "plain");
    CHECK_THROWS_WITH(db.get("anna"), Contains("a key that is not in"));
    CHECK(is_refused(ring.how, stored.substr(0, 8)));
    CHECK_THROWS_WITH(extras::encoded_store(inner, {}).get("anna"), Contains("has no keys"));
}

TEST_CASE("keys come from a file or the environment, and errors do not quote them") {
    const keyed ring;
    const std::string stored = ring.how.encode("name", "text");
    const std::string upper(64, 'A');
    for (const std::string& text :
         {"\xef\xbb\xbf" + upper + "\r\n\r\n", "# keys\n " + upper + " # May", "# keys\r" + upper,
          "plain," + upper, new_key + old_key}) {
        ring.set(text);
        CHECK(ring.how.decode("name", stored) == "text");
    }
    for (const std::string& text : {upper + "A", upper.substr(2), upper.substr(1) + "g"}) {
        ring.set(new_key + text);
        const std::string why = ring.file.string() + ", line 2: a key is 64 hex digits " +
                                "(openssl rand -hex 32) or `plain`, in ASCII";
        CHECK_THROWS_WITH_AS(ring.how.encode("name", ""), why.c_str(), store_error);
    }
    ring.set("# none\n");
    CHECK_THROWS_WITH(ring.how.encode("name", ""), Contains("has no key"));
    CHECK_THROWS_WITH(extras::sodium_keys({ring.place.path()}), Contains("not a readable file"));
    CHECK_THROWS_AS(extras::sodium_keys({}), std::invalid_argument);
    CHECK_THROWS_WITH(extras::sodium_keys({.variable = "JOINERY_TEST_KEYS"}),
                      "$JOINERY_TEST_KEYS has no key");
    ::setenv("JOINERY_TEST_KEYS", upper.c_str(), 1); // NOLINT(concurrency-mt-unsafe)
    const extras::codec other{.keys = extras::sodium_keys({.variable = "JOINERY_TEST_KEYS"})};
    CHECK(other.decode("name", stored) == "text");

    ring.set(new_key);
    const extras::codec slow{.keys = extras::sodium_keys({.file = ring.file, .reload = 1h})};
    ring.set(new_key + old_key);
    CHECK(slow.decode("name", stored) == "text"); // an unknown key does not wait for the reload
}

TEST_CASE("a pass leaves what has a ttl, cannot be decoded or was written meanwhile") {
    const keyed ring("plain");
    testing::memory_store inner;
    std::function<void()> meanwhile = [] {};
    watched_store watched(inner, [&] { std::exchange(meanwhile, [] {})(); });
    extras::encoded_store db(watched, ring.how);
    db.put("plain", "p");
    CHECK(inner.get("plain").value == "p"); // a process without the wrapper still reads it
    ring.set(old_key + "plain");
    CHECK(db.reencrypt().reason == "the value of plain: it is plain, and needs plain_ttl");
    db.put("lasting", "l");
    db.apply({{.key = "session", .value = "s", .ttl = 1min}});
    CHECK(db.reencrypt("", 1h).rewritten == 1);

    ring.set(new_key + old_key);
    meanwhile = [&] { db.put("lasting", "newer"); };
    auto pass = db.reencrypt("", 1s);
    CHECK((pass.ok() && pass.rewritten == 0 && pass.left == 3 && !pass.is_done()));
    CHECK(db.get("lasting").value == "newer");
    inner.advance(2h);
    CHECK(db.reencrypt().is_done());
    CHECK(inner.scan("").entries.size() == 1);

    ring.set(old_key);
    const auto before = inner.get("lasting").version;
    CHECK(db.reencrypt().left == 1);
    CHECK(inner.get("lasting").version == before);
    ring.set("plain " + new_key);
    meanwhile = [&] { inner.inject(testing::memory_store::fault::lost_request); };
    CHECK(db.reencrypt().outcome == storage::outcome::unknown);
    inner.inject(testing::memory_store::fault::unavailable);
    CHECK(!db.reencrypt().is_done());
    CHECK(db.reencrypt("", 1s).rewritten == 1);
    inner.advance(2h);
    CHECK(inner.get("lasting").value == "newer");
}

TEST_CASE("a pass over a whole store leaves the records of a member readable") {
    const keyed ring(old_key + "plain");
    const auto inner = std::make_shared<testing::memory_store>();
    const auto open = [&] { return storage::key_value_backend(inner, "members/anna/"); };
    opened anna(open(), {});
    REQUIRE(anna.write(kind::replace, "replica", "first"));
    inner->put("cards/anna", secret);
    inner->put("members/of-the-club/bert", secret);

    extras::encoded_store db(*inner, ring.how);
    const auto pass = db.reencrypt("", 0s);
    CHECK(pass.rewritten == 1);
    CHECK(pass.reason.contains("it may be a member's record"));
    CHECK(!db.reencrypt("", 0s).is_done());
    CHECK(anna.write(kind::append, "replica", ", second"));
    CHECK(opened(open(), {}).found == texts{{"replica", "first, second"}});

    CHECK(db.reencrypt("members/of-the-club/", 0s).rewritten == 1);
    ring.set(new_key + old_key);
    CHECK(db.reencrypt().rewritten == 2);
}

TEST_CASE("a ring that lies in the folder is not encrypted with its own key") {
    for (const std::string& keys : {old_key, "# since May\n" + old_key + "plain\n"}) {
        const scratch folder;
        write_file(folder.path() / "keys", keys);
        write_file(folder.path() / "replica", secret);
        const texts before = files_in(folder.path());
        const extras::codec how{.keys = extras::sodium_keys({.file = folder.path() / "keys"})};
        CHECK_THROWS_WITH_AS(opened(storage::file_backend(folder.path()), how),
                             Contains("the file keys has keys"), store_failure);
        CHECK(files_in(folder.path()) == before);
    }
}

TEST_CASE("keys are rotated under load, with a kill in the middle") {
    constexpr int keys = 60, counters = 8;
    const keyed ring;
    const std::string file = ring.place.path() / "db";
    const auto with_store = [&](auto f) { // no connection is open across a fork
        extras::sqlite inner(file);
        extras::encoded_store db(inner, ring.how);
        return f(db, inner);
    };
    with_store([](auto& db, auto&) {
        std::vector<storage::write> all;
        for (int i = 0; i < keys; ++i) all.push_back({std::to_string(i), "0 " + secret});
        REQUIRE(db.apply(all, 1min).ok());
    });
    void* shared = ::mmap(nullptr, 64, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    auto& acknowledged = *new (shared) std::atomic<int>(0);
    const auto count = [&] {
        extras::sqlite inner(file);
        extras::encoded_store db(
            inner, {ring.how.compressor, extras::sodium_keys({.file = ring.file, .reload = 20ms})});
        for (int turn = 0;; ++turn, std::this_thread::sleep_for(5ms)) {
            const std::string key = std::to_string(turn % counters);
            const auto seen = db.get(key);
            if (!seen.ok()) continue;
            const std::string next = std::to_string(std::stoi(*seen.value) + 1) + ' ' + secret;
            if (db.put(key, next, seen.version).ok()) ++acknowledged;
        }
        return 0;
    };
    const auto under_load = [&] {
        const int goal = acknowledged + 20;
        for (int tries = 0; tries < 3000 && acknowledged < goal; ++tries)
            std::this_thread::sleep_for(10ms);
        REQUIRE(acknowledged >= goal);
    };
    extras_test::child first(ring.place.path() / "1", count),
        second(ring.place.path() / "2", count);
    under_load();
    ring.set(old_key + new_key);
    under_load();
    ring.set(new_key + old_key);
    under_load();
    extras_test::child killed(ring.place.path() / "3", [&] {
        extras::sqlite inner(file);
        int writes = 0;
        watched_store dying(inner, [&] { static_cast<void>(++writes == 20 && ::raise(SIGKILL)); });
        for (int tries = 0; tries < 10; ++tries) extras::encoded_store(dying, ring.how).reencrypt();
        return 0;
    });
    REQUIRE(killed.wait() == -SIGKILL);
    first.signal(SIGKILL);
    CHECK_MESSAGE(first.wait() == -SIGKILL, first.output());
    under_load();
    std::size_t resumed = 0;
    with_store([&](auto& db, auto&) {
        extras::reencrypt_result pass;
        for (int tries = 0; tries < 100 && !pass.is_done(); ++tries)
            resumed += (pass = db.reencrypt()).rewritten;
        REQUIRE(pass.is_done());
    });
    ring.set(new_key);
    under_load();
    second.signal(SIGKILL);
    CHECK_MESSAGE(second.wait() == -SIGKILL, second.output());

    int sum = 0, found = 0;
    with_store([&](auto& db, auto&) {
        db.for_each("", [&](const storage::entry& each) {
            sum += std::stoi(each.value);
            found += each.value.ends_with(secret) ? 1 : 0;
        });
    });
    MESSAGE("rewritten after the kill: " << resumed << "; increments: " << sum);
    CHECK((resumed > 0 && resumed < keys - counters));
    CHECK(found == keys);
    CHECK((sum >= acknowledged && sum <= acknowledged + 2)); // each writer was killed in a write
    ::munmap(shared, 64);
}

TEST_CASE("a torn end is cut off at any byte, and the next append is readable") {
    const keyed ring;
    disk whole;
    opened writer(whole, ring.how);
    writer.write(kind::replace, "other", "o");
    writer.write(kind::append, "log", "one ");
    const std::size_t first = whole.records["log"].size();
    writer.write(kind::append, "log", "two ");
    const std::size_t both = whole.records["log"].size();
    for (std::size_t size = 0; size < both; ++size) {
        for (const std::size_t zeros : {std::size_t{0}, both + 8 - size}) {
            if (zeros > 0 && whole.records["log"][size] == 0) continue;
            disk torn = whole;
            torn.records["log"].resize(size);
            torn.records["log"].append(zeros, 0);
            if (size < first) {
                CHECK(is_refused(torn, ring.how)); // the first frame is written in one step
                continue;
            }
            opened next(torn, ring.how);
            CHECK(next.found["log"] == "one ");
            CHECK((next.births["other"] != whole.births["other"]) == (size + zeros > first));
            CHECK(next.write(kind::append, "log", "three"));
            const opened last(torn, ring.how);
            CHECK(last.found.at("log") == "one three");
            CHECK(last.births == next.births);
        }
    }
}

TEST_CASE("a power failure may leave out any sectors of the last append, and of no other") {
    const keyed ring;
    const extras::codec how{.keys = ring.how.keys};
    // The append begins early in a sector, or with its size across two; it ends anywhere.
    for (const std::size_t first : {100U, 508U}) {
        for (const std::size_t both : {1800U, 1539U}) {
            CAPTURE(first);
            CAPTURE(both);
            disk whole;
            opened writer(whole, how);
            const std::string kept(first - 92, 'k');
            writer.write(kind::append, "log", kept);
            writer.write(kind::append, "log", std::string(both - first - 84, 'x'));
            REQUIRE(whole.records["log"].size() == both);
            writer.write(kind::append, "log", "later");
            for (unsigned lost = 1; lost < 16; ++lost) {
                CAPTURE(lost);
                disk torn = whole;
                for (std::size_t at = first; at < both; ++at)
                    if ((lost >> at / 512 & 1U) != 0) torn.records["log"][at] = 0;
                CHECK(is_refused(torn, how));
                torn.records["log"].resize(both);
                CHECK(opened(torn, how).found["log"] == kept);
            }
        }
    }
}

TEST_CASE("a start that encrypts a backend in a store leaves no plain part there") {
    const keyed ring(old_key + "plain");
    const auto store = std::make_shared<testing::memory_store>();
    storage::key_value_backend before(store, "a/");
    before.read_all();
    const storage::store_request one{
        1, kind::append, "log", {byte_view(secret).begin(), byte_view(secret).end()}};
    for (int i = 0; i < 100; ++i) before.perform({&one, 1});
    const opened after(storage::key_value_backend(store, "a/"), ring.how);
    int plain = 0;
    store->for_each("", [&](const storage::entry& each) {
        plain += each.value.find(secret) != std::string::npos ? 1 : 0;
    });
    CHECK(plain == 0);
    ring.set(old_key);
    CHECK(opened(storage::key_value_backend(store, "a/"), ring.how).found.at("log").size() ==
          100 * secret.size());
}

TEST_CASE("a pass without keys is not done while a value is encrypted") {
    const keyed ring;
    testing::memory_store inner;
    extras::encoded_store(inner, ring.how).put("anna", "1");
    CHECK(extras::encoded_store(inner, {}).reencrypt().left == 1);
}

TEST_CASE("frames cannot be changed, reordered, dropped or moved") {
    const keyed ring;
    const auto frames_of = [&](const std::string& name) {
        disk its;
        opened writer(its, ring.how);
        std::vector<std::string> all;
        for (std::size_t before = 0; all.size() < 3; before = its.records[name].size()) {
            writer.write(kind::append, name, "x");
            all.push_back(its.records[name].substr(before));
        }
        return all;
    };
    // Anybody can compute the digests, so they are no defence.
    const auto relinked = [](const std::vector<std::string>& frames) {
        std::string all = frames[0];
        for (const std::string& each : std::span(frames).subspan(1)) {
            const std::size_t from = all.size() - 16;
            all += each.substr(0, each.size() - 16);
            joinery::wire::writer w;
            joinery::wire::content_digest(byte_view(all).subspan(from)).write(w);
            all += text_view(w.bytes());
        }
        return disk{{{"log", all}}, {}};
    };
    const auto log = frames_of("log"), earlier = frames_of("log"), other = frames_of("other");
    CHECK(!is_refused(relinked(log), ring.how));
    CHECK(is_refused(relinked({log[0], log[2], log[1]}), ring.how));
    CHECK(is_refused(relinked({log[0], log[2]}), ring.how));
    CHECK(is_refused(relinked({log[0], log[1], log[1]}), ring.how));
    CHECK(is_refused(relinked({log[0], earlier[1]}), ring.how));
    CHECK(is_refused(relinked(other), ring.how));
    ring.set(old_key + "plain"); // a damaged marker must not make a record pass for a plain one
    const std::string both = log[0] + log[1];
    std::size_t refused = 0;
    for (std::size_t bit = 0; bit < both.size() * 8; ++bit)
        refused += is_refused({{{"log", flipped(both, bit)}}, {}}, ring.how) ? 1U : 0U;
    MESSAGE("flipped bits refused: " << refused);
    CHECK(refused == both.size() * 8);
}

TEST_CASE("a start moves records to the first key, also if it is interrupted") {
    const keyed ring("plain");
    disk its{{{"a", "old "}, {"b", secret}, {"empty", ""}}, {}};
    texts expected = its.records;
    for (const auto& [during, after] :
         {std::pair(old_key + "plain", old_key), std::pair(new_key + old_key, new_key)}) {
        ring.set(after);
        CHECK(is_refused(its, ring.how));
        ring.set(during);
        its.fails_after = its.writes + 1;
        CHECK_THROWS_WITH_AS(opened(its, ring.how), Contains("the disk is full"), store_failure);
        its.fails_after = ~std::uint64_t{0};
        CHECK(opened(its, ring.how).write(kind::append, "a", "new "));
        expected["a"] += "new ";
        ring.set(after);
        const std::uint64_t writes = its.writes;
        CHECK(opened(its, ring.how).found == expected);
        CHECK(its.writes == writes);
    }
    its.records["0"] = "plain, and before those that cannot be decoded";
    ring.set(old_key + "plain");
    CHECK(is_refused(its, ring.how));
}

TEST_CASE("a salvage returns the frames that open, and no byte of the others") {
    const keyed ring;
    disk its;
    opened writer(its, ring.how);
    writer.write(kind::append, "log", "first ");
    writer.write(kind::append, "log", "second ");
    const std::size_t in_second = its.records["log"].size() - 20;
    writer.write(kind::append, "log", "third");
    const auto salvaged = [&] {
        return extras::encoded_backend(on_disk{&its}, ring.how).salvage_all().at(0);
    };
    const auto text_of = [](const storage::stored_record& record) {
        std::string text(text_view(record.bytes));
        std::erase(text, '\0');
        return text;
    };
    CHECK_FALSE(salvaged().is_damaged);

    its.records["log"].replace(in_second - 6, 6, "forged");
    CHECK(salvaged().is_damaged);
    CHECK(text_of(salvaged()) == "first third");
    CHECK(text_view(salvaged().undecoded) == its.records["log"]);
    its.records["log"].replace(0, 24, 24, '\0');
    CHECK(text_of(salvaged()) == "third");

    ring.set(new_key);
    CHECK_THROWS_AS(salvaged(), store_failure);
    its.records["log"] = "plain, which these keys do not allow";
    CHECK_THROWS_AS(salvaged(), store_failure);
    its.records["log"] = "";
    CHECK(salvaged().is_damaged);
    CHECK(its.writes == 3);
}

TEST_CASE("nothing is appended to a record whose end is unknown") {
    const keyed ring;
    disk its{{{"unreadable", "?"}}, {}};
    opened writer(its, ring.how);
    CHECK_THROWS_AS(writer.write(kind::append, "unreadable", "x"), store_failure);
    writer.write(kind::append, "log", "x");
    its.fails_after = 0;
    CHECK(!writer.write(kind::replace, "log", "y"));
    its.fails_after = ~std::uint64_t{0};
    CHECK_THROWS_AS(writer.write(kind::append, "log", "x"), store_failure);
    CHECK(its.records["unreadable"] == "?");
}

TEST_CASE("a folder with a wrong key, without keys or without a codec is refused unchanged") {
    const keyed ring, wrong(new_key + "plain");
    const scratch place;
    opened(storage::file_backend(place.path()), ring.how).write(kind::append, "log", secret);
    const texts before = files_in(place.path());
    const auto open = [&](const extras::codec& how) {
        extras::folder_options options;
        options.wrap = extras::encode_with(how);
        return extras::folder(place.path(), options).take_records();
    };
    CHECK_THROWS_WITH_AS(open(wrong.how), Contains("log: it is encrypted with a key that is not"),
                         store_failure);
    CHECK_THROWS_WITH(open({ring.how.compressor}), Contains("has no keys"));
    CHECK_THROWS_WITH(open({.keys = ring.how.keys}), Contains("has no compressor"));
    CHECK_THROWS_WITH_AS(extras::folder(place.path()), Contains("has no codec"), store_failure);
    CHECK(text_view(open(ring.how).at(0).bytes) == secret);
    CHECK(files_in(place.path()) == before);
}

TEST_CASE("the tool shows, backs up and restores an encrypted replica, or refuses") {
    using counter = joinery::crdt::g_counter;
    const keyed ring;
    const std::string folder = ring.place.path() / "anna", backup = ring.place.path() / "backup",
                      restored = ring.place.path() / "restored";
    {
        gossip::detail::replica_image<counter> image;
        image.name = "anna";
        image.content.state.increment(joinery::crdt::replica_id{1}, 4711);
        opened writer(storage::file_backend(folder), ring.how);
        writer.write(kind::replace, "replica", std::string(text_view(image.encoded())));
        writer.write(kind::replace, gossip::log_file(image.log).name(), "");
    }
    const auto tool = [](const extras::codec& how, std::vector<const char*> words) {
        words.insert(words.begin(), "tool");
        std::ostringstream out;
        const int status =
            joinery::tool<counter>(static_cast<int>(words.size()), words.data(), how, out, out);
        return doctest::String((std::to_string(status) + ' ' + out.str()).c_str());
    };
    CHECK(tool(ring.how, {"backup", folder.c_str(), backup.c_str()}) == "0 ");
    CHECK(read_file(backup).find("anna") == std::string::npos);
    CHECK(tool({}, {"restore", backup.c_str(), restored.c_str()}) == Contains("has no keys"));
    CHECK(tool(ring.how, {"restore", backup.c_str(), restored.c_str()}) == "0 ");
    for (const std::string& each : {folder, backup, restored}) {
        CHECK(tool(ring.how, {"show", each.c_str()}) == Contains("4711"));
        CHECK(tool({}, {"show", each.c_str()}) == Contains(("1 " + each + ": ").c_str()));
    }
    // A replica that gets the bytes as they are, as in release 0.2, does not take them for damaged.
    CHECK_THROWS_AS(gossip::stored_replica<counter>(storage::file_backend(folder).read_all()),
                    joinery::wire::decode_error);
}

TEST_CASE("golden bytes of values and records") {
    const keyed ring;
    testing::memory_store inner;
    inner.put("key", from_hex("f74a4f494e563103518bcbcd2ec1b501cb8f15fdf2cdf46268d9567165dcfb26"
                              "eb86e2b262c50a5e8d78b2f7276f2e9a77f5286d5f6b5bfb6e4245b27e414a02"
                              "e1871d9ace580002b645f25d04394a49150a29cd2026ccb5cf7dd6624955c9b5"
                              "09096ab0783215c3de60"));
    CHECK(extras::encoded_store(inner, ring.how).get("key").value == secret);
    disk its{{{"log", from_hex("f74a4f494e52310a3c0000000000000061b4024cf74a4f494e563102518bcbcd"
                               "2ec1b50110623f990ac30272dc3ad493a0599a8529c5530a18becf3a4a2f7302"
                               "eef7f7ee0150df610ba3f4969a86c1275d6749c0ec488b7a9af090bc688e00ab"
                               "3b000000000000009a7a8161f74a4f494e563102518bcbcd2ec1b501f1583da2"
                               "0598c61ffece733aecbd2f715f8ac04a065ef20bac60abbcd80cc8abe679525e"
                               "7b887efa02aa97dcda6d1820ca6412e96bbf6c8b7f1f8c")}},
             {}};
    CHECK(opened(its, ring.how).found["log"] == "one two");
    CHECK(extras::codec{}.encode("", "\xf7JOINV1!", true) == "\xf7JOINV1\x04\xf7JOINV1!");
}

} // namespace encryption_test
