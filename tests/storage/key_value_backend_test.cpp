// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/backend_suite.hpp"
#include <gossip/random.hpp>
#include <storage/key_value_backend.hpp>
#include <storage/key_value_wrapper.hpp>
#include <testing/memory_store.hpp>
#include <wire/json.hpp>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace key_value_backend_test {

namespace storage = joinery::storage;
using joinery::testing::memory_store;
using storage::key_value_backend;
using kind = storage::store_request::kind;
using contents = std::map<std::string, std::string>;

constexpr storage::capabilities bucket{
    .max_key = 322, .max_value = 4096, .keeps_acknowledged = true};
constexpr storage::capabilities database{1024, 4096, 1000, true, true, true};

storage::store_request request(kind what, std::string name, const std::string& text = {}) {
    const auto bytes = std::as_bytes(std::span(text));
    return {0, what, std::move(name), {bytes.begin(), bytes.end()}};
}
void perform(key_value_backend& on, kind what, std::string name, const std::string& text = {}) {
    on.perform(std::vector{request(what, std::move(name), text)});
}
contents read(key_value_backend& from) {
    contents all;
    for (const auto& each : from.read_all())
        all[each.name] =
            each.readable
                ? std::string(reinterpret_cast<const char*>(each.bytes.data()), each.bytes.size())
                : "unreadable";
    return all;
}
contents restart(const std::shared_ptr<storage::key_value>& store) {
    key_value_backend next(store, "a/");
    return read(next);
}
contents keys(storage::key_value& store, const std::string& prefix = {}) {
    contents all;
    store.for_each(prefix, [&](const storage::entry& each) { all[each.key] = each.value; });
    return all;
}

TEST_CASE("key_value_backend: it passes the suite, with batches and without") {
    for (auto can : {bucket, database}) {
        can.max_value = 100'000; // less than the suite's largest record
        const auto store = std::make_shared<memory_store>(1, can);
        const auto set_failing = [&](bool fails) {
            store->inject(memory_store::fault::lost_reply, fails ? 1000 : 0);
        };
        for (const std::string& broken : joinery::testing::check_backend(
                 [&] { return key_value_backend(store, "a/"); }, {set_failing, 100}))
            FAIL_CHECK(broken);
        CHECK(keys(*store, "a/parts/").empty());
    }
}

TEST_CASE("key_value_backend: a store that loses acknowledged writes is refused") {
    CHECK_THROWS_WITH(
        key_value_backend(std::make_shared<memory_store>(1, storage::capabilities{}), "a/"),
        doctest::Contains("as Redis can"));
}

TEST_CASE("key_value_backend: the stored bytes stay as they are, and can be read") {
    const auto store = std::make_shared<memory_store>();
    key_value_backend first(store, "a/");
    read(first);
    perform(first, kind::append, "log", "ab");
    perform(first, kind::append, "log", "c");
    std::string all;
    for (const auto& [key, value] : keys(*store))
        all += key + " " + joinery::wire::to_hex(std::as_bytes(std::span(value))) + "\n";
    CHECK(all == "a/manifest 323839663134633664313434333663344a4e020df46a2302cfb51b262d01036c6f"
                 "6702d0ed321a1c01038d68383709e0dc84a4e4dec5c24848a63d580102da768170010131dba02301"
                 "03da7681700101\n"
                 "a/parts/0000000000000001488516f644812e600000000000000000 6162\n"
                 "a/parts/0000000000000001488516f644812e600000000000000001 63\n");
    CHECK(restart(store) == contents{{"log", "abc"}});
}

TEST_CASE("key_value_backend: a process that keeps running erases its garbage") {
    const auto store = std::make_shared<memory_store>(1, bucket);
    key_value_backend one(store, "a/");
    read(one);
    for (int i = 0; i < 50; ++i) {
        store->inject(memory_store::fault::lost_reply);
        CHECK_THROWS_AS(perform(one, kind::replace, "r", "x"), storage::store_unavailable);
        perform(one, kind::replace, "r", "y");
    }
    CHECK(keys(*store, "a/parts/").size() <= 3);
}

TEST_CASE("key_value_backend: the parts that a start reads follow the bytes, not the appends") {
    for (const auto can : {bucket, database}) {
        const auto store = std::make_shared<memory_store>(1, can);
        key_value_backend one(store, "a/");
        read(one);
        std::string log;
        for (int i = 0; i < 1000; ++i) {
            if (i % 300 == 299) {
                store->inject(memory_store::fault::lost_reply);
                CHECK_THROWS(perform(one, kind::append, "log", "failed"));
            }
            const std::string entry = std::to_string(i) + std::string(i == 500 ? 5000 : 5, ';');
            perform(one, kind::append, "log", entry);
            log += entry;
        }
        CHECK(keys(*store, "a/parts/").size() <= log.size() / 1024 + 33);
        CHECK(store->get("a/manifest").value->size() < 300);
        CHECK(restart(store) == contents{{"log", log}});
    }
}

