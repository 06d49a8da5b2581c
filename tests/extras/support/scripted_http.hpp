// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <arpa/inet.h>
#include <chrono>
#include <cstddef>
#include <functional>
#include <mutex>
#include <netinet/in.h>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace extras_test {

/// A server on loopback for the replies that no real one gives on demand.
class scripted_http {
public:
    /// It gets a request's head and body. An empty answer closes the connection.
    using script = std::function<std::string(const std::string& request)>;

    /// It waits for `pause` with each 16 KiB that it reads of a body, or sends.
    explicit scripted_http(script answer, std::chrono::milliseconds pause = {})
        : answer_(std::move(answer)), pause_(pause) {
        const int buffer = 64 << 10;
        ::setsockopt(listener_, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof buffer);
        at_.sin_family = AF_INET;
        at_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof at_;
        REQUIRE(::bind(listener_, reinterpret_cast<const sockaddr*>(&at_), size) == 0);
        REQUIRE(::listen(listener_, 16) == 0);
        ::getsockname(listener_, reinterpret_cast<sockaddr*>(&at_), &size);
        thread_ = std::thread([this] {
            for (int client = 0; (client = ::accept(listener_, nullptr, nullptr)) >= 0;
                 ::close(client))
                serve(client);
        });
    }
    scripted_http(const scripted_http&) = delete;
    scripted_http& operator=(const scripted_http&) = delete;
    ~scripted_http() {
        ::shutdown(listener_, SHUT_RDWR);
        thread_.join();
        ::close(listener_);
    }

    static std::string reply(int status, const std::string& body) {
        return "HTTP/1.1 " + std::to_string(status) +
               " X\r\nConnection: close\r\nContent-Length: " + std::to_string(body.size()) +
               "\r\n\r\n" + body;
    }
    std::string url() const { return "http://127.0.0.1:" + std::to_string(ntohs(at_.sin_port)); }
    std::vector<std::string> requests() const {
        const std::lock_guard lock(mutex_);
        return requests_;
    }

private:
    void serve(int client) {
        constexpr std::size_t piece = 16 << 10;
        std::string asked;
        char byte = 0;
        while (!asked.ends_with("\r\n\r\n") && ::read(client, &byte, 1) == 1) asked += byte;
        const std::size_t head = asked.size(), length = asked.find("Content-Length: ");
        if (length != std::string::npos) asked.resize(head + std::stoul(asked.substr(length + 16)));
        for (std::size_t at = head; at < asked.size(); at += piece) {
            std::this_thread::sleep_for(pause_);
            ::recv(client, &asked[at], (std::min)(piece, asked.size() - at), MSG_WAITALL);
        }
        {
            const std::lock_guard lock(mutex_);
            requests_.push_back(asked);
        }
        const std::string answer = answer_(asked);
        if (answer.empty()) return;
        for (std::size_t at = 0; at < answer.size(); at += piece) {
            std::this_thread::sleep_for(pause_);
            ::send(client, &answer[at], (std::min)(piece, answer.size() - at), MSG_NOSIGNAL);
        }
        while (::read(client, &byte, 1) == 1) {} // to close with bytes unread would reset
    }

    script answer_;
    std::chrono::milliseconds pause_;
    int listener_ = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in at_{};
    mutable std::mutex mutex_;
    std::vector<std::string> requests_;
    std::thread thread_;
};

} // namespace extras_test
