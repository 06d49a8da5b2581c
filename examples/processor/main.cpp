// SPDX-License-Identifier: Apache-2.0
// Connects the pipeline to the checkpointer.
#include "pipeline.hpp"
#include "settings.hpp"

#include <joinery/extras/checkpoints_tool.hpp>
#include <joinery/extras/sqlite/sqlite.hpp>
#ifdef PROCESSOR_WITH_POSTGRES
#include <joinery/extras/postgres/postgres.hpp>
#endif
#ifdef PROCESSOR_WITH_S3
#include <joinery/extras/s3/s3.hpp>
#endif

#include <iostream>

using namespace processor;
namespace extras = joinery::extras;

class worker {
public:
    worker(checkpointer& checkpoints, environment& env) : checkpoints_(checkpoints), env_(env) {}

    void run() {
        checkpoints_.on_ready([&events = env_.events] { events.wake(); });
        while (!is_done_) {
            try {
                if (auto event = checkpoints_.poll())
                    std::visit([&](auto& each) { on(each); }, *event);
                else
                    step();
            } catch (const transient_error& error) {
                is_running_ = false;
                checkpoints_.fail(generation_, error.what());
            }
        }
    }

private:
    void step() {
        if (env_.counts.state.follow(checkpoints_)) env_.events.wake(); // there may be more to do
        if (is_running_)
            pipeline_->step(checkpoints_);
        else
            env_.events.wait(std::chrono::milliseconds(50));
    }

    void on(const checkpointer::restore& event) {
        generation_ = event.generation;
        on(checkpointer::standby());
        if (!env_.counts.state.restore(checkpoints_, event)) return;
        pipeline_.emplace(env_, event);
        is_running_ = true;
        checkpoints_.confirm_restore(generation_);
        const std::string members = std::to_string(event.members.size());
        print("restored members=" + members + " index=" + std::to_string(event.self), event);
    }
    void on(const checkpointer::begin& event) {
        if (is_running_) pipeline_->inject(event);
    }
    void on(const checkpointer::committed& event) {
        pipeline_->commit_up_to(event.epoch);
        checkpoints_.confirm_commit(event.generation, event.epoch);
        print("committed", event);
    }
    void on(const checkpointer::standby&) {
        is_running_ = false;
        pipeline_.reset();
    }
    void on(const checkpointer::finished& event) {
        is_done_ = true;
        print("finished", event);
    }
    void on(const checkpointer::stopped& event) {
        is_done_ = true;
        if (!event.error.empty()) throw std::runtime_error(event.error);
    }

    void print(std::string_view what, const auto& event) const {
        const auto value = [](const g_counter& of) {
            return static_cast<std::uint64_t>(of.value());
        };
        const auto& [words, distinct, rows] = event.summary;
        std::cout << what << " generation=" << generation_ << " epoch=" << event.epoch
                  << " words=" << value(words) << " distinct=" << value(distinct)
                  << " rows=" << value(rows) << std::endl;
    }

    checkpointer& checkpoints_;
    environment& env_;
    std::uint64_t generation_ = 0;
    std::optional<pipeline> pipeline_;
    bool is_running_ = false, is_done_ = false;
};

std::unique_ptr<joinery::storage::key_value> open_store(const std::string& url) {
    if (url.starts_with("sqlite:")) return std::make_unique<extras::sqlite>(url.substr(7));
#ifdef PROCESSOR_WITH_POSTGRES
    if (url.starts_with("postgres")) return std::make_unique<extras::postgres>(url);
#endif
#ifdef PROCESSOR_WITH_S3
    extras::s3_options aws;
    if (const char* region = std::getenv("AWS_REGION")) aws.region = region;
    if (url.starts_with("http")) return std::make_unique<extras::s3>(url, aws);
#endif
    throw std::invalid_argument("the store is no URL that this build supports; see --help");
}

int main(int argc, char** argv) try {
    if (argc >= 4 && argv[1] == std::string("checkpoints"))
        return extras::checkpoints_tool(argc - 3, argv + 3, *open_store(argv[2]), argv[3],
                                        open_store);

    extras::host host(argc, argv, usage, {.is_ephemeral = true});
    const settings given = read_settings(host);
    host.check_options();
    environment env{given.input, given.timer, listener(given.shuffle, given.job),
                    sink(given.output)};
    checkpointer checkpoints(host, [&] { return open_store(given.store); },
                             {.job = given.job,
                              .inputs = files_in(given.input.folder),
                              .metadata = env.port.address(),
                              .interval = given.interval,
                              .min_members = given.min_members,
                              .head_timeout = given.head_timeout,
                              .join_delay = given.join_delay,
                              .has_journals = true,
                              .warm_up_timeout = given.warm_up_timeout,
                              .has_failover_copies = given.has_failover_copies});
    std::cout << "listening " << host.listen_address() << std::endl;
    worker(checkpoints, env).run();
    return 0;
} catch (const std::exception& error) {
    std::cerr << "processor: " << error.what() << '\n';
    return 1;
}
