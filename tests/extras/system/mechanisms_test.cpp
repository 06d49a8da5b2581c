// SPDX-License-Identifier: Apache-2.0
#include <containers/backoff.hpp>
#include <containers/hex.hpp>
#include <extras/detail/system/json_text.hpp>
#include <extras/detail/system/metrics_text.hpp>
#include <extras/detail/system/task_thread.hpp>
#include <extras/detail/system/tcp_socket.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <future>
#include <memory>
#include <string>

namespace mechanisms_test {

using namespace std::chrono_literals;
namespace containers = joinery::containers;
namespace detail = joinery::extras::detail;

TEST_CASE("backoff doubles up to its limit, and starts again after a reset") {
    containers::backoff delays(10ms, 35ms);
    for (const int expected : {10, 20, 35, 35}) CHECK(delays.next().count() == expected);
    delays.reset();
    CHECK(delays.next().count() == 10);
}

TEST_CASE("to_hex pads numbers, and writes two digits for each byte") {
    CHECK(containers::to_hex(0xabcU) == "0000000000000abc");
    CHECK(containers::to_hex(0xabcU, 2) == "bc");
    CHECK(containers::to_hex("\x01\xfe") == "01fe");
    CHECK(containers::to_hex("\x01\xfe", containers::upper_hex_digits) == "01FE");
}

TEST_CASE("json_object separates members and escapes any bytes") {
    detail::json_object out;
    CHECK(out.text() == "{}");
    out.string("a", "\"\\\n\xff").number("b", -1).flag("c", true);
    out.raw("d", detail::json_array(std::array{"x", ""}, detail::json_string));
    const std::string expected = R"({"a": "\"\\\u000a\ufffd", "b": -1, "c": true, "d": ["x", ""]})";
    CHECK(out.text() == expected);
}

TEST_CASE("a metric family has each set of labels once") {
    detail::metrics_text out("p_", "n");
    out.family("up", "gauge", "Help.");
    out.sample(detail::label("k", "\n"), "1");
    out.sample(detail::label("k", "\t"), "2");
    CHECK(out.text() == "# HELP p_up Help.\n# TYPE p_up gauge\np_up{node=\"n\",k=\"?\"} 1\n");
}

TEST_CASE("task_thread blocks signals, and its destructor ends a sleep") {
    ::sigset_t blocked{};
    bool has_slept = true;
    {
        detail::task_thread thread;
        thread.start([&] {
            ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
            auto held = thread.lock();
            has_slept = thread.sleep_for(held, 1h);
        });
    }
    CHECK(!has_slept);
    CHECK(sigismember(&blocked, SIGTERM) == 1);
}

TEST_CASE("task_thread detaches a thread that outlasts the timeout") {
    std::promise<void> release;
    auto thread = std::make_shared<detail::task_thread>();
    thread->start([thread, released = release.get_future()] { released.wait(); });
    CHECK(!thread->stop_within(1ms));
    const std::weak_ptr<detail::task_thread> watched = std::exchange(thread, nullptr);
    CHECK(!watched.expired());
    release.set_value();
    while (!watched.expired()) std::this_thread::yield();
}

TEST_CASE("tcp_socket tells a timeout from a closed connection") {
    const auto in = [](auto time) { return std::chrono::steady_clock::now() + time; };
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    addrinfo to{};
    to.ai_family = AF_INET;
    to.ai_addr = reinterpret_cast<sockaddr*>(&address);
    to.ai_addrlen = sizeof address;
    const int listener = detail::open_socket(AF_INET, SOCK_STREAM);
    REQUIRE(::bind(listener, to.ai_addr, to.ai_addrlen) == 0);
    REQUIRE(::getsockname(listener, to.ai_addr, &to.ai_addrlen) == 0);

    detail::tcp_socket client;
    CHECK(client.connect(to, in(1s)) != 0);
    CHECK(!client.is_open());
    REQUIRE(::listen(listener, 1) == 0);
    REQUIRE(client.connect(to, in(10s)) == 0);
    REQUIRE(detail::wait_ready(listener, POLLIN, in(10s)) == 0);
    const int server = detail::accept_socket(listener);

    std::array<char, 8> buffer{};
    CHECK(client.receive(buffer, in(1ms)).error == detail::deadline_passed);
    CHECK(::write(server, "x", 1) == 1);
    CHECK(std::string(client.receive(buffer, in(10s)).bytes) == "x");
    ::close(server);
    const auto end = client.receive(buffer, in(10s));
    CHECK((end.bytes.empty() && end.error == 0));
    CHECK(client.send(std::string(16U << 20U, 'x'), in(10s)) > 0);
    ::close(listener);
}

} // namespace mechanisms_test
