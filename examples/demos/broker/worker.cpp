// SPDX-License-Identifier: Apache-2.0
// One worker: the job of the cluster, with the streams of a broker as its source.

#include "../cluster/worker_program.hpp"

#include <joinery/extras/nats/nats_source.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace {

using cluster::worker_options;
namespace extras = joinery::extras;
namespace stream = joinery::stream;

constexpr std::string_view usage =
    "usage: broker_worker --name NAME --store DIRECTORY [option...] URL STREAM...\n"
    "       broker_worker --restore DIRECTORY --out FILE\n"
    "  URL     the broker, as nats://127.0.0.1:4222\n"
    "  STREAM  one for each partition\n"
    "The options are those of cluster_worker, without those for its input and its pace.\n";

// The streams, with what a demo_worker asks of them.
class text_streams : public extras::nats_source {
public:
    text_streams(const std::string& url, const std::vector<extras::nats_partition>& streams)
        : nats_source(url, streams), next_(streams.size()) {}

    void seek(std::uint32_t p, std::uint64_t offset) {
        nats_source::seek(p, offset);
        next_[p] = offset;
    }
    std::optional<stream::record> poll(std::uint32_t p) {
        const auto record = nats_source::poll(p);
        if (record) {
            next_[p] = record->offset;
            ++given_;
        }
        return record;
    }

    std::uint64_t next(std::uint32_t p) const { return next_[p]; }
    std::uint64_t given() const { return given_; }
    // Only the publisher knows how many there will be.
    static std::uint64_t records(std::uint32_t) { return 0; }
    static bool waits(std::uint32_t) { return false; }
    static double begun() { return 1; }
    static void allow(double) {}

private:
    std::vector<std::uint64_t> next_;
    std::uint64_t given_ = 0;
};

} // namespace

int main(int argc, char** argv) {
    return cluster::run_worker(argc, argv, usage, [](const worker_options& options) {
        std::vector<extras::nats_partition> streams;
        for (std::size_t i = 1; i < options.inputs.size(); ++i)
            streams.push_back({options.inputs[i]});
        return text_streams(options.inputs.front(), streams);
    });
}
