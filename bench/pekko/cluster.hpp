// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "updates.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::pekko {

enum class side : std::uint8_t { joinery, pekko };

/// Of one update, in all three processes together.
struct cost {
    double cpu_ns = 0;
    double bytes = 0;
};

/// Three processes of node.cpp or of Node.java, of which the first one writes. Each answers these
/// lines with a number: "members", "write TYPE FIRST COUNT" and "checksum TYPE".
class cluster {
public:
    explicit cluster(side of)
        : side_(of), ports_(replicas::free_ports(of == side::pekko ? SOCK_STREAM : SOCK_DGRAM, 3)) {
        for (const std::uint16_t port : ports_) {
            std::vector<std::string> words = program();
            words.insert(words.end(),
                         {std::to_string(port), std::to_string(ports_[0]), nodes_.folder()});
            nodes_.start(words);
        }
        await("members", ports_.size());
    }

    /// Makes so many updates, and waits until all three have exactly the expected values.
    cost write(const std::string& type, std::uint64_t count) {
        const std::uint64_t end = writes_[type] += count;
        const std::uint64_t expected = checksum_after(type, end);
        const double bytes = bytes_sent(), cpu_ns = nodes_.cpu_ns();
        ask(0, "write " + type + ' ' + std::to_string(end - count) + ' ' + std::to_string(count));
        await("checksum " + type, expected);
        const auto updates = static_cast<double>(count);
        return {(nodes_.cpu_ns() - cpu_ns) / updates, (bytes_sent() - bytes) / updates};
    }

private:
    std::vector<std::string> program() const {
        const std::string build = std::filesystem::read_symlink("/proc/self/exe").parent_path();
        if (side_ == side::joinery) return {build + "/joinery_bench_pekko_node"};
        const std::string classes = build + "/pekko", jars = build + "/../pekko";
        replicas::require(std::filesystem::exists(jars) && std::filesystem::exists(classes),
                          "Pekko is missing: scripts/setup --bench needs a JDK and Maven for it");
        const std::string path = classes + ':' + jars + "/*";
        const std::string for_agrona = "--add-opens=java.base/jdk.internal.misc=ALL-UNNAMED";
        return {"java", "-Xmx1g", "-Xmn256m", "-XX:+UseSerialGC", for_agrona, "-cp", path, "Node"};
    }
    std::uint64_t ask(std::size_t node, const std::string& line) {
        nodes_[node].send(line + '\n');
        return std::stoull(nodes_[node].line());
    }
    /// Polls rarely, since the answers cost CPU time too.
    void await(const std::string& line, std::uint64_t expected) {
        for (std::size_t node = 0; node < nodes_.size(); ++node)
            replicas::await(line, [&] {
                if (ask(node, line) == expected) return true;
                std::this_thread::sleep_for(std::chrono::milliseconds(100));
                return false;
            });
    }
    /// Payload of UDP or TCP. Pekko has no such counter, so `ss` reads those of its connections.
    double bytes_sent() {
        double sum = 0;
        replicas::processes tools;
        for (std::size_t node = 0; node < nodes_.size(); ++node) {
            if (side_ == side::joinery) {
                sum += static_cast<double>(ask(node, "sent"));
                continue;
            }
            tools.start(
                {"sh", "-c",
                 "ss -tin dport = :$0 | awk -F bytes_sent: '{ n += $2 } END { print n + 0 }'",
                 std::to_string(ports_[node])});
            sum += std::stod(tools[node].line());
        }
        return sum;
    }

    side side_;
    std::vector<std::uint16_t> ports_;
    replicas::processes nodes_;
    std::map<std::string, std::uint64_t> writes_; ///< so far, by type
};

} // namespace joinery::bench::pekko
