// SPDX-License-Identifier: Apache-2.0
// Five processes elect a leader that takes 12 steps. One leader is killed, and one stands still.
#include <joinery/coordination/election.hpp>
#include <joinery/extras/advance.hpp>
#include <joinery/extras/sqlite/sqlite_lock_store.hpp>

#include <csignal>
#include <filesystem>
#include <iostream>
#include <sys/wait.h>
#include <unistd.h>

using namespace joinery;
using namespace std::chrono_literals;

void run(const std::string& name, const std::string& file) {
    extras::sqlite_lock_store store(file);
    coordination::election election({.name = "job", .id = extras::new_id(), .ttl = 500ms});
    std::uint64_t own_step = 0; // the step that this process has just taken
    while (true) {
        extras::advance(store, election, 20ms);
        if (!election.reason().empty()) std::cerr << name + ": " + election.reason() + "\n";
        if (!election.leads(extras::steady_now())) continue;

        const auto done = store.read("steps", 1s).version;
        if (done == 12) break;
        if (own_step == 4) std::raise(SIGKILL);
        if (own_step == 8) ::sleep(2); // longer than its lease, so the next write is fenced off

        const auto step = [&](sqlite3*) { store.compare_and_set("steps", done, name, 1s); };
        if (store.write(election.fence(), step) == coordination::outcome::done) {
            own_step = done + 1;
            std::cout << name << " does step " << done + 1 << std::endl;
        } else {
            own_step = 0;
            std::cout << name << " is refused step " << done + 1 << std::endl;
        }
    }
    extras::release(store, election);
}

int main(int, char** argv) {
    const auto folder = std::filesystem::path(argv[0]).concat("_" + std::to_string(::getpid()));
    std::filesystem::create_directory(folder);
    for (const char* name : {"Ann", "Ben", "Cleo", "Dan", "Eve"}) {
        if (::fork() == 0) {
            run(name, folder / "job.db");
            return 0;
        }
    }
    while (::wait(nullptr) > 0) continue;
    std::filesystem::remove_all(folder);
}
