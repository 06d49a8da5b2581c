// SPDX-License-Identifier: Apache-2.0
#pragma once

// What bounds a cluster: a loop over a hash table, a sync, and a datagram there and back.

#include "../replica/process.hpp"
#include "workload.hpp"

#include <array>
#include <cstdint>
#include <filesystem>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

namespace joinery::bench::sharded {

class bare_map {
public:
    explicit bare_map(workload load) : load_(load) {}

    void write(std::uint64_t count) {
        for (; count > 0; --count, ++writes_) {
            cart& its = all_[load_.cart_of(writes_)];
            its.items.add({0x9e3779b97f4a7c15U}, load_.item_of(writes_));
            its.cents.increment({0x9e3779b97f4a7c15U}, 1);
        }
    }
    bool is_exact() const {
        std::uint64_t cents = 0;
        for (const auto& [name, its] : all_) cents += cents_of(its);
        return cents == writes_;
    }

private:
    workload load_;
    std::unordered_map<std::string, cart> all_;
    std::uint64_t writes_ = 0;
};

/// In nanoseconds.
template <class F>
double median_time(int count, F f) {
    std::vector<std::uint64_t> times;
    for (; count > 0; --count) {
        const std::uint64_t began = replicas::ns_of();
        f();
        times.push_back(replicas::ns_of() - began);
    }
    return static_cast<double>(replicas::percentile(times, 50));
}

/// Of appending 100 bytes to a file in this folder.
inline double sync_ns(const std::filesystem::path& folder) {
    const int file = ::open((folder / "sync").c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
    const std::array<char, 100> bytes{};
    const double ns = median_time(200, [&] {
        replicas::require(::write(file, bytes.data(), bytes.size()) > 0 && ::fsync(file) == 0,
                          "cannot sync");
    });
    ::close(file);
    return ns;
}

/// Of 100 bytes between two threads that block on sockets of loopback.
inline double round_trip_ns() {
    constexpr int count = 2000;
    const auto ports = replicas::free_ports(SOCK_DGRAM, 2);
    const replicas::line_socket here(::socket(AF_INET, SOCK_DGRAM, 0));
    const replicas::line_socket there(::socket(AF_INET, SOCK_DGRAM, 0));
    const auto link = [](int socket, std::uint16_t own, std::uint16_t other) {
        const sockaddr_in from = replicas::loopback(own), to = replicas::loopback(other);
        replicas::require(
            ::bind(socket, reinterpret_cast<const sockaddr*>(&from), sizeof from) == 0 &&
                ::connect(socket, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0,
            "no socket");
    };
    link(here.handle(), ports[0], ports[1]);
    link(there.handle(), ports[1], ports[0]);
    const std::jthread echo([&] {
        std::array<char, 100> bytes{};
        for (int left = count; left > 0 && ::recv(there.handle(), bytes.data(), 100, 0) > 0; --left)
            ::send(there.handle(), bytes.data(), 100, 0);
    });
    std::array<char, 100> bytes{};
    return median_time(count, [&] {
        ::send(here.handle(), bytes.data(), 100, 0);
        replicas::require(::recv(here.handle(), bytes.data(), 100, 0) == 100, "no echo");
    });
}

} // namespace joinery::bench::sharded
