// SPDX-License-Identifier: Apache-2.0
// The stored bytes of live jobs. Sinks and disks have them, so they must not change.
#include <stream/detail/live/partition_state.hpp>
#include <stream/detail/live/window_assembler.hpp>
#include <stream/detail/shared/live_key.hpp>
#include <stream/detail/worker/write_queue.hpp>

#include "live_jobs.hpp"
#include "live_world.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace live_bytes_test {

namespace {

using namespace live_world;
using bytes = std::vector<std::byte>;

constexpr stream::window_options minutes{.size = 1min, .delay = 5s};

/// The key after two marks, and the checkpoint of the first.
struct stored {
    std::string key;
    std::string checkpoint;
};
const stored of_tally{
    "0200020201fbaf523775e8f1ab00ffffffffffffffff1f3873e04d90ea000e4e6ebdbfae4fd8fb0000000000"
    "000000000000000000ffffffffffffffffff010166a0f9c487cff84c18efab2211a3ec08000102de8135ac80"
    "04e8748088a9ce9863ffffffffffffffff1fffffffffffffffff1f000000",
    "4a430100ffffffffffffffffff01000100000000000000000000010000000000000000000000000000000000"
    "000000000000000000000000006d0000010100da2742c9adee706a005988100de72e6b23c838404fe3612796"
    "ffffffffffffffff1fffffffffffffffff1fffffffffffffffff1f0000000268a0263d0c010701d502be5aa0"
    "bab0da0353094af91d01d502be5aa0bab0da01000001d502be5aa0bab0da0100010107000000"};
const stored of_aggregate{
    "0200020201fbaf523775e8f1ab00d0aca2ce9863c891e67418616ae565cb25df323e8089d6376cd8cb7fbf95"
    "000000000000ffffffffffffffffff0101e815b356e27d357c0f02f5128a93e93a000102de8135ac8004e874"
    "8088a9ce9863ffffffffffffffff1fffffffffffffffff1f000000",
    "4a430100ffffffffffffffffff01000100000000000000000000010000000000000000000000000000000000"
    "000000000000000000000000007a0000010100da2742c9adee706a00c6a310e48b3bff20dd7687ecab31c475"
    "ffffffffffffffff1fe0faa2ce9863ffffffffffffffff1f00000001cb1019564a86320804f173e6e71a6faa"
    "dd57259343faa453c0b0ff79d80de559189a995cbd9a3cb901018088a9ce9863011007020601a00c42d94135"
    "fd9c01dfff0b01"};
constexpr std::string_view of_shard = "02c0dea1ce98630100d6376cd8cb7fbf95";
constexpr std::string_view of_files =
    "0203ac02e807e607080706050403020109f0b9a8ce9863010000000000000002000000000000000400000000"
    "000000010500000000000000f0a20401020304024d84070600000000000000070000000000000001b6070105"
    "00000000000000e0d40301e80708000000000000008088a9ce9863ffffffffffffffff1fc0dea1ce98630101"
    "0500000000000000f0a204010a00000000000000";

std::string hex(const bytes& all) {
    std::string text;
    for (const std::byte each : all)
        for (const unsigned shift : {4U, 0U})
            text += "0123456789abcdef"[std::to_integer<unsigned>(each) >> shift & 15U];
    return text;
}
bytes from_hex(std::string_view text) {
    bytes all;
    for (; text.size() >= 2; text.remove_prefix(2))
        all.push_back(static_cast<std::byte>(std::stoi(std::string(text.substr(0, 2)), {}, 16)));
    return all;
}

partition two_records() {
    partition made;
    made.append({noon - 50s, 7, 3});
    made.append({noon - 40s, 7, 5});
    return made;
}

template <class Job>
stored write(const Job& what) {
    const stream::detail::typed_job<Job> job(what);
    stream::live_key key;
    key.line = key.base_line = stream::live_line(0);
    key.windows = stream::detail::digest_of(job.windows());
    stream::detail::partition_state state(job, {key.line, 0}, {.rules = key.rules});
    bytes checkpoint;
    const partition from = two_records();
    for (const record& each : from.records) {
        state.begin_batch(noon);
        state.process(job, {each.offset, each.bytes, {}, each.time});
        stream::mark next;
        next.end = each.offset + 1;
        next.input = state.input();
        next.clock = noon;
        next.is_checkpoint = each.offset == 0;
        if (const auto made = state.end_batch(job, next).checkpoint) {
            checkpoint = made->all();
            key.base = {made->offset(), made->root()};
        }
        key.marks = {next};
    }
    key.number = state.number();
    key.at = state.at();
    key.watermark = state.watermark();
    key.root = state.root();
    return {hex(key.bytes()), hex(checkpoint)};
}

/// The last rows of a worker that finds these bytes, and one more record.
template <class Job>
rows continued(Job what, const stored& from) {
    cluster<Job> job(1, 1, 1, {.copies = 1, .emit_every = 500ms}, std::move(what));
    job.all.input[0] = two_records();
    job.all.input[0].append({noon - 30s, 7, 100});
    job.all.input[0].has_ended = true;
    job.all.sink.keys[stream::sink_slot::partition(0)] = from_hex(from.key);
    job.all.sink.keys[stream::sink_slot::shard(0)] = from_hex(of_shard);
    const bytes checkpoint = from_hex(from.checkpoint);
    job.all.machines[0].disk.records[stream::detail::record_of(wire::content_digest(checkpoint))] =
        checkpoint;
    job.start();
    job.run_for(2s);
    rows last;
    for (const commit& step : job.all.sink.log)
        for (const output& each : step.outputs) last = each.rows;
    return last;
}

stream::live_key with_every_field() {
    stream::live_key key;
    key.line = stream::live_line(3);
    key.number = 300;
    key.at = {1000, 998, 0x0102030405060708, 9};
    key.watermark = noon - 5s;
    key.root = {1, 2};
    key.windows = 4;
    key.files = {{5, 70000}};
    key.dead_letters = {1, 2, 3, 4};
    key.base_line = {2, 77};
    key.base = {900, {6, 7}};
    key.after_loss = {950, {{5, 60000}}};
    key.marks = {{1000, 8, noon, stream::start_of_time, noon - 1min, true, {{5, 70000}}, {10}}};
    return key;
}

} // namespace

