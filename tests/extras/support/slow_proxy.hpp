// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "own_address.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>

namespace extras_test {

/// A slow link to a server on loopback. All connections share its rate, in each direction. A round
/// trip takes 100 ms more, and so does connecting. As on a real link, a backlog stays with its
/// sender.
class slow_proxy {
    using clock = std::chrono::steady_clock;

public:
    /// `server` ends with "host:port", and `rate` is in bytes a second. Port 0 is any.
    slow_proxy(const std::string& server, std::size_t rate, int port = 0)
        : rate_(static_cast<double>(rate)) {
        const std::string place = server.substr(server.rfind('/') + 1);
        host_ = place.substr(0, place.find(':'));
        server_ = socket_address(host_, std::stoi(place.substr(host_.size() + 1)));
        sockaddr_in mine = socket_address(host_, port);
        socklen_t size = sizeof mine;
        REQUIRE(::bind(listener_, reinterpret_cast<const sockaddr*>(&mine), size) == 0);
        REQUIRE(::listen(listener_, 64) == 0);
        ::getsockname(listener_, reinterpret_cast<sockaddr*>(&mine), &size);
        port_ = ntohs(mine.sin_port);
        thread_ = std::thread([this] { run(); });
    }
    slow_proxy(const slow_proxy&) = delete;
    slow_proxy& operator=(const slow_proxy&) = delete;
    ~slow_proxy() {
        is_ending_ = true;
        thread_.join();
        ::close(listener_);
    }

    std::string port() const { return std::to_string(port_); }
    std::string address() const { return host_ + ':' + port(); }
    /// Once so many more bytes have passed, no further ones do.
    void stall_after(std::size_t bytes) { limit_ = passed() + bytes; }

    /// Whether `transfer` returns true, and moves `bytes` at 0.7 of the link's rate. With 0, the
    /// bytes that pass in the busier direction count. A busy machine gets three tries.
    bool is_filled_by(const std::string& what, std::size_t bytes,
                      const std::function<bool()>& transfer) const {
        for (int tries = 0; tries < 3; ++tries) {
            const std::size_t up = passed_[0], down = passed_[1];
            const auto began = clock::now();
            const bool is_done = transfer();
            const std::size_t moved =
                bytes != 0 ? bytes : (std::max)(passed_[0] - up, passed_[1] - down);
            const double share = is_done ? static_cast<double>(moved) / capacity_since(began) : 0;
            MESSAGE(what, ": ", share, " of ", rate_ / 1000, " kB/s");
            if (share >= 0.7) return true;
        }
        return false;
    }

private:
    static constexpr std::chrono::milliseconds delay{50};

    /// One direction of a connection.
    struct lane {
        int from, to;
        clock::time_point opens;
        std::deque<std::pair<clock::time_point, std::string>> under_way = {}; ///< "": the end
        bool has_ended = false;
    };
    using connection = std::array<lane, 2>;

    // Packets of Ethernet's size, and a small window.
    static int new_socket(int flags) {
        const int made = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
        const int on = 1, packet = 1400, window = 16 << 10;
        ::setsockopt(made, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
        ::setsockopt(made, SOL_SOCKET, SO_RCVBUF, &window, sizeof window);
        ::setsockopt(made, IPPROTO_TCP, TCP_MAXSEG, &packet, sizeof packet);
        ::setsockopt(made, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        return made;
    }
    std::size_t passed() const { return passed_[0] + passed_[1]; }
    double capacity_since(clock::time_point then) const {
        return rate_ * std::chrono::duration<double>(clock::now() - then).count();
    }

    void run() {
        for (auto last = clock::now(); !is_ending_;) {
            const double earned = capacity_since(last);
            last = clock::now();
            accept();
            for (const std::size_t way : {0U, 1U}) take(way, earned);
            all_.remove_if([](connection& each) {
                if (deliver(each[0]) && deliver(each[1])) return false;
                close(each);
                return true;
            });
            std::this_thread::sleep_for(std::chrono::milliseconds(2));
        }
        for (const connection& each : all_) close(each);
    }
    void accept() {
        const int near = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
        if (near < 0) return;
        const int far = new_socket(0);
        if (::connect(far, reinterpret_cast<const sockaddr*>(&server_), sizeof server_) != 0)
            ::shutdown(near, SHUT_RDWR);
        const auto opens = clock::now() + 2 * delay;
        all_.push_back({lane{near, far, opens}, lane{far, near, opens}});
    }
    // A busy link makes up for a late turn of this thread. An idle one saves nothing up.
    void take(std::size_t way, double earned) {
        double& credit = credit_.at(way);
        credit += earned;
        for (bool has_moved = true; has_moved && credit > 0;) {
            has_moved = false;
            for (connection& each : all_) {
                const std::size_t size = passed() < limit_ ? receive(each.at(way)) : 0;
                passed_.at(way) += size;
                credit -= static_cast<double>(size);
                has_moved = has_moved || size > 0;
            }
        }
        credit = (std::min)(credit, rate_ / 50);
    }
    static std::size_t receive(lane& its) {
        if (its.has_ended || clock::now() < its.opens) return 0;
        std::array<char, 4096> bytes{};
        const auto got = ::recv(its.from, bytes.data(), bytes.size(), MSG_DONTWAIT);
        if (got < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
        its.has_ended = got <= 0;
        const std::size_t size = its.has_ended ? 0 : static_cast<std::size_t>(got);
        its.under_way.emplace_back(clock::now() + delay, std::string(bytes.data(), size));
        return size;
    }
    // False at the end of the connection.
    static bool deliver(lane& its) {
        while (!its.under_way.empty() && its.under_way.front().first <= clock::now()) {
            std::string& bytes = its.under_way.front().second;
            if (bytes.empty()) return false;
            const auto sent =
                ::send(its.to, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
            if (sent < 0) return errno == EAGAIN || errno == EINTR;
            if (bytes.erase(0, static_cast<std::size_t>(sent)).empty()) its.under_way.pop_front();
        }
        return true;
    }
    static void close(const connection& its) {
        for (const lane& each : its) ::close(each.from);
    }

    double rate_;
    std::string host_;
    sockaddr_in server_{};
    int listener_ = new_socket(SOCK_NONBLOCK);
    std::uint16_t port_ = 0;
    std::list<connection> all_;
    std::array<double, 2> credit_{}; ///< bytes that may pass: to the server, and back
    std::array<std::atomic<std::size_t>, 2> passed_{};
    std::atomic<std::size_t> limit_ = SIZE_MAX;
    std::atomic<bool> is_ending_ = false;
    std::thread thread_;
};

} // namespace extras_test
