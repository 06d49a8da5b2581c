// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"

#include <arpa/inet.h>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

namespace joinery::extras::detail {

/// The UDP datagrams of a pcap or pcapng file. Any other bytes are one datagram.
///
/// Invariant  each packet is listed, or counted with the reason why it is not.
/// Source     draft-ietf-opsawg-pcap and -pcapng; tcpdump.org/linktypes.html.
class capture_file {
public:
    using bytes_view = std::span<const std::byte>;
    struct datagram {
        std::uint64_t ms = 0; ///< since 1970
        std::string route;    ///< "FROM > TO"
        bytes_view bytes;     ///< a view into the file
    };
    std::vector<datagram> datagrams;
    std::map<std::string, std::size_t> left_out; ///< packets, by reason
    std::string damage;                          ///< why the rest of the file cannot be read

    static bool begins(bytes_view file) {
        if (file.size() < 4) return false;
        const std::uint64_t magic = big(file, 0, 4);
        return magic == section || is_pcap(magic) || is_pcap(little(file, 0, 4));
    }

    explicit capture_file(bytes_view file) {
        try {
            if (!begins(file))
                datagrams.push_back({0, "", file});
            else if (big(file, 0, 4) == section)
                read_pcapng(file);
            else
                read_pcap(file);
        } catch (const std::out_of_range&) {
            damage = "the capture is cut short or damaged after " + std::to_string(packets_) +
                     " packets";
        }
    }

private:
    static constexpr std::uint64_t section = 0x0a0d0d0a;
    static constexpr std::uint64_t in_microseconds = 0xa1b2c3d4, in_nanoseconds = 0xa1b23c4d;
    static bool is_pcap(std::uint64_t magic) {
        return magic == in_microseconds || magic == in_nanoseconds;
    }
    struct device {
        std::uint64_t link = 0;
        std::uint64_t ticks_per_second = 1'000'000;
    };

    // These throw std::out_of_range.
    static bytes_view part(bytes_view of, std::uint64_t at, std::uint64_t size) {
        if (at > of.size() || size > of.size() - at) throw std::out_of_range("capture");
        return of.subspan(wire::as_size(at), wire::as_size(size));
    }
    static bytes_view after(bytes_view of, std::uint64_t at) {
        return part(of, at, of.size() - at);
    }
    static std::uint64_t big(bytes_view of, std::size_t at, std::size_t size) {
        std::uint64_t value = 0;
        for (const std::byte each : part(of, at, size))
            value = value << 8U | std::to_integer<std::uint64_t>(each);
        return value;
    }
    static std::uint64_t little(bytes_view of, std::size_t at, std::size_t size) {
        std::uint64_t value = 0;
        for (std::size_t i = 0; i < size; ++i) value |= big(of, at + i, 1) << (8 * i);
        return value;
    }
    std::uint64_t number(bytes_view of, std::size_t at, std::size_t size = 4) const {
        return is_big_ ? big(of, at, size) : little(of, at, size);
    }

    void read_pcap(bytes_view file) {
        is_big_ = is_pcap(big(file, 0, 4));
        const std::uint64_t per_ms = number(file, 0) == in_nanoseconds ? 1'000'000 : 1000;
        const std::uint64_t link = number(file, 20) & 0xffffU;
        for (file = after(file, 24); !file.empty(); file = after(file, 16 + number(file, 8)))
            add_packet(link, number(file, 0) * 1000 + number(file, 4) / per_ms,
                       part(file, 16, number(file, 8)));
    }

