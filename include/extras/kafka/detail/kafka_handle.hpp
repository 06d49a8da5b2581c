// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <librdkafka/rdkafka.h>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

template <class T, auto destroy>
struct kafka_destroyer {
    void operator()(T* owned) const { destroy(owned); }
};
template <class T, auto destroy>
using kafka_owned = std::unique_ptr<T, kafka_destroyer<T, destroy>>;
using kafka_message = kafka_owned<rd_kafka_message_t, rd_kafka_message_destroy>;
using kafka_event = kafka_owned<rd_kafka_event_t, rd_kafka_event_destroy>;
using kafka_topic = kafka_owned<rd_kafka_topic_t, rd_kafka_topic_destroy>;

/// Of two settings with one name, the later one counts.
using kafka_settings = std::vector<std::pair<std::string, std::string>>;
using kafka_configure = std::function<void(rd_kafka_conf_t*)>;
using kafka_error = kafka_owned<rd_kafka_error_t, rd_kafka_error_destroy>;

inline kafka_settings kafka_joined(kafka_settings first, const kafka_settings& then) {
    first.insert(first.end(), then.begin(), then.end());
    return first;
}
inline int kafka_timeout(std::chrono::milliseconds timeout) {
    return static_cast<int>(std::clamp<std::int64_t>(timeout.count(), 1, 3'600'000));
}
inline std::string_view kafka_bytes(const void* data, std::size_t size) {
    return size == 0 ? std::string_view() : std::string_view(static_cast<const char*>(data), size);
}

/// An addition to an error if the process can open hardly any more files; otherwise empty. The
/// client then reports only that its requests time out.
inline std::string kafka_file_shortage() {
    struct closer {
        void operator()(std::FILE* file) const { std::fclose(file); }
    };
    // A broker takes a pipe and a socket in each client.
    std::array<std::unique_ptr<std::FILE, closer>, 3> probes;
    for (auto& each : probes) {
        each.reset(std::fopen("/dev/null", "re"));
        if (!each && (errno == EMFILE || errno == ENFILE))
            return "; the process has too many open files: raise its limit (ulimit -n), or for a "
                   "consumer set threaded_outbox_options::shares_transactions";
    }
    return {};
}

/// A client of librdkafka, and the questions about topics. Each question waits for a broker; any
/// thread may ask.
class kafka_handle {
public:
    using on_delivery = void (*)(rd_kafka_t*, const rd_kafka_message_t*, void*);

    struct layout {
        rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
        std::vector<rd_kafka_resp_err_t> partitions; ///< the error of each
        std::int32_t broker = -1;                    ///< one that leads a partition
        std::map<std::int32_t, std::vector<std::int32_t>> led_by = {}; ///< -1 is no leader
    };
    struct policy {
        std::string error; ///< why it is not known
        bool compacts = false;
        bool deletes = false;
        std::size_t batch_limit = SIZE_MAX;                    ///< max.message.bytes
        rd_kafka_resp_err_t code = RD_KAFKA_RESP_ERR_NO_ERROR; ///< of the error, if it has one
    };
    struct offsets {
        rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
        std::vector<std::int64_t> of; ///< each partition that was asked about, unless `error`
    };

