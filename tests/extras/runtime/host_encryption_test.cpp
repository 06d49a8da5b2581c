// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/eventually.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "gateway.hpp"

#include <crdt/g_set.hpp>
#include <extras/detail/runtime/host/datagram_seal.hpp>
#include <extras/files.hpp>
#include <extras/host.hpp>
#include <extras/sodium/sodium_cipher.hpp>
#include <gossip/replica.hpp>
#include <stream/worker.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace host_encryption_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
using namespace std::chrono_literals;
using extras_test::eventually;
using mode = extras::encryption;
using words = crdt::g_set<std::string>;

constexpr auto sodium = extras::cipher_of<extras::sodium_cipher>;

/// Two processes that reach each other only at their advertised addresses.
struct cluster {
    extras_test::scratch place;
    extras_test::gateway gateway{{"anna", "bert"}};
    std::mutex guard;
    std::set<std::string> logged; ///< "name event"

    std::unique_ptr<extras::host> open(const std::string& name, std::optional<mode> encrypt,
                                       const std::string& secret = "secret",
                                       const std::string& accepted = "") {
        const auto note = [this](const extras::log_record& each) {
            const std::lock_guard held(guard);
            logged.insert(each.name + " " + each.event);
        };
        auto made = std::make_unique<extras::host>(
            extras::host_settings{
                .name = name,
                .listen = "127.0.0.1:0",
                .seeds = {gateway.public_address("anna"), gateway.public_address("bert")},
                .data = place.path(),
                .expect = 2,
                .secret = place.path() / secret,
                .takes_signals = false,
                .linger = 0ms,
                .advertise = gateway.public_address(name),
                .encrypt = encrypt,
                .accept_secret = accepted.empty() ? "" : place.path() / accepted},
            extras::host_parts{.cipher = sodium, .logger = note});
        gateway.map(name, made->listen_address());
        return made;
    }
    bool logs(const std::string& entry) {
        return eventually([&] {
            const std::lock_guard held(guard);
            return logged.contains(entry);
        });
    }
};

/// A replica in a thread, which adds forty words: several full datagrams.
class member {
public:
    static constexpr std::size_t count = 40;

    member(std::unique_ptr<extras::host> host, const std::string& word) : host_(std::move(host)) {
        auto settings = gossip::config_of(host_->identity());
        settings.interval = 40ms;
        thread_ = std::thread([this, settings, word] {
            gossip::replica<words> replica(host_->identity(), settings);
            for (std::size_t i = 0; i < count; ++i)
                replica.update([&](words& all, auto me) {
                    return all.add(me, std::to_string(i) + word + std::string(30 * i, '.'));
                });
            host_->run(replica, [&] {
                known_ = replica.state().size();
                return false;
            });
        });
    }
    member(const member&) = delete;
    member& operator=(const member&) = delete;
    ~member() {
        host_->stop();
        thread_.join();
    }
    /// Of how many starts it has the words.
    std::size_t knows() const { return known_ / count; }

private:
    std::unique_ptr<extras::host> host_;
    std::atomic<std::size_t> known_ = 0;
    std::thread thread_;
};

bool shows(const std::vector<std::string>& capture, std::string_view text) {
    return std::ranges::any_of(
        capture, [&](const std::string& each) { return each.find(text) != std::string::npos; });
}
void check_sealed(const std::vector<std::string>& capture) {
    CHECK_FALSE(shows(capture, "classified"));
    CHECK_FALSE(shows(capture, "127.0.0.1"));
    CHECK(std::ranges::all_of(capture, [](const auto& each) { return each.starts_with("JS"); }));
}
void check_sizes(const std::vector<std::string>& capture) {
    std::size_t greatest = 0;
    for (const auto& each : capture) greatest = (std::max)(greatest, each.size());
    CHECK(greatest > 1000);
    CHECK(greatest <= 1400);
}

TEST_CASE("Replicas behind address translation encrypt all that they send") {
    cluster all;
    const auto settings = gossip::config_of(all.open("anna", mode::require)->identity());
    CHECK(settings.max_datagram == 1400U - 47U);
    const member anna(all.open("anna", mode::require), "classified a");
    const member bert(all.open("bert", mode::require), "classified b");
    REQUIRE(eventually([&] { return anna.knows() == 2 && bert.knows() == 2; }));
    const auto capture = all.gateway.take_capture();
    check_sealed(capture);
    check_sizes(capture);
}

