// SPDX-License-Identifier: Apache-2.0
// One member of the cluster. It takes calls and faults as lines on stdin, and answers on stdout:
//
//     count|add|remove|clear|note|read ID SPACE DEADLINE_MS COPIES PARTIAL [TOKEN]
//                                       done ID GRADE TOKEN [LEDGER], or
//                                       refused|unknown|threw ID REASON
//     status                            status ready=... (see report_status)
//     copies                            copy SPACE DIGEST LEDGER for each, then listed
//     owners SPACE                      owners SPACE NAME...
//     drain|undrain|unlist NAME
//     cut ADDRESS...
//     congest LOSS DELAY_MS BYTES_PER_SECOND
//     disk MS
//     clock PERCENT JUMP_MS WALL_MS
//
// Four times a second it writes `hit WHAT COUNT` for what has happened since.
#include "faulty.hpp"
#include "ledger.hpp"

#include <joinery/extras/host.hpp>
#ifdef WITH_STORES
#include <joinery/extras/backend_of.hpp>
#include <joinery/extras/postgres/postgres.hpp>
#include <joinery/extras/s3/s3.hpp>
#endif

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <iostream>
#include <iterator>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/prctl.h>
#include <thread>
#include <utility>
#include <vector>

namespace {

using namespace sharded;
using std::chrono::milliseconds;
using member = faulty<shards::node<ledger, count, note>>;

// A token travels as its bytes, in hexadecimal.
std::string hex_of(const shards::token& token) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::string text;
    for (const std::byte each : joinery::wire::encode(token)) {
        const auto value = std::to_integer<std::size_t>(each);
        text += {digits[value / 16], digits[value % 16]};
    }
    return text;
}
shards::token token_of(const std::string& hex) {
    std::vector<std::byte> bytes;
    for (std::size_t at = 0; at < hex.size(); at += 2)
        bytes.push_back(static_cast<std::byte>(std::stoi(hex.substr(at, 2), nullptr, 16)));
    return joinery::wire::decode<shards::token>(bytes);
}

template <class Result>
void answer(std::uint64_t id, const Result& result, const std::string& if_done) {
    std::cout << name_of(result.outcome) << ' ' << id << ' ';
    if (result.outcome == shards::outcome::done)
        std::cout << name_of(result.grade) << ' ' << hex_of(result.token) << if_done << '\n';
    else
        std::cout << name_of(result.reason) << '\n';
}

void call(member& node, const std::string& verb, std::istream& words) {
    std::uint64_t id = 0;
    std::string space;
    unsigned deadline = 0;
    shards::write_options how;
    words >> id >> space >> deadline >> how.copies >> how.partial;
    if (std::string hex; words >> hex) how.after = token_of(hex);
    how.deadline = milliseconds(deadline);
    const auto written = [id](const shards::write_result& result) { answer(id, result, ""); };
    if (verb == "note") return node.write(space, note{id}, how, written);
    if (verb != "read") return node.write(space, count{id, verb}, how, written);
    node.read(space, {how.deadline, how.partial, how.after}, [id](const auto& result) {
        answer(id, result, result.value ? ' ' + text_of(*result.value) : "");
    });
}

void report_status(member& node) {
    const shards::status now = node.status();
    std::uint64_t reachable = 0, lag = 0;
    for (const shards::member_status& each : now.members) {
        reachable += each.reachable ? 1 : 0;
        lag += each.lag.writes;
    }
    std::cout << "status ready=" << now.ready << " listed=" << now.members.size()
              << " reachable=" << reachable << " owned=" << now.owned << " current=" << now.current
              << " incoming=" << now.incoming << " outgoing=" << now.outgoing << " lag=" << lag
              << " queued=" << now.queued_bytes + now.unsynced_bytes << " spaces=" << now.spaces
              << " pulled=" << now.counters.bytes_pulled << '\n';
}

void report_hits(member& node, shards::counters& reported) {
    const shards::counters now = node.status().counters;
    const shards::counters before = std::exchange(reported, now);
    node.hits.insert({{"handoff", now.handoffs - before.handoffs},
                      {"pull", now.pulls - before.pulls},
                      {"compaction", now.compactions - before.compactions},
                      {"mismatch", now.scrub_mismatches - before.scrub_mismatches},
                      {"malformed", now.malformed - before.malformed}});
    for (const auto& [what, times] : std::exchange(node.hits, {}))
        if (times != 0) std::cout << "hit " << what << ' ' << times << '\n';
}