TEST_CASE("key_value_backend: a start joins the many small parts that 0.3 has left") {
    using joinery::containers::to_hex;
    const auto store = std::make_shared<memory_store>(1, bucket);
    std::string log;
    for (std::uint64_t i = 0; i < 200; ++i) {
        store->put("a/parts/" + to_hex(1) + to_hex(7) + to_hex(i), std::to_string(i));
        log += std::to_string(i);
    }
    storage::detail::manifest old{1, {}};
    old.records["log"] = {log.size(), {{1, 7, 200}}};
    store->put("a/manifest", old.encode());
    CHECK(restart(store) == contents{{"log", log}});
    CHECK(keys(*store, "a/parts/").size() == 1);
    CHECK(restart(store) == contents{{"log", log}});
}

TEST_CASE("key_value_backend: a start that fails while it joins parts can be retried") {
    using joinery::containers::to_hex;
    struct link : storage::key_value_wrapper {
        explicit link(memory_store& its) : key_value_wrapper(its) {}
        std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                    milliseconds timeout) override {
            auto results = inner().apply_each(batches, timeout);
            if (replies-- == 0) results.back().outcome = storage::outcome::unknown;
            return results;
        }
        int replies = 0; ///< before the one that is lost
    };
    for (const auto can : {bucket, database})
        for (int replies = 0; replies < 5; ++replies) {
            memory_store store(1, can);
            for (std::uint64_t i = 0; i < 100; ++i)
                store.put("a/parts/" + to_hex(1) + to_hex(7) + to_hex(i), "x");
            storage::detail::manifest old{1, {}};
            old.records["log"] = {100, {{1, 7, 100}}};
            store.put("a/manifest", old.encode());
            const auto lossy = std::make_shared<link>(store);
            lossy->replies = replies;
            key_value_backend one(lossy, "a/");
            CHECK_THROWS_AS(read(one), storage::store_unavailable);
            const contents whole{{"log", std::string(100, 'x')}};
            CHECK(read(one) == whole);
            CHECK(restart(lossy) == whole);
        }
}

TEST_CASE("key_value_backend: a late write applies whole after a failover has lost later ones") {
    struct link : storage::key_value_wrapper {
        explicit link(memory_store& its) : key_value_wrapper(its) {}
        std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                    milliseconds timeout) override {
            last.assign(batches.back().begin(), batches.back().end());
            return inner().apply_each(batches, timeout);
        }
        std::vector<storage::write> last;
    };
    memory_store store(1, database);
    const auto tapped = std::make_shared<link>(store);
    key_value_backend one(tapped, "a/");
    read(one);
    perform(one, kind::append, "log", "kept;");
    store.pause_replication();
    store.inject(memory_store::fault::lost_request);
    CHECK_THROWS_AS(perform(one, kind::append, "log", "late;"), storage::store_unavailable);
    const std::vector<storage::write> late = tapped->last;
    for (int i = 0; i < 2; ++i) perform(one, kind::append, "log", "lost;");
    CHECK(store.apply(late).outcome == storage::outcome::conflict);
    store.fail_over();
    CHECK(store.apply(late).ok());
    CHECK_THROWS_WITH(perform(one, kind::append, "log", "x"), doctest::Contains("a failover"));
    CHECK(restart(tapped) == contents{{"log", "kept;late;"}});
}

TEST_CASE("key_value_backend: the retries of an outage leave no growing list of parts to erase") {
    struct link : storage::key_value_wrapper {
        explicit link(memory_store& its) : key_value_wrapper(its) {}
        std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                    milliseconds timeout) override {
            for (const storage::batch writes : batches)
                for (const auto& each : writes)
                    if (each.action == storage::action::erase) ++erased;
            return inner().apply_each(batches, timeout);
        }
        int erased = 0;
    };
    for (const auto can : {bucket, database}) {
        memory_store store(1, can);
        const auto counted = std::make_shared<link>(store);
        key_value_backend one(counted, "a/");
        read(one);
        store.inject(memory_store::fault::unavailable, 100);
        for (int i = 0; i < 100; ++i)
            REQUIRE_THROWS_AS(perform(one, kind::append, "log", "x"), storage::store_unavailable);
        for (int i = 0; i < 10; ++i) perform(one, kind::append, "log", "y");
        CHECK(counted->erased == 1);
    }
}

