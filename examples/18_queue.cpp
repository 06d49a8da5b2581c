// SPDX-License-Identifier: Apache-2.0
// A work queue on Redis: 18_queue HOST:PORT. extras::postgres_queue has the same calls.
#include <joinery/extras/redis/redis_queue.hpp>

#include <iostream>
#include <thread>

using namespace joinery;
using namespace std::chrono_literals;

int main(int argc, char** argv) {
    extras::redis redis(argc > 1 ? argv[1] : "localhost:6379");
    extras::redis_queue jobs(redis, "thumbnails", {.max_attempts = 3});

    const auto pushed = jobs.push({{"cat.png"}, {"broken.png"}, {"dog.png", 200ms}});
    if (!pushed.ok()) {
        std::cerr << pushed.reason << '\n';
        return 1;
    }

    // Any number of processes may run this loop. The jobs of one that dies come back after 30 s.
    for (auto left = jobs.counts(); left.ready + left.delayed > 0; left = jobs.counts()) {
        const auto pulled = jobs.pull(10, 30s);
        for (const storage::delivery& job : pulled.messages) {
            std::cout << job.body << ", attempt " << job.attempt << '\n';
            if (job.body == "broken.png")
                jobs.nack(job, job.attempt * 50ms);
            else
                jobs.ack(job);
        }
        if (pulled.messages.empty()) std::this_thread::sleep_for(20ms);
    }
    for (const storage::delivery& job : jobs.dead_letters().messages)
        std::cout << "dead letter: " << job.body << '\n';
}
