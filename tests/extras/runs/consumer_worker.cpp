// SPDX-License-Identifier: Apache-2.0
// The workers of consumer.py, which read from --kafka BROKER:
//
//   --prefix P     the sessions of examples/25_sessions.cpp, with P before each topic's name, or
//                  into --postgres WHERE. It prints a line for each row that it writes.
//   --copy TOPIC   copies its values to the topic --to, but not while the file "hold" exists. See
//                  `copier` for its further options.
//   --client C     "source" for kafka_source, or "pushed" for kafka_pushed_source
//
// To be compiled only once, the example is this program too, when it is called by that name.
//
// For consumer.py --other-worker, compile it against the headers of 0.6, with OLD_EXAMPLE as the
// quoted path of that release's example. It then has only --prefix.
#define WITH_KAFKA
#define main main_of_the_example
#ifdef OLD_EXAMPLE
#include OLD_EXAMPLE
#else
#include "../../../examples/25_sessions.cpp"
#include <extras/kafka/kafka_pushed_source.hpp>
#endif
#undef main

#include <extras/postgres/postgres_sink.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <deque>
#include <filesystem>
#include <librdkafka/rdkafka.h>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>

namespace {

stream::checkpointer_options impatient_job() {
    return {.job = "test", .interval = 500ms, .head_timeout = 3s, .join_delay = 300ms};
}

void print_line(const std::string& text) {
    std::puts(text.c_str());
    std::fflush(stdout);
}

/// Lets a fault hit an open transaction. One worker renames the file "hold" to "held-PID", and
/// waits until that is removed.
void hold_if_asked() {
    if (!std::filesystem::exists("hold")) return;
    std::this_thread::sleep_for(100ms); // the row reaches the server
    const std::string held = "held-" + std::to_string(::getpid());
    std::error_code is_taken;
    std::filesystem::rename("hold", held, is_taken);
    while (!is_taken && std::filesystem::exists(held)) std::this_thread::sleep_for(5ms);
}

#ifndef OLD_EXAMPLE
/// One librdkafka consumer for all topics. It gives values that begin with --skip to skip(), and
/// does not show the source those that begin with --drop.
class user_client {
public:
    user_client(extras::host& host, const extras::kafka_source_options& options)
        : broker_(host.argument("kafka")),
          options_(options),
          skipped_(host.argument("skip", "")),
          dropped_(host.argument("drop", "")) {
        rd_kafka_conf_t* conf = rd_kafka_conf_new();
        rd_kafka_conf_set(conf, "bootstrap.servers", broker_.c_str(), nullptr, 0);
        rd_kafka_conf_set(conf, "group.id", "unused", nullptr, 0);
        rd_kafka_conf_set(conf, "enable.auto.commit", "false", nullptr, 0);
        rd_kafka_conf_set(conf, "enable.partition.eof", "true", nullptr, 0);
        rd_kafka_conf_set(conf, "auto.offset.reset", "error", nullptr, 0);
        rd_kafka_conf_set(conf, "check.crcs", "true", nullptr, 0);
        rd_kafka_conf_set(conf, "log_level", "0", nullptr, 0);
        client_.reset(rd_kafka_new(RD_KAFKA_CONSUMER, conf, nullptr, 0));
        if (!client_) throw std::runtime_error("librdkafka refuses the settings");
    }

    extras::pushed_source& open(const std::string& topic) {
        return sources_.emplace_back(client_.get(), topic, broker_, options_);
    }
    void run(extras::consumer<session>& loop) {
        while (loop.step()) {
            rd_kafka_message_t* message = rd_kafka_consumer_poll(client_.get(), 100);
            if (message == nullptr) continue;
            if (!has_prefix(*message, dropped_)) hand_over(*message);
            rd_kafka_message_destroy(message);
        }
    }

private:
    static bool has_prefix(const rd_kafka_message_t& message, const std::string& prefix) {
        const std::string_view value(static_cast<const char*>(message.payload), message.len);
        return message.err == RD_KAFKA_RESP_ERR_NO_ERROR && !prefix.empty() &&
               value.starts_with(prefix);
    }
    void hand_over(const rd_kafka_message_t& message) {
        for (extras::kafka_pushed_source& source : sources_)
            if (has_prefix(message, skipped_) ? source.skip(&message) : source.push(&message))
                return;
        std::cerr << "the client says: " << rd_kafka_message_errstr(&message) << '\n';
    }