TEST_CASE("key_value_backend: what is damaged or foreign is reported, and stays") {
    const auto store = std::make_shared<memory_store>();
    key_value_backend first(store, "a/");
    read(first);
    perform(first, kind::append, "log", "ab");
    perform(first, kind::append, "log", "c");
    const std::string manifest = *store->get("a/manifest").value;
    const contents parts = keys(*store, "a/parts/");

    SUBCASE("a missing part") {
        store->erase(parts.rbegin()->first);
        CHECK(restart(store) == contents{{"log", "unreadable"}});
        CHECK(keys(*store, "a/parts/").size() == 1);
    }
    SUBCASE("a missing manifest") {
        store->erase("a/manifest");
        CHECK_THROWS_WITH(restart(store), "a/manifest is missing, although there are parts");
        CHECK(keys(*store) == parts);
    }
    SUBCASE("a manifest with a flipped bit, or cut short") {
        for (std::size_t at = 0; at < 2 * manifest.size(); ++at) {
            std::string damaged = manifest.substr(0, at < manifest.size() ? at : manifest.size());
            if (at >= manifest.size()) damaged[at - manifest.size()] ^= 1;
            store->put("a/manifest", damaged);
            REQUIRE_THROWS_WITH(restart(store), doctest::Contains("a/manifest is damaged"));
            REQUIRE(store->get("a/manifest").value == damaged);
        }
    }
    SUBCASE("keys that are no parts") {
        for (const std::string& key : {std::string("0"), std::string(47, '0') + "/"})
            store->put("a/parts/" + key, "x");
        CHECK(restart(store) == contents{{"log", "abc"}});
        CHECK(keys(*store, "a/parts/").size() == 4);
    }
}

/// Processes of one name on one store. Before each call of the store, the caller may crash or
/// freeze while others start and write, a late write may land, or a failover may lose writes.
class world {
public:
    world(std::uint64_t seed, std::map<std::string, int>& happened)
        : chance_(seed),
          has_standby_(seed % 3 == 2),
          store_(~seed, seed % 3 == 0 ? bucket : database),
          happened_(&happened) {}

    void run() {
        for (int i = 0; i < 25; ++i) act();
        is_calm_ = true;
        while (!late_.empty()) land();
        start();
        const auto manifest =
            storage::detail::manifest::decode(*store_.get("a/manifest").value, "");
        std::size_t named = 0;
        for (const auto& each : manifest.records)
            for (const auto& its : each.second.runs) named += joinery::wire::as_size(its.parts);
        REQUIRE(keys(store_, "a/parts/").size() == named);
    }

private:
    struct crash {};
    struct process {
        key_value_backend backend;
        contents has = {};
        std::uint64_t start = 0; ///< in the order of their last store calls
        bool is_free = false;
    };
    /// A write lands under the version that its sender was given, which memory_store cannot do
    /// later. So senders see `told`, and the store `stored`.
    struct late_write {
        std::vector<storage::write> writes;
        storage::version told;
    };

    class link : public storage::key_value_wrapper {
    public:
        explicit link(world& its) : key_value_wrapper(its.store_), world_(&its) {}

