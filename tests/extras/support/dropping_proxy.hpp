// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../coordination/processes.hpp"
#include "child.hpp"
#include "own_address.hpp"

#include <doctest/doctest.h>

#include <arpa/inet.h>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <netinet/in.h>
#include <poll.h>
#include <string>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace extras_test {

/// Stands between clients and a server on loopback, and loses answers when it is told to.
class dropping_proxy {
public:
    dropping_proxy(const std::string& address, std::uint16_t port)
        : server_(socket_address(address, port)), listener_(::socket(AF_INET, SOCK_STREAM, 0)) {
        const sockaddr_in any = socket_address(address, 0);
        REQUIRE(::bind(listener_, reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0);
        REQUIRE(::listen(listener_, 16) == 0);
        sockaddr_in mine{};
        socklen_t size = sizeof mine;
        ::getsockname(listener_, reinterpret_cast<sockaddr*>(&mine), &size);
        port_ = ntohs(mine.sin_port);
        its_ = child([this] { run(); });
        ::close(listener_);
    }
    std::uint16_t port() const { return port_; }
    /// Loses the next answer and closes its connection.
    void drop_next() { orders_->drops = true; }
    /// The next request loses its end: at least five bytes, which are a Sync for PostgreSQL. Its
    /// connection stays open and silent, as that of a frozen or vanished client does.
    void freeze_next() { orders_->freezes = true; }
    /// Meanwhile nothing passes: each connection is closed as soon as it is used.
    void cut(bool is_cut) { orders_->is_cut = is_cut; }
    /// New connections go to this port.
    void redirect(int port) { orders_->port = static_cast<std::uint16_t>(port); }

private:
    struct orders {
        std::atomic<bool> drops = false, freezes = false, is_cut = false;
        std::atomic<std::uint16_t> port = 0;
    };

    // Sockets 2n and 2n + 1 belong together: a client and the server.
    void run() {
        ::alarm(0); // it lasts as long as its owner, however slow the machine
        std::vector<pollfd> all;
        char bytes[65536];
        for (;;) {
            std::erase_if(all, [](const pollfd& each) { return each.fd < 0; });
            std::vector<pollfd> now = all;
            now.push_back({listener_, POLLIN, 0});
            ::poll(now.data(), now.size(), -1);
            if (now.back().revents != 0) {
                if (const std::uint16_t port = orders_->port) server_.sin_port = htons(port);
                all.push_back({::accept(listener_, nullptr, nullptr), POLLIN, 0});
                all.push_back({::socket(AF_INET, SOCK_STREAM, 0), POLLIN, 0});
                ::connect(all.back().fd, reinterpret_cast<const sockaddr*>(&server_),
                          sizeof server_);
            }
            for (std::size_t i = now.size() - 1; i-- > 0;) {
                if (now[i].revents == 0 || all[i].fd < 0) continue;
                const auto size = ::read(all[i].fd, bytes, sizeof bytes);
                const bool is_answer = i % 2 == 1;
                if (size > 5 && !is_answer && orders_->freezes.exchange(false)) {
                    ::send(all[i + 1].fd, bytes, static_cast<std::size_t>(size - 5), 0);
                    all[i].fd = all[i + 1].fd = -1;
                    continue;
                }
                if (size > 0 && !orders_->is_cut &&
                    !(is_answer && orders_->drops.exchange(false))) {
                    if (::send(all[i ^ 1U].fd, bytes, static_cast<std::size_t>(size),
                               MSG_NOSIGNAL) == size)
                        continue;
                }
                ::close(std::exchange(all[i].fd, -1));
                ::close(std::exchange(all[i ^ 1U].fd, -1));
            }
        }
    }

    sockaddr_in server_;
    int listener_;
    std::uint16_t port_ = 0;
    coordination_test::shared_memory<orders> orders_;
    child its_;
};

} // namespace extras_test
