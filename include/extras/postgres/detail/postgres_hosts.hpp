// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "postgres_handles.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The hosts of a connection string, in the order in which they are tried.
///
/// libpq goes on to the next host when one refuses, but an asynchronous connect waits for a silent
/// one for ever. So the caller times it, and the list is rotated.
class postgres_hosts {
public:
    /// Throws std::runtime_error if libpq cannot parse `where`.
    explicit postgres_hosts(const std::string& where) {
        // libpq's own message quotes the string, password included.
        if (!take(PQconninfoParse(where.c_str(), nullptr)))
            throw std::runtime_error("cannot connect: the connection string is malformed");
        set_tls_defaults();
        if (const auto scheme = where.find("://");
            where.starts_with("postgres") && scheme != npos) {
            // An @ in the query is text, but without a path libpq takes it for the end of a login.
            const auto first = where.find_first_of("/@", scheme + 3);
            const auto last = where.rfind('@', where.find('?', first));
            may_quote_password_ = last != npos && (first < last || where.find("password=") < last);
        }
    }

    /// Begins to connect. Errors include their SQLSTATE, which libpq gives in no other way.
    postgres_connection start() {
        std::vector<const char*> keys, values;
        for (const auto& [key, value] : options_) {
            keys.push_back(key.c_str());
            values.push_back(value.c_str());
        }
        keys.push_back(nullptr);
        values.push_back(nullptr);
        postgres_connection made(PQconnectStartParams(keys.data(), values.data(), 0));
        PQsetErrorVerbosity(made.get(), PQERRORS_VERBOSE);
        take(PQconninfo(made.get()));
        return made;
    }

    std::size_t size() const {
        return (std::max)({list("host").size(), list("hostaddr").size(), std::size_t{1}});
    }
    /// How long a host may be silent.
    std::chrono::seconds timeout() const {
        const auto given = list("connect_timeout");
        const long seconds = given.empty() ? 0 : std::strtol(given[0].c_str(), nullptr, 10);
        if (seconds > 0) return std::chrono::seconds((std::min)(seconds, 3600L));
        return std::chrono::seconds(size() > 1 ? 2 : 10);
    }
    /// The host of this connection becomes the last to be tried.
    void demote(const PGconn* failed) {
        const auto names = list("host"), addresses = list("hostaddr"), ports = list("port");
        const auto is = [](const std::vector<std::string>& all, std::size_t at, const char* its) {
            return at < all.size() && its != nullptr && all[at] == its;
        };
        std::size_t at = 0;
        for (; at < size(); ++at)
            if ((is(names, at, PQhost(failed)) || is(addresses, at, PQhost(failed))) &&
                (ports.size() < 2 || is(ports, at, PQport(failed))))
                break;
        for (const char* key : {"host", "hostaddr", "port"}) {
            const auto all = list(key);
            if (all.size() < 2) continue;
            std::string rotated;
            for (std::size_t i = 1; i <= all.size(); ++i)
                rotated += (i == 1 ? "" : ",") + all[(at + i) % all.size()];
            options_[key] = rotated;
        }
    }
    /// One for each host, with the timeout of the whole list.
    std::vector<postgres_hosts> split() {
        if (!has("host") || has("service")) start(); // which reads the environment
        std::vector<postgres_hosts> each(size(), *this);
        for (std::size_t at = 0; at < each.size(); ++at) {
            each[at].set("connect_timeout", std::to_string(timeout().count()));
            for (const char* key : {"host", "hostaddr", "port"}) {
                const auto all = list(key);
                if (all.size() == each.size())
                    each[at].set(key, all[at]);
                else if (all.size() > 1)
                    throw std::runtime_error("cannot connect: hosts and ports do not match");
            }
        }
        return each;
    }
    bool has(const std::string& key) const { return !list(key).empty(); }
    std::string get(const std::string& key) const { return has(key) ? options_.at(key) : ""; }
    void set(const std::string& key, std::string value) { options_[key] = std::move(value); }

    /// An unescaped / or @ in the password of a URI makes libpq take a part of it for a host, a
    /// port or a database, which its messages name.
    bool may_quote_password() const { return may_quote_password_; }

private:
    static constexpr auto npos = std::string::npos;

    /// libpq's own default, `prefer`, sends the password in plain text to a server without TLS.
    void set_tls_defaults() {
        const auto given = [&](const char* key, const char* variable) -> std::string {
            const char* const found = std::getenv(variable);
            return has(key) || found == nullptr ? get(key) : found;
        };
        if (given("sslmode", "PGSSLMODE").empty() && !given("sslrootcert", "PGSSLROOTCERT").empty())
            set("sslmode", "verify-full");
        // Not with `prefer`, which would answer TLS 1.2 with plain text.
        if (const auto mode = given("sslmode", "PGSSLMODE");
            (mode == "require" || mode.starts_with("verify")) &&
            given("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION").empty())
            set("ssl_min_protocol_version", "TLSv1.3");
    }

    // Of a started connection only what the environment or a service file says about hosts is
    // kept: a password file is to be read anew for each host and each attempt.
    bool take(PQconninfoOption* made) {
        const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> all(made,
                                                                                 PQconninfoFree);
        for (const auto* each = made; each != nullptr && each->keyword != nullptr; ++each) {
            const std::string key = each->keyword;
            const bool is_kept = !is_parsed_ || key == "host" || key == "hostaddr" ||
                                 key == "port" || key == "connect_timeout";
            if (each->val != nullptr && is_kept) options_[key] = each->val;
        }
        is_parsed_ = true;
        return made != nullptr;
    }
    std::vector<std::string> list(const std::string& key) const {
        const auto found = options_.find(key);
        if (found == options_.end() || found->second.empty()) return {};
        std::vector<std::string> all(1);
        for (const char each : found->second) {
            if (each == ',')
                all.emplace_back();
            else
                all.back() += each;
        }
        return all;
    }

    std::map<std::string, std::string> options_;
    bool is_parsed_ = false, may_quote_password_ = false;
};

} // namespace joinery::extras::detail
