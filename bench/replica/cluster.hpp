// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client.hpp"
#include "process.hpp"
#include "workload.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::replicas {

/// What the program in a process calls: gossip::replica in the thread of extras::host, or
/// extras::shared_replica from other threads. `unordered` is `loop` with an unordered_lww_map.
enum class interface : std::uint8_t { loop, threads, unordered };

inline const char* argument_of(interface through) {
    if (through == interface::unordered) return "unordered";
    return through == interface::loop ? "loop" : "threads";
}

/// Processes of node.cpp that know each other. The first one writes.
class cluster {
public:
    cluster(workload load, interface through, std::size_t size = 3) : load_(load) {
        const auto program = std::filesystem::read_symlink("/proc/self/exe").string() + "_node";
        const auto ports = free_ports(SOCK_DGRAM, size);
        const auto address = [&](std::size_t at) {
            return "127.0.0.1:" + std::to_string(ports[at]);
        };
        for (std::size_t each = 0; each < size; ++each)
            servers.start({program, argument_of(through), std::to_string(load.keys),
                           servers.folder(), 'n' + std::to_string(each), address(each),
                           address(each == 0 ? 1 : 0), std::to_string(size)});
        await("all members", [&] { return all_say("live", size - 1); });
    }

    processes servers;
    std::uint64_t writes = 0; ///< so far

    void tell(std::size_t node, std::string command,
              std::initializer_list<std::uint64_t> numbers = {}) {
        for (const std::uint64_t each : numbers) command += ' ' + std::to_string(each);
        servers[node].send(command + '\n');
    }
    std::uint64_t answer(std::size_t node) { return std::stoull(servers[node].line()); }
    std::uint64_t ask(std::size_t node, const std::string& command,
                      std::initializer_list<std::uint64_t> numbers = {}) {
        tell(node, command, numbers);
        return answer(node);
    }
    std::vector<std::uint64_t> ask_all(const std::string& command) {
        std::vector<std::uint64_t> answers(servers.size());
        for (std::size_t each = 0; each < answers.size(); ++each) tell(each, command);
        for (std::size_t each = 0; each < answers.size(); ++each) answers[each] = answer(each);
        return answers;
    }

    std::uint64_t write(level whom, std::uint64_t count, std::uint64_t flight) {
        const std::uint64_t first = std::exchange(writes, writes + count);
        return ask(0, "write", {first, count, flight, static_cast<std::uint64_t>(whom)});
    }
    std::uint64_t read_while_writing(std::uint64_t count, std::uint64_t flight) {
        return ask(0, "read", {std::exchange(writes, writes + count), count, flight});
    }
    /// Until all have all writes.
    void catch_up() {
        await("equal states", [&] { return all_say("root", ask(0, "root")); });
    }
    void check() {
        catch_up();
        require(all_say("checksum", load_.checksum_after(writes)),
                "a replica has other values than were written");
    }

private:
    bool all_say(const std::string& command, std::uint64_t expected) {
        const auto answers = ask_all(command);
        return std::ranges::all_of(answers, [&](std::uint64_t each) { return each == expected; });
    }

    workload load_;
};

} // namespace joinery::bench::replicas
