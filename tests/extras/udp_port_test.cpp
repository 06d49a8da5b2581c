// SPDX-License-Identifier: Apache-2.0
#include <extras/detail/udp_port.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <string>

namespace udp_port_test {

using joinery::extras::detail::udp_port;
using udp = asio::ip::udp;

const std::array<std::byte, 1> datagram{};

udp::endpoint at(const char* address, unsigned short port = 0) {
    return {asio::ip::make_address(address), port};
}

/// Sends to the name until `done()` holds, for ten seconds at most.
template <class F>
bool sends_until(asio::io_context& io, udp_port& from, const std::string& name, F done) {
    const auto busy = asio::make_work_guard(io);
    for (int turn = 0; turn < 1'000 && !done(); ++turn) {
        from.send(name, datagram);
        io.run_for(std::chrono::milliseconds(10));
    }
    return done();
}

TEST_CASE("a socket at [::] reaches every address of a name, IPv4 too (fault B8) (fault Q14)") {
    asio::io_context io;
    udp::socket four(io, at("127.0.0.1"));
    const auto port = four.local_endpoint().port();
    udp::socket six(io);
    asio::error_code failed;
    six.open(udp::v6(), failed);
    if (!failed) six.bind(at("::1", port), failed);
    if (failed) {
        MESSAGE("skipped: no IPv6 on loopback");
        return;
    }
    bool has_six = false;
    for (const auto& each : udp::resolver(io).resolve("localhost", "1", udp::resolver::flags()))
        has_six = has_six || each.endpoint().address().is_v6();
    if (!has_six) MESSAGE("skipped in part: localhost has no IPv6 address");
    const std::string name = "localhost:" + std::to_string(port);
    udp_port from(io, at("::"), {name}, 65'536);
    CHECK(sends_until(io, from, name,
                      [&] { return four.available() > 0 && (!has_six || six.available() > 0); }));
}

TEST_CASE("a seed's name that does not resolve is reported (fault E10)") {
    asio::io_context io;
    const std::string name = "no..name:7000"; // an empty label: no name server is asked
    udp_port from(io, at("127.0.0.1"), {name}, 65'536);
    std::string said;
    from.on_trouble([&](const std::string& line) { said += line; });
    REQUIRE(sends_until(io, from, name, [&] { return !said.empty(); }));
    CHECK(said.starts_with("the seed no..name:7000 does not resolve: "));
}

} // namespace udp_port_test