TEST_CASE("keys and checkpoints of live jobs have their golden bytes") {
    const stored folded = write(stream::detail::folded_job<tally>{});
    CHECK(folded.key == of_tally.key);
    CHECK(folded.checkpoint == of_tally.checkpoint);
    const stored aggregated = write(measured(minutes));
    CHECK(aggregated.key == of_aggregate.key);
    CHECK(aggregated.checkpoint == of_aggregate.checkpoint);
    const stream::shard_key shard{noon - 1min, 1, 0, stream::detail::digest_of(minutes)};
    CHECK(hex(stream::detail::bytes_of(shard)) == std::string(of_shard));
    CHECK(hex(with_every_field().bytes()) == std::string(of_files));
}

TEST_CASE("the rules of 0.4 and the logs follow the bytes of 0.3") {
    stream::live_key key = with_every_field();
    key.rules = stream::job_rules::v0_4;
    key.counted = 994;
    key.marks[0].logs = {{950, 11}};
    CHECK(hex(key.bytes()) == std::string(of_files) + "01e20701b6070b00000000000000");
    CHECK(stream::live_key::read(key.bytes()).value().bytes() == key.bytes());

    stream::detail::log_clocks clocks(minutes);
    clocks.current().clock = noon;
    clocks.select(11);
    for (const auto ago : {50s, 50s}) clocks.current().admit(noon - ago, noon - ago);
    clocks.end_batch(stream::start_of_time);
    wire::writer w;
    clocks.write(w);
    CHECK(hex(w.take()) == "010b00000000000000d0aca2ce9863e0faa2ce9863");
}

TEST_CASE("a worker continues from the golden bytes") {
    CHECK(continued(tally{}, of_tally) == rows{{7, {0, 108}}});
    CHECK(continued(measured(minutes), of_aggregate) == rows{{7, {3, 108}}});
}

TEST_CASE("a damaged key is refused, or is the only encoding of another key") {
    const bytes whole = with_every_field().bytes();
    CHECK(stream::live_key::read(whole).value().bytes() == whole);
    for (std::size_t i = 1; i < whole.size(); ++i) {
        CHECK(!stream::live_key::read({whole.data(), whole.data() + i}));
        for (unsigned bit = 0; bit < 8; ++bit) {
            bytes damaged = whole;
            damaged[i] ^= static_cast<std::byte>(1U << bit);
            const std::optional<stream::live_key> found = stream::live_key::read(damaged);
            CHECK((!found || found->bytes() == damaged));
        }
    }
}

} // namespace live_bytes_test
