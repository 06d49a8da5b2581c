// SPDX-License-Identifier: Apache-2.0
// Count and sum by key as docs/extras/jobs.md teaches it, with a checkpoint each second.
#include "sales.hpp"

#include <joinery/extras/csv.hpp>
#include <joinery/extras/file_sink.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/extras/zlib/logs.hpp>
#include <joinery/stream/aggregate.hpp>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <exception>
#include <iostream>
#include <string>

namespace {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

constexpr auto about = R"(Counts and sums sales by key, into OUTPUT/shard-0/totals.csv.

  --input DIR     as generate writes it
  --output DIR    shared by all workers
  --copies N      workers that keep each checkpoint (default: 1)
  --die-after N   ends by SIGKILL at its Nth record; prints how many it has processed)";

struct total {
    BOOST_HANA_DEFINE_STRUCT(total, (stream::count, count), (stream::sum, cents));
};

/// Counts the calls of the job's function, replays included, and kills the process at the last.
class fuse {
public:
    explicit fuse(std::uint64_t length) : length_(length) {}

    void burn() {
        if (length_ == 0) return;
        const std::uint64_t burnt = ++burnt_;
        if (burnt == 1) lit_ = std::chrono::steady_clock::now();
        if (burnt != length_) return;
        report();
        (void)std::raise(SIGKILL);
    }
    void report() const {
        if (length_ == 0) return;
        const std::chrono::duration<double> taken = std::chrono::steady_clock::now() - lit_.load();
        std::cout << burnt_ << " records in " << taken.count() << " s\n" << std::flush;
    }

private:
    std::uint64_t length_; ///< 0: it does nothing
    std::atomic<std::uint64_t> burnt_ = 0;
    std::atomic<std::chrono::steady_clock::time_point> lit_;
};

} // namespace

int main(int argc, char** argv) try {
    extras::host host(argc, argv, about);
    extras::csv source(
        extras::logs(sales::files_in(host.argument("input")), {.complete = true, .in_order = true}),
        {.columns = {"time", "key", "cents"}, .separator = ','});
    extras::file_sink sink(host.argument("output"));
    fuse death(host.number("die-after", 0));

    // One window holds the whole input, so that each key is emitted once.
    auto job = stream::aggregate<std::string, total>(
        {.size = 365 * 24h}, [&death](const stream::message& r, auto& out) {
            death.burn();
            out.add(r.text("key"), r.time("time"), {1, r.number("cents")});
        });
    stream::worker worker(host.identity(),
                          {.copies = joinery::wire::as_size(host.number("copies", 1)),
                           .emit_every = 1s,
                           .checkpoint_every = 1s},
                          job);
    const bool is_complete = host.run(worker, source, sink, [](auto& files, const auto& window) {
        for (const auto& [key, sold] : window.rows)
            files.insert("totals", key, sold.count.value(), sold.cents.value());
    });
    death.report();
    return is_complete ? 0 : 1;
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 2;
}
