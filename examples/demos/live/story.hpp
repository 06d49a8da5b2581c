// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "database.hpp"
#include "generator.hpp"
#include "page.hpp"
#include "workers.hpp"

#include <joinery/wire/text.hpp>

#include <asio/io_context.hpp>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace live {

inline volatile std::sig_atomic_t is_interrupted = 0;

// Text from a log for the terminal: short, and without control characters.
inline std::string printable(std::string_view text, std::size_t most = 30) {
    std::string safe;
    for (; !text.empty() && most > 0; --most) {
        const auto each = text.substr(0, joinery::wire::character_length(text));
        safe += joinery::wire::is_control(each) ? "?" : each;
        text.remove_prefix(std::max<std::size_t>(each.size(), 1));
    }
    return text.empty() ? safe : safe + "...";
}

// What happens in the demo, one thing after the other. While it waits it writes the generated logs,
// prints the windows that the sink gets, and serves the page.
class story {
public:
    using clock = std::chrono::steady_clock;

    // The generators write for `length`.
    story(workers& all, const database& sink, std::vector<generator>& generators,
          std::chrono::milliseconds length)
        : workers_(all), sink_(sink), generators_(generators), length_(length) {}

    // Returns the address of the page.
    std::string serve(std::uint16_t port) {
        const asio::ip::tcp::endpoint at(asio::ip::address_v4::loopback(), port);
        server_.emplace(io_, at, [this](std::string_view path) {
            return path == "/windows" ? joinery::extras::http_page{"application/json", json()}
                                      : page_file(path);
        });
        return "http://127.0.0.1:" + std::to_string(server_->at().port()) + "/";
    }

    void begin() {
        until([&] { return is_settled(); });
        say("STARTED   3 workers follow " + std::to_string(owners_.size()) +
            (owners_.size() == 1 ? " log" : " logs"));
    }
    void until_percent(int part) {
        until([&] { return clock::now() - started_ >= length_ * part / 100; });
    }

    // Kills the owner of a partition, and starts it again after the takeover.
    void lose_owner(std::uint64_t partition, bool with_disk) {
        until([&] { return is_settled(); });
        partition %= owners_.size();
        std::size_t i = 0;
        while (workers::name(i) != owners_[partition]) ++i;
        const std::string log = "log " + std::to_string(partition);
        workers_.kill(i, with_disk);
        kills_ += (kills_.empty() ? "" : ",") + last_window_;
        say("KILLED    " + workers::name(i) + ", which reads " + log + ", by SIGKILL" +
            (with_disk ? ", and its disk is lost" : ""));
        until([&] { return is_settled(); });
        say("TAKEOVER  " + owners_[partition] + " continues " + log + " from the sink's key");
        workers_.start(i);
        say("RESTART   " + workers::name(i) +
            (with_disk ? " comes back with an empty disk" : " comes back with its disk"));
    }

    // Waits for the windows that end by this second. The last one is never emitted if all its lines
    // are dead letters.
    void until_emitted(std::int64_t end) {
        until([&] {
            return emitted_ >= end ||
                   (watermark_ >= end && clock::now() - progress_ > patience / 4);
        });
        print_windows();
        is_over_ = true;
    }
    void end(const std::string& verdict) {
        std::printf("\n%s\n", verdict.c_str());
        verdict_ = verdict;
    }

    // Throws failure if a worker has ended, a partition has stopped or nothing happens any more.
    template <class Condition>
    void until(Condition holds) {
        do {
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
            if (is_interrupted != 0) throw cluster::failure("interrupted");
            io_.poll();
            if (!is_over_) turn();
        } while (!holds());
    }

private:
    void turn() {
        workers_.check();
        write_logs();
        read_status();
        print_windows();
        if (clock::now() - std::max(progress_, started_ + length_) > patience)
            throw cluster::failure("the workers make no progress; --keep keeps their logs");
    }

    void write_logs() {
        if (generators_.empty() || clock::now() - started_ > length_) return;
        for (generator& each : generators_) each.write();
        if (clock::now() - started_ < length_ * (rotations_ + 1) / 5) return;
        const std::size_t i = static_cast<std::size_t>(rotations_++) % generators_.size();
        generators_[i].rotate();
        say("ROTATED   log " + std::to_string(i) + " is renamed" +
            (rotations_ > 2 ? ", and its predecessor compressed" : ""));
    }

