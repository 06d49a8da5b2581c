// SPDX-License-Identifier: Apache-2.0
// The rows of crdt::text, on real editing histories, next to libraries from npm. bench/text/run
// prepares both; the folder that it fills is JOINERY_BENCH_TEXT.
#include "measure.hpp"
#include "rows.hpp"

#include <crdt/text.hpp>
#include <wire/codec.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iterator>
#include <malloc.h>
#include <sstream>
#include <string>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace {

namespace bench = joinery::bench;
namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using bytes = std::vector<std::byte>;

const crdt::replica_id author{0x0123'4567'89ab'cdef}, other{0xfedc'ba98'7654'3210};

struct edit {
    std::uint32_t at = 0, erased = 0;
    std::string inserted;
};

std::vector<edit> read_edits(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    const std::string file{std::istreambuf_iterator<char>(in), {}};
    std::vector<edit> all;
    for (std::size_t at = 0; at + 12 <= file.size();) {
        std::array<std::uint32_t, 3> head{};
        std::memcpy(head.data(), file.data() + at, sizeof head);
        all.push_back({head[0], head[1], file.substr(at + 12, head[2])});
        at += 12 + head[2];
    }
    return all;
}

template <class Erase, class Insert>
void play(const std::vector<edit>& edits, Erase erase, Insert insert) {
    for (const edit& each : edits) {
        if (each.erased != 0) erase(each);
        if (!each.inserted.empty()) insert(each);
    }
}
template <class Told>
crdt::text typed(const std::vector<edit>& edits, Told told) {
    crdt::text all;
    play(
        edits, [&](const edit& e) { told(all.erase(author, e.at, e.erased)); },
        [&](const edit& e) { told(all.insert(author, e.at, e.inserted)); });
    return all;
}

template <class F>
double timed(F f) {
    const auto start = bench::thread_ns();
    f();
    return bench::thread_ns() - start;
}

std::size_t allocated() {
    const auto heap = mallinfo2();
    return heap.uordblks + heap.hblkhd;
}

/// The other libraries, in a process that runs a round when it is given a line.
class peers {
public:
    /// Milliseconds: typed, deltas made, deltas merged, loaded, a snapshot loaded and edited, a
    /// snapshot loaded; then bytes saved.
    using round = std::array<double, 7>;

    peers(const std::string& edits, const std::string& folder) {
        int to[2], from[2];
        if (pipe(to) != 0 || pipe(from) != 0) return;
        if (fork() == 0) {
            dup2(to[0], 0);
            dup2(from[1], 1);
            for (const int end : {to[0], to[1], from[0], from[1]}) close(end);
            execlp("node", "node", "bench/text/peers.mjs", edits.c_str(), folder.c_str(), nullptr);
            _exit(127);
        }
        close(to[0]);
        close(from[1]);
        to_ = fdopen(to[1], "w");
        from_ = fdopen(from[0], "r");
    }
    peers(const peers&) = delete;
    peers& operator=(const peers&) = delete;
    ~peers() {
        if (to_ != nullptr) std::fclose(to_);
        if (from_ != nullptr) std::fclose(from_);
        wait(nullptr);
    }

    /// Zeros if there are none.
    round run() {
        round r{};
        std::fputs("\n", to_);
        std::fflush(to_);
        for (double& each : r)
            if (std::fscanf(from_, "%lf", &each) != 1) return {};
        return r;
    }

private:
    std::FILE* to_ = nullptr;
    std::FILE* from_ = nullptr;
};