    std::string broker_;
    extras::kafka_source_options options_;
    std::string skipped_, dropped_;
    std::unique_ptr<rd_kafka_t, decltype(&rd_kafka_destroy)> client_{nullptr, rd_kafka_destroy};
    std::deque<extras::kafka_pushed_source> sources_;
};

bool has_user_client(extras::host& host) { return host.argument("client", "source") != "source"; }

/// A pushed source has no format, so this gives a handler the fields that csv would.
auto with_fields(std::string_view last_column, auto handler) {
    return [=](extras::consumer_record record) {
        std::array<stream::header, 3> fields{{{"at", {}}, {"user", {}}, {last_column, {}}}};
        std::string_view rest = record.bytes;
        for (stream::header& field : fields) {
            field.value = rest.substr(0, rest.find(','));
            rest.remove_prefix((std::min)(field.value.size() + 1, rest.size()));
        }
        record.headers = fields;
        handler(record);
    };
}

/// As sessionizer::run, whose loop polls no client.
void run_pushed(sessionizer& job, user_client& client, const std::string& prefix,
                extras::consumer_group& group) {
    const auto time_of = [](const stream::message& record) {
        return record.parse_time(record.bytes.substr(0, record.bytes.find(',')));
    };
    job.loop.read("profiles", client.open(prefix + "profiles"),
                  with_fields("country", [&](auto& each) { job.on_profile(each); }),
                  {.time_of = time_of, .is_table = true});
    job.loop.read("clicks", client.open(prefix + "clicks"),
                  with_fields("id", [&](auto& each) { job.on_click(each); }), {time_of, &group});
    job.loop.expire(job.seen_ids);
    job.loop.expire(job.open,
                    [&](auto id, auto, auto&, auto& ended) { job.output.emit(id, ended); });
    job.loop.start([] { return extras::sqlite("checkpoints.db"); }, impatient_job());
    client.run(job.loop);
}
#endif

void find_sessions(extras::host& host, const std::string& broker, const std::string& prefix,
                   auto open_sink, const std::string& table) {
    const extras::kafka_source_options reading{.complete = host.number("complete", 0) != 0,
                                               .patience = 2min, // for a busy machine
                                               .settings = {{"log_level", "0"}}};
    extras::kafka_consumer_group group(broker, prefix + "clicks", prefix + "sessions");

    const auto write = [table](auto& out, const session& row) {
        out.insert(table, row.user, row.country, row.first, row.last, row.clicks);
        print_line(row.user);
        hold_if_asked();
    };
    extras::threaded_outbox_options delivery{.connections = 2};
#ifndef OLD_EXAMPLE
    delivery.shares_transactions = true;
#endif
    stream::keyed_state state;
    extras::threaded_outbox<session> output(host, state, open_sink, write, delivery);
#ifndef OLD_EXAMPLE
    if (has_user_client(host)) {
        user_client client(host, reading);
        sessionizer job{host, state, output};
        return run_pushed(job, client, prefix, group);
    }
#endif
    extras::csv profiles(extras::kafka_source(broker, prefix + "profiles", reading),
                         {.columns = {"at", "user", "country"}});
    extras::csv clicks(extras::kafka_source(broker, prefix + "clicks", reading),
                       {.columns = {"at", "user", "id"}});
    sessionizer{host, state, output}.run(profiles, clicks, impatient_job(), &group);
}

#ifndef OLD_EXAMPLE
/// Copies each value with its event time, and marks those that are late. "bad" is a dead letter,
/// and "timer" adds the row "fired" a second later. A topic's consumer group has the topic's name.
///
///   --table TOPIC   appends "=" and the value that this topic has for the record's key
///   --added TOPIC   copies that too, from --starts-at: "end", "group" or a time
///
/// The other options have the names of the fields that they set. A row is a `session`, whose outbox
/// is compiled anyway.
class copier {
public:
    explicit copier(extras::host& host) : host_(host) {
        if (has_user_client(host)) client_.emplace(host, reading_);
    }

    void run() {
        if (const std::string table = host_.argument("table", ""); !table.empty())
            read_table(table);
        extras::topic_options input;
        if (is_set("starts-at-group")) input.starts_at = extras::topic_start::group;
        read("input", host_.argument("copy"), input);
        if (const std::string added = host_.argument("added", ""); !added.empty())
            read("added", added, {.starts_at = start_of_added()});
        loop_.on_timer(timers_, [this](std::uint32_t group, stream::timestamp time, const auto&) {
            output_.emit(group, {"fired", {}, time, {}, 0});
        });
        loop_.start([] { return extras::sqlite("checkpoints.db"); }, impatient_job());
        if (client_) return client_->run(loop_);
        while (loop_.step(100ms)) {}
    }

private:
    using table_source = decltype(extras::csv(std::declval<extras::kafka_source>()));

