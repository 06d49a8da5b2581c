// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/limits.hpp"
#include "detail/arguments.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <unistd.h>
#include <vector>

namespace joinery::extras {

/// What a host is told; from the command line, or by the program.
struct host_settings {
    std::string name = {};                 ///< unique in the cluster; empty: the machine's
    std::string listen = "127.0.0.1:7117"; ///< port 0: any that is free
    std::vector<std::string> seeds = {};   ///< addresses of some others; names are looked up
    std::filesystem::path data = "data";   ///< what it stores is in data/name
    std::size_t expect = 0;                ///< how many processes there are to be; 0: not known
    std::string zone = {};                 ///< see gossip::config
    std::filesystem::path secret = {};     ///< empty: data/secret
    std::string status = {};               ///< where /, /status and /metrics are; empty: nowhere
    bool takes_signals = true;             ///< SIGINT and SIGTERM end a run

    int receive_buffer = 4 << 20; ///< bytes that the system is asked to keep for datagrams
    std::chrono::milliseconds linger{1000};    ///< how long the others still get answers at the end
    std::chrono::milliseconds farewell{10000}; ///< for what is left to say and to store after that
};

namespace detail {

inline constexpr std::string_view host_options = R"(
  --name NAME            unique in the cluster (default: the name of the machine)
  --listen ADDRESS:PORT  where the others reach it (default: 127.0.0.1:7117; port 0: any)
  --seed ADDRESS:PORT    one of the others, to find the cluster; may be there several times
  --data DIR             it keeps what it knows in DIR/NAME (default: data)
  --expect N             how many processes there are to be
  --zone ZONE            where it runs; others in the same zone are asked more often
  --secret FILE          32 random bytes that all processes share (default: DIR/secret). Whoever
                         starts first makes the file. Processes on one machine can name the same
                         one; to another machine, copy it before the first start there:
                         scp DIR/secret MACHINE:DIR/secret
  --status PORT          serves a picture of the cluster, /status and /metrics over HTTP on this
                         machine alone; ADDRESS:PORT serves them to others
  --help                 prints this
)";

inline std::string machine_name() {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

/// Throws usage_error if there can be no such member or no such folder.
inline void check_name(const std::string& name) {
    const auto is_bad = [](char each) {
        return each == '/' || each == 0x7f || static_cast<unsigned char>(each) < 0x20;
    };
    bool is_good = !name.empty() && name.size() <= 255 && name.front() != '.';
    for (const char each : name) is_good = is_good && !is_bad(each);
    if (!is_good)
        throw usage_error("--name: 1 to 255 bytes without '/', and no '.' at the beginning");
}

inline host_settings settings_from(arguments& given) {
    host_settings made;
    made.name = given.one("name", machine_name());
    made.listen = given.one("listen", made.listen);
    made.seeds = given.all("seed");
    made.data = given.one("data", made.data);
    made.expect =
        wire::as_size(number_in(given.one("expect", "0"), "--expect", std::uint64_t{1} << 20U));
    made.zone = given.one("zone", "");
    made.secret = given.one("secret", "");
    made.status = given.one("status", "");
    return made;
}

} // namespace detail

} // namespace joinery::extras