    /// A producer if it gets `delivered`, else a consumer. `given` overrides `configure`.
    /// Throws std::invalid_argument.
    kafka_handle(const std::string& brokers, const kafka_settings& given,
                 const kafka_configure& configure = {}, on_delivery delivered = nullptr) {
        // The client would take them for the name of a host, and log it.
        if (brokers.find('@') != std::string::npos)
            throw std::invalid_argument("credentials belong in the settings sasl.username and "
                                        "sasl.password, not in the address of a broker");
        for (const auto& [key, value] : given) note_secret(key, value);
        kafka_owned<rd_kafka_conf_t, rd_kafka_conf_destroy> made(rd_kafka_conf_new());
        if (delivered == nullptr) {
            set(made.get(), "check.crcs", "true");
            // By default a full queue holds its partition back for a second, before 2.10 even
            // after a seek. Clients before 2.2 lack the setting.
            rd_kafka_conf_set(made.get(), "fetch.queue.backoff.ms", "5", nullptr, 0);
        }
        if (is_silent(given)) rd_kafka_conf_set_log_cb(made.get(), nullptr);
        if (configure) configure(made.get());
        for (const auto& [key, value] : given) set(made.get(), key, value);
        set(made.get(), "bootstrap.servers", brokers);
        set(made.get(), "allow.auto.create.topics", "false");
        if (delivered != nullptr) {
            rd_kafka_conf_set_dr_msg_cb(made.get(), delivered);
        } else {
            set(made.get(), "enable.partition.eof", "true");
            set(made.get(), "auto.offset.reset", "error");
        }
        rd_kafka_conf_enable_sasl_queue(made.get(), 1);
        rd_kafka_conf_set_error_cb(made.get(), on_error);
        std::array<char, 512> error{};
        client_.reset(rd_kafka_new(delivered != nullptr ? RD_KAFKA_PRODUCER : RD_KAFKA_CONSUMER,
                                   made.get(), error.data(), error.size()));
        if (!client_)
            throw std::invalid_argument(without_secrets(error.data()) + kafka_file_shortage());
        static_cast<void>(made.release()); // the client has them
        // Renews tokens while nobody polls. It fails, and starts no thread, if there are none.
        const kafka_error ignored(rd_kafka_sasl_background_callbacks_enable(get()));
    }
    ~kafka_handle() {
        const std::lock_guard held(errors().guard);
        errors().of.erase(get());
    }

    rd_kafka_t* get() const { return client_.get(); }

    /// It must not outlive this object. Throws std::invalid_argument.
    kafka_topic topic(const std::string& name) const {
        kafka_topic made(rd_kafka_topic_new(get(), name.c_str(), nullptr));
        if (!made) throw std::invalid_argument(rd_kafka_err2str(rd_kafka_last_error()));
        return made;
    }

    /// Starts to fetch a partition into its own queue, or into `to`. Returns whether it could.
    bool start_fetching(rd_kafka_topic_t* topic, std::int32_t partition, std::int64_t offset,
                        rd_kafka_queue_t* to = nullptr) const {
        if (const owned_queue queue = queue_of(topic, partition))
            rd_kafka_queue_forward(queue.get(), to);
        return rd_kafka_consume_start(topic, partition, offset) == 0;
    }
    /// Also drops what the partition's queue holds, and the answer that may still reach it. Older
    /// clients never end if anything is left in the queue of a deleted partition.
    void stop_fetching(rd_kafka_topic_t* topic, std::int32_t partition) const {
        const owned_queue queue = queue_of(topic, partition);
        rd_kafka_consume_stop(topic, partition);
        // A queue that was destroyed discards all that is forwarded to it.
        const owned_queue discarded(rd_kafka_queue_new(get()));
        if (queue) rd_kafka_queue_forward(queue.get(), discarded.get());
    }

    std::string without_secrets(std::string text) const {
        for (const std::string& secret : secrets_)
            for (auto at = text.find(secret); at != text.npos; at = text.find(secret, at + 3))
                text.replace(at, secret.size(), "***");
        return text;
    }

    /// The newest error of a connection since the last call, as the broker or the system put it.
    std::string take_connection_error() {
        rd_kafka_poll(get(), 0);
        const std::lock_guard held(errors().guard);
        return std::exchange(errors().of[get()].newest, {});
    }
    /// Why a login or a certificate was refused, if one ever was. Unlike an outage, that is a wrong
    /// setting in a client that has had no answer yet.
    std::string refusal() const {
        rd_kafka_poll(get(), 0);
        const std::lock_guard held(errors().guard);
        return without_secrets(errors().of[get()].refusal);
    }

