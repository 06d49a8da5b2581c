// SPDX-License-Identifier: Apache-2.0
#pragma once

// A cluster whose counters are incremented all the time, and the check that they are exact.

#include "../cases.hpp"
#include "accounts.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <map>
#include <numeric>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace shard_tests {

inline std::uint64_t from_environment(const char* name, std::uint64_t otherwise) {
    const char* text = std::getenv(name); // NOLINT(concurrency-mt-unsafe): one thread
    return text == nullptr ? otherwise : std::stoull(text);
}
inline std::uint64_t chosen_seed() { return from_environment("JOINERY_SEED", 1); }

inline bank settled(std::size_t members, const shards::options& chosen = {.shards = 1}) {
    bank all(members, chosen, chosen_seed());
    REQUIRE(all.settle());
    return all;
}
inline bool is_long() { return from_environment("JOINERY_LONG", 0) != 0; }
/// `full` with JOINERY_LONG=1, else a share of it.
inline std::size_t scaled(std::size_t full, std::size_t least) {
    return is_long() ? full : (std::max)(least, full / 20 / joinery_test::divisor());
}
/// Scaled, and so is replace_after.
inline duration minutes(std::size_t n) { return std::chrono::seconds(n * scaled(60, 1)); }

/// As in "refused erased", or "done".
template <class Result>
std::string ending(const Result& result) {
    std::string text(shards::name_of(result.outcome));
    if (result.reason != shards::reason::none) (text += ' ') += shards::name_of(result.reason);
    return text;
}
inline std::uint64_t count_of(const shards::read_result<account>& result) {
    return static_cast<std::uint64_t>(result.value.value_or(account{}).count.value());
}
inline std::uint64_t sum_of(const shards::scatter_result<std::uint64_t>& result) {
    return std::accumulate(result.answers.begin(), result.answers.end(), std::uint64_t{0});
}

/// Each done write is followed by a read with its token, through any member.
class workload : public bank {
public:
    static shards::options usual() {
        return {.shards = scaled(4096, 12), .replace_after = minutes(10)};
    }
    explicit workload(std::size_t members = 5, const shards::options& chosen = usual(),
                      std::vector<std::string> its_zones = {})
        : bank(members, chosen, chosen_seed(), std::move(its_zones)) {}
    workload(const workload&) = delete; // callbacks refer to it
    workload& operator=(const workload&) = delete;
    ~workload() = default;

    struct call {
        std::size_t via = 0;
        std::uint32_t shard = 0;
        time_point begun;
        time_point ended;
        shards::write_result result = {};
    };

