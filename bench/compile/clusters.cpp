// SPDX-License-Identifier: Apache-2.0
// A fixed number of writes to the simulated clusters of `scripts/bench shards`, so that builds can
// be compared: clusters replicas|shards
#include "../shards/nodes.cpp"
#include "../shards/replicas.cpp"

#include <memory>
#include <string_view>

int main(int argc, char** argv) {
    using namespace joinery::bench::sharded;
    const workload load;
    const bool is_sharded = argc > 1 && std::string_view(argv[1]) == "shards";
    const std::unique_ptr<simulated> cluster =
        is_sharded ? simulate_shards(5, 3, load) : simulate_replicas(3, load);
    cluster->write(is_sharded ? 300'000 : 60'000);
    cluster->run_for(std::chrono::seconds(1));
    return cluster->is_exact() ? 0 : 1;
}