void list_copies(member& node) {
    const std::size_t all = node.status().shards;
    for (std::uint32_t shard = 0; shard < all; ++shard)
        node.for_each_space(shard, [](std::string_view name, const ledger* space) {
            if (space == nullptr) return;
            std::cout << "copy " << name << ' '
                      << joinery::wire::content_hash64(joinery::wire::encode(*space)) << ' '
                      << text_of(*space) << '\n';
        });
    std::cout << "listed\n";
}

void list_owners(member& node, const std::string& space) {
    std::cout << "owners " << space;
    for (const std::string& each : node.status(node.shard_of(space)).owners)
        std::cout << ' ' << each;
    std::cout << '\n';
}

void obey(member& node, const std::string& line) {
    std::istringstream words(line);
    std::string verb, name;
    unsigned jump = 0;
    words >> verb;
    if (verb == "count" || verb == "add" || verb == "remove" || verb == "clear" || verb == "note" ||
        verb == "read")
        call(node, verb, words);
    else if (verb == "status")
        report_status(node);
    else if (verb == "copies")
        list_copies(node);
    else if (verb == "owners" && words >> name)
        list_owners(node, name);
    else if (verb == "drain" && words >> name)
        node.drain(name);
    else if (verb == "undrain" && words >> name)
        node.cancel_drain(name);
    else if (verb == "unlist" && words >> name)
        node.remove(name);
    else if (verb == "cut")
        node.has.cut_off = {std::istream_iterator<std::string>(words), {}};
    else if (verb == "congest")
        words >> node.has.loss >> node.has.delay_ms >> node.has.bytes_per_second;
    else if (verb == "disk")
        words >> node.has.disk_ms;
    else if (verb == "clock" && words >> node.has.clock_percent >> jump >> node.has.wall_ms)
        node.jump(milliseconds(jump));
    else
        throw std::invalid_argument("cannot understand '" + line + "'");
}

// The lines of stdin, which a thread of its own waits for. The process ends with them.
class orders {
public:
    explicit orders(joinery::extras::host& host) {
        std::thread([this, &host] {
            for (std::string line; std::getline(std::cin, line); host.wake()) {
                const std::lock_guard held(guard_);
                lines_.push_back(line);
            }
            std::_Exit(0);
        }).detach();
    }
    std::vector<std::string> take() {
        const std::lock_guard held(guard_);
        return std::exchange(lines_, {});
    }

private:
    std::mutex guard_;
    std::vector<std::string> lines_;
};

} // namespace

int main(int argc, char** argv) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL); // also while it is paused
    std::cin.tie(nullptr);
    namespace extras = joinery::extras;
    extras::host_parts parts;
#ifdef WITH_STORES
    parts.open_backend = extras::backend_of<extras::postgres, extras::s3>;
#endif
    extras::host host(argc, argv, "A member for shards_demo and shards_faults.", std::move(parts));
    gossip::identity who = host.identity();
    const std::int64_t wall_ms = std::stoll(host.argument("wall-ms", "0"));
    who.started_ms += static_cast<std::uint64_t>(wall_ms);
    member node(who, {.shards = host.number("shards", 4096),
                      .replace_after = std::chrono::seconds(host.number("replace-after", 600)),
                      .scrub_every = std::chrono::seconds(host.number("scrub-every", 3600)),
                      .least_log = host.number("least-log", shards::options().least_log)});
    node.has.wall_ms = wall_ms;
    host.check_options();
    std::cout << "started " << host.status_address() << '\n';

    orders given(host);
    auto report_at = std::chrono::steady_clock::now();
    shards::counters reported;
    host.run(node, [&] {
        for (const std::string& line : given.take()) obey(node, line);
        if (const auto now = std::chrono::steady_clock::now(); now >= report_at) {
            report_at = now + milliseconds(250);
            report_hits(node, reported);
        }
        std::cout.flush();
        return false;
    });
    std::_Exit(0); // the other thread still reads
}
