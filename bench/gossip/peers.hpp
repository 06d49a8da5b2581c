// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "../rows.hpp"
#include "basics.hpp"
#include "driver.hpp"
#include "workload.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

// The engine beside hashicorp/memberlist and chitchat, with real sockets. See driver.hpp.
namespace joinery::bench::gossiping {

inline constexpr std::size_t spread_updates = 2000, join_keys = 100'000;

struct meters {
    double seconds = 0, cpu_seconds = 0, bytes = 0;
};

/// What one run of a driver has given.
struct drive {
    std::vector<meters> marks;
    std::vector<double> figures;

    meters between(std::size_t first, std::size_t last) const {
        const meters &from = marks.at(first), &to = marks.at(last);
        return {to.seconds - from.seconds, to.cpu_seconds - from.cpu_seconds,
                to.bytes - from.bytes};
    }
};

/// What the loopback interface of a process has carried, with all headers from IP on.
inline double loopback_bytes(const std::string& process) {
    std::ifstream table("/proc/" + process + "/net/dev");
    std::string word;
    while (table >> word && word != "lo:") {}
    double bytes = 0;
    replicas::require(static_cast<bool>(table >> bytes), "no counter of bytes");
    return bytes;
}

inline void write_updates(const std::filesystem::path& path, const std::string& scenario,
                          std::size_t nodes, data_kind kind) {
    const bool is_join = scenario == "join";
    update_source source(kind, nodes, is_join ? 3 : driver::step / 1us);
    std::ofstream file(path);
    for (std::size_t left = is_join ? join_keys : spread_updates; left > 0; --left) {
        const key_value update = source.next();
        file << update.key << ' ' << update.value << '\n';
    }
    replicas::require(static_cast<bool>(file.flush()), "cannot write the updates");
}

/// Runs the driver of "joinery", "joinery 0.9" or a peer, in a network namespace of its own.
inline std::optional<drive> run_driver(const std::string& library, const std::string& scenario,
                                       std::size_t nodes, data_kind kind) try {
    const auto self = std::filesystem::read_symlink("/proc/self/exe");
    std::vector<std::string> words{
        "unshare",
        "-rn",
        "sh",
        "-c",
        R"(PATH=$PATH:/usr/sbin; ip link set lo up && echo $$ && exec "$@")",
        "sh"};
    if (library == "joinery")
        words.insert(words.end(), {self.string() + "_scenario", "--drive"});
    else if (library == "joinery 0.9")
        words.insert(words.end(), {self.string() + "_scenario_0_9", "--drive"});
    else
        words.push_back(self.parent_path() / "../peers/bin" / library);
    replicas::processes started;
    write_updates(started.folder() / "updates", scenario, nodes, kind);
    words.insert(words.end(), {scenario, std::to_string(nodes), started.folder() / "updates"});
    std::fflush(stdout);
    started.start(words);
    const std::string process = started[0].line();
    drive made;
    std::string line;
    while ((line = started[0].line()) == "mark") {
        made.marks.push_back({seconds(driver::now().time_since_epoch()), started.cpu_ns() / 1e9,
                              loopback_bytes(process)});
        started[0].send("\n");
    }
    std::istringstream figures(line);
    made.figures.assign(std::istream_iterator<double>(figures), {});
    return made;
} catch (const std::runtime_error& error) {
    std::printf("  %s: %s\n", library.c_str(), error.what());
    return std::nullopt;
}

/// A row, and its value in each round.
struct series {
    std::string name, unit;
    std::optional<aim> to = {};
    std::vector<double> values = {};
};

/// Calls one_round() three times, which adds a value to each series that it can measure. A row is
/// their median; one that lacks a round is not measured.
template <class F>
void in_rounds(rows& into, std::initializer_list<const series*> all, F one_round) {
    constexpr std::size_t count = 3;
    if (std::ranges::none_of(all, [&](const series* each) { return into.wanted(each->name); }))
        return;
    for (std::size_t each = 0; each < count; ++each) one_round();
    for (const series* each : all)
        into.section({each->name}, [&](rows&) {
            if (each->values.size() < count) return;
            if (each->to)
                into.figure(each->name, each->unit, median(each->values), *each->to, better::less,
                            spread(each->values));
            else
                into.plain(each->name, each->unit, median(each->values));
        });
}

/// The cost of the scenario "spread", and its delays in ms.
struct spreading_cost : meters {
    double median_ms = 0, p99_ms = 0;
};

inline std::optional<spreading_cost> cost_of_spreading(const std::string& library,
                                                       std::size_t nodes, data_kind kind) {
    auto run = run_driver(library, "spread", nodes, kind);
    if (!run) return std::nullopt;
    const std::size_t arrived = run->figures.size(), all = spread_updates * (nodes - 1);
    run->figures.resize(all, 10e6); // the others have taken at least 10 s
    const spreading_cost cost{run->between(0, 1), median(run->figures) / 1000,
                              p99(run->figures) / 1000};
    const auto each = static_cast<double>(spread_updates * nodes);
    std::printf("  %s: %.1f us and %.0f bytes an update and node; median %.0f ms, p99 %.0f ms; "
                "%zu missing\n",
                library.c_str(), cost.cpu_seconds * 1e6 / each, cost.bytes / each, cost.median_ms,
                cost.p99_ms, all - arrived);
    return cost;
}

inline void many_keys(rows& into, data_kind kind) {
    const std::string join = "sockets, 100,000 keys, join: ",
                      burst = "sockets, 100,000 keys at once: ", data = suffix_of(kind);
    series time{join + "time over memberlist's" + data, "x", aim{1, 0.5}},
        bytes{join + "bytes over the encoded state" + data, "x", aim{1.2, 1.05}},
        twice{burst + "items received twice" + data, "%", aim{5, 1}},
        cpu{burst + "CPU time" + data, "s"}, traffic{burst + "bytes a key and node" + data, "B"};
    in_rounds(into, {&time, &bytes, &twice, &cpu, &traffic}, [&] {
        const auto ours = run_driver("joinery", "join", 10, kind);
        if (!ours) return;
        const double first = ours->figures.at(0), again = ours->figures.at(1);
        twice.values.push_back(100 * again / std::max(first + again, 1.0));
        cpu.values.push_back(ours->between(0, 1).cpu_seconds);
        traffic.values.push_back(ours->between(0, 1).bytes / (10 * join_keys));
        bytes.values.push_back(ours->between(1, 3).bytes / ours->figures.at(2));
        const auto theirs = run_driver("memberlist", "join", 10, kind);
        if (!theirs) return;
        const meters our_join = ours->between(1, 2), their_join = theirs->between(0, 1);
        std::printf("  join: joinery %.3f s (CPU %.3f s), memberlist %.3f s (CPU %.3f s)\n",
                    our_join.seconds, our_join.cpu_seconds, their_join.seconds,
                    their_join.cpu_seconds);
        time.values.push_back(our_join.seconds / their_join.seconds);
    });
}

/// The rows of one library's delays.
struct delay_rows {
    delay_rows(const std::string& prefix, data_kind kind)
        : middle{prefix + "delay, median" + suffix_of(kind), "ms"},
          tail{prefix + "delay, p99" + suffix_of(kind), "ms"} {}

