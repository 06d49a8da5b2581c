// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../../cases.hpp"
#include "worker_world.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

namespace worker_runs_test {

using namespace worker_world;
using namespace std::chrono_literals;

namespace {

/// What may happen to a job while it runs.
class run {
public:
    explicit run(std::uint64_t seed)
        : chance_(seed),
          copies_(2 + chance_.below(2)),
          workers_(copies_ + 1 + chance_.below(3)),
          assigned_(chance_.below(3) == 0),
          deploys_(chance_.below(3) == 0 ? 1 + chance_.below(2) : 0),
          some_(seed, workers_, words(seed, 1 + chance_.below(5), seed % 8 == 0 ? 900 : 60),
                options()) {
        some_.net().set_faults(
            {.loss = static_cast<unsigned>(chance_.below(3) * 40),
             .duplication = static_cast<unsigned>(chance_.below(2) * 100),
             .delay_max = std::chrono::milliseconds(1 + chance_.below(2) * 150)});
    }

    /// What was wrong in the end.
    std::string play() {
        assign();
        for (int step = 0; step < 12 || versions_ < deploys_; ++step) {
            if (step == 1000) return "no base";
            some_.net().run_for(std::chrono::milliseconds(chance_.below(400)));
            const std::size_t i = chance_.below(workers_);
            if (step < 12) {
                happen(i);
            } else {
                if (chance_.below(8) == 0) some_.kill(i);
                repair();
            }
            deploy();
            assign();
        }
        repair();
        some_.net().run_for(1200ms); // the disks know of the newest version
        for (std::size_t i = 0; deploys_ != 0 && i < workers_; ++i) {
            some_.kill(i);
            some_.start(i);
            assign();
            some_.net().run_for(300ms);
        }
        for (std::size_t i = 0; assigned_ && i < 2; ++i) own(i, ~0U);
        if (!some_.net().run_until([&] { return some_.finished(); }, 180s)) return "no end";
        return some_.judge();
    }

private:
    stream::worker_options options() {
        stream::worker_options made;
        made.copies = copies_;
        made.cut_every = 5 + chance_.below(30);
        return made;
    }

    void happen(std::size_t i) {
        auto& disk = some_.all().disks[i];
        switch (chance_.below(8)) {
            case 0: some_.kill(i); break;
            case 1: // a disk that is set back counts as lost
                if (losses_ + 1 < copies_) {
                    ++losses_;
                    some_.kill(i);
                    if (chance_.below(2) == 0)
                        some_.set_back(i);
                    else
                        some_.lose_disk(i);
                }
                break;
            case 2: disk.full = !disk.full; break;
            case 3: some_.net().cut(i, chance_.below(workers_)); break;
            case 4: some_.net().heal(); break;
            case 5: disk.keep(); break;
            default:
                if (!some_.net().running(i)) some_.start(i);
        }
    }

    void repair() {
        some_.net().heal();
        for (std::size_t i = 0; i < workers_; ++i) {
            some_.all().disks[i].full = false;
            if (!some_.net().running(i)) some_.start(i);
        }
    }

    // Has a base named, and begins the next version as soon as it can.
    void deploy() {
        if (versions_ == deploys_) return;
        if (tries_++ % 8 == 0) { // who was asked last may be gone
            const std::size_t i = chance_.below(workers_);
            name_ = std::to_string(versions_) + "." + std::to_string(tries_);
            if (some_.net().running(i)) some_.net().engine(i).it().create_savepoint(name_);
        }
        const bool back = versions_ == 1;
        if (some_.deploy_from(name_, {back ? "1" : "2", back ? 1U : 100U})) {
            ++versions_;
            tries_ = 0;
        }
    }

    // Rivals, and partitions that nobody counts for a while.
    void assign() {
        for (std::size_t i = 0; assigned_ && i < workers_; ++i)
            own(i, static_cast<unsigned>(chance_.next()));
    }
    void own(std::size_t i, unsigned which) {
        if (!some_.net().running(i)) return;
        std::vector<std::uint32_t> mine;
        for (std::uint32_t p = 0; p < some_.all().records.size(); ++p)
            if ((which >> p & 1U) != 0) mine.push_back(p);
        some_.net().engine(i).it().own(mine);
    }

    gossip::random chance_;
    std::size_t copies_;
    std::size_t workers_;
    bool assigned_; ///< from outside
    std::size_t deploys_;
    cluster some_;
    std::size_t versions_ = 0;
    std::size_t tries_ = 0; ///< to begin the next version
    std::string name_;
    std::size_t losses_ = 0;
};

} // namespace

TEST_CASE("whatever happens to workers and disks, the output is that of one pass") {
    const char* first = std::getenv("JOINERY_SEED");
    const char* times = std::getenv("JOINERY_LONG");
    const std::uint64_t from = first != nullptr ? std::strtoull(first, nullptr, 10) : 1;
    std::uint64_t cases = first != nullptr ? 1 : 1 + joinery_test::share_of(200U);
    if (times != nullptr) cases *= std::strtoull(times, nullptr, 10);
    for (std::uint64_t seed = from; seed < from + cases; ++seed) {
        CAPTURE(seed);
        CHECK(run(seed).play() == "");
    }
}

} // namespace worker_runs_test
