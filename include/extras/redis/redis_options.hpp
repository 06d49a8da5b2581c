// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace joinery::extras {

/// The password is read again at each connect.
struct redis_login {
    std::string user = {};              ///< of an ACL; empty: "default"
    std::string password_file = {};     ///< a line end after the password is ignored
    std::string password_variable = {}; ///< of the environment, if there is no file
};

/// The files are PEM, and are read again at each connect. The server's name is always verified.
struct redis_tls {
    std::string ca_file = {};          ///< empty: the system's authorities
    std::string certificate_file = {}; ///< of this client, if the server asks for one
    std::string key_file = {};
    std::string server_name = {}; ///< that all certificates have; empty: each server's host
    bool allow_tls_1_2 = false;
};

struct redis_options {
    /// "host:port" of the one server, of the Sentinels, or of some nodes of the Cluster.
    std::vector<std::string> servers = {};
    std::string sentinel_master = {}; ///< the name that the Sentinels monitor
    bool cluster = false;

    std::string prefix = "joinery:"; ///< of all keys in Redis
    /// A write is `unknown` unless this many replicas have it after half of the call's timeout.
    unsigned wait_for_replicas = 0;
    /// For connecting and logging in, and for an answer about who is master.
    std::chrono::milliseconds connect_timeout{1000};

    redis_login login = {};
    redis_login sentinel_login = {};
    std::optional<redis_tls> tls = {};

    /// A timeout bounds the whole call. Otherwise it restarts whenever 32 KiB have moved.
    bool fixed_deadline = false;
};

} // namespace joinery::extras
