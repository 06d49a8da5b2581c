// SPDX-License-Identifier: Apache-2.0
// killed_writer KILLS [SEED]: one of three processes overwrites keys of an or_map with small and
// large values, and is killed again and again. It mostly loses its disk. No process may miss a key.
#include "../support/scratch.hpp"

#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <extras/shared_replica.hpp>

#include <array>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include <sys/wait.h>
#include <unistd.h>

namespace {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
using namespace std::chrono_literals;

using routes = crdt::or_map<std::uint64_t, crdt::mv_register<std::string>>;
constexpr std::uint64_t keys = 50;

void require(bool holds, const char* failure) {
    if (holds) return;
    std::cerr << failure << '\n';
    _exit(1);
}

// A member in a child process, which reports its address when it is ready. Seed 0 only reads.
class member {
public:
    member(const extras::host_settings& settings, std::uint64_t seed, bool founds = false) {
        std::array<int, 2> ends{};
        require(pipe(ends.data()) == 0, "no pipe");
        pid_ = fork();
        require(pid_ >= 0, "no process");
        if (pid_ == 0) run(settings, seed, founds, ends[1]);
        close(ends[1]);
        for (char next = 0; read(ends[0], &next, 1) == 1;) address += next;
        close(ends[0]);
    }
    // False if it has failed before.
    bool kill() const {
        int status = 0;
        ::kill(pid_, SIGKILL);
        waitpid(pid_, &status, 0);
        return !address.empty() && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
    }

    std::string address;

private:
    static void run(const extras::host_settings& settings, std::uint64_t seed, bool founds,
                    int report) {
        const pid_t parent = getppid();
        extras::shared_replica<routes> shared(settings);
        gossip::random chance(seed);
        const auto overwrite = [&](std::uint64_t key) {
            const std::string text =
                std::to_string(chance.next()) + std::string(chance.chance(1, 4) ? 3000 : 10, '.');
            shared.update([&](routes& all, crdt::replica_id self) {
                return all.update(self, key,
                                  [&](auto& route, auto me) { return route.assign(me, text); });
            });
        };
        const auto has_all = [&] {
            return shared.read([](const routes& all) { return all.size() == keys; });
        };
        for (std::uint64_t key = 0; founds && key < keys; ++key) overwrite(key);
        require(shared.wait_until_caught_up(120s), "a member does not catch up");
        const auto watch = shared.watch(std::identity(), [](const auto& change) {
            require(static_cast<bool>(change.after), "a watch has reported a removal");
        });
        const std::string own = shared.address();
        require(write(report, own.data(), own.size()) > 0, "no parent");
        close(report);
        for (; getppid() == parent; std::this_thread::sleep_for(5ms)) {
            require(has_all(), "a reader has missed a key");
            if (seed != 0) overwrite(chance.below(keys));
        }
        _exit(1);
    }

    pid_t pid_ = 0;
};

} // namespace

int main(int argc, char** argv) {
    require(argc >= 2, "usage: killed_writer KILLS [SEED]");
    const std::uint64_t seed = argc > 2 ? std::stoull(argv[2]) : 1;
    std::cout << "seed " << seed << std::endl;
    gossip::random chance(seed);
    const extras_test::scratch folder;
    extras::host_settings settings;
    settings.listen = "127.0.0.1:0";
    settings.data = folder.path().string();
    std::vector<member> readers;
    for (const char* name : {"a", "b"}) {
        settings.name = name;
        settings.seeds.push_back(readers.emplace_back(settings, 0, readers.empty()).address);
    }
    settings.name = "writer";
    bool holds = true;
    for (int left = std::stoi(argv[1]); left > 0 && holds; --left) {
        const member writer(settings, chance.next() | 1U);
        std::this_thread::sleep_for(1ms * chance.below(600));
        holds = writer.kill();
        if (chance.chance(3, 4)) std::filesystem::remove_all(folder.path() / settings.name);
    }
    std::this_thread::sleep_for(2s); // for repair between the survivors
    for (const member& each : readers) holds = each.kill() && holds;
    return holds ? 0 : 1;
}
