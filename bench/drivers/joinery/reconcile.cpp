// SPDX-License-Identifier: Apache-2.0
// Merkle sessions. The arguments are: reconcile ENTRIES DIFFERENCES. Each side has half of them.
#include "data.hpp"
#include "meters.hpp"
#include "workload.hpp"

#include <merkle/index.hpp>
#include <merkle/reconciler.hpp>
#include <merkle/responder.hpp>

#include <array>
#include <cstdint>
#include <numeric>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::driver {
namespace {

using index = merkle::keyed_index;

index::entry entry_of(std::uint64_t number) {
    return {mix(4 * number), {mix(4 * number + 1), mix(4 * number + 2)}};
}

/// The frames that one side sends in a turn count as one message.
struct outcome {
    std::vector<std::uint64_t> found;
    double bytes_sent = 0;
    double messages = 0;

    void count(const std::vector<bytes>& frames) {
        bytes_sent += total_size(frames);
        messages += frames.empty() ? 0 : 1;
    }
};

outcome session(const index& client, const index& server, std::uint64_t salt) {
    merkle::options settings;
    settings.frame_limit = 60'000;
    merkle::reconciler<index> asking(salt, settings);
    const merkle::responder answering(mix(salt), settings);
    outcome total;
    asking.start(client);
    while (true) {
        std::vector<bytes> questions;
        while (auto frame = asking.poll(client)) questions.push_back(std::move(*frame));
        if (questions.empty()) return total;
        total.count(questions);

        std::vector<bytes> answers;
        for (const bytes& question : questions) {
            auto reply = answering.receive(server, question, 1);
            for (const auto& each : reply.found) total.found.push_back(each.id);
            for (auto& frame : reply.frames) answers.push_back(std::move(frame));
        }
        total.count(answers);
        for (const bytes& answer : answers)
            for (const auto& each : asking.receive(client, answer).found)
                total.found.push_back(each.id);
    }
}

void find_differences(const arguments& given, figures& measured) {
    const std::uint64_t entries = std::stoull(given.at(1));
    const std::uint64_t differences = std::stoull(given.at(2));
    const std::array<std::uint64_t, 2> secret{1, 2};
    index common{wire::keyed_hasher(std::as_bytes(std::span(secret)))};
    const double build_ns = timed([&] {
        std::vector<index::entry> all;
        all.reserve(entries);
        for (std::uint64_t number = 0; number < entries; ++number) all.push_back(entry_of(number));
        common.assign(all);
    });
    measured.add_mean("build", build_ns, entries);

    std::array<index, 2> sides{common, common};
    for (std::uint64_t nth = 0; nth < differences; ++nth) {
        const auto [id, version] = entry_of(entries + nth);
        sides[nth % 2].set(id, version);
    }
    for (std::uint64_t salt = 1; salt <= 3; ++salt) {
        outcome total;
        measured.add("cpu", timed([&] { total = session(sides[0], sides[1], salt); }) / 1e6);
        measured.add("bytes", total.bytes_sent);
        measured.add("messages", total.messages);
        const std::set<std::uint64_t> ids(total.found.begin(), total.found.end());
        require(ids.size() == differences, "a session has missed a difference");
        measured.add_digest("check-found", std::reduce(ids.begin(), ids.end()));
    }
}

const registration reconcile("reconcile", find_differences);

} // namespace
} // namespace joinery::bench::driver
