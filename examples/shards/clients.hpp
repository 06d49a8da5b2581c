// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "history.hpp"
#include "members.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace sharded {

struct workload {
    std::uint64_t seed = 1;
    unsigned spaces = 0;
    unsigned calls_per_second = 0;
    unsigned deadline_ms = 0;
    unsigned least_copies = 1, most_copies = 3;
    unsigned partial_percent = 0;
};

// Makes calls through random members, without waiting for earlier ones, and records them. A third
// of the acknowledged writes are read back with their token: at once, or at some later time.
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
            if (!acknowledged_.empty() && below(8) == 0) {
                read_back(acknowledged_[below(acknowledged_.size())]);
                continue;
            }
            const std::size_t copies =
                load_.least_copies + below(load_.most_copies - load_.least_copies + 1);
            const std::string space = "s" + std::to_string(below(load_.spaces));
            spaces_.insert(space);
            invoke(below(3) == 0 ? "note" : "count", space, copies, 0, "");
        }
    }
    // Reads each space that a write was made for.
    void make_final_reads() {
        for (const std::string& space : spaces_) invoke("final", space, 0, 0, "");
    }

    // A member's answer: `rest` follows the outcome.
    void on_end(const std::string& outcome, const std::string& rest) {
        history_.add(outcome + " " + rest);
        const auto found = open_.find(std::stoull(rest));
        if (found == open_.end()) return; // the checker objects
        const auto [id, its] = std::pair(*found);
        open_.erase(found);
        ++ended[its.verb + " " + outcome];
        if (outcome != "done" || its.verb == "read" || its.verb == "final") return;
        latencies.push_back(history_.now() - its.since);
        acknowledged_.push_back({id, its.space, rest.substr(rest.find(' ') + 1)});
        if (below(5) == 0) read_back(acknowledged_.back());
    }
    void on_death(std::size_t member) {
        for (const auto& [id, its] : std::map(open_))
            if (its.member == member) on_end("unknown", std::to_string(id) + " killed");
    }

private:
    static constexpr std::size_t max_open = 700; // their lines fit into a paused member's pipe

    struct call {
        std::string verb, space;
        std::size_t member;
        std::int64_t since;
    };
    struct write {
        std::uint64_t id;
        std::string space, token;
    };

    std::size_t below(std::size_t limit) { return chance_() % limit; }
    void read_back(const write& its) { invoke("read", its.space, 0, its.id, its.token); }

    void invoke(const std::string& verb, const std::string& space, std::size_t copies,
                std::uint64_t after, const std::string& token) {
        using std::to_string;
        const bool is_final = verb == "final";
        const std::vector<std::size_t> running = members_.running();
        if (running.empty() || (!is_final && open_.size() >= max_open)) return;
        const std::size_t member = running[below(running.size())];
        const bool partial = !is_final && below(100) < load_.partial_percent;
        const std::string what = to_string(++last_id_) + " " + space;
        const std::string how = to_string(copies) + (partial ? " 1" : " 0");
        history_.add("invoke " + what + " " + verb + " " + to_string(after) + " " +
                     members::name(member) + " " + how);
        open_[last_id_] = {verb, space, member, history_.now()};
        members_.send(member, (is_final ? "read" : verb) + " " + what + " " +
                                  to_string(is_final ? 30'000 : load_.deadline_ms) + " " + how +
                                  " " + token);
    }

    members& members_;
    history& history_;
    workload load_;
    std::mt19937_64 chance_;
    std::uint64_t last_id_ = 0;
    std::map<std::uint64_t, call> open_;
    std::vector<write> acknowledged_;
    std::set<std::string> spaces_;
};

} // namespace sharded
