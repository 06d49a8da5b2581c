// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/prometheus.hpp"
#include "../../http_server.hpp"
#include "../../status.hpp"
#include "../../status_page.hpp"
#include "../addresses.hpp"

#include <asio/io_context.hpp>

#include <concepts>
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

    /// Precondition: hide() is called before the component is gone.
    template <class Component, std::predicate IsLeaving>
    void show(std::string name, Component& component, IsLeaving is_leaving) {
        page_ = [own = std::move(name), &component, is_leaving](std::string_view path) {
            return page(path, own, component, is_leaving());
        };
    }
    void hide() { page_ = nullptr; }

private:
    template <class Component>
    static std::optional<http_page> page(std::string_view path, const std::string& name,
                                         Component& component, bool is_leaving) {
        if (path == "/")
            return http_page{"text/html; charset=utf-8", std::string(status_page),
                             std::string(status_page_policy)};
        if (path == "/status") return http_page{"application/json", to_json(name, component)};
        if (path == "/metrics")
            return http_page{std::string(gossip::prometheus_content_type),
                             to_metrics(name, component)};
        if (path == "/healthz") return http_page{"text/plain", "ok\n"};
        if (path != "/readyz") return std::nullopt;
        if (is_leaving) return http_page{"text/plain", "leaving\n", {}, false};
        if constexpr (requires { static_cast<bool>(component.caught_up()); })
            if (!component.caught_up()) return http_page{"text/plain", "catching up\n", {}, false};
        return http_page{"text/plain", "ready\n"};
    }

    http_server::pages page_;
    std::optional<http_server> server_;
};

} // namespace joinery::extras::detail
