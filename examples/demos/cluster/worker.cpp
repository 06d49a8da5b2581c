// SPDX-License-Identifier: Apache-2.0
// One worker of the cluster, or the empty process that restores what workers have stored.

#include "text_source.hpp"
#include "worker_program.hpp"

int main(int argc, char** argv) {
    using namespace cluster;
    return run_worker(argc, argv, worker_usage, [](worker_options& options) {
        text_source source(options.inputs, options.partitions, options.record_bytes);
        if (options.cut_every == 0) options.cut_every = source.cut_every(options.epochs);
        return source;
    });
}
