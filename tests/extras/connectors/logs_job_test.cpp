// SPDX-License-Identifier: Apache-2.0
// A worker between real logs and a real SQLite file. Its clock and its disk are the test's.
#include <doctest/doctest.h>

#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "hits.hpp"
#include "log_follower.hpp"
#include "saved_text.hpp"

#include <extras/csv.hpp>
#include <extras/detail/connectors/logs/log_catalog.hpp>
#include <extras/live_sink.hpp>
#include <extras/sqlite/sqlite_sink.hpp>
#include <extras/zlib/logs.hpp>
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

std::string lines(int first, int end, const char* rest = "\n") {
    std::string text;
    for (int i = first; i < end; ++i) text += std::to_string(i) + rest;
    return text;
}
numbers below(int end) {
    numbers all;
    for (int i = 0; i < end; ++i) all.push_back(i);
    return all;
}

struct setup {
    bool is_csv = false;
    bool is_drop_folder = false; ///< "in"
    extras::logs_options files = at_once;
    std::vector<std::string> patterns = {"access*"};
    stream::window_options windows = {};
    stream::worker_options worker = {.copies = 1, .skip_bad = true, .emit_every = 500ms};
};

// Copies the number of each line into a table. With windows it also counts it, as a second.
class job {
public:
    explicit job(const setup& with = {}) : setup_(with) {
        sink_.execute("CREATE TABLE lines (number INTEGER)");
        sink_.execute("CREATE TABLE windows (hits INTEGER)");
        restart();
    }

    fs::path operator/(const std::string& name) const { return folder_.path() / name; }
    void restart_with(std::vector<std::string> patterns) {
        setup_.patterns = std::move(patterns);
        restart();
    }
    void restart_with_options(const extras::logs_options& files) {
        setup_.files = files;
        restart();
    }
    void fail_slot(std::optional<stream::sink_slot> slot) { failing_ = slot; }
    /// As after a kill.
    void restart() {
        gossip::identity who;
        who.name = who.address = "w";
        who.entropy[0] = static_cast<std::byte>(++starts_);
        who.started_ms = wall_ms();
        for (const auto& [name, bytes] : disk_) who.stored.push_back({name, bytes});
        std::vector<std::string> patterns = setup_.patterns;
        for (std::string& each : patterns) each = *this / each;
        source_ = setup_.is_drop_folder ? extras::logs::drop_folder(*this / "in", 2, setup_.files)
                                        : extras::logs(patterns, setup_.files);
        if (setup_.is_csv) source_ = extras::csv(std::move(*source_));
        const auto copy = [counts = setup_.windows.size > 0s](const stream::message& line,
                                                              auto& out) {
            const std::int64_t number = std::stoll(std::string(line.bytes));
            if (counts) out.add("", stream::timestamp(std::chrono::seconds(number)), {1});
            out.emit_row(number);
        };
        worker_.emplace(who, setup_.worker,
                        stream::aggregate<std::string, hits, std::int64_t>(setup_.windows, copy));
    }
    void run(std::chrono::milliseconds time) {
        for (const auto end = now_ + time; now_ < end; now_ += 50ms) {
            worker_->observe_wall(wall_ms());
            worker_->tick(now_);
            while (worker_->feed(*source_)) {}
            while (const auto step = worker_->poll_step()) {
                if (step->slot == failing_)
                    worker_->sink_failed(step->slot);
                else
                    worker_->sink_has(step->slot, extras::perform(sink_, *step, insert));
            }
            while (const auto write = worker_->poll_store()) {
                if (write->what == gossip::store_request::kind::erase)
                    disk_.erase(write->name);
                else
                    disk_[write->name] = write->bytes;
                worker_->stored(write->id);
            }
        }
    }

    std::optional<stream::partition_failure> stopped(std::uint32_t p = 0) const {
        return worker_->stopped(p);
    }
    /// The marks that a new owner would replay.
    std::size_t marks_with_records() const {
        const auto key = stream::live_key::read(sink_.read_key({0}));
        std::size_t count = 0;
        for (const auto& each : key.value().marks) count += each.read.empty() ? 0U : 1U;
        return count;
    }
    /// How often partition 0 has given up records.
    std::uint64_t lost() const {
        const auto key = stream::live_key::read(sink_.read_key({0}));
        return key.value().dead_letters[std::to_underlying(stream::dead_reason::lost)];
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
    using worker = hits_worker;

    static void insert(extras::sqlite_sink::transaction& db, const worker::totals& step) {
        for (const std::int64_t each : step.emitted) db.insert("lines", each);
        for (const auto& [key, row] : step.rows) db.insert("windows", row.all.value());
    }
    std::uint64_t wall_ms() const {
        return static_cast<std::uint64_t>(1'700'000'000'000 + now_.time_since_epoch() / 1ms);
    }

    setup setup_;
    scratch folder_;
    extras::sqlite_sink sink_{(*this / "out.db").string()};
    std::map<std::string, std::vector<std::byte>> disk_;
    gossip::time_point now_{1h};
    std::optional<extras::logs> source_;
    std::optional<worker> worker_;
    std::optional<stream::sink_slot> failing_;
    int starts_ = 0;
};

} // namespace

