// SPDX-License-Identifier: Apache-2.0
// Three replicas beside a Redis primary with two replicas. See replica/README.md.
#include "measure.hpp"
#include "pekko/compare.hpp"
#include "replica/cluster.hpp"
#include "replica/expiry.hpp"
#include "replica/redis.hpp"
#include "rows.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <initializer_list>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace {

namespace bench = joinery::bench;
using namespace joinery::bench::replicas;

constexpr std::uint64_t flight = 256;
constexpr std::uint64_t few = 1000, many = 500'000; // keys

/// Both sides, each with every key written once.
struct sides {
    sides(std::uint64_t keys, interface through) : ours({keys}, through), theirs({keys}) {
        ours_empty = ours.servers.resident();
        theirs_empty = theirs.servers.resident();
        each([&](auto& side) {
            side.write(level::here, keys, flight);
            side.catch_up();
        });
    }
    template <class F>
    void each(F f) {
        f(ours);
        f(theirs);
    }
    /// Interleaved rounds of f(side), which returns nanoseconds. Then all six stores are checked.
    template <class F>
    std::pair<bench::timing, bench::timing> rounds(F f) {
        bench::timing mine{"Joinery", {}}, other{"Redis", {}};
        for (int round = 0; round < bench::round_count; ++round) {
            mine.rounds.push_back(static_cast<double>(f(ours)));
            ours.catch_up();
            other.rounds.push_back(static_cast<double>(f(theirs)));
            theirs.catch_up();
        }
        each([](auto& side) { side.check(); });
        return {mine, other};
    }

    cluster ours;
    redis theirs;
    double ours_empty = 0, theirs_empty = 0; ///< resident bytes
};

/// CPU time of the three processes for an update, until all three have it.
template <class Side>
double cpu_of_update(Side& side, std::uint64_t updates) {
    const double before = side.servers.cpu_ns();
    side.write(level::here, updates, flight);
    side.catch_up();
    return (side.servers.cpu_ns() - before) / static_cast<double>(updates);
}

std::string named(const std::string& row, interface through) {
    if (through == interface::unordered) return row + ", unordered_lww_map";
    return through == interface::loop ? row : row + ", shared_replica";
}
std::string updates_row(std::uint64_t keys, interface through) {
    return named(std::string("updates a CPU second over Redis, ") +
                     (keys == few ? "1,000" : "500,000") + " keys",
                 through);
}
std::string latency_row(level whom, interface through) {
    return named(std::string(whom == level::majority ? "by::majority" : "by::majority_stored") +
                     " over WAIT 1, median",
                 through);
}
const std::string turn_row = "longest turn over one encoding, 500,000 keys";
const std::string memory_row = "memory a key after ten snapshots, over Redis";
const std::string read_row = "read beside 256 updates over GET, p99, shared_replica";
const std::string expiry_row = "bytes of an expiring_map after 100,000 have expired";
const std::string hundred_row = "ms until 100 processes have an update, median";

