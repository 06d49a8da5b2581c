// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "io_executor.hpp"

#include <asio/ip/udp.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#ifdef __linux__
#include <netinet/udp.h>
#include <sys/socket.h>
#endif

namespace joinery::extras::detail {

using udp_socket = asio::basic_datagram_socket<asio::ip::udp, io_executor>;

/// Datagrams for one address, back to back, which a system can send in one call.
///
/// Invariant  all have one size, except that the last may be shorter.
class udp_batch {
public:
    using bytes_view = std::span<const std::byte>;

    const std::string& to() const { return to_; }
    std::size_t count() const { return count_; }
    /// Precondition of both: count() != 0.
    bytes_view all() const { return bytes_view(bytes_).subspan(sent_); }
    bytes_view front() const { return all().first((std::min)(each_, all().size())); }

    bool takes(std::string_view to, std::size_t size) const {
        if (count_ == 0) return true;
        return size != 0 && size <= each_ && all().size() == count_ * each_ && to == to_ &&
               count_ < max_count && all().size() + size <= max_bytes;
    }
    /// Precondition: the datagram fits this batch.
    void push(std::string_view to, bytes_view datagram) {
        if (count_ == 0) {
            to_ = to;
            each_ = datagram.size();
            sent_ = 0;
            bytes_.clear();
        }
        bytes_.insert(bytes_.end(), datagram.begin(), datagram.end());
        ++count_;
    }
    void pop() {
        sent_ += front().size();
        --count_;
    }
    void clear() { count_ = 0; }

private:
    static constexpr std::size_t max_count = 64; ///< Linux's limits
    static constexpr std::size_t max_bytes = 65'000;

    std::string to_;
    std::vector<std::byte> bytes_;
    std::size_t sent_ = 0;
    std::size_t each_ = 0;
    std::size_t count_ = 0;
};

/// Linux passes a batch through its network stack as one packet (UDP_SEGMENT and UDP_GRO). On the
/// wire, and for a socket that has not asked for batches, they are ordinary datagrams.
namespace udp_offload {

using udp = asio::ip::udp;

/// What one call has received: datagrams of `each` bytes, of which the last may be shorter.
struct arrival {
    std::size_t bytes = 0;
    std::size_t each = 0;
};

#if defined(UDP_SEGMENT) && defined(UDP_GRO)

/// Whether the socket sends and receives batches from now on.
inline bool enable(udp_socket& socket) {
    const int yes = 1;
    return ::setsockopt(socket.native_handle(), IPPROTO_UDP, UDP_GRO, &yes, sizeof yes) == 0;
}

/// The arguments of sendmsg and recvmsg, with room for one control message.
struct call {
    call(udp::endpoint& peer, std::size_t peer_size, std::span<const std::byte> bytes)
        : data{const_cast<std::byte*>(bytes.data()), bytes.size()} {
        head.msg_name = peer.data();
        head.msg_namelen = static_cast<socklen_t>(peer_size);
        head.msg_iov = &data;
        head.msg_iovlen = 1;
        head.msg_control = control.data();
        head.msg_controllen = sizeof control;
    }
    call(const call&) = delete;
    call& operator=(const call&) = delete;

    static asio::error_code error(ssize_t result) {
        return {result < 0 ? errno : 0, asio::error::get_system_category()};
    }

    iovec data;
    msghdr head{};
    alignas(cmsghdr) std::array<unsigned char, CMSG_SPACE(sizeof(int))> control{};
};

/// All or nothing. Precondition: enable has succeeded.
inline asio::error_code send(udp_socket& socket, udp::endpoint to, const udp_batch& batch) {
    call made(to, to.size(), batch.all());
    const auto each = static_cast<std::uint16_t>(batch.front().size());
    cmsghdr option{};
    option.cmsg_level = IPPROTO_UDP;
    option.cmsg_type = UDP_SEGMENT;
    option.cmsg_len = CMSG_LEN(sizeof each);
    std::memcpy(made.control.data(), &option, sizeof option);
    std::memcpy(made.control.data() + CMSG_LEN(0), &each, sizeof each);
    return call::error(::sendmsg(socket.native_handle(), &made.head, 0));
}

inline arrival receive(udp_socket& socket, std::span<std::byte> buffer, udp::endpoint& from,
                       asio::error_code& failed) {
    call made(from, from.capacity(), buffer);
    const ssize_t got = ::recvmsg(socket.native_handle(), &made.head, 0);
    failed = call::error(got);
    if (failed) return {};
    from.resize(made.head.msg_namelen);
    cmsghdr option{};
    int each = 0;
    std::memcpy(&option, made.control.data(), sizeof option);
    if (option.cmsg_level == IPPROTO_UDP && option.cmsg_type == UDP_GRO)
        std::memcpy(&each, made.control.data() + CMSG_LEN(0), sizeof each);
    return {static_cast<std::size_t>(got), static_cast<std::size_t>(each > 0 ? each : got)};
}

#else

inline bool enable(udp_socket&) { return false; }
inline asio::error_code send(udp_socket&, udp::endpoint, const udp_batch&) {
    return asio::error::operation_not_supported;
}
inline arrival receive(udp_socket& socket, std::span<std::byte> buffer, udp::endpoint& from,
                       asio::error_code& failed) {
    const std::size_t got =
        socket.receive_from(asio::buffer(buffer.data(), buffer.size()), from, 0, failed);
    return {got, got};
}

#endif

} // namespace udp_offload
} // namespace joinery::extras::detail