    bool is_set(const char* option) const { return host_.number(option, 0) != 0; }
    decltype(extras::topic_options::starts_at) start_of_added() const {
        const std::string where = host_.argument("starts-at");
        if (where == "end") return extras::topic_start::end;
        if (where == "group") return extras::topic_start::group;
        return stream::timestamp(std::chrono::milliseconds(std::stoll(where)));
    }

    void read(const std::string& name, const std::string& topic, extras::topic_options options) {
        options.group = &groups_.emplace_back(broker_, topic, topic, reading_);
        const auto handler = [this](const extras::consumer_record& record) { copy(record); };
        if (client_)
            loop_.read(name, client_->open(topic), handler, options);
        else
            loop_.read(name, sources_.emplace_back(broker_, topic, reading_), handler, options);
    }
    void read_table(const std::string& topic) {
        has_table_ = true;
        const auto put = [this](const extras::consumer_record& row) {
            rows_.put(row.group, std::string(row.key), std::string(row.bytes));
        };
        const auto erase = [this](const extras::consumer_record& tombstone) {
            rows_.erase(tombstone.group, std::string(tombstone.key));
        };
        const extras::topic_options options{.is_table = is_set("is-table"), .on_tombstone = erase};
        if (client_) return loop_.read("table", client_->open(topic), put, options);

        extras::kafka_source_options reading = reading_;
        if (is_set("slow-table")) // the broker holds back each answer
            reading.settings = {{"fetch.min.bytes", "100000"}, {"fetch.wait.max.ms", "1000"}};
        table_.emplace(
            extras::csv(extras::kafka_source(broker_, topic, reading), {.columns = {"value"}}));
        loop_.read("table", *table_, put, options);
    }

    void copy(const extras::consumer_record& record) {
        const std::string key(record.key);
        std::string value(record.bytes);
        if (value == "bad") throw stream::bad_field("the value is bad");
        if (value == "timer") timers_.set(record.group, record.event_time + 1s, key);
        if (has_table_) value += '=' + rows_.find(record.group, key).value_or("none").substr(0, 10);
        if (record.is_late) value += ",late";
        output_.emit(record.group, {value, {}, record.event_time, {}, 0});
    }
    static void write(extras::kafka_transaction& out, const std::string& to, const session& row) {
        while (std::filesystem::exists("hold")) std::this_thread::sleep_for(20ms);
        out.send({.topic = to, .key = "key", .value = row.user, .timestamp = row.first});
        print_line(row.user);
    }

    extras::host& host_;
    std::string broker_ = host_.argument("kafka");
    std::string to_ = host_.argument("to");
    extras::kafka_source_options reading_{.patience = 1min}; // for a busy machine
    std::optional<user_client> client_;
    std::deque<extras::kafka_source> sources_;
    std::optional<table_source> table_;
    bool has_table_ = false;
    std::deque<extras::kafka_consumer_group> groups_;

    stream::keyed_state state_;
    stream::keyed_table<std::string, std::string> rows_ = state_.table<std::string, std::string>(1);
    stream::timer_table<std::string> timers_ = state_.timers<std::string>(2);
    extras::threaded_outbox<session> output_{
        host_,
        state_,
        [this] { return extras::kafka_sink(broker_, to_); },
        [this](auto& out, const session& row) { write(out, to_, row); },
        {.connections = host_.number("connections", 1),
         .shares_transactions = is_set("shares-transactions")}};
    extras::consumer<session> loop_{host_,
                                    state_,
                                    output_,
                                    {.idle = std::chrono::milliseconds(host_.number("idle-ms", 0)),
                                     .accept_loss = is_set("accept-loss")}};
};
#endif

} // namespace

int main(int argc, char** argv) try {
    if (std::string_view(argv[0]).ends_with("25_sessions")) return main_of_the_example(argc, argv);
    extras::host host(argc, argv, {.is_ephemeral = true});
    const std::string broker = host.argument("kafka"), prefix = host.argument("prefix", "");
#ifndef OLD_EXAMPLE
    if (!host.argument("copy", "").empty()) {
        copier(host).run();
        return 0;
    }
#endif
    if (const std::string where = host.argument("postgres", ""); !where.empty()) {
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
