// SPDX-License-Identifier: Apache-2.0
// One process of job.hpp: worker warm|turns|large STORE FOLDER NAME ADDRESS SEED
// It takes the commands change, checkpoint and verify from its standard input.
#include "../checkpointer/journal.hpp"
#include "connect.hpp"
#include "plan.hpp"

#include <extras/host.hpp>
#include <extras/rocksdb/rocksdb_state.hpp>
#include <extras/shared_checkpointer.hpp>

#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <memory>
#include <poll.h>
#include <span>
#include <string>
#include <unistd.h>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::bench::keyed {
namespace {

namespace records = stream::detail::keyed;
using checkpoints::entry;

/// Plays a plan, without a shuffle.
template <class Value>
class processor {
public:
    processor(extras::shared_checkpointer<>& checkpoints,
              std::unique_ptr<records::local_store> store, plan played)
        : checkpoints_(checkpoints),
          store_(store.get()),
          state_(std::move(store)),
          table_(state_.table<std::string, Value>(1)),
          plan_(played) {}

    /// It submits no epoch after the given one.
    [[noreturn]] void run(std::uint64_t last_epoch = UINT64_MAX) {
        last_epoch_ = last_epoch;
        for (replicas::line_socket commands(STDIN_FILENO);;) {
            if (auto event = checkpoints_.poll(20ms))
                std::visit([this](const auto& each) { this->handle(each); }, *event);
            pollfd input{STDIN_FILENO, POLLIN, 0};
            if (state_.is_restored() && ::poll(&input, 1, 0) > 0) obey(commands.line());
        }
    }

private:
    void handle(const checkpointer::restore& from) {
        if (!state_.restore(checkpoints_, from)) return;
        is_own_.assign(plan_.space.groups, false);
        for (const auto& each : from.journals) is_own_[each.first] = true;
        changed_epoch_ = committed_epoch_ = from.epoch;
        print("restored", checkpoints_.status().restore_bytes);
        checkpoints_.confirm_restore(from.generation);
    }
    void handle(const checkpointer::begin& next) {
        if (next.epoch > last_epoch_) return;
        state_.repair(next.damaged_groups);
        change();
        checkpoints_.submit(next.generation, next.epoch, {.journals = state_.seal(next.epoch)});
    }
    void handle(const checkpointer::committed& done) {
        entry{"committed", done.generation, done.epoch}.print();
        state_.commit(done.epoch);
        checkpoints_.confirm_commit(done.generation, done.epoch);
        committed_epoch_ = done.epoch;
        print("peak", memory_bytes("VmHWM:"));
    }
    void handle(const checkpointer::stopped& end) { require(false, "stopped: " + end.error); }
    void handle(const auto&) {}

    void obey(const std::string& command) {
        if (command == "change") {
            change();
            print("changed", checkpoints_.status().bytes_written);
        } else if (command == "checkpoint") {
            print("requested", 0);
            checkpoints_.request_epoch();
        } else {
            const std::uint64_t keys = verify();
            print("peak", memory_bytes("VmHWM:"));
            print("verified", keys);
            ::pause();
        }
    }
    void print(const char* what, std::uint64_t value) const {
        entry{what, state_.generation(), changed_epoch_, value}.print();
    }

    /// Makes the open epoch's changes, once.
    void change() {
        const std::uint64_t epoch = state_.open_epoch();
        if (std::exchange(changed_epoch_, epoch) == epoch) return;
        for (const key_id id : plan_.changes(epoch)) {
            const std::uint32_t group = plan_.space.group_of(id);
            if (!is_own_[group]) continue;
            if (epoch <= plan_.filling_epochs)
                table_.put(group, plan_.space.key_of(id), value_of<Value>(id));
            else
                ++table_.update(group, plan_.space.key_of(id))[0];
        }
    }
    /// Compares each byte of its groups with the plan. Returns the number of their keys. It scans
    /// the local store, since a get for each key would seek on the disk.
    std::uint64_t verify() const {
        std::vector<std::uint8_t> changes(plan_.space.keys);
        for (std::uint64_t epoch = plan_.filling_epochs + 1; epoch <= committed_epoch_; ++epoch)
            for (const key_id id : plan_.changes(epoch)) ++changes[id];
        std::uint64_t keys = 0;
        for (std::uint32_t group = 0; group < plan_.space.groups; ++group) {
            if (!is_own_[group]) continue;
            key_id id = 0;
            store_->scan(group, "\1", "\2", [&](const records::record& entry) {
                while (plan_.space.group_of(id) != group) ++id;
                require(id < plan_.space.keys && entry.key.substr(1) == plan_.space.key_of(id),
                        "a key is missing or wrong");
                const auto value = value_of<Value>(id, changes[id]);
                require(entry.value == records::text_of(std::as_bytes(std::span(value))),
                        "a value is wrong");
                ++id;
                ++keys;
                return true;
            });
        }
        return keys;
    }

    extras::shared_checkpointer<>& checkpoints_;
    records::local_store* store_; ///< null in memory
    stream::keyed_state state_;
    stream::keyed_table<std::string, Value> table_;
    plan plan_;
    std::vector<bool> is_own_; ///< by group
    std::uint64_t changed_epoch_ = 0, committed_epoch_ = 0, last_epoch_ = 0;
};

stream::checkpointer_options options_of(const std::string& role) {
    stream::checkpointer_options made{.job = "bench", .min_members = 2, .has_journals = true};
    if (role == "large") return made;
    made.min_members = checkpoints::worker_count;
    made.interval = role == "warm" ? 1ms : 1h; // in turns, each epoch is requested
    return made;
}

void work(const std::vector<std::string>& words) {
    const std::string &role = words.at(1), &name = words.at(4);
    const std::filesystem::path folder = words.at(3);
    extras::host host({.name = name,
                       .listen = words.at(5),
                       .seeds = {words.at(6)},
                       .data = folder,
                       .takes_signals = false,
                       .log_format = extras::log_format::json});
    auto store = role == "warm" ? nullptr : extras::rocksdb_state(folder / ("scratch-" + name));
    extras::shared_checkpointer<> checkpoints(
        host, [&] { return connect(words[2]); }, options_of(role));
    if (role == "large")
        processor<large_value>(checkpoints, std::move(store), six_gigabytes).run();
    else
        processor<small_value>(checkpoints, std::move(store), beside_flink)
            .run(role == "warm" ? beside_flink.last_warming_epoch() : UINT64_MAX);
}

} // namespace
} // namespace joinery::bench::keyed

int main(int argc, char** argv) try {
    joinery::bench::keyed::work({argv, argv + argc});
} catch (const std::exception& failed) {
    std::fprintf(stderr, "error: %s\n", failed.what());
    return 1;
}
