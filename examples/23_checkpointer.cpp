// SPDX-License-Identifier: Apache-2.0
// A worker that counts and sums the numbers in the files of ./input. Start several, kill any, and
// each number still counts once. The tutorial is docs/checkpointer/tutorial.md.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/extras/shared_checkpointer.hpp>
#include <joinery/extras/sqlite/sqlite.hpp>

#include <chrono>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

struct totals {
    crdt::g_counter records;
    crdt::g_counter sum;
};
using checkpointer = extras::shared_checkpointer<totals>;

std::ostream& operator<<(std::ostream& out, const totals& all) {
    return out << static_cast<std::uint64_t>(all.records.value()) << " records, sum "
               << static_cast<std::uint64_t>(all.sum.value());
}

// The position of a file is its offset in bytes.
std::optional<std::uint64_t> read_number(const std::string& path, stream::input_position& at) {
    if (at.has_ended) return std::nullopt;
    std::ifstream file(path);
    const long long offset = at.position.empty() ? 0 : std::stoll(at.position);
    if (!file.seekg(offset)) throw std::runtime_error("cannot read " + path);
    std::string line;
    at.has_ended = !std::getline(file, line);
    if (at.has_ended) return std::nullopt;
    at.position = std::to_string(offset + std::ssize(line) + 1);
    return std::stoull(line);
}

struct worker {
    checkpointer& checkpoints;
    checkpointer::snapshot state = {};
    bool is_reading = false;
    bool is_done = false;

    void on(checkpointer::restore& event) {
        state = {.inputs = std::move(event.inputs), .summaries = std::move(event.summaries)};
        is_reading = !state.summaries.empty();
        checkpoints.confirm_restore(event.generation);
    }
    void on(checkpointer::begin& event) {
        checkpoints.submit(event.generation, event.epoch, state);
        if (event.is_last()) is_reading = false;
    }
    void on(checkpointer::committed& event) {
        std::clog << "epoch " << event.epoch << ": " << event.summary << '\n';
        checkpoints.confirm_commit(event.generation, event.epoch);
    }
    void on(checkpointer::standby&) { is_reading = false; }
    void on(checkpointer::finished& event) {
        std::cout << event.summary << '\n';
        is_done = true;
    }
    void on(checkpointer::stopped& event) {
        if (!event.error.empty()) throw std::runtime_error(event.error);
        is_done = true;
    }

    void read() {
        auto& [group, summary] = *state.summaries.begin(); // any of this worker's will do
        for (auto& [path, position] : state.inputs)
            if (const auto number = read_number(path, position)) {
                summary.records.increment(checkpointer::id_of(group));
                summary.sum.increment(checkpointer::id_of(group), *number);
            }
    }
};

int main(int argc, char** argv) try {
    extras::host host(argc, argv, {.is_ephemeral = true});
    stream::checkpointer_options options{.job = "sums"};
    for (const auto& file : std::filesystem::directory_iterator("input"))
        options.inputs.push_back(file.path().string());
    const auto open_store = [] { return extras::sqlite("checkpoints.db"); };
    checkpointer checkpoints(host, open_store, options);

    worker self{checkpoints};
    while (!self.is_done) {
        if (auto event = checkpoints.poll(10ms)) // the wait also slows it enough to watch
            std::visit([&](auto& each) { self.on(each); }, *event);
        else if (self.is_reading)
            self.read();
    }
} catch (const std::exception& failed) {
    std::cerr << failed.what() << '\n';
    return 1;
}
