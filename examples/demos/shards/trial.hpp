// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/arguments.hpp"
#include "clients.hpp"

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace sharded {

inline volatile std::sig_atomic_t is_interrupted = 0;

inline void catch_signals() {
    std::signal(SIGPIPE, SIG_IGN);
    for (const int each : {SIGINT, SIGTERM, SIGHUP})
        std::signal(each, [](int) { is_interrupted = 1; });
}

struct verdict {
    bool is_right = false;
    std::vector<std::string> lines; // of the checker
};

// One run: members, clients and their history. Each wait throws misbehaviour if a member ends or
// the cluster takes too long, and cluster::failure after Ctrl-C.
class trial {
public:
    trial(std::vector<std::string> command, const std::string& directory, const workload& load,
          bool serve_status = false)
        : record(directory + "/history.txt"),
          all(std::move(command), directory, serve_status),
          calls(all, record, load) {}

    history record;
    members all;
    clients calls;
    bool is_loaded = false;
    std::map<std::string, std::uint64_t> hits; // as the members report them
    std::map<std::size_t, std::string> pages;  // the addresses of their status pages

    void kill(std::size_t i) {
        for (const std::string& line : all.kill(i)) take(i, line);
        calls.on_death(i);
    }

    void until(const std::string& what, const std::function<bool()>& holds) {
        for (const std::int64_t limit = record.now() + patience_ms; !holds(); step())
            if (record.now() > limit) throw misbehaviour("timed out waiting for " + what + shown());
    }
    void until_time(std::int64_t ms) {
        while (record.now() < ms) step(ms);
    }
    void wait(std::int64_t ms) { until_time(record.now() + ms); }
    // All running members are listed and reach each other, and each has its shards and no others.
    void until_in_place() {
        until_status("the shards to be in place", 1, [&] { return are_in_place(); });
    }
    // A number of a member's last status.
    std::uint64_t status(std::size_t i, const std::string& key) const {
        return cluster::parse_number(key, cluster::field_of(statuses_.at(i), key));
    }

    // Ends the load and waits until the members say that nothing is left to do.
    void settle() {
        is_loaded = false;
        until("the open calls", [&] { return calls.are_idle(); });
        until_status("the owners to agree", 2,
                     [&] { return are_in_place() && sum("lag") + sum("queued") == 0; });
    }
    // Adds the final reads and copies to the history, and has it checked.
    verdict judge() {
        calls.make_final_reads();
        until("the final reads", [&] { return calls.are_idle(); });
        for (const std::size_t i : all.running()) {
            record.add("member " + members::name(i));
            for (const std::string& space : calls.spaces()) all.send(i, "owners " + space);
            all.send(i, "copies");
        }
        until("the copies", [&] { return listed_ == all.running().size(); });
        cluster::child_process checker({cluster::built_program("shards_check"), record.flush()});
        verdict made{checker.wait() == 0, {}};
        while (auto line = checker.read_line()) made.lines.push_back(std::move(*line));
        return made;
    }

private:
    static constexpr std::int64_t patience_ms = 90'000;
    static constexpr unsigned step_ms = 50;

    void step(std::int64_t latest = INT64_MAX) {
        if (record.now() >= next_calls_) {
            next_calls_ = record.now() + step_ms;
            if (is_loaded) calls.make_calls(step_ms);
        }
        const std::int64_t left = std::min(next_calls_, latest) - record.now();
        all.receive(static_cast<int>(std::max<std::int64_t>(left, 0)),
                    [&](std::size_t i, const std::string& line) { take(i, line); });
        if (is_interrupted != 0) throw cluster::failure("interrupted");
    }
    void take(std::size_t i, const std::string& line) {
        const std::string word = line.substr(0, line.find(' '));
        const std::string rest = line.substr(std::min(word.size() + 1, line.size()));
        if (word == "hit")
            hits[rest.substr(0, rest.find(' '))] += std::stoull(rest.substr(rest.find(' ')));
        else if (word == "status")
            statuses_[i] = rest;
        else if (word == "started")
            pages[i] = rest;
        else if (word == "listed")
            ++listed_;
        else if (word == "copy" || word == "owners")
            record.add(word + " " + members::name(i) + " " + rest);
        else
            calls.on_end(word, rest);
    }

    // Asks all for their status until it `holds` so many times in a row.
    void until_status(const std::string& what, int times, const std::function<bool()>& holds) {
        int held = 0;
        until(what, [&] {
            wait(250);
            statuses_.clear();
            for (const std::size_t i : all.running()) all.send(i, "status");
            until("a status", [&] { return statuses_.size() == all.running().size(); });
            held = holds() ? held + 1 : 0;
            return held == times;
        });
    }
    std::uint64_t sum(const std::string& key) const {
        std::uint64_t total = 0;
        for (const auto& each : statuses_) total += status(each.first, key);
        return total;
    }
    bool are_in_place() const {
        const std::size_t n = statuses_.size();
        return sum("ready") == n && sum("listed") == n * n && sum("reachable") == n * n &&
               sum("current") == sum("owned") && sum("incoming") + sum("outgoing") == 0;
    }
    std::string shown() const {
        std::string text;
        for (const auto& [i, its] : statuses_) text += "\n  " + members::name(i) + " " + its;
        return text;
    }

    std::int64_t next_calls_ = 0;
    std::map<std::size_t, std::string> statuses_;
    std::size_t listed_ = 0; // members that have listed their copies
};

} // namespace sharded
