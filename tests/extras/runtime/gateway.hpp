// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <extras/detail/system/addresses.hpp>

#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>

#include <array>
#include <cstddef>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace extras_test {

// Address translation on the loopback, which records what passes. A process is reached at its
// public address. What it sends comes from a third address, where nobody listens.
class gateway {
public:
    explicit gateway(const std::vector<std::string>& names) {
        for (const auto& name : names) forward_to(all_.try_emplace(name, io_).first->second);
        thread_ = std::thread([this] { io_.run(); });
    }
    gateway(const gateway&) = delete;
    gateway& operator=(const gateway&) = delete;
    ~gateway() {
        io_.stop();
        thread_.join();
    }

    std::string public_address(const std::string& name) const { return all_.at(name).address; }
    void map(const std::string& name, const std::string& private_address) {
        const std::lock_guard held(guard_);
        all_.at(name).inside =
            joinery::extras::detail::listening_at<udp::endpoint>(private_address, name);
    }
    /// The datagrams since the last call.
    std::vector<std::string> take_capture() {
        const std::lock_guard held(guard_);
        return std::exchange(capture_, {});
    }

private:
    using udp = asio::ip::udp;
    struct mapping {
        explicit mapping(asio::io_context& io)
            : in(io, {asio::ip::address_v4::loopback(), 0}),
              out(io, {asio::ip::address_v4::loopback(), 0}),
              address(joinery::extras::detail::text_of(in.local_endpoint())) {}
        udp::socket in;
        udp::socket out;
        std::string address;
        udp::endpoint inside;
        udp::endpoint sender;
        std::array<char, 65'536> buffer{};
    };

    void forward_to(mapping& to) {
        to.in.async_receive_from(asio::buffer(to.buffer), to.sender,
                                 [this, &to](asio::error_code failed, std::size_t size) {
                                     if (!failed) pass_on(to, {to.buffer.data(), size});
                                     forward_to(to);
                                 });
    }
    void pass_on(const mapping& to, const std::string& datagram) {
        const std::lock_guard held(guard_);
        capture_.push_back(datagram);
        asio::error_code lost;
        for (auto& [name, from] : all_)
            if (from.inside == to.sender)
                from.out.send_to(asio::buffer(datagram), to.inside, 0, lost);
    }

    asio::io_context io_;
    std::map<std::string, mapping> all_;
    std::mutex guard_;
    std::vector<std::string> capture_;
    std::thread thread_;
};

} // namespace extras_test