TEST_CASE("A host with a cipher requires encryption by default") {
    cluster all;
    const std::string data = "--data=" + all.place.path().string();
    const std::array options{"cart", "--name=carl", "--listen=127.0.0.1:0", data.c_str()};
    const extras::host from_options(options.size(), options.data(), {.cipher = sodium});
    CHECK(from_options.settings().encrypt == mode::require);

    const member anna(all.open("anna", std::nullopt), "classified a");
    const member bert(all.open("bert", std::nullopt), "classified b");
    REQUIRE(eventually([&] { return anna.knows() == 2 && bert.knows() == 2; }));
    check_sealed(all.gateway.take_capture());
}

TEST_CASE("A cluster switches to encryption and back by rolling restarts") {
    cluster all;
    std::map<std::string, std::unique_ptr<member>> running;
    std::size_t starts = 0;
    for (const mode step : {mode::off, mode::accept, mode::send, mode::require, mode::send,
                            mode::accept, mode::off}) {
        for (const std::string name : {"anna", "bert"}) {
            CAPTURE(starts);
            running.erase(name);
            running[name] = std::make_unique<member>(all.open(name, step),
                                                     "classified " + std::to_string(++starts));
            REQUIRE(eventually([&] {
                return std::ranges::all_of(
                    running, [&](const auto& each) { return each.second->knows() == starts; });
            }));
        }
        const auto capture = all.gateway.take_capture();
        check_sizes(capture);
        if (step == mode::off) CHECK(shows(capture, "classified"));
        if (step == mode::require)
            CHECK_FALSE(shows(capture, "classified " + std::to_string(starts)));
    }
}

TEST_CASE("A cluster changes its secret by rolling restarts, and then refuses the old one") {
    cluster all;
    char filler = 0;
    SUBCASE("to a lesser secret") { filler = 'a'; }
    SUBCASE("to a greater secret") { filler = 'z'; }
    extras_test::write_file(all.place.path() / "old", std::string(32, 'o'));
    CHECK_THROWS_WITH(all.open("anna", mode::require, "old", "new"),
                      doctest::Contains("--accept-secret: "));
    extras_test::write_file(all.place.path() / "new", std::string(32, filler));
    // Engines that had the two in different orders could disagree on the one for repair.
    const auto first = all.open("anna", mode::require, "old", "new")->identity().secret;
    CHECK((all.open("anna", mode::require, "new", "old")->identity().secret == first));
    std::map<std::string, std::unique_ptr<member>> running;
    std::size_t starts = 0;
    using files = std::pair<std::string, std::string>;
    for (const files& step : {files{"old", ""}, {"old", "new"}, {"new", "old"}, {"new", ""}}) {
        for (const std::string name : {"anna", "bert"}) {
            CAPTURE(starts);
            running.erase(name);
            running[name] =
                std::make_unique<member>(all.open(name, mode::require, step.first, step.second),
                                         "classified " + std::to_string(++starts));
            REQUIRE(eventually([&] {
                return std::ranges::all_of(
                    running, [&](const auto& each) { return each.second->knows() == starts; });
            }));
        }
    }
    check_sealed(all.gateway.take_capture());
    running.erase("bert");
    const member outdated(all.open("bert", mode::require, "old"), "late");
    CHECK(all.logs("anna foreign_cluster"));
    CHECK(running["anna"]->knows() == starts);
}

TEST_CASE("A process that requires encryption takes nothing plain, and both sides say why") {
    cluster all;
    const member anna(all.open("anna", mode::require), "a");
    const member bert(all.open("bert", mode::off), "b");
    CHECK(all.logs("anna plain_refused"));
    CHECK(all.logs("bert encrypted_refused"));
    CHECK(anna.knows() <= 1);
    CHECK(bert.knows() <= 1);
    const std::lock_guard held(all.guard);
    CHECK_FALSE(all.logged.contains("bert old_protocol"));
}

TEST_CASE("Datagrams that were encrypted under another secret are refused and reported") {
    cluster all;
    const member anna(all.open("anna", mode::require), "a");
    const member bert(all.open("bert", mode::require, "another"), "b");
    CHECK(all.logs("anna foreign_cluster"));
    CHECK(all.logs("bert secret_created"));
    CHECK(anna.knows() <= 1);
}

struct distinct_lines {
    using batch = std::set<std::string>;
    using totals = words;

