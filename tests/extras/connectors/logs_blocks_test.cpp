// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "block_comparison.hpp"
#include "hits.hpp"
#include "saved_text.hpp"

#include <extras/csv.hpp>
#include <extras/detail/connectors/logs/log_turns.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <map>
#include <optional>
#include <random>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace logs_blocks_test {

namespace gossip = joinery::gossip;
using namespace std::chrono_literals;
using namespace extras_test;
using namespace extras_test::blocks;

static_assert(stream::detail::block_source<extras::csv<extras::logs>>);
static_assert(stream::detail::block_source<in_blocks>);
static_assert(!stream::detail::block_source<one_by_one>, "its poll_message sees every record");
static_assert(!stream::detail::block_source<extras::csv<in_blocks>>);

namespace {

// A log as people save it, which grows in pieces that end anywhere, and is rotated.
class random_log {
public:
    explicit random_log(unsigned seed) : random_(seed), kind_(static_cast<format>(seed % formats)) {
        separator_ = any({',', ',', ';', '\t'});
        if (below(4) == 0) options.max_line = 60 + below(100);
        if (below(3) == 0) rules = stream::job_rules::v0_3;
    }

    std::size_t below(std::size_t bound) { return random_() % bound; }
    detail::make_framing framing() const { return framing_of(kind_, separator_); }
    void grow() {
        if (unwritten_.empty()) {
            if (files_++ > 0)
                std::filesystem::rename(folder / "a.log",
                                        folder / ("a.log." + std::to_string(99 - files_)));
            unwritten_ = saved(text());
        }
        const std::size_t size = 500 + below(2 * unwritten_.size());
        append(folder / "a.log", unwritten_.substr(0, size));
        unwritten_.erase(0, size);
    }

    log_folder folder;
    extras::logs_options options = at_once;
    stream::job_rules rules = stream::job_rules::v1_0;

private:
    template <class T>
    T any(std::initializer_list<T> all) {
        return all.begin()[below(all.size())];
    }
    bool is_odd() { return below(odd_every_) == 0; }

    std::string field() {
        if (is_odd())
            return any({"", " x", "x\t ", "a b", "a\1", "\"\"", "\"a\"\"b\"", "\"a\nb\"",
                        "\"a\r\nb\"", "\"a\"b", "a\"b", " \"a\" ", "\"a", "\"a,;\t b\"", "1,5",
                        "\"1,5\"", "1.5", "\xC3\xA4", "\xE4"});
        std::string value = std::to_string(random_()).append(below(is_odd() ? 300 : 9), 'x');
        return has_quotes_ && below(2) == 0 ? '"' + value + '"' : value;
    }
    std::string row(const std::vector<std::string>& fields) const {
        std::string all;
        for (const std::string& each : fields) all.append(1, separator_).append(each);
        return all.substr(1);
    }
    std::string zeros() { return std::string().append(1 + below(8), '\0'); }
    std::string line() {
        if (is_odd())
            return any<std::string>({"", " ", row({"", "", ""}), row({"ID", "b", "c"}),
                                     row({"\" id\"", "b", "c"}), row({"1", "2"}),
                                     row({"1", "2", "3", ""}), "\xEF\xBB\xBF" + line(),
                                     zeros() + line(), "cut" + zeros()});
        const std::string first = field();
        if (kind_ == format::json) return R"({"a":")" + first + R"(","b":{"c":1}})";
        if (kind_ != format::access) return row({first, field(), field()});
        return "::1 - - [03/Apr/2026:16:05:" + std::to_string(10 + below(50)) + " +0200] \"GET /" +
               first + " HTTP/1.1\" 200 1";
    }
    std::string text() {
        odd_every_ = any({8U, 30U, 2000U});
        has_quotes_ = kind_ >= format::csv && below(2) == 0;
        const char* const end = any({"\n", "\n", "\r\n", "\r\n", "\r"});
        std::string all = row({"id", "b", "c"}) + end + row({std::to_string(files_), "2", "3"});
        if (kind_ < format::csv) all = std::to_string(files_);
        for (std::size_t left = below(any({100U, 500U, 2000U})); left > 0; --left)
            all.append(is_odd() ? any({"\n", "\r\n", "\r"}) : end).append(line());
        return below(2) == 0 ? all : all + end;
    }
    std::string saved(std::string bytes) {
        if (below(5) == 0) {
            std::u32string codes = U"\uFEFF";
            for (const char each : bytes) codes += static_cast<unsigned char>(each);
            bytes = wide(codes, 2, below(2) == 0);
        } else if (below(4) == 0) {
            bytes = "\xEF\xBB\xBF" + bytes;
        }
        return below(5) == 0 ? gzip(bytes) : bytes;
    }

