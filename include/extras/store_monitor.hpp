// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/stores/calls.hpp"
#include "detail/system/block_signals.hpp"
#include "detail/system/metrics_text.hpp"
#include "observed.hpp"

#include <array>
#include <charconv>
#include <future>
#include <map>
#include <mutex>

namespace joinery::extras {

struct monitor_options {
    std::chrono::milliseconds interval{1000}; ///< from the end of a probe to the next
    std::chrono::milliseconds timeout{2000};  ///< of a probe
    std::string key = "joinery/ready";        ///< what a probe reads; it need not exist
};

/// Metrics and readiness of a program's stores, each of which a thread probes. Safe for many
/// threads. Only the destructor waits for a store, until its probe has ended.
class store_monitor {
public:
    explicit store_monitor(monitor_options options = {}) : options_(std::move(options)) {
        detail::check_time("store_monitor: the interval", options_.interval);
        detail::check_time("store_monitor: the timeout", options_.timeout);
    }

    /// Returns `store` with its calls measured. It must be safe for many threads, as a pool is, and
    /// outlive this object. So must a pool of extras::postgres, whose standbys are then watched.
    template <class... Pool>
    storage::key_value& watch(std::string_view name, storage::key_value& store, Pool&... postgres) {
        const std::lock_guard lock(mutex_);
        const auto [at, is_new] = stores_.try_emplace(detail::printable(name));
        if (!is_new)
            throw std::invalid_argument("store_monitor: duplicate store name: " + at->first);
        watched& its = at->second;
        its.prober = std::async(std::launch::async, [&, stop = its.stop.get_future()] {
            detail::block_signals();
            do probe(its, store, postgres...);
            while (stop.wait_for(options_.interval) == std::future_status::timeout);
        });
        return its.measured.emplace(store, [this, &its](const auto& call) { count(its, call); });
    }

    /// For host::add_readiness_check: empty if the last probe of each store has succeeded.
    std::string problem() const {
        const std::lock_guard lock(mutex_);
        for (const auto& [name, its] : stores_)
            if (!its.last.status.ok())
                return "store " + name + ": " + detail::printable(its.last.status.reason);
        return {};
    }

    /// For host::add_metrics: the text format of Prometheus, with `node` as a label.
    std::string metrics(std::string_view node) const {
        detail::metrics_text out("joinery_store_", node);
        const std::lock_guard lock(mutex_);
        const auto add = [&](const char* family, const char* type, const char* help, auto samples) {
            out.family(family, type, help);
            for (const auto& [name, its] : stores_) samples(detail::label("store", name), its);
        };
        add("up", "gauge", "1 if the last probe has succeeded.",
            [&](const auto& of, const watched& its) {
                out.sample(of, its.last.status.ok() ? "1" : "0");
            });
        add("failovers_total", "counter", "Failovers that connections have noticed.",
            [&](const auto& of, const auto& its) {
                out.sample(of, std::to_string(its.last.failovers));
            });
        add("standby_lag_bytes", "gauge", "Log of the primary that a standby has not replayed.",
            [&](const auto& of, const watched& its) {
                for (const auto& [host, lag] : its.last.lags)
                    out.sample(of + detail::label("standby", std::to_string(host)),
                               std::to_string(lag));
            });
        add("call_duration_seconds", "histogram", "Calls.",
            [&](const auto& of, const watched& its) {
                for (const auto& [kind, calls] : its.calls)
                    write(out, calls,
                          of + detail::label("operation", kind.first) +
                              detail::label("outcome", kind.second));
            });
        return out.text();
    }

private:
    static constexpr std::array bounds{0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025,
                                       0.05,   0.1,     0.25,   0.5,   1.0,    2.5,   5.0,  10.0};
    struct histogram {
        std::array<std::uint64_t, bounds.size() + 1> buckets{};
        std::chrono::duration<double> sum{};
    };
    struct probe_result {
        storage::status status = {.reason = "not probed yet"};
        std::uint64_t failovers = 0;
        std::map<std::size_t, std::uint64_t> lags = {};
    };
    struct watched {
        probe_result last;
        std::map<std::pair<std::string_view, std::string_view>, histogram> calls;
        std::optional<observed> measured;
        std::future<void> prober; ///< joins when it is destroyed
        std::promise<void> stop;  ///< is destroyed first, which wakes the prober
    };

    void count(watched& its, const store_call& call) {
        const std::chrono::duration<double> took = call.duration;
        const auto bucket = std::ranges::lower_bound(bounds, took.count()) - bounds.begin();
        const std::lock_guard lock(mutex_);
        histogram& calls = its.calls[{call.operation, call.outcome}];
        ++calls.buckets[static_cast<std::size_t>(bucket)];
        calls.sum += took;
    }
    static void write(detail::metrics_text& out, const histogram& calls, const std::string& of) {
        const auto decimal = [](double value) { // whatever the locale
            std::array<char, 32> text{};
            std::to_chars(text.data(), &text.back(), value, std::chars_format::fixed);
            return std::string(text.data());
        };
        std::uint64_t count = 0;
        for (std::size_t i = 0; i <= bounds.size(); ++i)
            out.sample(of + detail::label("le", i < bounds.size() ? decimal(bounds[i]) : "+Inf"),
                       std::to_string(count += calls.buckets[i]), "_bucket");
        out.sample(of, decimal(calls.sum.count()), "_sum");
        out.sample(of, std::to_string(count), "_count");
    }
    void probe(watched& its, storage::key_value& store, auto&... postgres) {
        probe_result found;
        [[maybe_unused]] const auto add_lags = [&](auto& pool) {
            if (const auto lease = pool.borrow(options_.timeout))
                for (const auto& each : lease->standbys(options_.timeout))
                    found.lags[each.host] = each.lag;
        };
        try {
            found.status = store.get(options_.key, {options_.timeout});
            if (found.status.ok()) (add_lags(postgres), ...);
        } catch (const std::exception& failed) {
            found.status.reason = failed.what();
        } catch (...) {
            found.status.reason = "an unknown exception";
        }
        found.status.reason = found.status.reason.substr(0, found.status.reason.find('\n'));
        found.failovers = store.failovers();
        const std::lock_guard lock(mutex_);
        its.last = std::move(found);
    }

    monitor_options options_;
    mutable std::mutex mutex_;
    std::map<std::string, watched> stores_; ///< last, since its threads use the others
};

} // namespace joinery::extras
