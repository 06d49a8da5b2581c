// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "history.hpp"
#include "members.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace sharded {

inline constexpr std::array write_verbs{"note", "add", "remove", "clear", "count"};

struct workload {
    std::uint64_t seed = 1;
    unsigned spaces = 0;
    unsigned calls_per_second = 0;
    unsigned deadline_ms = 0;
    unsigned least_copies = 1, most_copies = 3;
    unsigned partial_percent = 0;
    bool has_sessions = false; // see clients::follow
};

// Makes calls through random members, without waiting for earlier ones, and records them. Some
// follow a call that is done: at once, or at some later time.
class clients {
public:
    clients(members& all, history& record, const workload& load)
        : members_(all), history_(record), load_(load), chance_(load.seed) {}

    std::map<std::string, std::uint64_t> ended; // by verb and outcome: "count done"
    std::vector<std::int64_t> latencies;        // of the acknowledged writes, in milliseconds

    bool are_idle() const { return open_.empty(); }
    std::size_t open_at(std::size_t member) const {
        return static_cast<std::size_t>(std::ranges::count_if(
            open_, [&](const auto& each) { return each.second.member == member; }));
    }
    const std::set<std::string>& spaces() const { return spaces_; }

    // The calls of so many milliseconds.
    void make_calls(unsigned milliseconds) {
        for (unsigned left = load_.calls_per_second * milliseconds / 1000; left > 0; --left) {
            if (!done_.empty() && below(load_.has_sessions ? 4 : 8) == 0) {
                const std::size_t reach = below(2) == 0 ? done_.size() : 50;
                follow(done_[done_.size() - 1 - below(std::min(reach, done_.size()))]);
                continue;
            }
            const std::string space = "s" + std::to_string(below(load_.spaces));
            spaces_.insert(space);
            invoke(any_write(), space);
        }
    }
    // Reads each space that a write was made for.
    void make_final_reads() {
        for (const std::string& space : spaces_) invoke("final", space);
    }

    // A member's answer: `rest` follows the outcome.
    void on_end(const std::string& outcome, const std::string& rest) {
        history_.add(outcome + " " + rest);
        const auto found = open_.find(std::stoull(rest));
        if (found == open_.end()) return; // the checker objects
        const auto [id, its] = std::pair(*found);
        open_.erase(found);
        ++ended[its.verb + " " + outcome];
        if (outcome != "done" || its.verb == "final") return;
        if (its.verb != "read") latencies.push_back(history_.now() - its.since);
        std::string number, grade, token;
        std::istringstream(rest) >> number >> grade >> token;
        done_.push_back({id, its.space, token, its.member});
        if (below(load_.has_sessions ? 3 : 5) == 0) follow(done_.back());
    }
    void on_death(std::size_t member) {
        for (const auto& [id, its] : std::map(open_))
            if (its.member == member) on_end("unknown", std::to_string(id) + " killed");
        history_.add("killed " + members::name(member));
    }

private:
    static constexpr std::size_t max_open = 700; // a paused member's share fits into its pipe

    struct call {
        std::string verb, space;
        std::size_t member;
        std::int64_t since;
    };
    struct done_call {
        std::uint64_t id;
        std::string space, token;
        std::size_t member;
    };

    std::size_t below(std::size_t limit) { return chance_() % limit; }
    const char* any_write() { return write_verbs[below(below(2) == 0 ? 3 : write_verbs.size())]; }
    // Reads with the call's token. With sessions it may write instead, and may go through the
    // same member without a token.
    void follow(const done_call& earlier) {
        const char* verb = load_.has_sessions && below(3) == 0 ? any_write() : "read";
        if (load_.has_sessions && below(3) == 0)
            invoke(verb, earlier.space, nullptr, earlier.member);
        else
            invoke(verb, earlier.space, &earlier);
    }

    void invoke(const std::string& verb, const std::string& space, const done_call* after = nullptr,
                std::optional<std::size_t> via = {}) {
        using std::to_string;
        const bool is_final = verb == "final";
        const std::vector<std::size_t> running = members_.running();
        if (running.empty() || (!is_final && open_.size() >= max_open)) return;
        const std::size_t member =
            via && std::ranges::count(running, *via) != 0 ? *via : running[below(running.size())];
        const std::size_t copies =
            load_.least_copies + below(load_.most_copies - load_.least_copies + 1);
        const bool partial = !is_final && below(100) < load_.partial_percent;
        const std::string what = to_string(++last_id_) + " " + space;
        const std::string how = to_string(copies) + (partial ? " 1" : " 0");
        history_.add("invoke " + what + " " + verb + " " + to_string(after ? after->id : 0) + " " +
                     members::name(member) + " " + how);
        open_[last_id_] = {verb, space, member, history_.now()};
        members_.send(member, (is_final ? "read" : verb) + " " + what + " " +
                                  to_string(is_final ? 30'000 : load_.deadline_ms) + " " + how +
                                  " " + (after ? after->token : ""));
    }

    members& members_;
    history& history_;
    workload load_;
    std::mt19937_64 chance_;
    std::uint64_t last_id_ = 0;
    std::map<std::uint64_t, call> open_;
    std::vector<done_call> done_;
    std::set<std::string> spaces_;
};

} // namespace sharded