    private:
        std::vector<storage::get_result> do_get(std::span<const std::string> names,
                                                const storage::read_options& how) override {
            if (!world_->interfere()) return {names.size(), storage::get_result()};
            auto found = inner().get_each(names, how);
            for (auto& each : found)
                for (const auto& [told, stored] : world_->stored_as_)
                    if (each.version == stored) each.version = {told};
            return found;
        }
        storage::scan_result do_scan(std::string_view prefix, std::string_view cursor, std::size_t,
                                     const storage::read_options& how) override {
            return world_->interfere() ? inner().scan(prefix, cursor, 20, how)
                                       : storage::scan_result();
        }
        std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                    milliseconds) override {
            std::vector<storage::apply_result> results;
            for (const storage::batch each : batches)
                results.push_back(world_->send({each.begin(), each.end()}));
            return results;
        }
        world* world_;
    };

    bool happens(const char* what, std::uint64_t one_in) {
        if (is_calm_ || !chance_.chance(1, one_in)) return false;
        ++(*happened_)[what];
        return true;
    }
    /// Whether the call reaches the store.
    bool interfere() {
        if (!late_.empty() && happens("late write", 8)) land();
        if (depth_ < 3 && happens("freeze", 25))
            for (auto left = chance_.below(4); left > 0; --left) act();
        if (has_standby_ && happens("standby lags", 15)) {
            store_.pause_replication();
            replicated_ = allowed_;
            is_lagging_ = true;
        }
        if (is_lagging_ && happens("failover", 6)) {
            store_.fail_over();
            allowed_.insert(replicated_.begin(), replicated_.end());
            has_failed_over_ = true;
            is_lagging_ = false;
        }
        if (happens("crash", 100)) throw crash();
        return !happens("unavailable", 50);
    }
    storage::apply_result apply(std::vector<storage::write> writes) {
        for (auto& each : writes)
            if (each.expect && stored_as_.contains(each.expect->token))
                each.expect = stored_as_[each.expect->token];
        return store_.apply(writes);
    }
    storage::apply_result send(std::vector<storage::write> writes) {
        if (!interfere()) return {};
        if (happens("delayed write", 20)) {
            late_.push_back({std::move(writes), {chance_.next() | 1U}});
            return {{storage::outcome::unknown}, late_.back().told};
        }
        auto done = apply(std::move(writes));
        if (happens("lost reply", 20)) done.outcome = storage::outcome::unknown;
        return done;
    }
    void land() {
        std::swap(late_[joinery::wire::as_size(chance_.below(late_.size()))], late_.back());
        stored_as_[late_.back().told.token] = apply(late_.back().writes).version;
        late_.pop_back();
    }

    void act() {
        const auto its = all_.empty()
                             ? nullptr
                             : all_[all_.size() - 1 -
                                    joinery::wire::as_size(
                                        chance_.chance(1, 6) ? chance_.below(all_.size()) : 0)];
        ++depth_;
        try {
            its && its->is_free&& chance_.chance(5, 6) ? write(*its) : start();
        } catch (const storage::store_fenced&) {
            ++(*happened_)["fenced"];
        } catch (const storage::store_failure& failed) {
            REQUIRE_FALSE(std::string(failed.what()).ends_with("newer version"));
        } catch (const crash&) { // NOLINT(bugprone-empty-catch): it is never free again
        }
        --depth_;
    }
    void start() {
        const auto its = std::make_shared<process>(process{{std::make_shared<link>(*this), "a/"}});
        its->has = read(its->backend);
        REQUIRE(allowed_.contains(its->has));
        allowed_ = {its->has};
        its->start = ++starts_;
        its->is_free = true;
        all_.push_back(its);
    }
    void write(process& its) {
        std::vector<storage::store_request> batch;
        contents next = its.has;
        for (const char* name : {"p", "q"}) {
            const auto what = static_cast<kind>(chance_.chance(1, 2) ? 1 : chance_.below(3));
            std::string text = std::to_string(chance_.below(1000)) + ";";
            if (happens("large record", 60)) text.resize(34 * bucket.max_value, text[0]);
            batch.push_back(request(what, name, text));
            if (what != kind::append) next.erase(name);
            if (what != kind::erase) next[name] += text;
        }
        if (its.start == starts_ || has_failed_over_) allowed_.insert(next);
        // If it is delayed, a failover can bring back the version that it expects.
        if (is_lagging_) replicated_.insert(next);
        its.is_free = false;
        try {
            its.backend.perform(batch);
        } catch (const storage::store_unavailable&) {
            its.is_free = true;
            return;
        }
        REQUIRE((its.start == starts_ || has_failed_over_));
        ++(*happened_)["acknowledged"];
        its.has = next;
        its.is_free = true;
        allowed_ = {next};
    }

    joinery::gossip::random chance_;
    bool has_standby_;
    memory_store store_;
    std::map<std::string, int>* happened_;
    std::vector<std::shared_ptr<process>> all_;
    std::vector<late_write> late_;
    std::map<std::uint64_t, storage::version> stored_as_;
    std::set<contents> allowed_{contents{}}; ///< the last acknowledged state, and those tried since
    std::set<contents> replicated_;
    std::uint64_t starts_ = 0;
    int depth_ = 0;
    bool is_calm_ = false, is_lagging_ = false, has_failed_over_ = false;
};

// JOINERY_SEEDS=30000 makes a long run.
TEST_CASE("key_value_backend: a model with frozen processes and late writes") {
    const char* const given = std::getenv("JOINERY_SEEDS");
    std::map<std::string, int> happened;
    for (std::uint64_t seed = 0; seed < (given != nullptr ? std::stoull(given) : 300); ++seed) {
        CAPTURE(seed);
        world(seed, happened).run();
    }
    std::string counts;
    for (const auto& [what, times] : happened) counts += what + ": " + std::to_string(times) + "; ";
    MESSAGE(counts);
    CHECK(happened.size() == 11);
}

} // namespace key_value_backend_test
