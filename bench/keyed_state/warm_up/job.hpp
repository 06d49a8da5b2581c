// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../deployment/disruptions.hpp"
#include "../job.hpp"
#include "digest_sink.hpp"
#include "expected.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::keyed::warm_up {

using deployments::deployment;
using replicas::now;

/// The input, the checkpoints and the output of consumer.cpp, for one deployment after another.
class job {
public:
    /// Without a bucket, the checkpoints are in a folder.
    job(std::string name, std::uint32_t keys, const std::optional<std::string>& bucket)
        : name_(std::move(name)),
          store_(bucket.value_or(folder() / "store")),
          records_(keys / partition_count, now(), folder()) {
        if (!bucket) std::filesystem::create_directory(store_);
    }

    /// The mode is "warm", or "cold" for no warm-up and no failover copies.
    deployment deploy(const std::string& mode) const {
        const auto command = [this, mode](const deployments::pod& pod) {
            return std::vector<std::string>(
                {sibling("consumer"), mode, store_, std::to_string(records_.keys),
                 std::to_string(records_.start), folder(), mode + '-' + pod.name, pod.address,
                 pod.seed, pod.scratch});
        };
        return {name_ + '-' + mode, command};
    }
    deployments::disruptions disruptions_of(deployment& pods) const {
        return {pods, partition_count, [this] { return output_times(); }};
    }

    /// Until the output has caught up with the clock.
    void await_backlog(deployment& pods) const {
        constexpr double delay_seconds = 2;
        pods.wait_until(now() + delay_seconds);
        pods.await("the backlog",
                   [&] { return fewest_rows() > records_.changes_by(now() - delay_seconds); });
        std::printf("  caught up after %.0f s\n", now() - records_.start);
    }
    /// Ends the input. Throws unless the output and the final state are exact.
    void verify(deployment& pods) const {
        records_.end_soon();
        const std::uint64_t row_count = records_.last_offset() + 1 - records_.keys;
        pods.await("the last rows", [&] { return fewest_rows() >= row_count; });
        pods.scale_to_zero();
        for (std::uint32_t partition = 0; partition < partition_count; ++partition)
            require(rows_of(partition) == expected_rows(records_, partition),
                    "wrong rows or state in partition " + std::to_string(partition));
        std::printf("  the output and the state are exact after %.0f s\n", now() - records_.start);
    }

private:
    const std::filesystem::path& folder() const { return temporary_.folder(); }

    digest rows_of(std::uint32_t partition) const {
        return transaction_file(folder(), partition).last().rows;
    }
    std::uint64_t fewest_rows() const {
        std::uint64_t fewest = UINT64_MAX;
        for (std::uint32_t partition = 0; partition < partition_count; ++partition)
            fewest = (std::min)(fewest, rows_of(partition).count);
        return fewest;
    }
    deployments::output_times output_times() const {
        deployments::output_times times(partition_count);
        for (std::uint32_t partition = 0; partition < partition_count; ++partition) {
            std::uint64_t row_count = 0;
            for (const transaction& each : transaction_file(folder(), partition).read_from(0)) {
                if (each.rows.count > row_count) times[partition].push_back(each.time);
                row_count = each.rows.count;
            }
        }
        return times;
    }

    replicas::processes temporary_; ///< only for its folder
    std::string name_, store_;
    input records_;
};

} // namespace joinery::bench::keyed::warm_up
