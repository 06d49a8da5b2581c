// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "log_record.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace joinery::extras {

/// Which datagrams a host sends and accepts. Processes in neighbouring modes understand each other,
/// so a running cluster goes from one end to the other in three rolling restarts.
enum class encryption : std::uint8_t {
    off,    ///< sends plain, accepts plain
    accept, ///< sends plain, accepts both
    send,   ///< sends encrypted, accepts both
    require ///< sends encrypted, accepts encrypted
};

/// The settings of a host: from the command line and the environment, or from the program.
struct host_settings {
    std::string name = {};                 ///< unique in the cluster; empty: the machine's
    std::string listen = "127.0.0.1:7117"; ///< port 0: any that is free
    std::vector<std::string> seeds = {};   ///< addresses of some others; names are looked up
    std::filesystem::path data = "data";   ///< what it stores is in data/name; or a URL
    std::size_t expect = 0;                ///< how many processes there are to be; 0: not known
    std::string zone = {};                 ///< see gossip::config
    std::filesystem::path secret = {};     ///< empty: data/secret
    std::string status = {};               ///< where its HTTP pages are; empty: nowhere
    bool takes_signals = true;             ///< SIGINT and SIGTERM end a run

    int receive_buffer = 4 << 20; ///< bytes that the system is asked to keep for datagrams
    std::chrono::milliseconds linger{1000};    ///< how long the others still get answers at the end
    std::chrono::milliseconds farewell{10000}; ///< for what is left to say and to store after that

    std::string advertise = {}; ///< HOST or HOST:PORT where the others reach it; empty: `listen`
    /// Any mode but `off` needs host_parts::cipher. Empty: `require` with a cipher. Without one it
    /// is `off` if `listen` is on the loopback, and otherwise an error. host::settings() has the
    /// mode in use.
    std::optional<encryption> encrypt = {};
    extras::log_format log_format = extras::log_format::brief; ///< of the lines on stderr
    std::size_t threads = 1; ///< that process the partitions of a job; 0: one for each core
    std::chrono::milliseconds wait_for_store{
        30000};                               ///< if `data` is a URL, and it is down at first
    std::filesystem::path accept_secret = {}; ///< a second secret, while the first is changed
    bool until_caught_up = false;             ///< see stream::worker::finish_when_caught_up
    bool hand_on_ids = false;                 ///< see gossip::identity
    std::string cluster = "joinery";          ///< processes of another label are refused
    std::string accept_cluster = {};          ///< a second label, while the first is changed
    bool compress_gossip = false;             ///< see gossip::config::compression
};

} // namespace joinery::extras
