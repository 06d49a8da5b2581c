// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "workload.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::sharded {

/// Of a job. Times are in nanoseconds, and those of the slowest client.
struct outcome {
    double failed = 0; ///< calls that were made again
    double median = 0;
    double p99 = 0;
    double reported_lag = 0; ///< p99 of lags()
};

/// How a cluster differs from the defaults.
struct topology {
    bool has_router = false; ///< a further process, of weight 0, makes all calls
    bool has_copysets = false;
};

/// Processes of member.cpp, each with a client.
class cluster {
public:
    cluster(std::size_t size, workload load, topology its = {}) : load_(load), members_(size) {
        const std::size_t routers = its.has_router ? 1 : 0;
        const auto program = std::filesystem::read_symlink("/proc/self/exe").string() + "_member";
        const auto ports = replicas::free_ports(SOCK_DGRAM, routers + size);
        const auto address = [&](std::size_t at) {
            return "127.0.0.1:" + std::to_string(ports[at]);
        };
        std::ofstream(servers.folder() / "secret") << std::string(32, 's');
        std::filesystem::permissions(servers.folder() / "secret",
                                     std::filesystem::perms::owner_read);
        for (std::size_t each = 0; each < routers + size; ++each)
            servers.start({program, std::to_string(load.carts), std::to_string(load.items),
                           servers.folder(), 'n' + std::to_string(each), address(each),
                           address(each == 0 ? 1 : 0), std::to_string(size),
                           each < routers ? "0" : "1", its.has_copysets ? "1" : "0"});
        replicas::await("all members", [&] { return sum_of("settled") == servers.size(); });
    }

    replicas::processes servers; ///< the router is the first

    std::size_t members() const { return members_; }
    /// Writes each cart once.
    void fill() { run({.count = load_.carts, .open = 768}); }
    /// The first so many clients share the job's count, open calls and rate.
    outcome run(const job& whole, std::size_t clients = 0) {
        if (clients == 0) clients = servers.size() > members_ ? 1 : members_;
        for (std::size_t at = 0; at < clients; ++at) {
            const auto part = [&](std::uint64_t of) { return (of + at) / clients; };
            std::string line = "run";
            for (const std::uint64_t each :
                 {std::exchange(next_, next_ + part(whole.count)), part(whole.count),
                  part(whole.open), whole.reads, whole.copies, part(whole.rate)})
                line += ' ' + std::to_string(each);
            servers[at].send(line + '\n');
        }
        outcome all;
        for (std::size_t at = 0; at < clients; ++at) {
            std::uint64_t written = 0;
            outcome its;
            std::istringstream(servers[at].line()) >> written >> its.failed >> its.median >>
                its.p99 >> its.reported_lag;
            written_ += written;
            all = {all.failed + its.failed, std::max(all.median, its.median),
                   std::max(all.p99, its.p99), std::max(all.reported_lag, its.reported_lag)};
        }
        failed_ += all.failed;
        return all;
    }
    /// From now on a client uses one cart of each shard that goes to this member first: how many.
    std::uint64_t aim(std::size_t client, std::size_t member) {
        servers[client].send("only " + std::to_string(member) + '\n');
        return std::stoull(servers[client].line());
    }
    std::uint64_t sum_of(const std::string& question) {
        std::uint64_t sum = 0;
        for (std::size_t at = 0; at < servers.size(); ++at) servers[at].send(question + '\n');
        for (std::size_t at = 0; at < servers.size(); ++at) sum += std::stoull(servers[at].line());
        return sum;
    }
    /// No call has failed, and each write is on three members.
    void check() {
        replicas::require(failed_ == 0, "calls have failed");
        replicas::await("three copies", [&] { return sum_of("cents") == 3 * written_; });
    }

private:
    workload load_;
    std::size_t members_;
    std::uint64_t next_ = 0;
    std::uint64_t written_ = 0;
    double failed_ = 0;
};

} // namespace joinery::bench::sharded
