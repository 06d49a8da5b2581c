// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "addresses.hpp"

#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A UDP socket that never waits, and that finds the addresses of some names.
///
/// State      the socket; the names that may be looked up, each with where it was last found.
/// Invariant  other names are not looked up: they may come from anybody.
class udp_port {
public:
    using udp = asio::ip::udp;

    /// Throws std::system_error. `receive_buffer` is what the system is asked for.
    udp_port(asio::io_context& io, const udp::endpoint& at, const std::vector<std::string>& names,
             int receive_buffer)
        : socket_(io, at), resolver_(io) {
        asio::error_code ignored; // what the system gives is asked for below
        socket_.set_option(udp::socket::receive_buffer_size(receive_buffer), ignored);
        socket_.non_blocking(true);
        for (const auto& name : names)
            if (!endpoint_of<udp::endpoint>(name)) names_[name] = {};
    }

    udp::endpoint at() const { return socket_.local_endpoint(); }
    /// Bytes that the system keeps for datagrams that are waiting.
    int receive_buffer() const {
        udp::socket::receive_buffer_size size;
        socket_.get_option(size);
        return size.value();
    }

    /// f() is called once when there is something to receive, or room to send.
    template <class F>
    void when_readable(F f) {
        socket_.async_wait(udp::socket::wait_read, [f](asio::error_code failed) {
            if (!failed) f();
        });
    }
    template <class F>
    void when_writable(F f) {
        socket_.async_wait(udp::socket::wait_write, [f](asio::error_code failed) {
            if (!failed) f();
        });
    }

    /// The size of the next datagram, and where it came from; nothing if there is none.
    std::optional<std::size_t> receive(std::span<std::byte> buffer, std::string& from) {
        for (int tries = 0; tries < 16; ++tries) { // an error may be about an earlier datagram
            udp::endpoint sender;
            asio::error_code failed;
            const std::size_t size =
                socket_.receive_from(asio::buffer(buffer.data(), buffer.size()), sender, 0, failed);
            if (failed == asio::error::would_block) return std::nullopt;
            if (failed) continue;
            from = text_of(sender);
            return size;
        }
        return std::nullopt;
    }

    /// False if there is no room now. A datagram that cannot be sent at all is lost, as datagrams
    /// may be.
    /// One for a name goes to all its addresses.
    bool send(const std::string& to, std::span<const std::byte> bytes) {
        if (const auto where = endpoint_of<udp::endpoint>(to)) return send_to(*where, bytes);
        const auto known = names_.find(to);
        if (known == names_.end()) return true;
        look_up(to, known->second);
        bool had_room = known->second.at.empty();
        for (const auto& where : known->second.at) had_room = send_to(where, bytes) || had_room;
        return had_room;
    }

    /// f(line) is called when a name cannot be used, when the reason changes, and when it can
    /// again.
    void on_trouble(std::function<void(const std::string&)> f) { on_trouble_ = std::move(f); }

private:
    using clock = std::chrono::steady_clock;
    struct place {
        std::set<udp::endpoint> at;
        clock::time_point look_again;
        std::string trouble; ///< of the last look-up
    };

    bool send_to(const udp::endpoint& where, std::span<const std::byte> bytes) {
        asio::error_code failed;
        socket_.send_to(asio::buffer(bytes.data(), bytes.size()), where, 0, failed);
        return failed != asio::error::would_block;
    }

    void look_up(const std::string& name, place& its) {
        const auto parts = split_address(name);
        if (!parts || clock::now() < its.look_again) return;
        its.look_again = clock::now() + std::chrono::seconds(30);
        resolver_.async_resolve(
            parts->first, std::to_string(parts->second), udp::resolver::numeric_service,
            [this, name](asio::error_code failed, const udp::resolver::results_type& found) {
                if (failed != asio::error::operation_aborted) take(name, failed, found);
            });
    }

    void take(const std::string& name, asio::error_code failed,
              const udp::resolver::results_type& found) {
        place& its = names_.at(name);
        std::set<udp::endpoint> usable;
        for (const auto& each : found)
            if (const auto where = within_reach(each.endpoint())) usable.insert(*where);
        std::string trouble;
        if (usable.empty()) {
            trouble = failed ? "does not resolve: " + failed.message()
                             : "has no address of the family of " + text_of(at());
            // Soon, as at the start of a cluster names may come late.
            its.look_again = clock::now() + std::chrono::seconds(1);
        } else {
            its.at = std::move(usable);
        }
        if (std::exchange(its.trouble, trouble) != trouble && on_trouble_)
            on_trouble_("the seed " + name + " " + (trouble.empty() ? "resolves now" : trouble));
    }

    /// The address as this socket has to write it. Only [::] reaches both families.
    std::optional<udp::endpoint> within_reach(const udp::endpoint& where) const {
        const auto own = at().address();
        if (own.is_v4() == where.address().is_v4()) return where;
        if (own.is_v4() || !own.is_unspecified()) return std::nullopt;
        return udp::endpoint(
            asio::ip::make_address_v6(asio::ip::v4_mapped, where.address().to_v4()), where.port());
    }

    udp::socket socket_;
    udp::resolver resolver_;
    std::map<std::string, place> names_;
    std::function<void(const std::string&)> on_trouble_;
};

} // namespace joinery::extras::detail
