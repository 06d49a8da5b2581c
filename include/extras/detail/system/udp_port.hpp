// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "addresses.hpp"
#include "udp_batch.hpp"

#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>

#include <algorithm>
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

using udp_resolver = asio::ip::basic_resolver<asio::ip::udp, io_executor>;

/// A non-blocking UDP socket that resolves an allowed set of host names.
///
/// State      the socket; the rest of the last batch that came; the names that may be looked up,
///            each with where it was last found.
/// Invariant  other names are not looked up: they may come from anybody.
class udp_port {
public:
    using udp = asio::ip::udp;

    /// Throws std::system_error. `receive_buffer` is what the system is asked for.
    udp_port(asio::io_context& io, const udp::endpoint& at, const std::vector<std::string>& names,
             int receive_buffer)
        : socket_(io), resolver_(io) {
        open_private(socket_, at.protocol());
        socket_.bind(at);
        has_offload_ = udp_offload::enable(socket_);
        asio::error_code ignored; // what the system gives is asked for below
        socket_.set_option(udp_socket::receive_buffer_size(receive_buffer), ignored);
        socket_.non_blocking(true);
        for (const auto& name : names)
            if (!endpoint_of<udp::endpoint>(name)) names_[name] = {};
    }

    udp::endpoint at() const { return socket_.local_endpoint(); }
    /// The size of the kernel's receive buffer.
    int receive_buffer() const {
        udp_socket::receive_buffer_size size;
        socket_.get_option(size);
        return size.value();
    }

    /// f() is called once when there is something to receive, or room to send.
    template <class F>
    void when_readable(F f) {
        socket_.async_wait(udp_socket::wait_read, [f](asio::error_code failed) {
            if (!failed) f();
        });
    }
    template <class F>
    void when_writable(F f) {
        socket_.async_wait(udp_socket::wait_write, [f](asio::error_code failed) {
            if (!failed) f();
        });
    }

    /// The next datagram, valid until the next call; nothing if there is none.
    std::optional<std::span<const std::byte>> receive() {
        if (unread_.empty() && !fetch()) return std::nullopt;
        const auto next = unread_.first((std::min)(each_, unread_.size()));
        unread_ = unread_.subspan(next.size());
        return next;
    }
    /// The sender of the last datagram.
    const std::string& sender() const { return sender_text_; }

    /// Sends and removes datagrams. False if there is no room for the rest.
    bool send(udp_batch& batch) {
        const bool is_one_call = batch.count() > 1 && has_offload_;
        if (const auto where =
                is_one_call ? endpoint_of<udp::endpoint>(batch.to()) : std::nullopt) {
            // Any other error may be of a route or a device that takes them only one by one.
            const asio::error_code failed = udp_offload::send(socket_, *where, batch);
            if (failed == asio::error::would_block) return false;
            if (!failed) batch.clear();
        }
        for (; batch.count() != 0; batch.pop())
            if (!send(batch.to(), batch.front())) return false;
        return true;
    }
    /// False if there is no room now. A datagram that cannot be sent at all is lost, as datagrams
    /// may be.
    /// A datagram for a host name goes to all its addresses.
    bool send(const std::string& to, std::span<const std::byte> bytes) {
        if (const auto where = endpoint_of<udp::endpoint>(to)) return send_to(*where, bytes);
        const auto known = names_.find(to);
        if (known == names_.end()) return true;
        look_up(to, known->second);
        bool had_room = known->second.at.empty();
        for (const auto& where : known->second.at) had_room = send_to(where, bytes) || had_room;
        return had_room;
    }

    /// f(line) is called when a name fails to resolve, when the error changes, and on recovery.
    void on_trouble(std::function<void(const std::string&)> f) { on_trouble_ = std::move(f); }

private:
    using clock = std::chrono::steady_clock;
    struct place {
        std::set<udp::endpoint> at;
        clock::time_point look_again;
        std::string last_error; ///< of the last look-up
    };

    bool fetch() {
        for (int tries = 0; tries < 16; ++tries) { // an error may be about an earlier datagram
            udp::endpoint from;
            asio::error_code failed;
            const auto came = udp_offload::receive(socket_, incoming_, from, failed);
            if (failed == asio::error::would_block) return false;
            if (failed) continue;
            if (std::exchange(sender_, from) != from) sender_text_ = text_of(from);
            unread_ = std::span(incoming_).first(came.bytes);
            each_ = came.each;
            return true;
        }
        return false;
    }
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
            parts->first, std::to_string(parts->second), udp_resolver::numeric_service,
            [this, name](asio::error_code failed, const udp_resolver::results_type& found) {
                if (failed != asio::error::operation_aborted) take(name, failed, found);
            });
    }

    void take(const std::string& name, asio::error_code failed,
              const udp_resolver::results_type& found) {
        place& its = names_.at(name);
        std::set<udp::endpoint> usable;
        for (const auto& each : found)
            if (const auto where = within_reach(each.endpoint())) usable.insert(*where);
        std::string last_error;
        if (usable.empty()) {
            last_error = failed ? "does not resolve: " + failed.message()
                                : "has no address of the family of " + text_of(at());
            // Retry soon: DNS records may appear late while a cluster starts.
            its.look_again = clock::now() + std::chrono::seconds(1);
        } else {
            its.at = std::move(usable);
        }
        if (std::exchange(its.last_error, last_error) != last_error && on_trouble_)
            on_trouble_("the seed " + name + " " +
                        (last_error.empty() ? "resolves now" : last_error));
    }

    /// The address as this socket has to write it. Only [::] reaches both families.
    std::optional<udp::endpoint> within_reach(const udp::endpoint& where) const {
        const auto own = at().address();
        if (own.is_v4() == where.address().is_v4()) return where;
        if (own.is_v4() || !own.is_unspecified()) return std::nullopt;
        return udp::endpoint(
            asio::ip::make_address_v6(asio::ip::v4_mapped, where.address().to_v4()), where.port());
    }

    udp_socket socket_;
    udp_resolver resolver_;
    bool has_offload_ = false;
    std::vector<std::byte> incoming_ = std::vector<std::byte>(65'536);
    std::span<const std::byte> unread_;
    std::size_t each_ = 0; ///< bytes of each datagram in it
    udp::endpoint sender_;
    std::string sender_text_;
    std::map<std::string, place> names_;
    std::function<void(const std::string&)> on_trouble_;
};

} // namespace joinery::extras::detail
