// SPDX-License-Identifier: Apache-2.0
// What workers take from each other: their progress, cuts, and the messages that fetch cuts.
#include <stream/detail/worker/checkpoint_request.hpp>
#include <stream/detail/worker/job_checkpoint.hpp>
#include <stream/detail/worker/transfers.hpp>
#include <stream/progress.hpp>

#include "../stream/support/run_lengths.hpp"
#include "target.hpp"

#include <array>
#include <chrono>
#include <deque>
#include <optional>
#include <utility>

namespace cuts_target {

using namespace std::chrono_literals;

namespace {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
namespace wire = joinery::wire;
using stream::detail::job_checkpoint;

// Two values that any bytes give join lawfully, and are written as they were read.
void read_progress(fuzz::view first, fuzz::view second) {
    stream::progress a, b;
    bool right = false;
    fuzz::bounded(first.size(), 64, "memory of a progress",
                  [&] { right = wire::decode_nested(first, a); });
    if (!right) return;
    fuzz::require(wire::encode_nested(a) == fuzz::bytes(first.begin(), first.end()), "progress");
    if (!wire::decode_nested(second, b)) return;
    const auto both = crdt::join(a, b);
    fuzz::require(both == crdt::join(b, a) && crdt::leq(a, both) && crdt::leq(b, both), "join");
    fuzz::require(crdt::join(both, a) == both, "join twice");
}

void read_cut(fuzz::view in) {
    const auto found = job_checkpoint::read({in.begin(), in.end()});
    if (!found) return;
    fuzz::require(found->head().before.offset < found->offset(), "a cut that goes back");
    fuzz::require(found->increment().size() + found->image().size() < in.size(), "payload");
}

// Any bytes as an answer, and as a question to a worker that has its cuts.
void request_cuts(fuzz::view answer, fuzz::view question) {
    using request = stream::detail::checkpoint_request<>;
    stream::detail::checkpoint_index index;
    std::vector<job_checkpoint> all;
    fuzz::bounded(answer.size(), 64, "memory of cuts",
                  [&] { all = request::decode_response(answer, {}); });
    for (job_checkpoint& each : all)
        if (index.find_conflict(each) == nullptr) index.add(std::move(each), true);
    const fuzz::bytes given = request::respond(index, question);
    const auto again = request::decode_response(given, {});
    fuzz::require(again.empty() == given.empty(), "an answer that cannot be read");
    for (const job_checkpoint& each : again)
        fuzz::require(index.find(each.root()) != nullptr, "another cut");
}

// The input takes the place of what a channel delivers.
struct channels {
    channels(std::uint64_t, const gossip::channel_options&) {}
    bool send(crdt::replica_id to, fuzz::view message, gossip::lane = {}) {
        out.push_back({{}, to, {message.begin(), message.end()}});
        return true;
    }
    std::optional<gossip::channel_event> poll() { return std::exchange(in, std::nullopt); }
    static std::uint64_t waiting(crdt::replica_id) { return 0; }
    static bool unreachable(crdt::replica_id) { return false; }
    static std::optional<gossip::time_point> last_heard(crdt::replica_id) { return std::nullopt; }

    std::optional<gossip::channel_event> in;
    std::deque<gossip::channel_event> out;
};

// After anything that one peer sends, another one can still give what is wanted.
void transfer(fuzz::source& in) {
    using transfers = stream::detail::transfers<channels>;
    static const fuzz::bytes whole(70'000, std::byte{7});
    const stream::detail::topic what{true, {}};
    const std::array holders{crdt::replica_id{1}, crdt::replica_id{2}}; // the first one lies
    const stream::worker_options options{.compressor = run_lengths::compressor()};
    transfers asker(1, options), good(2, options);
    gossip::time_point now{1h};
    const auto deliver = [&](transfers& to, crdt::replica_id from, fuzz::bytes message) {
        to.channels().in = {{}, from, std::move(message)};
        to.receive(now);
    };
    for (int spare = 100; spare > 0; spare -= in.empty() ? 1 : 0, now += 100ms) {
        asker.receive(now);
        asker.request_from(what, holders, {});
        if (!in.empty()) { // kind, whether it is about what is wanted, the rest
            fuzz::bytes message{static_cast<std::byte>(in.below(3)), std::byte{1}};
            message.resize(in.below(8) != 0 ? 18 : 1);
            const auto part = in.part();
            message.insert(message.end(), part.begin(), part.end());
            fuzz::bounded(message.size(), 65 * stream::detail::piece_codec::max_ratio,
                          "memory of a message", [&] { deliver(asker, holders[0], message); });
            asker.serve([](auto&, auto&) { return fuzz::bytes(10); });
        }
        for (auto& sent : std::exchange(asker.channels().out, {}))
            if (sent.peer == holders[1]) deliver(good, {}, std::move(sent.bytes));
        good.serve([](auto&, auto&) { return whole; });
        for (auto& sent : std::exchange(good.channels().out, {}))
            deliver(asker, holders[1], std::move(sent.bytes));
        if (asker.take(what, [](const fuzz::bytes& answer) { return answer == whole; })) return;
    }
    fuzz::require(false, "what is asked for does not come any more");
}

} // namespace

// Input: what it is; its bytes.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    const std::size_t which = in.below(4);
    if (which == 0) {
        const auto first = in.part();
        read_progress(first, in.all());
    }
    if (which == 1) read_cut(in.all());
    if (which == 2) transfer(in);
    if (which == 3) {
        const auto answer = in.part();
        request_cuts(answer, in.all());
    }
}

const fuzz::target target("cuts", run);

} // namespace cuts_target
