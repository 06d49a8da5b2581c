// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/prometheus.hpp"
#include "../../../http_server.hpp"
#include "../../../status.hpp"
#include "../../../status_page.hpp"
#include "../../system/addresses.hpp"
#include "../../system/metrics_text.hpp"
#include "../component/component_port.hpp"
#include "host_log.hpp"

#include <asio/io_context.hpp>

#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The HTTP pages of a host, while it runs a component.
class host_pages {
public:
    explicit host_pages(const host_log& log) : log_(log) {}

    /// Throws usage_error. `option` is PORT or ADDRESS:PORT.
    void listen(asio::io_context& io, const std::string& option) {
        const bool is_port = option.find(':') == std::string::npos;
        const std::string text = (is_port ? "127.0.0.1:" : "") + option;
        const auto at = listening_at<asio::ip::tcp::endpoint>(text, "--status");
        try {
            server_.emplace(io, at, [this](std::string_view path) {
                return page_ ? page_(path) : std::nullopt;
            });
        } catch (const std::system_error& failed) {
            throw usage_error("--status: cannot have " + text + ": " + failed.code().message());
        }
    }
    std::string address() const { return server_ ? text_of(server_->at()) : ""; }
    void allow_hosts(std::vector<std::string> names) {
        if (server_) server_->allow_hosts(std::move(names));
    }

    using text_source = std::function<std::string()>;
    void add_readiness_check(text_source check) { add(checks_, std::move(check)); }
    void add_metrics(text_source metrics) { add(metrics_, std::move(metrics)); }

    /// Precondition: hide() is called before the component or the function is gone.
    void show(std::string name, std::size_t expected, component_port& component,
              containers::function_ref<bool()> is_leaving) {
        expected_ = expected;
        page_ = [this, own = std::move(name), &component, is_leaving](std::string_view path) {
            try {
                return page(path, own, component, is_leaving());
            } catch (...) { // the message may be confidential, so only the log gets it
                log_.write(log_level::error, "callback_failed",
                           std::string(path) + " has failed: " + thrown_text());
                return std::optional(http_page{"text/plain", "failed: see the log\n", {}, false});
            }
        };
    }
    void hide() { page_ = nullptr; }

private:
    void add(std::vector<text_source>& to, text_source more) {
        const std::lock_guard held(guard_);
        to.push_back(std::move(more));
    }
    /// What each returns, as whole lines.
    std::string lines_of(const std::vector<text_source>& all) {
        const std::lock_guard held(guard_);
        std::string lines;
        for (const text_source& each : all) {
            lines += each();
            if (!lines.empty() && lines.back() != '\n') lines += '\n';
        }
        return lines;
    }
    std::string own_metrics(const std::string& name) const {
        metrics_text out("joinery_", name);
        out.family("expected_members", "gauge", "The value of --expect; 0: not known.");
        out.sample("", std::to_string(expected_));
        out.family("log_dropped_total", "counter", "Log lines that stderr has not taken.");
        out.sample("", std::to_string(log_.dropped()));
        return out.text();
    }

    std::optional<http_page> page(std::string_view path, const std::string& name,
                                  component_port& component, bool is_leaving) {
        if (path == "/")
            return http_page{"text/html; charset=utf-8", std::string(status_page),
                             std::string(status_page_policy)};
        if (path == "/status")
            return http_page{"application/json",
                             status_json(name, component.status(status_format::json, name))};
        if (path == "/metrics")
            return http_page{std::string(gossip::prometheus_content_type),
                             status_metrics(name, component.status(status_format::metrics, name)) +
                                 own_metrics(name) + lines_of(metrics_)};
        if (path == "/healthz") return http_page{"text/plain", "ok\n"};
        if (path != "/readyz") return std::nullopt;
        if (is_leaving) return http_page{"text/plain", "leaving\n", {}, false};
        if (!component.caught_up()) return http_page{"text/plain", "catching up\n", {}, false};
        std::string why = lines_of(checks_);
        bool is_ready = why.empty();
        for (const stream::job_wait& each : component.waits()) {
            why += printable(each.text) + "\n";
            is_ready = is_ready && !each.fails_readiness();
        }
        return http_page{"text/plain", (is_ready ? "ready\n" : "") + why, {}, is_ready};
    }

    const host_log& log_;
    std::size_t expected_ = 0; ///< members
    std::mutex guard_;         ///< of the two lists
    std::vector<text_source> checks_;
    std::vector<text_source> metrics_;
    http_server::pages page_;
    std::optional<http_server> server_;
};

} // namespace joinery::extras::detail