    gossip::random chance{chosen_seed()};
    std::size_t counters = scaled(10'000, 24);
    std::size_t per_second = scaled(100, 4);
    shards::write_options how = {};
    bool repeatable = false; ///< adds a note with the call's id instead of an increment
    std::vector<call> calls; ///< that have ended
    std::map<std::string, std::size_t> reads; ///< by ending, or "partial"

    static std::string counter(std::size_t i) { return "c" + std::to_string(i); }
    std::size_t ended(shards::outcome as) const {
        const auto of = [](const call& each) { return each.result.outcome; };
        return static_cast<std::size_t>(std::ranges::count(calls, as, of));
    }
    bool is_all_done() const {
        return !calls.empty() && ended(shards::outcome::done) == calls.size();
    }

    /// Founds the cluster and writes each counter once.
    void fill() {
        REQUIRE(settle());
        for (std::size_t i = 0; i < counters; ++i) {
            begin(any_member(), counter(i));
            if (i % 500 == 499) finish();
        }
        finish();
        REQUIRE(is_all_done());
        calls.clear();
    }
    void begin(std::size_t via, const std::string& name) {
        const call made{via, (*this)[via].shard_of(name), net.now(), {}};
        const std::uint64_t number = ++tallies_[name].begun;
        const auto done = [this, made, name](const shards::write_result& result) {
            end(made, name, result);
        };
        if (repeatable)
            (*this)[via].write(name, note{std::to_string(number)}, how, done);
        else
            (*this)[via].write(name, increment{}, how, done);
    }
    /// Under load.
    void run(duration length) {
        const duration pause = duration(std::chrono::seconds(1)) / static_cast<int>(per_second);
        for (const time_point last = net.now() + length; net.now() < last; net.run_for(pause))
            begin(any_member(), counter(static_cast<std::size_t>(chance.below(counters))));
    }
    bool run_until(const std::function<bool()>& holds,
                   duration longest = std::chrono::seconds(60)) {
        for (const time_point last = net.now() + longest; !holds() && net.now() < last;)
            run(std::chrono::milliseconds(500));
        return holds();
    }
    /// Until all calls have ended.
    void finish() {
        const auto is_over = [&] {
            for (std::size_t i = 0; i < size(); ++i)
                if (net.running(i) && (*this)[i].status().open_calls != 0) return false;
            return true;
        };
        net.run_for(std::chrono::milliseconds(50));
        REQUIRE(net.run_until(is_over, std::chrono::minutes(2), std::chrono::milliseconds(250)));
    }

    /// "exact" once each counter lies between its done and its done + unknown increments, on
    /// exactly its owners, with equal bytes. Else what is still wrong after `longest`.
    std::string verdict(duration longest = std::chrono::seconds(60)) {
        const time_point last = net.now() + longest;
        finish();
        const auto holds = [&] { return is_settled() && flaw().empty(); };
        if (net.run_until(holds, last - net.now(), std::chrono::seconds(1))) return "exact";
        return "JOINERY_SEED=" + std::to_string(chosen_seed()) + ": " +
               (flaw().empty() ? "not settled" : flaw());
    }

private:
    /// A call whose router was killed counts as unknown.
    struct tally {
        std::uint64_t begun = 0, done = 0, refused = 0;
    };
    static std::uint64_t value_of(const account& its) {
        return static_cast<std::uint64_t>(its.count.value()) + its.notes.size();
    }

    std::size_t any_member() {
        for (;;)
            if (const auto i = static_cast<std::size_t>(chance.below(size())); net.running(i))
                return i;
    }
    void end(call made, const std::string& name, const shards::write_result& result) {
        made.ended = net.now();
        made.result = result;
        calls.push_back(made);
        if (result.outcome == shards::outcome::refused) ++tallies_[name].refused;
        if (result.outcome != shards::outcome::done) return;
        ++tallies_[name].done;
        const shards::token& dot = result.token;
        if (!dots_.emplace(dot.shard, dot.writer, dot.number).second) note_flaw("a dot twice");
        (*this)[made.via].read(name, {.partial = true, .after = dot}, [this](const auto& seen) {
            const bool is_partial = seen.value && seen.grade == shards::grade::partial;
            ++reads[is_partial ? "partial" : ending(seen)];
            if (seen.value && value_of(*seen.value) == 0) note_flaw("an own write was not read");
        });
    }
    void note_flaw(const std::string& text) { flaw_ = text; }

    std::string flaw() {
        if (!flaw_.empty()) return flaw_;
        std::map<std::string, std::uint64_t> values;
        for (std::uint32_t shard = 0; shard < options.shards; ++shard)
            if (const std::string found = flaw_of(shard, values); !found.empty())
                return "shard " + std::to_string(shard) + " " + found;
        for (const auto& [name, its] : tallies_)
            if (values[name] < its.done || values[name] > its.begun - its.refused)
                return name + " is " + std::to_string(values[name]) + " after " +
                       std::to_string(its.done) + " done of " + std::to_string(its.begun);
        return {};
    }
    std::string flaw_of(std::uint32_t shard, std::map<std::string, std::uint64_t>& values) {
        std::set<std::map<std::string, std::vector<std::byte>>> copies;
        std::set<std::vector<std::string>> tables;
        std::size_t holders = 0;
        for (std::size_t i = 0; i < size(); ++i) {
            if (!net.running(i)) continue;
            const shards::shard_status its = (*this)[i].status(shard);
            tables.insert(its.owners);
            if (its.held != its.owned || (!its.owned && its.spaces != 0))
                return "is out of place on " + name(i);
            if (!its.held) continue;
            ++holders;
            std::map<std::string, std::vector<std::byte>> copy;
            (*this)[i].for_each_space(shard, [&](std::string_view space, const account* state) {
                auto& bytes = copy[std::string(space)];
                if (state == nullptr) return;
                bytes = joinery::wire::encode(*state);
                values[std::string(space)] = value_of(*state);
            });
            copies.insert(std::move(copy));
        }
        if (tables.size() != 1) return "has other owners in each table";
        if (holders != options.replicas) return "has " + std::to_string(holders) + " copies";
        return copies.size() == 1 ? "" : "has copies that differ";
    }

    std::map<std::string, tally> tallies_;
    std::set<std::tuple<std::uint32_t, crdt::replica_id, std::uint64_t>> dots_;
    std::string flaw_;
};

} // namespace shard_tests
