// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connection.hpp"

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

namespace processor {

/// The shuffle's port, which outlives generations. Each connection belongs to one generation,
/// which its first line names.
class listener {
public:
    listener(const std::string& address, std::string job) : job_(std::move(job)) {
        sockaddr_in local = parse_address(address);
        auto* const raw = reinterpret_cast<sockaddr*>(&local);
        socklen_t size = sizeof local;
        checked(::bind(socket_.get(), raw, size), "cannot bind the shuffle's address");
        checked(::listen(socket_.get(), SOMAXCONN), "listen");
        checked(::getsockname(socket_.get(), raw, &size), "getsockname");
        address_ = address.substr(0, address.find(':') + 1) + std::to_string(ntohs(local.sin_port));
    }

    const std::string& address() const { return address_; }

    /// The first line of a connection.
    std::string greeting(std::uint64_t generation) const {
        return job_ + ' ' + std::to_string(generation);
    }

    /// The next connection of this generation. Those of older ones are dropped. Those of newer
    /// ones are held, since a peer may restore before this worker does.
    std::optional<connection> accept(std::uint64_t generation) {
        for (int fd; (fd = ::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK)) >= 0;)
            unidentified_.emplace_back(descriptor(fd));
        for (auto each = unidentified_.begin(); each != unidentified_.end();)
            each = identify(*each) ? unidentified_.erase(each) : std::next(each);

        held_.erase(held_.begin(), held_.lower_bound(generation));
        if (auto found = held_.extract(generation)) return std::move(found.mapped());
        return std::nullopt;
    }

    void watch(poller& events) const {
        events.watch(socket_, POLLIN);
        for (const connection& each : unidentified_) events.watch(each.socket(), POLLIN);
    }

private:
    /// Moves a connection of this job to held_. Returns false while its greeting may still come.
    bool identify(connection& peer) {
        try {
            peer.receive();
        } catch (const transient_error&) {
            return true;
        }
        const auto line = peer.read_line();
        if (!line) return false;
        std::istringstream fields{std::string(*line)};
        std::string job;
        std::uint64_t generation = 0;
        if (fields >> job >> generation && job == job_) held_.emplace(generation, std::move(peer));
        return true;
    }

    descriptor socket_ = tcp_socket();
    std::string job_, address_;
    std::list<connection> unidentified_;
    std::multimap<std::uint64_t, connection> held_; ///< by generation
};

} // namespace processor