    layout ask_layout(rd_kafka_topic_t* of, std::chrono::milliseconds timeout) const {
        const rd_kafka_metadata_t* said = nullptr;
        layout found;
        found.error = rd_kafka_metadata(get(), 0, of, &said, kafka_timeout(timeout));
        const kafka_owned<const rd_kafka_metadata_t, rd_kafka_metadata_destroy> kept(said);
        if (found.error != RD_KAFKA_RESP_ERR_NO_ERROR) return found;
        found.error =
            said->topic_cnt == 1 ? said->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
        if (found.error != RD_KAFKA_RESP_ERR_NO_ERROR) return found;
        found.partitions.resize(static_cast<std::size_t>(said->topics[0].partition_cnt));
        for (std::size_t i = 0; i < found.partitions.size(); ++i) {
            const auto& each = said->topics[0].partitions[i];
            const auto p = static_cast<std::size_t>(each.id);
            found.led_by[each.leader].push_back(each.id);
            if (each.leader >= 0)
                found.broker = each.leader;
            else if (p < found.partitions.size())
                found.partitions[p] = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
        }
        return found;
    }

    /// Asks the leaders for RD_KAFKA_OFFSET_BEGINNING or RD_KAFKA_OFFSET_END. The end is the high
    /// watermark only for a client with isolation.level=read_uncommitted. With a timeout of 0 the
    /// request is sent, and its answer ignored. `which` may also be a timestamp; the offset is
    /// then negative if no record is that late.
    offsets ask_offsets(const std::string& name, std::span<const std::int32_t> partitions,
                        std::int64_t which, std::chrono::milliseconds timeout) const {
        const kafka_owned<rd_kafka_topic_partition_list_t, rd_kafka_topic_partition_list_destroy>
            asked(rd_kafka_topic_partition_list_new(1));
        for (const std::int32_t p : partitions)
            rd_kafka_topic_partition_list_add(asked.get(), name.c_str(), p)->offset = which;
        const int wait = timeout.count() == 0 ? 0 : kafka_timeout(timeout);
        // Unlike rd_kafka_query_watermark_offsets of 2.0, this keeps to its timeout.
        offsets found{rd_kafka_offsets_for_times(get(), asked.get(), wait), {}};
        for (const auto& each : std::span(asked->elems, partitions.size())) {
            if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR) found.error = each.err;
            if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR && each.offset < 0 && which < 0)
                found.error = RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE;
            found.of.push_back(each.offset);
        }
        // The client would go on using the leaders and partitions that it has cached.
        if (found.error != RD_KAFKA_RESP_ERR_NO_ERROR && wait != 0)
            ask_layout(topic(name).get(), (std::min)(timeout, std::chrono::milliseconds(500)));
        return found;
    }

    policy ask_policy(const std::string& name, std::int32_t broker,
                      std::chrono::milliseconds timeout) const {
        const kafka_owned<rd_kafka_ConfigResource_t, rd_kafka_ConfigResource_destroy> about(
            rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, name.c_str()));
        const kafka_event answer =
            administer(rd_kafka_DescribeConfigs, about.get(), broker, timeout);
        if (const auto error = rd_kafka_event_error(answer.get()))
            return {.error = rd_kafka_event_error_string(answer.get()), .code = error};
        std::size_t size = 0;
        const auto** resources = rd_kafka_DescribeConfigs_result_resources(
            rd_kafka_event_DescribeConfigs_result(answer.get()), &size);
        return size == 1 ? policy_in(resources[0]) : policy{"no answer"};
    }

    /// Makes a request of the admin API. An answer always comes: at the timeout, an error.
    template <class Request, class Item>
    kafka_event administer(Request request, Item* item, std::int32_t broker,
                           std::chrono::milliseconds timeout) const {
        const kafka_owned<rd_kafka_queue_t, rd_kafka_queue_destroy> answers(
            rd_kafka_queue_new(get()));
        const kafka_owned<rd_kafka_AdminOptions_t, rd_kafka_AdminOptions_destroy> options(
            rd_kafka_AdminOptions_new(get(), RD_KAFKA_ADMIN_OP_ANY));
        rd_kafka_AdminOptions_set_request_timeout(options.get(), kafka_timeout(timeout), nullptr,
                                                  0);
        if (broker >= 0) rd_kafka_AdminOptions_set_broker(options.get(), broker, nullptr, 0);
        request(get(), &item, 1, options.get(), answers.get());
        for (;;)
            if (kafka_event answer{rd_kafka_queue_poll(answers.get(), -1)}) return answer;
    }

