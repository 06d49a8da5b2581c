// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "workload.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::sharded {

/// Three primaries with two replicas each, all with `appendfsync always`.
class redis_cluster {
public:
    /// `prefix` is what precedes "-server" and "-cli" in the paths of the programs.
    explicit redis_cluster(workload load, std::string prefix = "redis")
        : load_(load),
          prefix_(std::move(prefix)),
          ports_(replicas::free_ports(SOCK_STREAM, 2 * size)) {
        std::vector<std::string> create{prefix_ + "-cli", "--cluster", "create"};
        for (std::size_t at = 0; at < size; ++at) {
            start(at);
            create.push_back("127.0.0.1:" + std::to_string(ports_[at]));
        }
        create.insert(create.end(), {"--cluster-replicas", "2", "--cluster-yes"});
        output_of(create, "[OK] All 16384 slots covered");
        replicas::await("Redis Cluster", [&] {
            return count("CLUSTER INFO", "cluster_state:ok") == size &&
                   count("INFO replication", "master_link_status:up") == size - 3;
        });
        catch_up();
    }

    replicas::processes servers;

    /// The first three are the primaries, in the order of their hash slots.
    std::uint16_t port(std::size_t at) const { return ports_[at]; }
    /// Items that were added, summed over all servers.
    double changes() { return sum("rdb_changes_since_last_save:"); }

    /// The seconds that redis-benchmark takes. Each primary has a third of the carts, and an item
    /// is drawn from as many.
    double write(std::uint64_t count) {
        writes_ += count;
        const std::string line = output_of(
            {"redis-benchmark", "--cluster", "-h", "127.0.0.1", "-p", std::to_string(ports_[0]),
             "-c", "48", "-P", "16", "-n", std::to_string(count), "-r",
             std::to_string(load_.carts / 3), "--csv", "SADD", "{tag}__rand_int__", "__rand_int__"},
            "\"SADD");
        const double rate = std::stod(line.substr(line.find("\",\"") + 3));
        return static_cast<double>(count) / rate - 0.125; // it checks for its end every 250 ms
    }
    /// Until the replicas have all writes and no log is being rewritten.
    void catch_up() {
        replicas::await("the replicas of Redis", [&] {
            return changes() >= 2.97 * static_cast<double>(writes_) &&
                   sum("aof_rewrite_in_progress:") + sum("aof_rewrite_scheduled:") == 0;
        }); // a few writes draw an item that their cart has
    }

private:
    static constexpr std::size_t size = 9;

    void start(std::size_t at) {
        const auto folder = servers.folder() / std::to_string(at);
        std::filesystem::create_directory(folder);
        std::vector<std::string> words{prefix_ + "-server"};
        const auto option = [&](const std::string& name, const std::string& text) {
            words.insert(words.end(), {"--" + name, text});
        };
        option("bind", "127.0.0.1");
        option("port", std::to_string(ports_[at]));
        option("cluster-enabled", "yes");
        option("cluster-port", std::to_string(ports_[size + at]));
        option("dir", folder);
        option("logfile", "log");
        option("save", "");
        option("appendonly", "yes");
        option("appendfsync", "always");
        option("repl-diskless-sync-delay", "0");
        servers.start(words);
        const sockaddr_in address = replicas::loopback(ports_[at]);
        replicas::await(words[0], [&] {
            replicas::require(!servers.has_ended(at), words[0] + " is missing, or has ended");
            const int socket =
                lines_.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)).handle();
            if (::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
                return true;
            lines_.pop_back();
            return false;
        });
    }
    /// Runs a program up to its first line with this text.
    static std::string output_of(const std::vector<std::string>& words, const std::string& text) {
        replicas::processes program;
        program.start(words);
        for (;;)
            if (std::string line = program[0].line(); line.find(text) != std::string::npos)
                return line;
    }

    /// What follows this beginning in the lines of all servers' answers.
    std::vector<std::string> ask(const std::string& command, const std::string& beginning) {
        std::vector<std::string> found;
        for (replicas::line_socket& each : lines_) {
            each.send(command + "\r\nECHO end\r\n");
            for (std::string line; (line = each.line()) != "end";)
                if (line.starts_with(beginning)) found.push_back(line.substr(beginning.size()));
        }
        return found;
    }
    std::size_t count(const std::string& command, const std::string& line) {
        return ask(command, line).size();
    }
    double sum(const std::string& field) {
        double all = 0;
        for (const std::string& each : ask("INFO persistence", field)) all += std::stod(each);
        return all;
    }

    workload load_;
    std::string prefix_;
    std::vector<std::uint16_t> ports_; ///< for clients, then for the cluster's bus
    std::deque<replicas::line_socket> lines_;
    std::uint64_t writes_ = 0;
};

} // namespace joinery::bench::sharded
