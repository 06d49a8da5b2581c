// SPDX-License-Identifier: Apache-2.0
#include <extras/detail/system/udp_port.hpp>

#include <doctest/doctest.h>

#include "../../skip.hpp"

#include <array>
#include <chrono>
#include <dlfcn.h>
#include <netdb.h>
#include <string>
#include <string_view>
#include <vector>

// In place of a name server: one name has three IPv4 addresses, and there is no other.
extern "C" int getaddrinfo(const char* name, const char* port, const addrinfo* hints, // NOLINT
                           addrinfo** found) {
    if (std::string_view(name) != "members.test") return EAI_NONAME;
    const auto real = reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
    addrinfo numeric = *hints;
    numeric.ai_flags = AI_NUMERICHOST;
    for (const char* address : {"127.0.0.11", "127.0.0.12", "127.0.0.13"}) {
        if (const int failed = real(address, port, &numeric, found)) return failed;
        found = &(*found)->ai_next;
    }
    return 0;
}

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

/// Whether datagrams from a socket at `own` reach all addresses of the name.
bool reaches_all(const char* own) {
    asio::io_context io;
    udp::socket first(io, at("127.0.0.11"));
    const auto port = first.local_endpoint().port();
    udp::socket second(io, at("127.0.0.12", port));
    udp::socket third(io, at("127.0.0.13", port));
    const std::string name = "members.test:" + std::to_string(port);
    udp_port from(io, at(own), {name}, 65'536);
    return sends_until(io, from, name, [&] {
        return first.available() > 0 && second.available() > 0 && third.available() > 0;
    });
}

TEST_CASE("every address of a seed's name is tried") { CHECK(reaches_all("127.0.0.1")); }

TEST_CASE("a socket at [::] reaches a name that has only IPv4 addresses") {
    asio::io_context io;
    asio::error_code failed;
    udp::socket(io).open(udp::v6(), failed);
    if (joinery_test::has(!failed, "IPv6")) CHECK(reaches_all("::"));
}

TEST_CASE("a seed's name that does not resolve is reported") {
    asio::io_context io;
    const std::string name = "nobody.test:7000";
    udp_port from(io, at("127.0.0.1"), {name}, 65'536);
    std::string said;
    from.on_trouble([&](const std::string& line) { said += line; });
    REQUIRE(sends_until(io, from, name, [&] { return !said.empty(); }));
    CHECK(said.starts_with("the seed nobody.test:7000 does not resolve: "));
}

TEST_CASE("a batch takes datagrams of one size for one address, and a shorter last one") {
    joinery::extras::detail::udp_batch batch;
    const std::vector<std::byte> full(1400);
    batch.push("a", full);
    CHECK((batch.takes("a", 1400) && batch.takes("a", 1)));
    CHECK(!(batch.takes("b", 1400) || batch.takes("a", 1401) || batch.takes("a", 0)));
    while (batch.takes("a", 1400)) batch.push("a", full);
    CHECK(batch.count() == 46); // as many as an IP packet holds
    batch.push("a", datagram);
    CHECK(!batch.takes("a", 1));
}

TEST_CASE("a batch arrives as its datagrams, also at a socket that knows no batches") {
    asio::io_context io;
    udp_port from(io, at("127.0.0.1"), {}, 65'536);
    udp_port to(io, at("127.0.0.1"), {}, 65'536);
    udp::socket plain(io, at("127.0.0.1"));
    using joinery::extras::detail::text_of;
    using bytes = std::vector<std::byte>;
    const std::vector<bytes> sent{bytes(900, std::byte{1}), bytes(900, std::byte{2}), bytes(7)};
    for (const auto& where : {to.at(), plain.local_endpoint()}) {
        joinery::extras::detail::udp_batch batch;
        for (const bytes& each : sent) batch.push(text_of(where), each);
        CHECK((from.send(batch) && batch.count() == 0));
    }
    to.when_readable([] {});
    io.run_for(std::chrono::seconds(10));
    for (const bytes& each : sent) {
        const auto came = to.receive();
        REQUIRE(came);
        CHECK((bytes(came->begin(), came->end()) == each && to.sender() == text_of(from.at())));
        bytes single(2000);
        single.resize(plain.receive(asio::buffer(single)));
        CHECK((single == each));
    }
    CHECK(!to.receive());
}

} // namespace udp_port_test
