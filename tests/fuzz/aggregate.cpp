// SPDX-License-Identifier: Apache-2.0
// The checkpoints and panes of an aggregate: any bytes, and any bytes behind a head that fits.
#include <stream/aggregate.hpp>

#include "target.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace aggregate_target {

namespace {

namespace stream = joinery::stream;
namespace wire = joinery::wire;
using namespace std::chrono_literals;

using key = std::pair<std::string, std::int32_t>;
struct row {
    BOOST_HANA_DEFINE_STRUCT(row, (stream::count, hits), (stream::sum, bytes), (stream::min, low),
                             (stream::best<2>, greatest), (stream::distinct, users),
                             (stream::quantiles, spread), (stream::top<1>, frequent));
};
using job_type = stream::aggregate_job<key, row>;

const job_type job({.size = 10ms}, [](const stream::message& r, auto& out) {
    const auto n = r.offset;
    out.add({r.bytes, 1}, stream::timestamp(1ms * static_cast<int>(n)),
            {1, n, n, {n, r.bytes}, n, n, r.bytes});
});

void add(job_type::state& state, std::uint64_t n, std::string_view text) {
    stream::detail::event_clock clock{.windows = job.windows(), .clock = stream::timestamp(1s)};
    try {
        state.process(job, {.offset = n, .bytes = text}, clock);
    } catch (const std::overflow_error&) { // a sum that was read is full
    }
}

fuzz::bytes image_of(const job_type::state& state) {
    wire::writer w;
    state.write_image(w);
    return w.take();
}

void restore(job_type::state state, fuzz::view in, bool is_image) {
    const fuzz::bytes before = image_of(state);
    bool right = false;
    fuzz::bounded(in.size(), 256, "memory of rows", [&] { right = state.restore(in, is_image); });
    if (!right) return fuzz::require(image_of(state) == before, "refused bytes change nothing");
    add(state, 3, "a");
    const fuzz::bytes after = image_of(state);
    fuzz::require(state.restore(after, true) && image_of(state) == after, "an image is read back");
}

void join(fuzz::view in) {
    const fuzz::view twice[] = {in, in};
    std::optional<job_type::output> window;
    fuzz::bounded(in.size(), 512, "memory of a window",
                  [&] { job.join({}, {}, 0, twice, window); });
    if (!window) return;
    for (const auto& [which, each] : window->rows) {
        each.users.value();
        each.spread.at(0.5);
        each.frequent.json();
    }
}

} // namespace

// The first byte chooses right bytes, and the second how many of them precede the input.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    job_type::state before(job, {});
    wire::writer w;
    add(before, 1, "a");
    before.write_increment(w);
    w.clear();
    job_type::state after = before;
    add(after, 2, "a");
    add(after, 2, "a key that is not packed");
    add(after, 15, "b");
    after.write_increment(w);

    const std::size_t kind = in.below(3);
    fuzz::bytes bytes = kind == 0   ? w.take()
                        : kind == 1 ? image_of(after)
                                    : after.pane_bytes(stream::timestamp(10ms), 0);
    const std::size_t at = in.below(bytes.size());
    const bool keeps_end = in.byte() % 2 == 0;
    const fuzz::view rest = in.all();
    if (!keeps_end || bytes.size() < at + rest.size()) bytes.resize(at + rest.size());
    std::copy(rest.begin(), rest.end(), bytes.begin() + static_cast<std::ptrdiff_t>(at));
    if (kind == 2)
        join(bytes);
    else
        restore(before, bytes, kind == 1);
}

const fuzz::target target("aggregate", run);

} // namespace aggregate_target
