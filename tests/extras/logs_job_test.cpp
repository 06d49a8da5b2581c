// SPDX-License-Identifier: Apache-2.0
// A worker between real logs and a real SQLite file. Its clock and its disk are the test's.
#include <doctest/doctest.h>

#include "log_follower.hpp"
#include "saved_text.hpp"
#include "scratch.hpp"
#include "whole_files.hpp"

#include <extras/csv.hpp>
#include <extras/live_sink.hpp>
#include <extras/logs.hpp>
#include <extras/sqlite_sink.hpp>
#include <extras/zlib/detail/log_catalog.hpp>
#include <stream/aggregate.hpp>
#include <stream/worker.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <sqlite3.h>
#include <string>
#include <utility>
#include <vector>

namespace logs_job_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
namespace fs = std::filesystem;
using namespace std::chrono_literals;
using namespace extras_test;
using numbers = std::vector<std::int64_t>;

namespace {

std::string lines(int first, int end) {
    std::string text;
    for (int i = first; i < end; ++i) text += std::to_string(i) + '\n';
    return text;
}
numbers below(int end) {
    numbers all;
    for (int i = 0; i < end; ++i) all.push_back(i);
    return all;
}

// Copies the number of each line into a table.
class job {
public:
    explicit job(bool is_csv = false) : is_csv_(is_csv) {
        sink_.execute("CREATE TABLE lines (number INTEGER)");
        restart();
    }

    fs::path operator/(const char* name) const { return folder_.path() / name; }
    /// As after a kill.
    void restart() {
        gossip::identity who;
        who.name = who.address = "w";
        who.entropy[0] = static_cast<std::byte>(++starts_);
        who.started_ms = wall_ms();
        for (const auto& [name, bytes] : disk_) who.stored.push_back({name, bytes});
        source_ = extras::logs({*this / "access.log*"}, at_once);
        if (is_csv_) source_ = extras::csv(std::move(*source_));
        worker_.emplace(who,
                        stream::worker_options{.copies = 1, .skip_bad = true, .emit_every = 500ms},
                        stream::transform<std::int64_t>([](const stream::message& line, auto& out) {
                            out.emit_row(std::stoll(std::string(line.bytes)));
                        }));
    }
    void run(std::chrono::milliseconds time) {
        for (const auto end = now_ + time; now_ < end; now_ += 50ms) {
            worker_->observe_wall(wall_ms());
            worker_->tick(now_);
            while (worker_->feed(*source_)) {}
            while (const auto step = worker_->poll_step())
                worker_->sink_has(step->slot, extras::perform(sink_, *step, insert));
            while (const auto write = worker_->poll_store()) {
                if (write->what == gossip::store_request::kind::erase)
                    disk_.erase(write->name);
                else
                    disk_[write->name] = write->bytes;
                worker_->stored(write->id);
            }
        }
    }

    std::optional<stream::contradiction> stopped() const { return worker_->stopped(0); }
    /// The marks that a new owner would replay.
    std::size_t marks_with_records() const {
        const auto key = stream::live_key::read(sink_.read_key({0}));
        std::size_t count = 0;
        for (const auto& each : key.value().marks) count += each.read.empty() ? 0U : 1U;
        return count;
    }
    numbers query(const char* sql = "SELECT number FROM lines ORDER BY rowid") const {
        numbers all;
        sqlite3* database = nullptr;
        ::sqlite3_open((*this / "out.db").c_str(), &database);
        const auto add = [](void* to, int, char** values, char**) {
            static_cast<numbers*>(to)->push_back(std::stoll(values[0]));
            return 0;
        };
        CHECK(::sqlite3_exec(database, sql, add, &all, nullptr) == SQLITE_OK);
        ::sqlite3_close(database);
        return all;
    }

private:
    using worker =
        stream::worker<stream::aggregate_job<std::string, stream::detail::no_fields, std::int64_t>>;

    static void insert(extras::sqlite_sink::transaction& db, const worker::totals& step) {
        for (const std::int64_t each : step.emitted) db.insert("lines", each);
    }
    std::uint64_t wall_ms() const {
        return static_cast<std::uint64_t>(1'700'000'000'000 + now_.time_since_epoch() / 1ms);
    }

    bool is_csv_;
    scratch folder_;
    extras::sqlite_sink sink_{(*this / "out.db").string()};
    std::map<std::string, std::vector<std::byte>> disk_;
    gossip::time_point now_{1h};
    std::optional<extras::logs> source_;
    std::optional<worker> worker_;
    int starts_ = 0;
};

} // namespace