    static void process(batch& lines, std::string_view line) { lines.emplace(line); }
    static totals fold(const batch& lines, crdt::replica_id partition, const totals&) {
        totals delta;
        for (const auto& each : lines) delta.add(partition, each);
        return delta;
    }
};

TEST_CASE("Workers copy checkpoints to each other at every step of the switch") {
    for (const auto& modes :
         {std::pair(mode::off, mode::accept), std::pair(mode::accept, mode::send),
          std::pair(mode::require, mode::require)}) {
        CAPTURE(modes.first);
        cluster all;
        for (int file = 0; file < 8; ++file) {
            std::string lines;
            for (int i = 0; i < 200; ++i) lines += std::to_string(200 * file + i) + " classified\n";
            extras_test::write_file(all.place.path() / "input" / std::to_string(file), lines);
        }
        std::atomic<int> finished = 0;
        // Each has a partition, and fetches the checkpoints of the other one.
        const auto work = [&](extras::host& host) {
            stream::worker<distinct_lines> worker(host.identity(),
                                                  {.partitions = 2, .copies = 2, .gather = true});
            extras::files source(all.place.path() / "input", {.partitions = 2});
            host.run(worker, source);
            finished += worker.total().size() == 1600 ? 1 : 0;
        };
        const auto anna = all.open("anna", modes.first);
        const auto bert = all.open("bert", modes.second);
        std::thread one([&] { work(*anna); });
        std::thread two([&] { work(*bert); });
        CHECK(eventually([&] { return finished == 2; }));
        anna->stop();
        bert->stop();
        one.join();
        two.join();
        const auto capture = all.gateway.take_capture();
        check_sizes(capture);
        if (modes.first == mode::require) check_sealed(capture);
    }
}

gossip::identity holder_of(std::byte secret) {
    gossip::identity who;
    who.name = "anna";
    who.secret.assign(32, secret);
    return who;
}

TEST_CASE("A host that has sealed all that one nonce prefix allows continues with another") {
    extras::detail::datagram_seal sender(holder_of(std::byte{1}), sodium, 3);
    extras::detail::datagram_seal receiver(holder_of(std::byte{1}), sodium);
    const std::vector<std::byte> text(20, std::byte{7});
    std::set<std::vector<std::byte>> ciphertexts;
    std::vector<std::byte> opened;
    for (int i = 0; i < 10; ++i) {
        const auto sealed = sender.seal(text, 1'000'000);
        ciphertexts.emplace(sealed.end() - 36, sealed.end() - 16);
        CHECK(receiver.open(sealed, opened, 1'000'000) == gossip::seal_status::ok);
        CHECK(opened == text);
        CHECK(receiver.open(sealed, opened, 1'000'000) == gossip::seal_status::replayed);
    }
    CHECK(ciphertexts.size() == 10);
}

TEST_CASE("The key follows from the secret, and clocks may differ by a minute from the start") {
    extras::detail::datagram_seal sender(holder_of(std::byte{1}), sodium);
    extras::detail::datagram_seal receiver(holder_of(std::byte{1}), sodium);
    extras::detail::datagram_seal stranger(holder_of(std::byte{2}), sodium);
    std::vector<std::byte> opened;
    const auto sealed = sender.seal(std::vector<std::byte>(20), 1'000'000);
    CHECK(stranger.open(sealed, opened, 1'000'000) == gossip::seal_status::auth_failed);
    CHECK(receiver.open(sealed, opened, 1'061'000) == gossip::seal_status::wrong_time);
    CHECK(receiver.open(sealed, opened, 1'060'000) == gossip::seal_status::ok);

    // The derivation of docs/internals/security.md, which other releases must share.
    const auto who = holder_of(std::byte{1});
    std::vector<std::byte> key(32);
    const std::string nonce = "joinery seal";
    auto* to = reinterpret_cast<unsigned char*>(key.data());
    crypto_stream_chacha20_ietf_xor_ic(to, to, key.size(),
                                       reinterpret_cast<const unsigned char*>(nonce.data()), 1,
                                       reinterpret_cast<const unsigned char*>(who.secret.data()));
    auto other = who;
    other.entropy.fill(std::byte{3});
    gossip::sealed_channel<extras::sodium_cipher> channel(other);
    channel.add_key(1, extras::sodium_cipher(key));
    channel.observe_wall(1'000'000);
    CHECK(channel.open(sealed, opened) == gossip::seal_status::ok);
}

} // namespace host_encryption_test
