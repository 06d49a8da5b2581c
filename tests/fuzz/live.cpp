// SPDX-License-Identifier: Apache-2.0
// What the workers of a live job read: the keys in the sink, checkpoints, and panes.
#include <crdt/struct.hpp>
#include <stream/aggregate.hpp>
#include <stream/detail/live/pane_request.hpp>
#include <stream/detail/live/partition_state.hpp>
#include <stream/detail/live/window_assembler.hpp>
#include <stream/detail/shared/live_key.hpp>

#include "target.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

namespace live_target {

using namespace std::chrono_literals;

namespace {

namespace stream = joinery::stream;
using namespace stream::detail;

struct figures {
    BOOST_HANA_DEFINE_STRUCT(figures, (stream::count, hits), (stream::sum, sum));
};
using aggregate = stream::aggregate_job<std::uint32_t, figures>;

const typed_job<aggregate>& job() {
    static const typed_job made(
        aggregate({.size = 2min, .slide = 1min}, [](const stream::message& next, auto& out) {
            out.add(7, *next.timestamp, {1, 5});
        }));
    return made;
}

void read_keys(const stream::sink_key& in) {
    std::optional<stream::live_key> key;
    fuzz::bounded(in.size(), 64, "memory of a key", [&] { key = stream::live_key::read(in); });
    if (key && !key->marks.empty()) fuzz::require(key->bytes() == in, "a partition's key");
    if (const auto shard = read_shard_key(in); shard && !in.empty())
        fuzz::require(bytes_of(*shard) == in, "a shard's key");
}

// A state that was restored takes a record, and its next checkpoint can be restored again.
void restore(fuzz::view image, fuzz::view increment) {
    checkpoint_header head;
    head.track = {stream::live_line(0), 0};
    head.at.offset = 1;
    const auto first = job_checkpoint::read(
        job_checkpoint::encode(head, {}, fuzz::bytes(image.begin(), image.end())));
    const auto second = job_checkpoint::read(job_checkpoint::encode(head, increment, std::nullopt));
    const std::array chain{&*first, &*second};
    partition_state state(job(), head.track, {});
    bool is_read = false;
    fuzz::bounded(image.size() + increment.size(), 256, "memory of a checkpoint", [&] {
        is_read = state.restore(std::span(chain).first(increment.empty() ? 1 : 2));
    });
    if (!is_read) return;

    stream::mark next;
    next.clock = stream::timestamp(1h);
    next.is_checkpoint = true;
    state.continue_after(1);
    state.begin_batch(next.clock);
    state.process(job(), {0, {}, {}, next.clock});
    const std::optional<job_checkpoint> made = state.end_batch(job(), next).checkpoint;
    std::vector<const job_checkpoint*> longer{&*made};
    if (!made->has_image())
        longer.insert(longer.begin(), chain.begin(), chain.end() - increment.empty());
    partition_state again(job(), head.track, {});
    fuzz::require(again.restore(longer) && again.root() == state.root(), "the next checkpoint");
}

// An owner answers with any bytes.
void gather(fuzz::view answer) {
    window_assembler shard(0, job().windows(), {stream::timestamp(0min), 1}, {});
    shard.next_request(0, {.watermark = stream::end_of_time, .last_pane = stream::end_of_time});

    auto pane = pane_request::decode_response({answer.begin(), answer.end()});
    if (!pane) return;
    shard.add_pane(0, stream::timestamp(-1min), pane->first, std::move(pane->second));
    fuzz::bounded(answer.size(), 256, "memory of a window", [&] { shard.advance(job(), 1, 0); });
    if (const auto step = shard.next_step())
        fuzz::require(read_shard_key(step->to).has_value(), "the key after a window");
}

} // namespace

// Input: what it is; its bytes.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    const std::size_t which = in.below(3);
    if (which == 0) {
        read_keys({in.all().begin(), in.all().end()});
    } else if (which == 1) {
        const auto image = in.part();
        restore(image, in.all());
    } else {
        gather(in.all());
    }
}

const fuzz::target target("live", run);

} // namespace live_target