TEST_CASE("logs: a log is renamed, written to and gzipped, with a kill at each stage "
          "(live scenario 15)") {
    // Before a checkpoint the new owner replays; after one it has the bookmarks.
    for (const auto stage : {4s, 15s}) {
        CAPTURE(stage.count());
        job in;
        const auto run_and_kill = [&] {
            in.run(stage);
            in.restart();
        };
        write_file(in / "access.log", lines(0, 1000));
        run_and_kill();
        CHECK(in.marks_with_records() == (stage == 4s ? 1 : 0));
        fs::rename(in / "access.log", in / "access.log.1");
        write_file(in / "access.log", "");
        run_and_kill();
        append(in / "access.log.1", lines(1000, 1010));
        run_and_kill();
        const std::string packed = gzip(lines(0, 1010));
        write_file(in / "access.log.1.gz", packed.substr(0, packed.size() / 2));
        run_and_kill();
        write_file(in / "access.log.1.gz", packed);
        fs::remove(in / "access.log.1");
        run_and_kill();
        append(in / "access.log", lines(1010, 2010));
        run_and_kill();
        in.run(stage);
        CHECK(!in.stopped());
        CHECK(in.query() == below(2010));
    }
}

TEST_CASE("logs: copytruncate counts each line once, or stops at a loss (live scenario 16)") {
    job in;
    write_file(in / "access.log", lines(0, 100));
    in.run(4s);
    fs::copy_file(in / "access.log", in / "access.log.1");
    bool is_lost = false;
    SUBCASE("no write in between") {}
    SUBCASE("a counted line is lost") { is_lost = true; }
    if (is_lost) append(in / "access.log", "100\n");
    in.run(1s);
    fs::resize_file(in / "access.log", 0);
    append(in / "access.log", lines(is_lost ? 101 : 100, 200));
    in.run(1s);
    in.restart();
    append(in / "access.log", lines(200, 300));
    in.run(5s);
    CHECK(in.query() == below(is_lost ? 200 : 300));
    REQUIRE(in.stopped().has_value() == is_lost);
    if (is_lost) CHECK(in.stopped()->why == stream::stop_reason::input_changed);
}

TEST_CASE("logs: a forgotten file that comes back is read once more, also with a kill") {
    for (const auto until_kill : {1s, 15s}) {
        for (const bool has_mark_between : {false, true}) {
            CAPTURE(until_kill.count());
            CAPTURE(has_mark_between);
            job in;
            write_file(in / "access.log.1", lines(0, 10));
            write_file(in / "access.log", lines(10, 20));
            in.run(15s);
            fs::rename(in / "access.log.1", in / "away");
            in.run(1s);
            if (has_mark_between) append(in / "access.log", "20\n");
            in.run(1s);
            fs::rename(in / "away", in / "access.log.1");
            in.run(until_kill);
            in.restart();
            append(in / "access.log", "21\n");
            in.run(5s);
            CHECK(!in.stopped());
            CHECK(in.query("SELECT count(*) FROM lines WHERE number < 10").at(0) == 20);
            CHECK(in.query().back() == 21);
        }
    }
}

TEST_CASE("logs: a CSV field arrives in two writes, and a row lacks a column (live scenario 17)") {
    job in(true);
    write_file(in / "access.log", "id,note\n0,a\n1,\"first\n");
    in.run(4s);
    CHECK(in.query() == below(1));
    in.restart();
    append(in / "access.log", "9\"\n7\n2,c\n");
    in.run(5s);
    CHECK(in.query() == below(3));
    CHECK(in.query("SELECT record_offset FROM joinery_dead_letters WHERE reason = 'bad'") ==
          numbers{2});
}

TEST_CASE("logs: a drop folder that is often empty forgets its deleted files") {
    const scratch folder;
    extras::detail::log_catalog files(extras::detail::log_pattern(folder.path(), 0, 1), {},
                                      &extras::detail::zlib_inflater::make);
    extras::detail::log_time now{1h};
    for (int i = 0; i < 50; ++i) {
        const fs::path upload = folder.path() / std::to_string(i);
        write_file(upload, "0\n");
        files.scan(now += 1h);
        files.scan(now += 30s);
        std::vector<std::uint64_t> known;
        for (const auto& [id, log] : files.logs()) known.push_back(id);
        for (const std::uint64_t id : known) files.forget(id);
        fs::remove(upload);
        files.scan(now += 1s);
    }
    CHECK(files.logs().size() == 2); // the last one, and one that was missing for 30 s
}

TEST_CASE("logs: at three lines a second each is in the sink within a second (fault E1)") {
    job in;
    in.run(4s);
    for (int i = 0; i < 12; ++i) {
        append(in / "access.log", lines(i, i + 1));
        in.run(330ms);
        CHECK(std::ssize(in.query()) >= i - 1);
    }
    in.run(600ms);
    CHECK(in.query() == below(12));
}

TEST_CASE("logs: new lines are read, and a restart continues with the same disk (fault E3)") {
    job in;
    write_file(in / "access.log", "0\n");
    in.run(4s);
    append(in / "access.log", "1\nbad\n2");
    in.run(1s);
    CHECK(in.query() == below(2));
    in.restart();
    append(in / "access.log", "\n3\n");
    in.run(5s);
    CHECK(in.query() == below(4));
    CHECK(in.query("SELECT record_offset FROM joinery_dead_letters "
                   "WHERE place LIKE '%/access.log, byte 4'") == numbers{2});
}

} // namespace logs_job_test
