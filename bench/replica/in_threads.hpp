// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "commands.hpp"

#include <extras/host.hpp>
#include <extras/shared_replica.hpp>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

namespace joinery::bench::replicas {

/// An extras::shared_replica whose client runs in other threads.
class in_threads {
public:
    in_threads(extras::host& machine, workload load) : load_(load), shared_(machine) {}

    void run() {
        for (;;) answer(obey(command::read()));
    }

private:
    std::uint64_t obey(const command& next) {
        const auto writer = [this](auto... batch) { write(batch...); };
        if (next.verb == "write") return median_batch(next.writes, writer);
        if (next.verb == "read")
            return p99_read(next.writes, writer, [this](std::uint64_t number) { read(number); });
        if (next.verb == "live") return shared_.members().size();
        if (next.verb == "root") return shared_.root().lo;
        return shared_.read([](const table& all) { return checksum(all); });
    }
    void write(level whom, std::uint64_t first, std::uint64_t count) {
        std::vector<extras::update_handle> made;
        for (std::uint64_t each = first; each < first + count; ++each)
            made.push_back(shared_.update([&](table& all, crdt::replica_id self) {
                return all.put(self, shared_.next_stamp(), workload::key(load_.key_of(each)),
                               workload::value(each));
            }));
        // The last one takes longest, so the others are there without a wait.
        for (; !made.empty(); made.pop_back())
            if (!made.back().wait(by_of(whom), std::chrono::minutes(1))) std::abort();
    }
    void read(std::uint64_t number) const {
        const std::string key = workload::key(load_.key_of(number));
        const std::string value = shared_.read([&](const table& all) {
            const std::string* found = all.find(key);
            return found == nullptr ? std::string() : *found;
        });
        if (value.size() != 16) std::abort();
    }

    workload load_;
    extras::shared_replica<table> shared_;
};

} // namespace joinery::bench::replicas
