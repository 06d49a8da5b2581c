// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <extras/export_job.hpp>

#include <doctest/doctest.h>

#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <new>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>

namespace export_job_test {

using namespace joinery;

struct word_count {
    using batch = std::map<std::string, std::uint64_t>;
    using totals = crdt::g_map<std::string, crdt::g_counter>;

    static inline bool has_constructor = true;
    static inline int calls = 0;

    word_count() {
        if (!has_constructor) throw std::runtime_error("no job");
    }
    static void process(batch& words, std::string_view word) {
        ++calls;
        ++words[std::string(word)];
        if (word.starts_with("bad")) throw std::runtime_error("no word");
        if (word == "odd") throw 7;
        if (word == "huge") throw std::bad_alloc();
    }
    static totals fold(const batch& words, crdt::replica_id actor, const totals& before) {
        if (words.contains("unfoldable")) throw std::runtime_error("no sum");
        return before.delta_of(words, [&](crdt::g_counter& count, std::uint64_t number) {
            return count.increment(actor, number);
        });
    }
};

} // namespace export_job_test

JOINERY_EXPORT_JOB(export_job_test::word_count)

namespace export_job_test {

std::string framed(std::initializer_list<std::string_view> records) {
    std::string all;
    for (const std::string_view each : records) {
        for (unsigned shift = 0; shift < 32; shift += 8)
            all += static_cast<char>(each.size() >> shift);
        all += each;
    }
    return all;
}

template <class T>
std::string encoded(const T& value) {
    const auto bytes = wire::encode(value);
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

class handle {
public:
    explicit handle(const char* site = "eu", std::uint64_t incarnation = 1, std::uint32_t flags = 0)
        : job_(joinery_job_open(site, incarnation, flags), joinery_job_close) {}

    joinery_job* get() const { return job_.get(); }
    int process(std::string_view all) { return joinery_job_process(get(), all.data(), all.size()); }
    int merge(std::string_view all) { return joinery_job_merge(get(), all.data(), all.size()); }
    std::string totals() { return read(joinery_job_totals); }
    std::string json() { return read(joinery_job_json); }
    std::string error() const { return joinery_job_error(get()); }

private:
    std::string read(decltype(joinery_job_totals)* function) {
        const void* bytes = nullptr;
        std::uint64_t size = 0;
        if (function(get(), &bytes, &size) != joinery_job_ok) return "failed";
        return {static_cast<const char*>(bytes), wire::as_size(size)};
    }

    std::unique_ptr<joinery_job, decltype(&joinery_job_close)> job_;
};

TEST_CASE("an exported job counts, and its totals are the job's canonical bytes") {
    CHECK(joinery_job_version() == 1);
    handle job;
    CHECK(job.json() == "{}");
    CHECK(job.process({}) == joinery_job_ok);
    CHECK(job.process(framed({"a", "", "a"})) == joinery_job_ok);
    CHECK(job.json() == R"({"":1,"a":2})");
    CHECK(job.process(framed({"a"})) == joinery_job_ok);
    const auto id = crdt::replica_id::of("site/eu", 1); // stored states depend on it
    CHECK(job.totals() == encoded(word_count::fold({{"", 1}, {"a", 3}}, id, {})));
}

TEST_CASE("an exported job continues from its totals, and those of others merge in any order") {
    handle first, restored, other_site("us"), other_life("eu", 2), all, reversed;
    first.process(framed({"a", "b"}));
    restored.merge(first.totals());
    for (handle* each : {&restored, &other_site, &other_life}) each->process(framed({"a"}));
    for (handle* each : {&first, &restored, &other_site, &other_life, &restored})
        CHECK(all.merge(each->totals()) == joinery_job_ok);
    for (handle* each : {&other_life, &other_site, &restored, &first})
        reversed.merge(each->totals());
    CHECK(all.json() == R"({"a":4,"b":1})");
    CHECK(all.totals() == reversed.totals());
}

TEST_CASE("an exported job refuses wrong bytes and stays as it was") {
    handle job;
    job.process(framed({"a", "b"}));
    const std::string before = job.totals(), records = framed({"c", "dd"});
    for (std::size_t size = 1; size < records.size(); ++size)
        if (size != 5) CHECK(job.process(records.substr(0, size)) == joinery_job_refused);
    CHECK(job.process("\xff\xff\xff\xff") == joinery_job_refused);
    CHECK(job.error() == "the bytes end inside a record");
    for (std::size_t size = 0; size < before.size(); ++size)
        CHECK(job.merge(before.substr(0, size)) == joinery_job_refused);
    CHECK(job.merge(encoded(crdt::g_counter{})) == joinery_job_refused);
    CHECK(job.error() ==
          "not the totals of this job: the frame holds a value of another type at byte 7");
    CHECK(job.totals() == before);
}

TEST_CASE("an exported job takes damaged bytes whole or not at all") {
    const unsigned seed = 31;
    CAPTURE(seed);
    std::mt19937 random(seed);
    const std::string records = framed({"a", "bb", "", "ccc"});
    handle source;
    source.process(records);
    const std::string totals = source.totals();
    for (int round = 0; round < 2000; ++round) {
        std::string bytes = round % 2 == 0 ? records : totals;
        bytes[random() % bytes.size()] = static_cast<char>(random() % 2 == 0 ? random() : 1);
        handle job;
        const int status = round % 2 == 0 ? job.process(bytes) : job.merge(bytes);
        REQUIRE(status != joinery_job_failed);
        REQUIRE((status == joinery_job_refused) == (job.json() == "{}"));
    }
}

TEST_CASE("no exception leaves an exported job, and no totals follow one") {
    const std::string long_record = "bad" + std::string(300, 'x');
    const std::map<std::string, std::string> errors{
        {"bad\n", "bad record \"bad?\": no word"},
        {long_record, "bad record \"" + long_record.substr(0, 200) + "...\": no word"},
        {"odd", "bad record \"odd\": an exception that is no std::exception"},
        {"unfoldable", "no sum"}};
    for (const auto& each : errors) {
        handle job;
        job.process(framed({"a", each.first}));
        CHECK(job.totals() == "failed");
        CHECK(job.process(framed({"a"})) == joinery_job_failed);
        CHECK(job.error() == each.second);
    }
    CHECK(handle("eu", 1, 2).get() == nullptr);
    word_count::has_constructor = false;
    CHECK(handle().get() == nullptr);
    word_count::has_constructor = true;
}

TEST_CASE("a record that an exported job skips leaves no trace") {
    handle job("eu", 1, JOINERY_JOB_SKIP_BAD);
    word_count::calls = 0;
    for (int i = 0; i < 50; ++i) {
        CHECK(job.process(framed({"a"})) == joinery_job_ok);
        CHECK(job.process(framed({"b", "bad", "odd", "a"})) == joinery_job_ok);
    }
    CHECK(job.json() == R"({"a":100,"b":50})");
    CHECK(joinery_job_skipped(job.get()) == 100);
    CHECK(word_count::calls <= 2 * 150 + 100);
    CHECK(job.process(framed({"huge"})) == joinery_job_failed); // memory ran out: no bad record
}

TEST_CASE("an exported job restores totals above 64 MiB") {
    handle job("eu", 1, JOINERY_JOB_SKIP_BAD), restored;
    for (const char letter : {'a', 'b', 'c'})
        job.process(framed({std::string(std::size_t{22} << 20U, letter)}));
    const std::string totals = job.totals();
    REQUIRE(totals.size() > wire::limits{}.max_bytes);
    CHECK(restored.merge(totals) == joinery_job_ok);
    CHECK((restored.totals() == totals));
}

} // namespace export_job_test
