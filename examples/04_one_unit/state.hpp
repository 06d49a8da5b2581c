// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <vector>

/// The cart that several processes share, for the rest of the program. Only state.cpp includes
/// Joinery, so only that file takes long to compile.
class shared_cart {
public:
    using clock = std::chrono::steady_clock;
    struct datagram {
        std::string to;
        std::vector<std::byte> bytes;
    };

    /// `seeds` are addresses of others; at least one of them should be up.
    shared_cart(const std::string& address, const std::vector<std::string>& seeds);
    ~shared_cart();

    void add(const std::string& item);
    void remove(const std::string& item);
    std::vector<std::string> items() const;

    /// Takes a datagram, if there is one, does what is due, and returns what is to be sent.
    std::vector<datagram> turn(clock::time_point now, const std::string& from = {},
                               std::span<const std::byte> bytes = {});
    /// When to call turn again if nothing comes.
    clock::time_point next() const;

private:
    struct engine;
    std::unique_ptr<engine> engine_;
};