    std::mt19937 random_;
    format kind_;
    char separator_ = ',';
    std::size_t odd_every_ = 1;
    bool has_quotes_ = false;
    int files_ = 0;
    std::string unwritten_;
};

// Emits a hash of each record. Some records are bad, late or in the future.
template <class Source>
class job {
public:
    using commit = std::tuple<stream::sink_key, std::vector<stream::dead_letter>>;

    job(const random_log& input, stream::worker_options options)
        : input_(input), options_(std::move(options)) {
        restart();
    }

    void restart() {
        gossip::identity who;
        who.name = who.address = "w";
        who.entropy[0] = static_cast<std::byte>(++starts_);
        who.started_ms = wall_ms();
        for (const auto& [name, bytes] : disk_) who.stored.push_back({name, bytes});
        source_.emplace(input_.folder.source(input_.options), input_.framing());
        const auto count = [this](const stream::message& r, auto& out) {
            // A replay may find the record in a file of another name.
            const std::uint64_t hash = stream::detail::digest_of(shown(r).append(r.bytes));
            seen.push_back(described(r, *source_));
            if (hash % 199 == 0 || r.job_clock == nullptr) throw std::runtime_error("bad");
            const std::uint64_t time =
                hash % 97 == 0 ? 0 : r.offset + (hash % 89 == 0 ? 1U << 31U : 0);
            out.add(std::to_string(hash % 5), stream::timestamp(std::chrono::seconds(time)), {1});
            out.emit_row(static_cast<std::int64_t>(hash));
        };
        worker_.emplace(who, options_,
                        stream::aggregate<std::string, hits, std::int64_t>({.size = 500s}, count));
    }
    /// The keys have the marks, the bookmarks, and the digests of input, state and output.
    std::vector<commit> run(bool has_long_turns) {
        std::vector<commit> all;
        for (int turn = 0; turn < 20; ++turn, now_ += 200ms) {
            worker_->observe_wall(wall_ms());
            worker_->tick(now_);
            worker_->feed(*source_, [&](std::size_t count, auto feed_one) {
                while (count > 0 && feed_one(0) && has_long_turns) {}
                return false;
            });
            while (const auto step = worker_->poll_step()) {
                if (step->kind == stream::step_kind::commit)
                    all.emplace_back(keys_[step->slot] = step->to, step->dead_letters);
                worker_->sink_has(step->slot, keys_[step->slot]);
            }
            while (const auto write = worker_->poll_store()) {
                if (write->what == gossip::store_request::kind::erase)
                    disk_.erase(write->name);
                else
                    disk_[write->name] = write->bytes;
                worker_->stored(write->id);
            }
        }
        return all;
    }

    std::vector<std::string> seen; ///< by the function, also in replays

private:
    std::uint64_t wall_ms() const {
        return static_cast<std::uint64_t>(1'700'000'000'000 + now_.time_since_epoch() / 1ms);
    }

    const random_log& input_;
    stream::worker_options options_;
    std::map<stream::sink_slot, stream::sink_key> keys_;
    std::map<std::string, std::vector<std::byte>> disk_;
    gossip::time_point now_{1h};
    std::optional<Source> source_;
    std::optional<hits_worker> worker_;
    int starts_ = 0;
};

} // namespace

