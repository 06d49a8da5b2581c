// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <arpa/inet.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

namespace processor {

/// Returns the result of a system call, or throws its error.
inline int checked(int result, const char* what) {
    if (result < 0) throw std::system_error(errno, std::generic_category(), what);
    return result;
}

/// Parses IPV4:PORT.
inline sockaddr_in parse_address(const std::string& text) {
    const std::size_t colon = text.find(':');
    const char* const end = text.data() + text.size();
    sockaddr_in address{};
    std::uint16_t port = 0;
    if (colon == text.npos ||
        ::inet_pton(AF_INET, text.substr(0, colon).c_str(), &address.sin_addr) != 1 ||
        std::from_chars(&text[colon + 1], end, port) != std::from_chars_result{end, {}})
        throw std::invalid_argument("expected IPV4:PORT, got " + text);
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    return address;
}

/// Owns a file descriptor.
class descriptor {
public:
    explicit descriptor(int fd) : fd_(fd) {}
    descriptor(descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
    ~descriptor() {
        if (fd_ >= 0) ::close(fd_);
    }

    int get() const { return fd_; }

private:
    int fd_;
};

/// Where the event loop sleeps.
class poller {
public:
    /// Applies to the next wait only.
    void watch(const descriptor& file, short events) {
        watched_.push_back({file.get(), events, 0});
    }

    void wait(std::chrono::milliseconds timeout) {
        watch(wakeup_, POLLIN);
        ::poll(watched_.data(), watched_.size(), static_cast<int>(timeout.count()));
        watched_.clear();
        eventfd_t ignored = 0;
        ::eventfd_read(wakeup_.get(), &ignored);
    }

    /// Ends the current wait, or else the next. Thread-safe.
    void wake() const { ::eventfd_write(wakeup_.get(), 1); }

private:
    descriptor wakeup_{checked(::eventfd(0, EFD_NONBLOCK), "eventfd")};
    std::vector<pollfd> watched_;
};

} // namespace processor