    void read_pcapng(bytes_view file) {
        std::vector<device> devices;
        for (; !file.empty(); file = after(file, number(file, 4))) {
            if (big(file, 0, 4) == section) {
                is_big_ = big(file, 8, 4) == 0x1a2b3c4d;
                devices.clear();
            }
            const std::uint64_t type = number(file, 0);
            const bytes_view body = part(file, 8, number(file, 4) - 12);
            if (type == 1) {
                devices.push_back(device_of(body));
            } else if (type == 6) {
                const device& from = devices.at(wire::as_size(number(body, 0)));
                const std::uint64_t ticks = number(body, 4) << 32U | number(body, 8);
                const std::uint64_t rate = from.ticks_per_second;
                add_packet(from.link, ticks / rate * 1000 + ticks % rate * 1000 / rate,
                           part(body, 20, number(body, 12)));
            } else if (type == 3) {
                add_packet(devices.at(0).link, 0, after(body, 4));
            } else if (type == 2) {
                ++left_out["in the obsolete packet block of pcapng"];
            }
        }
    }
    device device_of(bytes_view body) const {
        device made{number(body, 0, 2)};
        for (body = after(body, 8); !body.empty();
             body = after(body, 4 + (number(body, 2, 2) + 3) / 4 * 4)) {
            if (number(body, 0, 2) != 9) continue; // if_tsresol
            const std::uint64_t resolution = big(body, 4, 1);
            made.ticks_per_second = 1;
            for (std::uint64_t i = 0; i < resolution % 128 && made.ticks_per_second >> 50U == 0;
                 ++i)
                made.ticks_per_second *= resolution < 128 ? 10U : 2U;
        }
        return made;
    }

    void add_packet(std::uint64_t link, std::uint64_t ms, bytes_view packet) {
        ++packets_;
        try {
            if (link == 0 || link == 108) return add_ip(ms, after(packet, 4)); // BSD loopback
            if (link == 101 || link == 228 || link == 229) return add_ip(ms, packet);
            if (link == 1) return add_typed(ms, big(packet, 12, 2), after(packet, 14)); // Ethernet
            if (link == 113) return add_typed(ms, big(packet, 14, 2), after(packet, 16)); // -i any
            if (link == 276) return add_typed(ms, big(packet, 0, 2), after(packet, 20));
            ++left_out["of the unknown link type " + std::to_string(link)];
        } catch (const std::out_of_range&) {
            ++left_out["cut short; capture with -s 0"];
        }
    }
    void add_typed(std::uint64_t ms, std::uint64_t type, bytes_view rest) {
        for (; type == 0x8100 || type == 0x88a8; rest = after(rest, 4))
            type = big(rest, 2, 2); // VLAN
        if (type == 0x0800 || type == 0x86dd) return add_ip(ms, rest);
        ++left_out["not UDP"];
    }
    void add_ip(std::uint64_t ms, bytes_view ip) {
        const bool is_v4 = big(ip, 0, 1) >> 4U == 4;
        const std::uint64_t protocol = big(ip, is_v4 ? 9 : 6, 1);
        if (is_v4 ? (big(ip, 6, 2) & 0x3fffU) != 0 : protocol == 44) {
            ++left_out["IP fragments, which are not reassembled"];
        } else if (protocol != 17) {
            ++left_out["not UDP"];
        } else {
            const bytes_view udp = after(ip, is_v4 ? (big(ip, 0, 1) & 15U) * 4 : 40);
            const auto end = [&](std::size_t i) {
                const bytes_view host = is_v4 ? part(ip, 12 + 4 * i, 4) : part(ip, 8 + 16 * i, 16);
                return address_of(host) + ":" + std::to_string(big(udp, 2 * i, 2));
            };
            const std::uint64_t length = big(udp, 4, 2), header = ip.size() - udp.size();
            const std::uint64_t ip_length = is_v4 ? big(ip, 2, 2) : header + big(ip, 4, 2);
            if (length < 8 || (length > udp.size() && header + length > ip_length))
                ++left_out["damaged: the UDP length does not fit the IP packet"];
            else
                datagrams.push_back({ms, end(0) + " > " + end(1), part(udp, 8, length - 8)});
        }
    }
    static std::string address_of(bytes_view host) {
        std::array<char, INET6_ADDRSTRLEN> text{};
        const bool is_v4 = host.size() == 4;
        ::inet_ntop(is_v4 ? AF_INET : AF_INET6, host.data(), text.data(), INET6_ADDRSTRLEN);
        return is_v4 ? std::string(text.data()) : "[" + std::string(text.data()) + "]";
    }

    bool is_big_ = false;
    std::size_t packets_ = 0;
};

} // namespace joinery::extras::detail