TEST_CASE("logs: a log is renamed, written to and gzipped, with a kill at each stage") {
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

TEST_CASE("logs: a job with a plain name goes on in files that were rotated while it was down") {
    for (const auto stage : {4s, 15s}) {
        job in({.patterns = {"access.log"}});
        write_file(in / "access.log.1", lines(90, 99));
        write_file(in / "access.log", lines(0, 10));
        in.run(stage);
        fs::rename(in / "access.log.1", in / "access.log.3");
        write_file(in / "access.log.2.gz", gzip(lines(0, 20)));
        write_file(in / "access.log.1", lines(20, 30));
        write_file(in / "access.log", lines(30, 40));
        for (int start = 0; start < 2; ++start) {
            in.restart();
            in.run(stage);
        }
        CHECK(!in.stopped());
        CHECK(in.query() == below(40));
    }
}

TEST_CASE("logs: a job that began on an empty log reads what was rotated while it was down") {
    for (const auto stage : {4s, 15s}) {
        job in({.patterns = {"access.log"}});
        write_old_file(in / "access.log.1", lines(90, 99));
        write_file(in / "access.log", "");
        in.run(stage);
        fs::rename(in / "access.log.1", in / "access.log.3");
        write_file(in / "access.log.2.gz", gzip(lines(0, 20)));
        write_file(in / "access.log.1", lines(20, 30));
        write_file(in / "access.log", lines(30, 40));
        for (int start = 0; start < 2; ++start) {
            in.restart();
            in.run(stage);
        }
        CHECK(!in.stopped());
        CHECK(in.query() == below(40));
    }
}

TEST_CASE("logs: a job stops if its patterns have moved, and goes on once they are put back") {
    using texts = std::vector<std::string>;
    // In the second, only the key of a later partition shows the move.
    for (const texts& moved :
         {texts{"api*", "none*", "web1*", "web2*"}, texts{"web1*", "none*", "web2*"}})
        for (const auto stage : {4s, 15s}) {
            CAPTURE(moved.front());
            CAPTURE(stage.count());
            job in({.patterns = {"none*", "web1*", "web2*"}});
            write_file(in / "web1.log", "0\n");
            write_file(in / "web2.log", "1\n");
            in.run(stage);
            in.restart_with(moved);
            in.run(stage);
            CHECK(in.stopped(1));
            CHECK(in.query().size() == 2);
            write_file(in / "api.log", "2\n");
            append(in / "web1.log", "3\n");
            in.restart_with({"none*", "web1*", "web2*", "api*"});
            in.run(stage);
            CHECK(in.query("SELECT number FROM lines ORDER BY number") == below(4));
        }
}

TEST_CASE("logs: accept_loss gives up nothing because of wrong patterns or a wrong encoding") {
    for (const bool is_encoding : {false, true}) {
        CAPTURE(is_encoding);
        setup with{.patterns = {"web1*", "web2*"}};
        with.worker.accept_loss = true;
        job in(with);
        write_file(in / "web1.log", "0 \xc3\xa9\n");
        write_file(in / "web2.log", "1\n");
        in.run(4s);
        REQUIRE(in.marks_with_records() > 0);
        extras::logs_options latin = at_once;
        latin.encoding = "WINDOWS-1252";
        if (is_encoding)
            in.restart_with_options(latin);
        else
            in.restart_with({"web2*", "web1*"});
        in.run(15s);
        CHECK(in.stopped());
        CHECK(in.lost() == 0);
        append(in / "web1.log", "2\n");
        in.restart_with_options(at_once);
        in.restart_with(with.patterns);
        in.run(15s);
        CHECK(in.query("SELECT number FROM lines ORDER BY number") == below(3));
    }
}

TEST_CASE("logs: an unreadable key holds up only the partitions that have read nothing") {
    setup with{.patterns = {"a*", "b*", "c*"}};
    SUBCASE("with wildcards") {}
    SUBCASE("with plain names, which store a start") {
        with.patterns = {"a.log", "b.log", "c.log"};
    }
    job in(with);
    write_file(in / "a.log", "0\n");
    in.run(4s);
    append(in / "a.log", "1\n");
    write_file(in / "b.log", "2\n");
    in.fail_slot(stream::sink_slot::partition(2));
    in.restart();
    in.run(10s);
    CHECK(in.query() == below(2));
    in.fail_slot(std::nullopt);
    in.run(10s);
    CHECK(in.query() == below(3));
}

TEST_CASE("logs: copytruncate counts each line once, or stops at a loss") {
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

TEST_CASE("logs: a CSV field arrives in two writes, and a row lacks a column") {
    job in({.is_csv = true});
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

TEST_CASE("logs: at three lines a second each is in the sink within a second") {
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

TEST_CASE("logs: new lines are read, and a restart continues with the same disk") {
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

TEST_CASE("logs: no record of two logs in one pattern is late, also in a backlog after a kill") {
    job in({.windows = {.size = 1min}});
    for (const int first : {0, 130}) {
        append(in / "access-a.log", lines(first, first + 130));
        append(in / "access-b.log", '0' + lines(first, first + 130));
        in.run(5s);
        in.restart();
    }
    CHECK(in.query("SELECT hits FROM windows") == numbers(4, 120));
}

TEST_CASE("logs: complete files count in any order of rows and names") {
    job in({.files = {.complete = true}, .windows = {.size = 1min}});
    write_file(in / "access.1", lines(60, 120) + lines(0, 60));
    write_file(in / "access.2", lines(120, 180));
    in.run(5s);
    CHECK(in.query("SELECT hits FROM windows") == numbers(3, 60));
}

TEST_CASE("logs: a sorted complete backlog ends, however far it exceeds max_open_bytes") {
    setup with{.files = {.complete = true}, .windows = {.size = 1min}};
    with.worker.cut_every = 100;
    with.worker.max_open_bytes = 1;
    numbers wanted(20, 60);
    SUBCASE("in files that begin with the same bad line") {}
    SUBCASE("in CSV") { with.is_csv = true; }
    SUBCASE("in sliding windows") {
        with.windows = {.size = 2min, .slide = 1min};
        wanted.assign(21, 120);
        wanted.front() = wanted.back() = 60;
    }
    job in(with);
    write_file(in / "access.3", "second\n" + lines(0, 410));
    write_file(in / "access.2.gz", gzip("second\n" + lines(410, 700)));
    write_file(in / "access.1", "second\n" + lines(700, 1000) + "1000");
    write_file(in / "access", "second\n" + lines(1001, 1200));
    in.run(10s);
    CHECK(in.query("SELECT hits FROM windows") == wanted);
    CHECK(in.query() == below(1200));
}

TEST_CASE("logs: the hourly files of each server in a drop folder are one log") {
    setup with{.is_drop_folder = true, .files = {.complete = true}, .windows = {.size = 1min}};
    SUBCASE("in any order") {}
    SUBCASE("sorted") { with.files.in_order = true; }
    job in(with);
    for (const std::string server : {"a", "b", "c", "d"})
        for (int hour = 0; hour < 3; ++hour)
            write_file(in / ("in/" + server + "-2026-01-01-0" + std::to_string(hour) + ".log"),
                       lines(120 * hour, 120 * hour + 120));
    in.run(6s);
    CHECK(in.query("SELECT hits FROM windows") == numbers(6, 240));
}

TEST_CASE("logs: daily exports with a row of units all count, through kills and deletions") {
    for (const auto stage : {4s, 15s}) {
        job in({.is_csv = true});
        const auto name = [&](int day) {
            return in / ("access-2026010" + std::to_string(day + 1));
        };
        for (int day = 0; day < 4; ++day) {
            if (stage == 15s) fs::remove(name(day - 1));
            write_file(name(day), "id,price\nnumber,ct\n" + lines(10 * day, 10 * day + 10, ",1\n"));
            in.run(stage);
            in.restart();
        }
        CHECK(in.query() == below(40));
    }
}

TEST_CASE("logs: a current file that is deleted while the job is down is one dead letter") {
    for (const std::string deleted : {"access.log", "access.log.1"}) {
        job in;
        write_file(in / "access.log", lines(0, 10));
        in.run(4s);
        fs::rename(in / "access.log", in / "access.log.1");
        write_file(in / "access.log", lines(10, 20));
        in.run(15s);
        fs::remove(in / deleted);
        append(in / "access.log", lines(20, 30));
        for (int start = 0; start < 2; ++start) {
            in.restart();
            in.run(5s);
        }
        CHECK(in.query() == below(30));
        CHECK(in.query("SELECT count(*) FROM joinery_dead_letters WHERE reason = 'lost'") ==
              numbers{deleted == "access.log" ? 1 : 0});
    }
}

} // namespace logs_job_test