TEST_CASE("logs: blocks have the records, places and bookmarks of single polls") {
    std::vector<std::size_t> from_blocks(formats);
    for (unsigned seed = 0; seed < 18 + joinery_test::share_of(300U); ++seed) {
        CAPTURE(seed);
        random_log input(seed);
        comparison both(input.folder, input.options, input.framing(), input.rules);
        for (int round = 0; round < 4; ++round) {
            input.grow();
            if (input.below(4) == 0) both.replay();
            REQUIRE(both.read([&] { return input.below(200); }) == "");
        }
        from_blocks[seed % formats] += both.from_blocks;
    }
    for (const std::size_t count : from_blocks) CHECK(count > 200);
}

TEST_CASE("csv: every row of up to six characters is split in a block as it is alone") {
    const auto csv = detail::csv_format({.columns = {"a", "a"}})(stream::job_rules::v0_5);
    REQUIRE(csv->read_head("1,2\n3,4\n", true).has_value());
    constexpr std::size_t rows = 55'987; // 6^0 + ... + 6^6
    for (std::size_t number = 0; number < rows; ++number) {
        std::string row;
        for (std::size_t rest = number; rest > 0; rest = (rest - 1) / 6)
            row += "a1\", \r"[(rest - 1) % 6];
        if (!reads_alike(*csv, row + std::string(40, '\n'))) FAIL(row);
    }
}

TEST_CASE("logs: a block ends where a poll looks for other files") {
    CHECK(detail::log_turns::block_size(1, 20) == 20);
    CHECK(detail::log_turns::block_size(60, 20) == 4);
    CHECK(detail::log_turns::block_size(10, 1023) == 1014);
    CHECK(detail::log_turns::block_size(4000, 1023) == 96);
    CHECK(detail::log_turns::block_size(4096, 1023) == 0);
}

TEST_CASE("logs: a batch that is full by its bytes ends within a block") {
    random_log input(static_cast<unsigned>(format::csv));
    input.options = at_once;
    append(input.folder / "a.log", "id,b\r\n");
    const std::string line = "1," + std::string(1'998, 'x') + "\r\n";
    for (int i = 0; i < 8'500; ++i) append(input.folder / "a.log", line);
    job<in_blocks> fast(input, {.copies = 1, .skip_bad = true});
    const auto commits = fast.run(true);
    CHECK(std::ranges::any_of(commits, [](const auto& each) {
        const auto key = stream::live_key::read(std::get<stream::sink_key>(each));
        return key && key->at.offset == (16U << 20U) / 2'000 + 1;
    }));
}

TEST_CASE("logs: a bad record within a block stops the job behind the record before it") {
    const random_log input(static_cast<unsigned>(format::csv));
    append(input.folder / "a.log", "id,b\n");
    for (int i = 0; i < 2'000; ++i) append(input.folder / "a.log", std::to_string(i) + ",2\n");
    job<in_blocks> fast(input, {.copies = 1});
    job<one_by_one> general(input, {.copies = 1});
    CHECK((fast.run(true) == general.run(true)));
    CHECK(fast.seen.size() < 2'000);
}

TEST_CASE("logs: a job that reads blocks commits the same keys and dead letters") {
    std::size_t records = 0;
    for (unsigned seed = 0; seed < 12 + joinery_test::share_of(200U); ++seed) {
        CAPTURE(seed);
        random_log input(seed);
        const stream::worker_options options{.copies = 1,
                                             .cut_every =
                                                 seed % 4 == 0 ? 10'000 : 20 + input.below(400),
                                             .skip_bad = seed % 5 != 0,
                                             .emit_every = 500ms,
                                             .rules = input.rules};
        job<in_blocks> fast(input, options);
        job<one_by_one> general(input, options);
        for (int round = 0; round < 4; ++round) {
            input.grow();
            const bool has_long_turns = input.below(2) == 0;
            REQUIRE((fast.run(has_long_turns) == general.run(has_long_turns)));
            if (input.below(2) == 0) continue;
            fast.restart();
            general.restart();
        }
        REQUIRE((fast.seen == general.seen));
        records += fast.seen.size();
    }
    CHECK(records > 5000);
}

} // namespace logs_blocks_test