    void add(const spreading_cost& cost) {
        middle.values.push_back(cost.median_ms);
        tail.values.push_back(cost.p99_ms);
    }

    series middle, tail;
};

inline aim bytes_aim(data_kind kind) {
    if (kind == data_kind::json) return {0.75, 0.5};
    return {kind == data_kind::random ? 0.5 : 0.55, 0.35};
}

inline void ten_nodes(rows& into, data_kind kind) {
    const std::string ten = "sockets, 10 nodes: ", data = suffix_of(kind);
    series cpu{ten + "CPU time over chitchat's" + data, "x", aim{0.8, 0.3}},
        bytes{ten + "bytes over memberlist's" + data, "x", aim{0.9, 0.5}},
        chitchat_bytes{ten + "bytes over chitchat's" + data, "x", bytes_aim(kind)};
    delay_rows own(ten, kind), chitchat(ten + "chitchat's ", kind),
        memberlist(ten + "memberlist's ", kind);
    const auto one_round = [&] {
        const auto ours = cost_of_spreading("joinery", 10, kind);
        if (!ours) return;
        own.add(*ours);
        if (const auto theirs = cost_of_spreading("chitchat", 10, kind)) {
            cpu.values.push_back(ours->cpu_seconds / theirs->cpu_seconds);
            chitchat_bytes.values.push_back(ours->bytes / theirs->bytes);
            chitchat.add(*theirs);
        }
        if (const auto theirs = cost_of_spreading("memberlist", 10, kind)) {
            bytes.values.push_back(ours->bytes / theirs->bytes);
            memberlist.add(*theirs);
        }
    };
    in_rounds(into,
              {&cpu, &bytes, &chitchat_bytes, &own.middle, &own.tail, &chitchat.middle,
               &chitchat.tail, &memberlist.middle, &memberlist.tail},
              one_round);
}

inline void fifty_nodes(rows& into, data_kind kind) {
    const std::string fifty = "sockets, 50 nodes: ",
                      over = " over the better peer's" + suffix_of(kind);
    series cpu{fifty + "CPU time" + over, "x", aim{0.38, 0.15}}, bytes{fifty + "bytes" + over, "x"},
        tail{fifty + "p99 of the delay" + over, "x", aim{0.55, 0.3}};
    in_rounds(into, {&cpu, &bytes, &tail}, [&] {
        const auto ours = cost_of_spreading("joinery", 50, kind);
        const auto one = ours ? cost_of_spreading("chitchat", 50, kind) : std::nullopt;
        const auto other = one ? cost_of_spreading("memberlist", 50, kind) : std::nullopt;
        if (!other) return;
        cpu.values.push_back(ours->cpu_seconds / std::min(one->cpu_seconds, other->cpu_seconds));
        bytes.values.push_back(ours->bytes / std::min(one->bytes, other->bytes));
        tail.values.push_back(ours->p99_ms / std::min(one->p99_ms, other->p99_ms));
    });
}

inline void beside_release(rows& into, std::size_t nodes, aim to) {
    series cpu{"sockets, " + std::to_string(nodes) + " nodes: CPU time over 0.9's", "x", to};
    in_rounds(into, {&cpu}, [&] {
        const auto current = cost_of_spreading("joinery", nodes, data_kind::numbered);
        const auto former = cost_of_spreading("joinery 0.9", nodes, data_kind::numbered);
        if (current && former) cpu.values.push_back(current->cpu_seconds / former->cpu_seconds);
    });
}

inline void beside_peers(rows& into) {
    beside_release(into, 10, {1.1, 1});
    beside_release(into, 50, {1.1, 1});
    for (const data_kind kind : data_kinds) {
        many_keys(into, kind);
        ten_nodes(into, kind);
        fifty_nodes(into, kind);
    }
}

} // namespace joinery::bench::gossiping
