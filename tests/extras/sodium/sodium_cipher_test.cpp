// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <extras/sodium/sodium_cipher.hpp>
#include <gossip/identity.hpp>
#include <gossip/seal.hpp>

#include <cstddef>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace sodium_cipher_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;

namespace {

using octets = std::vector<std::byte>;

octets octets_of(std::string_view of) {
    const auto view = std::as_bytes(std::span(of));
    return {view.begin(), view.end()};
}
octets from_hex(const std::string& digits) {
    octets made;
    for (std::size_t at = 0; at < digits.size(); at += 2)
        made.push_back(static_cast<std::byte>(std::stoul(digits.substr(at, 2), nullptr, 16)));
    return made;
}

} // namespace

TEST_CASE("The cipher is that of RFC 8439, whose example in 2.8.2 it seals and opens") {
    const extras::sodium_cipher key(
        from_hex("808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9f"));
    const octets nonce = from_hex("070000004041424344454647");
    const octets associated = from_hex("50515253c0c1c2c3c4c5c6c7");
    const octets plain =
        octets_of("Ladies and Gentlemen of the class of '99: If I could offer you only "
                  "one tip for the future, sunscreen would be it.");
    const octets expected =
        from_hex("d31a8d34648e60db7b86afbc53ef7ec2a4aded51296e08fea9e2b5a736ee62d6"
                 "3dbea45e8ca9671282fafb69da92728b1a71de0a9e060b2905d6a5b67ecd3b36"
                 "92ddbd7f2d778b8c9803aee328091b58fab324e4fad675945585808b4831d7bc"
                 "3ff4def08e4b7a9de576d26586cec64b6116"
                 "1ae10b594f09e26a7e902ecbd0600691");
    octets sealed = octets_of("before "), opened = octets_of("before ");
    key.seal(nonce, associated, plain, sealed);
    CHECK(octets(sealed.begin() + 7, sealed.end()) == expected);
    CHECK(key.open(nonce, associated, expected, opened));
    CHECK(octets(opened.begin() + 7, opened.end()) == plain);
    for (std::size_t at = 0; at < expected.size(); ++at) {
        octets wrong = expected;
        wrong[at] ^= std::byte{1};
        CHECK_FALSE(key.open(nonce, associated, wrong, opened));
        CHECK_FALSE(key.open(nonce, associated, std::span(expected).first(at), opened));
    }
    CHECK(opened.size() == 7 + plain.size());
}

TEST_CASE("Sealed channels use it as it is") {
    const auto channel_of = [](const std::string& name, char random) {
        gossip::identity who;
        who.name = name;
        who.entropy.fill(static_cast<std::byte>(random));
        who.started_ms = 1'000'000;
        gossip::sealed_channel<extras::sodium_cipher> made(who);
        made.add_key(1, extras::sodium_cipher(octets(32, std::byte{7})));
        made.observe_wall(1'002'000);
        return made;
    };
    auto anna = channel_of("anna", 'a'), bert = channel_of("bert", 'b');
    for (const std::string_view each : {"", "a datagram"}) {
        octets opened, sealed = anna.seal(octets_of(each));
        CHECK(sealed.size() == each.size() + 31 + 16);
        gossip::seal_sender from;
        CHECK(bert.open(sealed, opened, from) == gossip::seal_status::ok);
        CHECK(opened == octets_of(each));
        CHECK(from.is("anna"));
        CHECK(bert.open(sealed, opened) == gossip::seal_status::replayed);
    }
    CHECK_THROWS_AS(extras::sodium_cipher(octets(31)), std::invalid_argument);
}

} // namespace sodium_cipher_test
