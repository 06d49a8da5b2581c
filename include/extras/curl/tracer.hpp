// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/backoff.hpp"
#include "../../containers/hex.hpp"
#include "../detail/stores/calls.hpp"
#include "../detail/stores/new_version.hpp"
#include "../detail/system/http_parser.hpp"
#include "../detail/system/json_text.hpp"
#include "../detail/system/json_tree.hpp"
#include "../detail/system/task_thread.hpp"
#include "../detail/system/text.hpp"
#include "../detail/system/transfer_deadline.hpp"
#include "../observed.hpp"
#include "../trace_scope.hpp"
#include "curl_transport.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iterator>

namespace joinery::extras {

struct tracer_options {
    /// As http://collector:4318/v1/traces. Empty: OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, or else
    /// OTEL_EXPORTER_OTLP_ENDPOINT and /v1/traces. Without any of them nothing is traced.
    std::string url = {};
    std::string service = {};                 ///< empty: OTEL_SERVICE_NAME
    std::string authorization = {};           ///< the value of that header
    bool needs_parent = false;                ///< false: a call without a parent begins a trace
    std::size_t max_queue = 2048;             ///< spans; they are sent when half as many wait
    std::chrono::milliseconds interval{1000}; ///< or after this time
    std::chrono::milliseconds timeout{2000};  ///< of a request; each 32 KiB sent restart it
    curl_options curl = {};
    bool fixed_deadline = false; ///< true: nothing restarts the timeout
};
struct tracer_statistics {
    std::uint64_t exported = 0;
    std::uint64_t dropped = 0; ///< spans that found the queue full, or were refused for good
    std::string error = {};    ///< of the last request
};

/// Exports calls of stores as spans, in OTLP's JSON over HTTP, from a thread of its own. Safe for
/// many threads. The destructor sends what is left, and takes at most twice the timeout.
class tracer {
public:
    explicit tracer(tracer_options options = {}) : options_(std::move(options)) {
        std::string& url = options_.url;
        if (url.empty()) url = variable("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
        if (const auto base = variable("OTEL_EXPORTER_OTLP_ENDPOINT"); url.empty() && !base.empty())
            url = base + (base.ends_with('/') ? "" : "/") + "v1/traces";
        if (options_.service.empty()) options_.service = variable("OTEL_SERVICE_NAME");
        if (options_.service.empty()) options_.service = "unknown_service";
        if (url.empty()) return;
        if (!url.starts_with("http://") && !url.starts_with("https://"))
            throw std::invalid_argument("tracer: the URL begins with http:// or https://");
        if (detail::printable(options_.authorization) != options_.authorization)
            throw std::invalid_argument("tracer: the authorization has a control character");
        detail::check_time("tracer: the interval", options_.interval);
        detail::check_time("tracer: the timeout", options_.timeout);
        detail::start_curl();
        collector_ = std::make_unique<detail::curl_connection>(url, options_.curl);
        thread_.start([this] { run(); });
    }

    /// For extras::observed, whose calls must end before this object does. `system` is
    /// OpenTelemetry's db.system.name, as "postgresql", and `name` its db.namespace.
    observed::observer spans(std::string system, std::string name) {
        return [this, its = span{std::move(system), std::move(name)}](const store_call& call) {
            const std::optional<trace_parent>& parent = trace_scope::current();
            if (!collector_ || (parent ? !parent->is_sampled : options_.needs_parent)) return;
            span made{its.system, its.name, parent, call};
            const auto lock = thread_.lock();
            if (queue_.size() < options_.max_queue)
                queue_.push_back(std::move(made));
            else
                ++statistics_.dropped;
            if (is_due()) thread_.notify();
        };
    }
    tracer_statistics statistics() const {
        const auto lock = thread_.lock();
        return statistics_;
    }

private:
    struct span {
        std::string system, name;
        std::optional<trace_parent> parent = {};
        store_call call = {};
        std::string id = {}, trace_id = {}; ///< drawn for the first attempt, and kept for a retry
    };
    /// What has become of a batch.
    struct export_result {
        std::size_t exported = 0;
        std::string error = {};
        bool may_retry = false;
        std::chrono::seconds retry_after = {};
    };
    static constexpr std::chrono::seconds max_backoff{30}, max_retry_after{300};

    static std::string variable(const char* name) {
        const char* const value = std::getenv(name);
        return value != nullptr ? value : "";
    }
    bool is_due() const { return queue_.size() > options_.max_queue / 2; }
    void run() {
        using std::chrono::milliseconds;
        containers::backoff<milliseconds> delays(
            std::min<milliseconds>(options_.interval, std::chrono::seconds(1)), max_backoff);
        auto lock = thread_.lock();
        while (!thread_.is_stopping() || !queue_.empty()) {
            thread_.wait_for(lock, options_.interval, [&] { return is_due(); });
            std::vector<span> batch = std::exchange(queue_, {});
            if (batch.empty()) continue;
            lock.unlock();
            export_result result = send(batch);
            lock.lock();
            statistics_.error = std::move(result.error);
            if (result.may_retry && !thread_.is_stopping()) {
                requeue(std::move(batch));
                thread_.sleep_for(lock, std::max<milliseconds>(delays.next(), result.retry_after));
                continue;
            }
            delays.reset();
            statistics_.exported += result.exported;
            statistics_.dropped += batch.size() - result.exported;
        }
    }
    /// Puts a batch before the newer spans, and drops those that no longer fit.
    void requeue(std::vector<span> batch) {
        const std::size_t fitting = (std::min)(queue_.size(), options_.max_queue - batch.size());
        statistics_.dropped += queue_.size() - fitting;
        queue_.resize(fitting);
        std::ranges::move(queue_, std::back_inserter(batch));
        queue_ = std::move(batch);
    }
    export_result send(std::vector<span>& batch) try {
        for (span& each : batch) {
            if (!each.id.empty()) continue;
            each.trace_id = each.parent ? each.parent->trace_id : new_id() + new_id();
            each.id = new_id();
        }
        std::string body = R"({"resourceSpans":[{"resource":{"attributes":[)" +
                           attribute("service.name", options_.service) +
                           R"(]},"scopeSpans":[{"scope":{"name":"joinery"},"spans":[)";
        for (const span& each : batch)
            body += json(each) + (&each == &batch.back() ? "]}]}]}" : ",");
        const detail::transfer_deadline end(options_.timeout, options_.fixed_deadline);
        detail::http_answer answer =
            collector_->begin_until("", body, options_.authorization, [&](std::size_t sent) {
                if (!thread_.is_stopping()) end.count(sent - end.moved());
                return end.at();
            });
        if (answer.status != 0) answer = collector_->with_body(answer, end.at());
        if (answer.status / 100 == 2) return accepted(answer.body, batch.size());
        if (answer.status == 0) {
            // A batch that takes too long to send would do so again, and hold up all later spans.
            const bool is_too_slow = answer.is_sent && end.has_passed();
            return {.error = answer.error, .may_retry = !answer.is_permanent && !is_too_slow};
        }
        constexpr std::array retryable{429, 502, 503, 504}; // as OTLP lists them
        return {.error = "HTTP status " + std::to_string(answer.status),
                .may_retry = std::ranges::contains(retryable, answer.status),
                .retry_after = std::clamp(collector_->retry_after(), {}, max_retry_after)};
    } catch (const std::exception& failed) {
        return {.error = failed.what()};
    }
    /// A collector that takes a batch may still reject some of its spans.
    static export_result accepted(const std::string& body, std::size_t sent) {
        const detail::json_tree answer = detail::parse_json(body);
        const auto count = detail::whole_number(answer.get("partialSuccess.rejectedSpans", ""));
        const auto rejected =
            static_cast<std::size_t>(std::min<std::uint64_t>(count.value_or(0), sent));
        if (rejected == 0) return {.exported = sent};
        std::string error = "the collector has rejected " + std::to_string(rejected) + " spans";
        if (const std::string why = answer.get("partialSuccess.errorMessage", ""); !why.empty())
            error += ": " + detail::printable(why.substr(0, 200));
        return {.exported = sent - rejected, .error = std::move(error)};
    }

    static std::string new_id() { return containers::to_hex(detail::new_version().token); }
    static std::string attribute(const std::string& key, std::string_view value,
                                 const std::string& type = "stringValue") {
        return R"({"key":")" + key + R"(","value":{")" + type + "\":" + detail::json_string(value) +
               "}}";
    }
    static std::string json(const span& its) {
        const auto field = [](const std::string& key, std::string_view value) {
            return ",\"" + key + "\":" + detail::json_string(value);
        };
        const store_call& call = its.call;
        const std::chrono::nanoseconds start = call.start.time_since_epoch();
        std::string text =
            R"({"kind":3)" + // a client
            field("name", std::string(call.operation) + " " + its.name) +
            field("traceId", its.trace_id) + field("spanId", its.id) +
            field("parentSpanId", its.parent ? its.parent->span_id : "") +
            field("startTimeUnixNano", std::to_string(start.count())) +
            field("endTimeUnixNano", std::to_string((start + call.duration).count()));
        text += R"(,"attributes":[)" + attribute("db.system.name", its.system) + "," +
                attribute("db.namespace", its.name) + "," +
                attribute("db.operation.name", call.operation) + "," +
                attribute("joinery.outcome", call.outcome);
        if (call.size > 1)
            text +=
                "," + attribute("db.operation.batch.size", std::to_string(call.size), "intValue");
        if (call.outcome == "ok" || call.outcome == "conflict") return text + "]}";
        return text + "," + attribute("error.type", call.outcome) + R"(],"status":{"code":2}})";
    }

    tracer_options options_;
    std::unique_ptr<detail::curl_connection> collector_; ///< none: nothing is traced
    std::vector<span> queue_;
    tracer_statistics statistics_;
    detail::task_thread thread_;
};

} // namespace joinery::extras