    // Asks the workers in turn.
    void read_status() {
        do asked_ = (asked_ + 1) % workers::count;
        while (!workers_.runs(asked_));
        const std::string status = workers_.status(asked_);
        owners_.clear();
        for (const auto& each : sink_.query(partitions_sql, status)) {
            if (!each[1].empty()) throw cluster::failure("a partition " + each[1]);
            owners_.push_back(each[0]);
            processed_ = std::max(processed_, std::stoll(each[2]));
            watermark_ = std::stoll(each[3]);
        }
        const auto emitted = sink_.one("SELECT json_extract(?1, '$.windows.emitted')", status);
        if (!emitted.empty())
            emitted_ = std::max<std::int64_t>(emitted_, std::stoll(emitted) / 1000);
        if (std::exchange(seen_, processed_ + emitted_) != seen_) progress_ = clock::now();
    }
    // Each partition has an owner that runs.
    bool is_settled() const {
        std::size_t owned = 0;
        for (std::size_t i = 0; i < workers::count; ++i)
            for (const std::string& owner : owners_)
                owned += workers_.runs(i) && owner == workers::name(i) ? 1U : 0U;
        return owned != 0 && owned == owners_.size();
    }

    void print_windows() {
        for (const auto& each : sink_.query(windows_sql, last_window_)) {
            last_window_ = each[0];
            std::printf("%4.0f s  %s %8s requests %6s errors %9s  top: %s\n", seconds(),
                        utc(std::stoll(each[0]), "%F %T").c_str(), each[1].c_str(), each[2].c_str(),
                        each[3].c_str(), printable(each[4], 24).c_str());
        }
        std::fflush(stdout);
    }
    // Precondition: `what` needs no escapes in JSON.
    void say(const std::string& what) {
        std::printf("%4.0f s  %s\n", seconds(), what.c_str());
        std::fflush(stdout);
        said_ += (said_.empty() ? "\"" : ",\"") + what + "\"";
    }
    double seconds() const {
        return std::chrono::duration<double>(clock::now() - started_).count();
    }

    std::string json() const {
        std::string all;
        for (std::size_t i = 0; i < workers::count; ++i)
            all += std::string(i == 0 ? "" : ",") + R"({"name":")" + workers::name(i) +
                   R"(","address":")" + (workers_.runs(i) ? workers_.status_address(i) : "") +
                   "\"}";
        return R"({"windows":)" + sink_.one(page_sql) + R"(,"kills":[)" + kills_ +
               R"(],"workers":[)" + all + R"(],"story":[)" + said_ + R"(],"verdict":")" + verdict_ +
               "\"}";
    }

    static constexpr const char* partitions_sql =
        "SELECT json_extract(value, '$.by'), json_extract(value, '$.stopped'), "
        "sum(json_extract(value, '$.counted')) OVER (), "
        "min(ifnull(json_extract(value, '$.watermark'), 0)) OVER () / 1000 "
        "FROM json_each(?1, '$.partitions')";
    static constexpr const char* windows_sql =
        "SELECT start, hits, s4 + s5, iif(bytes < 1e6, printf('%.1f kB', bytes / 1e3), "
        "printf('%.1f MB', bytes / 1e6)), json_extract(paths, '$[0][0]') "
        "FROM windows WHERE start > CAST(?1 AS INTEGER) ORDER BY start";
    static constexpr const char* page_sql =
        "SELECT json_group_array(json_object('start', start, 'hits', hits, 'clients', clients, "
        "'classes', json_array(hits - s3 - s4 - s5, s3, s4, s5), 'paths', json(paths))) FROM "
        "(SELECT * FROM (SELECT * FROM windows ORDER BY start DESC LIMIT 60) ORDER BY start)";
    static constexpr std::chrono::seconds patience{90};

    workers& workers_;
    const database& sink_;
    std::vector<generator>& generators_;
    std::chrono::milliseconds length_;
    clock::time_point started_ = clock::now();
    int rotations_ = 0;
    bool is_over_ = false;

    // From /status:
    std::size_t asked_ = 0;
    std::vector<std::string> owners_; // of each partition
    long long processed_ = 0;
    std::int64_t emitted_ = 0;   // seconds since 1970
    long long seen_ = 0;         // their sum
    clock::time_point progress_; // when that last rose
    long long watermark_ = 0;    // the least, in seconds

    std::string last_window_ = "-1";
    std::string kills_; // the last window before each, with commas
    std::string said_;  // strings of JSON, with commas
    std::string verdict_;
    asio::io_context io_;
    std::optional<joinery::extras::http_server> server_;
};

} // namespace live