void history(bench::rows& rows, const std::string& name, const std::string& folder,
             double over_string, double delta_bytes) {
    const std::string path = folder + "/" + name + ".edits";
    const auto edits = read_edits(path);
    if (edits.empty()) return;
    peers others(path, folder);
    std::array<bench::timing, 5> ours{
        {{"typed", {}}, {"deltas", {}}, {"merged", {}}, {"load", {}}, {"edited", {}}}};
    std::array<bench::timing, 6> theirs{};
    for (std::size_t i = 0; i < theirs.size(); ++i)
        theirs[i].name = i == 0 ? "diamond-types" : i < 3 ? "json-joy" : "Loro";
    bench::timing string{"std::string", {}};
    std::size_t told = 0, saved = 0, length = 0, deltas = 0, memory = 0;
    double json_joy_saved = 0;
    constexpr int rounds = 9; // times in Node.js vary widely
    for (int round = 0; round < rounds; ++round) {
        const auto peer = others.run();
        for (std::size_t i = 0; i < theirs.size(); ++i)
            if (peer[i] != 0) theirs[i].rounds.push_back(peer[i] * 1e6);
        json_joy_saved = peer.back();

        string.rounds.push_back(timed([&] {
            std::string all;
            play(
                edits, [&](const edit& e) { all.erase(e.at, e.erased); },
                [&](const edit& e) { all.insert(e.at, e.inserted); });
            length = all.size();
        }));
        ours[0].rounds.push_back(timed([&] { typed(edits, [](const crdt::text&) {}); }));
        std::vector<bytes> all;
        all.reserve(2 * edits.size());
        crdt::text state, merged;
        ours[1].rounds.push_back(timed([&] {
            state =
                typed(edits, [&](const crdt::text& d) { all.push_back(wire::encode_nested(d)); });
        }));
        ours[2].rounds.push_back(timed([&] {
            for (const bytes& each : all) {
                crdt::text delta;
                if (wire::decode_nested(each, delta)) merged.merge(delta);
            }
        }));
        const auto file = wire::encode(merged);
        merged = {};
        const std::size_t before = allocated();
        ours[3].rounds.push_back(timed([&] { merged = wire::decode<crdt::text>(file); }));
        memory = allocated() - before;
        if (merged != state || state.size<crdt::bytes>() != length) std::abort();
        merged = {};
        ours[4].rounds.push_back(timed([&] {
            merged = wire::decode<crdt::text>(file);
            merged.insert(other, 500, "x");
        }));
        saved = file.size();
        deltas = all.size();
        told = 0;
        for (const bytes& each : all) told += each.size();
    }
    const std::string begin = "text " + name + " ";
    rows.times(begin + "typed over std::string", ours[0], string, {over_string, over_string / 2});
    if (!theirs[0].rounds.empty()) {
        rows.times(begin + "typed over diamond-types", ours[0], theirs[0], {0.3, 0.15});
        rows.times(begin + "deltas made over json-joy", ours[1], theirs[1], {0.25, 0.12});
        rows.times(begin + "deltas merged over json-joy", ours[2], theirs[2], {0.4, 0.2});
        rows.times(begin + "load over Loro", ours[3], theirs[3], {0.1, 0.05});
        rows.plain(begin + "load over Loro's snapshot", "x", median_over(ours[3], theirs[5]));
        rows.plain(begin + "load and one edit over Loro", "x", median_over(ours[4], theirs[4]));
        rows.figure(begin + "saved over json-joy", "x", double(saved) / json_joy_saved,
                    {0.85, 0.7});
    }
    rows.figure(begin + "bytes a delta", "B", double(told) / double(deltas),
                {delta_bytes, delta_bytes * 0.8});
    rows.figure(begin + "memory after load over the text", "x", double(memory) / double(length),
                {15, 8});
}

std::uint32_t depth_of(const crdt::text& text, std::uint64_t& sum) {
    std::uint32_t most = 0;
    text.content().for_runs([&](const auto& first, auto, std::size_t n) {
        most = std::max(most, first.in->depth);
        sum += n * first.in->depth;
    });
    return most;
}

void long_lives(bench::rows& rows) {
    std::size_t told = 0;
    const double took = timed([&] {
        crdt::text all;
        for (std::size_t i = 0; i < 4000; ++i)
            told += wire::encoded_size(all.insert(i % 2 == 0 ? author : other, i, "x"));
    });
    rows.figure("text 4000 appends in turn", "ms", took * 1e-6, {10, 5});
    rows.figure("text bytes a delta of appends in turn", "B", double(told) / 4000, {85, 70});

    crdt::text rewritten;
    rewritten.insert(author, 0, std::string(60, 'x'));
    std::uint64_t random = 1;
    for (int i = 0; i < 8000; ++i) { // 400 times 60 characters, three at a time
        random = wire::mix(random);
        const auto at = static_cast<std::size_t>(random % 58);
        rewritten.erase(author, at, 3);
        rewritten.insert(author, at, "abc");
    }
    std::uint64_t sum = 0;
    depth_of(rewritten, sum);
    rows.figure("text mean path after 400 rewrites", "steps", double(sum) / 60, {50, 30});
}

} // namespace

int main(int argc, char** argv) {
    const auto given = bench::options::of(argc, argv);
    const char* folder = std::getenv("JOINERY_BENCH_TEXT");
    if (folder == nullptr) {
        std::fputs("bench/text/run prepares this benchmark and runs it\n", stderr);
        return 2;
    }
    bench::rows rows("text", given);
    history(rows, "automerge-paper", folder, 0.7, 45);
    history(rows, "seph-blog1", folder, 2, 72);
    long_lives(rows);
    return rows.finish();
}