private:
    using owned_queue = kafka_owned<rd_kafka_queue_t, rd_kafka_queue_destroy>;

    owned_queue queue_of(rd_kafka_topic_t* topic, std::int32_t partition) const {
        return owned_queue(
            rd_kafka_queue_get_partition(get(), rd_kafka_topic_name(topic), partition));
    }

    // By client, since the callbacks' opaque pointer is the program's.
    struct connection_errors {
        struct entry {
            std::string newest, refusal;
        };
        std::mutex guard;
        std::map<const rd_kafka_t*, entry> of;
    };
    static connection_errors& errors() {
        static auto* const all = new connection_errors; // outlives static clients
        return *all;
    }

    static policy policy_in(const rd_kafka_ConfigResource_t* of) {
        if (const auto error = rd_kafka_ConfigResource_error(of))
            return {.error = rd_kafka_err2str(error), .code = error};
        std::size_t size = 0;
        const auto** entries = rd_kafka_ConfigResource_configs(of, &size);
        policy found{"the broker names no cleanup.policy"};
        for (std::size_t i = 0; i < size; ++i) {
            const std::string_view name = rd_kafka_ConfigEntry_name(entries[i]);
            const char* value = rd_kafka_ConfigEntry_value(entries[i]);
            if (value == nullptr) continue;
            if (name == "max.message.bytes") found.batch_limit = std::strtoul(value, nullptr, 10);
            if (name != "cleanup.policy") continue;
            found = {"", has(value, "compact"), has(value, "delete"), found.batch_limit};
        }
        return found;
    }
    static bool has(std::string_view text, std::string_view part) {
        return text.find(part) != text.npos;
    }

    // At log_level 0 the client would still print that it was fenced.
    static bool is_silent(const kafka_settings& given) {
        bool silent = false;
        for (const auto& [key, value] : given) {
            if (key == "debug") return false;
            if (key == "log_level") silent = value == "0";
        }
        return silent;
    }

    static void on_error(rd_kafka_t* client, int error, const char* reason, void*) {
        if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return; // follows the one that says why
        // Both codes also stand for a connection that broke during its handshake.
        const bool is_login =
            error == RD_KAFKA_RESP_ERR__AUTHENTICATION &&
            (has(reason, "SASL authentication error") || has(reason, "handshake failed: Broker"));
        const bool is_certificate = error == RD_KAFKA_RESP_ERR__SSL && has(reason, "certificate");
        const std::lock_guard held(errors().guard);
        errors().of[client].newest = reason;
        if (is_login || is_certificate) errors().of[client].refusal = reason;
    }

    void note_secret(const std::string& key, const std::string& value) {
        constexpr std::array marks{"password", "secret", "passphrase", "key.pem", ".config"};
        if (std::ranges::none_of(marks, [&](auto mark) { return key.find(mark) != key.npos; }))
            return;
        if (!value.empty()) secrets_.push_back(value);
        // A line of a properties file that was not split.
        if (const auto at = key.find('='); at != key.npos && at + 1 < key.size())
            secrets_.push_back(key.substr(at + 1));
    }
    void set(rd_kafka_conf_t* to, const std::string& key, const std::string& value) const {
        std::array<char, 512> error{};
        if (rd_kafka_conf_set(to, key.c_str(), value.c_str(), error.data(), error.size()) !=
            RD_KAFKA_CONF_OK)
            throw std::invalid_argument(without_secrets(error.data()));
    }

    std::vector<std::string> secrets_;
    kafka_owned<rd_kafka_t, rd_kafka_destroy> client_;
};

} // namespace joinery::extras::detail