void updates(bench::rows& into, std::uint64_t keys, interface through) {
    sides both(keys, through);
    // A round is long enough for a snapshot.
    const auto [ours, theirs] =
        both.rounds([&](auto& side) { return cpu_of_update(side, keys == few ? 200'000 : many); });
    const bench::aim in_loop{keys == few ? 1.3 : 1, 2};
    into.faster(updates_row(keys, through), theirs, ours,
                through == interface::threads ? bench::aim{0.7, 1.5} : in_loop);
}

void latency(bench::rows& into, level whom, interface through) {
    sides both(few, through);
    const auto [ours, theirs] = both.rounds([&](auto& side) { return side.write(whom, 200, 1); });
    into.times(latency_row(whom, through), ours, theirs,
               whom == level::majority ? bench::aim{1.5, 1} : bench::aim{3, 2});
}

void reads(bench::rows& into) {
    sides both(few, interface::threads);
    const auto [ours, theirs] =
        both.rounds([](auto& side) { return side.read_while_writing(100'000, flight); });
    into.times(read_row, ours, theirs, {0.5, 0.05});
}

/// Updates of one process after another, each of a new key.
void hundred_processes(bench::rows& into) {
    constexpr std::uint64_t size = 100, count = 30;
    cluster all({count}, interface::loop, size);
    std::vector<double> times;
    for (; all.writes < count; ++all.writes) {
        std::this_thread::sleep_for(std::chrono::milliseconds(250)); // a turn of news has passed
        const std::size_t writer = all.writes * 7 % size;
        for (std::size_t each = 0; each < size; ++each)
            if (each != writer) all.tell(each, "size", {all.writes + 1});
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
        const std::uint64_t began = ns_of();
        std::uint64_t ended = began;
        all.ask(writer, "write", {all.writes, 1, 1, 0});
        for (std::size_t each = 0; each < size; ++each)
            if (each != writer) ended = std::max(ended, all.answer(each));
        times.push_back(static_cast<double>(ended - began) * 1e-6);
    }
    all.check();
    into.plain(hundred_row, "ms", bench::median(times));
    std::printf("  the slowest of %zu: %.1f ms\n", times.size(), std::ranges::max(times));
}

/// Writes until each replica has stored so many snapshots.
void write_through_snapshots(cluster& ours, std::uint64_t snapshots) {
    while (std::ranges::min(ours.ask_all("snapshots")) < snapshots) {
        require(ours.writes < 100 * many, "there are no snapshots");
        ours.write(level::here, many / 10, flight);
    }
}

void large_state(bench::rows& into, interface through) {
    sides both(many, through);
    cluster& ours = both.ours;
    std::uint64_t snapshots = std::ranges::max(ours.ask_all("snapshots"));
    const auto take_turns = [&](std::uint64_t more_snapshots) {
        write_through_snapshots(ours, snapshots += more_snapshots);
        ours.catch_up();
        both.theirs.write(level::here, more_snapshots * many / 4, flight);
        both.theirs.catch_up();
    };
    take_turns(9);
    std::vector<double> mine, other; // bytes a key
    for (int round = 0; round < bench::long_round_count; ++round) {
        take_turns(1);
        mine.push_back((ours.servers.resident() - both.ours_empty) / (3 * many));
        other.push_back((both.theirs.servers.resident() - both.theirs_empty) / (3 * many));
    }
    // Only now, since an encoding may leave resident memory behind.
    bench::timing turn{"longest turn", {}}, encoding{"one encoding", {}};
    for (int round = 0; round < bench::long_round_count; ++round) {
        ours.ask_all("turns");
        write_through_snapshots(ours, snapshots += 2);
        ours.catch_up();
        turn.rounds.push_back(static_cast<double>(std::ranges::max(ours.ask_all("turns"))));
        encoding.rounds.push_back(static_cast<double>(ours.ask(0, "encode")));
    }
    both.each([](auto& side) { side.check(); });
    into.times(named(turn_row, through), turn, encoding, {0.05, 0.01});
    std::printf("  Joinery %.0f B a key, Redis %.0f B; %llu updates, %llu repair sessions\n",
                bench::median(mine), bench::median(other),
                static_cast<unsigned long long>(ours.writes),
                static_cast<unsigned long long>(std::ranges::max(ours.ask_all("repairs"))));
    const std::vector<double> ratios = bench::over(mine, other);
    into.figure(named(memory_row, through), "x", bench::median(ratios), {1.3, 0.8},
                bench::better::less, bench::spread(ratios));
}

/// A failure is printed, and its rows count as not measured.
template <class F>
void section(bench::rows& table, std::initializer_list<std::string> names, F f) {
    table.section(names, [&](bench::rows& into) {
        try {
            f(into);
        } catch (const std::exception& failed) {
            std::printf("  %s\n", failed.what());
        }
    });
}

} // namespace

int main(int argc, char** argv) {
    bench::rows table("replica", bench::options::of(argc, argv));
    for (const interface through : {interface::loop, interface::unordered, interface::threads}) {
        for (const std::uint64_t keys : {few, many})
            section(table, {updates_row(keys, through)},
                    [&](bench::rows& into) { updates(into, keys, through); });
        if (through == interface::unordered) continue; // latency does not depend on the map
        for (const level whom : {level::majority, level::majority_stored})
            section(table, {latency_row(whom, through)},
                    [&](bench::rows& into) { latency(into, whom, through); });
    }
    for (const interface through : {interface::loop, interface::unordered})
        section(table, {named(turn_row, through), named(memory_row, through)},
                [&](bench::rows& into) { large_state(into, through); });
    section(table, {read_row}, reads);
    section(table, {expiry_row}, [](bench::rows& into) {
        into.figure(expiry_row, "B", static_cast<double>(bytes_after_expiry(100'000)), {100, 100});
    });
    section(table, {hundred_row}, hundred_processes);
    bench::pekko::add_rows(table);
    return table.finish();
}
