// SPDX-License-Identifier: Apache-2.0
// The workers of consumer.py, which read from --kafka BROKER:
//
//   --prefix P     the sessions of examples/25_sessions.cpp, with P before each topic's name, or
//                  into --postgres WHERE. It prints a line for each row that it writes.
//   --copy TOPIC   copies its values to the topic --to, but not while the file "hold" exists
//
// To be compiled only once, the example is this program too, when it is called by that name.
#define WITH_KAFKA
#define main main_of_the_example
#include "../../../examples/25_sessions.cpp"
#undef main

#include <extras/postgres/postgres_sink.hpp>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <string>
#include <string_view>
#include <thread>

namespace {

stream::checkpointer_options impatient_job() {
    return {.job = "test", .interval = 500ms, .head_timeout = 3s, .join_delay = 300ms};
}

void find_sessions(extras::host& host, const std::string& broker, const std::string& prefix,
                   auto open_sink, const std::string& table) {
    using clock = std::chrono::steady_clock;
    const extras::kafka_source_options reading{.complete = host.number("complete", 0) != 0,
                                               .patience = 2min, // for a busy machine
                                               .settings = {{"log_level", "0"}}};
    extras::csv profiles(extras::kafka_source(broker, prefix + "profiles", reading),
                         {.columns = {"at", "user", "country"}});
    extras::csv clicks(extras::kafka_source(broker, prefix + "clicks", reading),
                       {.columns = {"at", "user", "id"}});
    extras::kafka_consumer_group group(broker, prefix + "clicks", prefix + "sessions");

    auto write = [table, last_pause = clock::time_point()](auto& out, const session& row) mutable {
        out.insert(table, row.user, row.country, row.first, row.last, row.clicks);
        std::puts(row.user.c_str());
        std::fflush(stdout);
        if (clock::now() < last_pause + 250ms) return;
        std::this_thread::sleep_for(30ms); // so that a fault can be aimed at the transaction
        last_pause = clock::now();
    };
    stream::keyed_state state;
    extras::threaded_outbox<session> output(host, state, open_sink, write, {.connections = 2});
    sessionizer{host, state, output}.run(profiles, clicks, impatient_job(), &group);
}

void copy_topic(extras::host& host, const std::string& broker, const std::string& topic) {
    const std::string to = host.argument("to");
    const auto write = [to](auto& out, const session& row) {
        while (std::filesystem::exists("hold")) std::this_thread::sleep_for(20ms);
        out.send(to, "key", row.user);
    };
    extras::kafka_source source(broker, topic);
    extras::kafka_consumer_group group(broker, topic, topic);
    stream::keyed_state state;
    extras::threaded_outbox<session> output(
        host, state, [&] { return extras::kafka_sink(broker, to); }, write, {.connections = 1});
    extras::consumer loop(host, state, output, {.accept_loss = host.number("accept-loss", 0) != 0});
    const auto copy = [&](const extras::consumer_record& record) {
        output.emit(record.group, {std::string(record.bytes), {}, {}, {}, 0});
    };
    loop.read("input", source, copy,
              {.group = &group, .starts_at_group = host.number("starts-at-group", 0) != 0});
    loop.start([] { return extras::sqlite("checkpoints.db"); }, impatient_job());
    while (loop.step(100ms)) {}
}

} // namespace

int main(int argc, char** argv) try {
    if (std::string_view(argv[0]).ends_with("25_sessions")) return main_of_the_example(argc, argv);
    extras::host host(argc, argv, {.is_ephemeral = true});
    const std::string broker = host.argument("kafka"), prefix = host.argument("prefix", "");
    if (const std::string topic = host.argument("copy", ""); !topic.empty()) {
        copy_topic(host, broker, topic);
    } else if (const std::string where = host.argument("postgres", ""); !where.empty()) {
        const auto open = [&] { return extras::postgres_sink(where, {.timeout = 3s}); };
        find_sessions(host, broker, prefix, open, "sessions");
    } else {
        const auto open = [&] { return extras::kafka_sink(broker, prefix + "sessions"); };
        find_sessions(host, broker, prefix, open, prefix + "sessions");
    }
} catch (const std::exception& failed) {
    std::cerr << failed.what() << '\n';
    return 1;
}
