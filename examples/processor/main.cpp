// SPDX-License-Identifier: Apache-2.0
// Connects the pipeline to the checkpointer. No other file here uses Joinery.
#include "pipeline.hpp"
#include "settings.hpp"

#include <joinery/crdt/g_counter.hpp>
#include <joinery/extras/checkpoints_tool.hpp>
#include <joinery/extras/shared_checkpointer.hpp>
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
using joinery::crdt::g_counter;

/// Each key group has one, and each commit brings the exact merge of all.
struct summary {
    BOOST_HANA_DEFINE_STRUCT(summary, (g_counter, words), (g_counter, distinct), (g_counter, rows));
    bool operator==(const summary&) const = default;
};
using checkpointer = extras::shared_checkpointer<summary>;

class worker {
public:
    worker(checkpointer& checkpoints, environment& env) : checkpoints_(checkpoints), env_(env) {}

    void run() {
        checkpoints_.on_ready([&events = env_.events] { events.wake(); });
        while (!is_done_) {
            try {
                if (auto event = checkpoints_.poll())
                    std::visit([&](auto& each) { on(each); }, *event);
                else if (is_running_)
                    process();
                else
                    env_.events.wait(std::chrono::seconds(1));
            } catch (const transient_error& error) {
                is_running_ = false;
                checkpoints_.fail(generation_, error.what());
            }
        }
    }

private:
    void on(checkpointer::restore& event) {
        generation_ = event.generation;
        summaries_ = std::move(event.summaries);
        pipeline::assignment share{generation_, event.owners, std::move(event.groups)};
        for (const auto& member : event.members) share.addresses.push_back(member.metadata);
        for (const auto& [file, at] : event.inputs)
            share.files[file] = {at.position.empty() ? 0 : std::stoull(at.position), at.has_ended};
        pipeline_.emplace(env_, share);
        is_running_ = true;
        checkpoints_.confirm_restore(generation_);
        const std::string members = std::to_string(event.members.size());
        print("restored members=" + members + " index=" + std::to_string(event.self), event);
    }
    void on(const checkpointer::begin& event) {
        const bool ends_job = event.kind == joinery::stream::epoch_kind::end;
        if (is_running_)
            pipeline_->inject({event.epoch, event.is_last(), ends_job}, event.damaged_groups);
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

    void process() {
        const bool had_input = pipeline_->has_input();
        if (auto aligned = pipeline_->step()) submit(*aligned);
        if (had_input && !pipeline_->has_input()) checkpoints_.request_epoch();
    }
    void submit(pipeline::snapshot& taken) {
        checkpointer::snapshot snapshot;
        for (const auto& [file, at] : taken.files)
            snapshot.inputs[file] = {std::to_string(at.offset), at.has_ended};
        for (auto& [id, group] : taken.groups) {
            summary& sums = summaries_[id];
            const auto writer = checkpointer::id_of(id); // the group counts, whoever owns it
            sums.words.increment(writer, group.added.words);
            sums.distinct.increment(writer, group.added.new_words);
            sums.rows.increment(writer, group.added.rows);
            snapshot.summaries[id] = sums;
            snapshot.groups[id] = std::move(group.state);
        }
        checkpoints_.submit(generation_, taken.epoch, std::move(snapshot));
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
    std::map<std::uint32_t, summary> summaries_;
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
    environment env{given.input, given.timer_ms, listener(given.shuffle, given.job),
                    sink(given.output)};
    checkpointer checkpoints(host, [&] { return open_store(given.store); },
                             {.job = given.job,
                              .inputs = files_in(given.input.folder),
                              .metadata = env.port.address(),
                              .interval = given.interval,
                              .min_members = given.min_members,
                              .head_timeout = given.head_timeout,
                              .join_delay = given.join_delay});
    std::cout << "listening " << host.listen_address() << std::endl;
    worker(checkpoints, env).run();
    return 0;
} catch (const std::exception& error) {
    std::cerr << "processor: " << error.what() << '\n';
    return 1;
}
