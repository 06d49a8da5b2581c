// SPDX-License-Identifier: Apache-2.0
// Any bytes as the journal of a keyed state with an outbox, and as a head with features.
#include <stream/detail/checkpointer/layout.hpp>
#include <stream/detail/checkpointer/transitions.hpp>
#include <stream/outbox.hpp>

#include "../stream/support/journal_keeper.hpp"
#include "target.hpp"

#include <string>
#include <tuple>

namespace journal_target {

using namespace joinery;
namespace inner = stream::detail::checkpointing;

void read_head(fuzz::view bytes) {
    inner::featured_head<> stored;
    bool is_taken = false;
    fuzz::bounded(bytes.size(), 512, "bounded memory",
                  [&] { is_taken = wire::decode_nested(bytes, stored); });
    if (!is_taken || !stored.unknown_feature().empty()) return;
    fuzz::require(std::ranges::equal(wire::encode_nested(stored), bytes), "one encoding");
    if (stored.content.generation >> 63U != 0 || stored.content.epoch >> 63U != 0) return;
    inner::head next = stored.content;
    inner::begin_generation(next, {{{1}, "a", "", ""}, {{2}, "b", "", ""}}, "");
    inner::largest_fetch(stored.content, next);
    inner::decode_head(inner::encode_head(next));
}

using key = std::tuple<std::string, std::int16_t, std::string>;

std::map<key, std::string> content_of(stream::keyed_state& state) {
    std::map<key, std::string> all;
    state.ordered_table<key, std::string>(1).scan(
        0, {}, {}, [&](const key& name, const std::string& value) { all[name] = value; });
    return all;
}

// A sweep and a second load must give the same tables, however long the runs are.
void read_journal(fuzz::view bytes, std::size_t max_pending_bytes) try {
    keyed_support::journal_keeper job;
    job.epoch = 5;
    job.journals[0] = {{0, {1, 1}, 0, bytes.size()}, {bytes.begin(), bytes.end()}};
    if (bytes.empty()) return;
    stream::keyed_state state({max_pending_bytes}), second;
    const keyed_support::restore_event restore = job.next_generation();
    fuzz::bounded(bytes.size(), 128, "bounded memory", [&] { job.restore(state, restore); });
    const auto content = content_of(state);
    state.expiring_table<std::string, std::uint64_t>(2).expire(0, stream::end_of_time);

    stream::outbox<std::string> output(state);
    output.restore(restore);
    while (const auto step = output.poll_step()) output.answered(*step, step->to);

    state.repair({0});
    for (int left = 3; left > 0; --left) job.run_epoch(state);
    job.restore(second);
    fuzz::require(content_of(second) == content, "the same tables");
} catch (const stream::keyed_state_error&) { // a refusal
}

void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source input(std::as_bytes(std::span(data, size)));
    const std::size_t choice = input.byte();
    if (choice == 0)
        read_head(input.all());
    else
        read_journal(input.all(), choice * choice);
}

const fuzz::target target("journal", run);

} // namespace journal_target
