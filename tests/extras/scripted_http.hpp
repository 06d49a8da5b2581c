// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <arpa/inet.h>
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
    using script = std::function<std::string(const std::string& head)>;

    explicit scripted_http(script answer) : answer_(std::move(answer)) {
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
    /// Their heads.
    std::vector<std::string> requests() const {
        const std::lock_guard lock(mutex_);
        return requests_;
    }

private:
    void serve(int client) {
        std::string head;
        char byte = 0;
        while (!head.ends_with("\r\n\r\n") && ::read(client, &byte, 1) == 1) head += byte;
        {
            const std::lock_guard lock(mutex_);
            requests_.push_back(head);
        }
        const std::string answer = answer_(head);
        ::send(client, answer.data(), answer.size(), MSG_NOSIGNAL);
        while (::read(client, &byte, 1) == 1) {} // to close with bytes unread would reset
    }

    script answer_;
    int listener_ = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in at_{};
    mutable std::mutex mutex_;
    std::vector<std::string> requests_;
    std::thread thread_;
};

} // namespace extras_test
