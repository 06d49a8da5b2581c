// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/scratch.hpp"

#include <extras/host.hpp>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace status_hosts_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
using codes = std::map<std::string, std::string>; ///< by the value of the header Host

/// A component that does nothing.
struct idle {
    static gossip::receipt receive(std::string_view /*from*/, std::span<const std::byte> /*bytes*/,
                                   gossip::time_point /*now*/) {
        return {};
    }
    void tick(gossip::time_point now) { next = now + std::chrono::milliseconds(10); }
    gossip::time_point next_deadline() const { return next; }
    static std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> /*buffer*/) {
        return {};
    }
    static std::optional<gossip::event> poll_event() { return {}; }

    gossip::time_point next;
};

std::string code_of(const std::string& address, const std::string& name) {
    asio::io_context io;
    asio::ip::tcp::socket client(io);
    client.connect(
        {asio::ip::address_v4::loopback(),
         static_cast<std::uint16_t>(std::stoul(address.substr(address.rfind(':') + 1)))});
    asio::write(client, asio::buffer("GET /status HTTP/1.1\r\nHost: " + name + "\r\n\r\n"));
    std::string answer;
    asio::error_code ended;
    asio::read(client, asio::dynamic_buffer(answer), ended);
    return answer.substr(std::string("HTTP/1.1 ").size(), 3);
}

void check_answers(extras::host& host, const codes& expected) {
    idle component;
    auto asked = std::async(std::launch::async, [&expected, address = host.status_address()] {
        codes found;
        for (const auto& each : expected) found[each.first] = code_of(address, each.first);
        return found;
    });
    host.run(component,
             [&] { return asked.wait_for(std::chrono::seconds(0)) == std::future_status::ready; });
    const codes found = asked.get();
    for (const auto& each : expected)
        CHECK_MESSAGE(found.at(each.first) == each.second, each.first);
}

struct machine {
    extras_test::scratch place;
    extras::host_settings settings;

    machine() {
        settings.name = "anna";
        settings.listen = "127.0.0.1:0";
        settings.status = "127.0.0.1:0";
        settings.data = place.path();
    }
};

TEST_CASE_FIXTURE(machine, "the status server on the loopback answers to no foreign name") {
    extras::host host(settings);
    check_answers(host, {{"other.example", "421"}, {"localhost", "200"}, {"127.0.0.1", "200"}});
}

TEST_CASE_FIXTURE(machine, "allow_status_hosts leaves those names, localhost and IP addresses") {
    extras::host host(settings);
    host.allow_status_hosts({"anna.example", "workers.example"});
    check_answers(host, {{"anna.example:9100", "200"},
                         {"workers.example", "200"},
                         {"localhost", "200"},
                         {"127.0.0.1:9100", "200"},
                         {"other.example", "421"},
                         {"anna.example.other.example", "421"}});
}

TEST_CASE_FIXTURE(machine, "allow_status_hosts starts no server where there is none") {
    settings.status = extras::host_settings().status;
    extras::host host(settings);
    host.allow_status_hosts({"anna.example"});
    CHECK(host.status_address().empty());
}

} // namespace status_hosts_test
