// SPDX-License-Identifier: Apache-2.0
// The engine over TCP with mutual TLS. 06_own_transport.sh makes a certificate and runs two ends.
#include <asio.hpp>
#include <asio/ssl.hpp>
#include <iostream>
#include <joinery/crdt/or_set.hpp>
#include <joinery/gossip/engine.hpp>
#include <random>

namespace ssl = asio::ssl;
using asio::ip::tcp, joinery::gossip::time_point;
using engine = joinery::gossip::engine<joinery::crdt::or_set<std::string>>;
auto now() { return time_point(std::chrono::steady_clock::now().time_since_epoch()); }

void run(engine& node, ssl::stream<tcp::socket>& peer, asio::io_context& io) {
    std::array<std::byte, 2 + 1400> in{}, out{}; // TCP has no datagrams: a length, then the bytes
    bool is_reading = false, is_writing = false, has_length = false;
    for (asio::error_code broken; !broken; io.restart()) {
        node.tick(now());
        const auto next = is_writing ? std::nullopt : node.poll_outgoing(std::span(out).subspan(2));
        if (next) { // bytes out
            out[0] = std::byte(next->size >> 8U), out[1] = std::byte(next->size), is_writing = true;
            async_write(peer, asio::buffer(out, 2 + next->size),
                        [&](auto error, auto) { broken = error, is_writing = false; });
        }
        const std::size_t size = has_length ? std::size_t(in[0]) << 8U | std::size_t(in[1]) : 2;
        if (!std::exchange(is_reading, true)) // bytes in
            async_read(peer, asio::buffer(in, size), [&](auto error, std::size_t got) {
                if (has_length && !error) node.receive("peer", std::span(in).first(got), now());
                broken = error, has_length = !has_length, is_reading = false;
            });
        const auto had = node.state().size();
        io.run_one_for(node.next_deadline() - now());
        if (node.state().size() > had) std::cout << node.state().size() << " items" << std::endl;
    }
}

int main(int argc, char** argv) try {
    if (argc != 5) throw std::invalid_argument("arguments: listen|connect PORT PEM ITEM");
    ssl::context tls(ssl::context::tlsv13); // both ends have, and trust, the certificate in PEM
    tls.use_certificate_chain_file(argv[3]);
    tls.use_private_key_file(argv[3], ssl::context::pem);
    tls.load_verify_file(argv[3]);
    tls.set_verify_mode(ssl::verify_peer | ssl::verify_fail_if_no_peer_cert);
    asio::io_context io;
    ssl::stream<tcp::socket> peer(io, tls);
    const tcp::endpoint at(asio::ip::address_v4::loopback(), std::uint16_t(std::stoul(argv[2])));
    const bool listens = std::string_view(argv[1]) == "listen";
    listens ? tcp::acceptor(io, at).accept(peer.next_layer()) : peer.next_layer().connect(at);
    peer.handshake(listens ? ssl::stream_base::server : ssl::stream_base::client);

    std::random_device random; // an engine stores nothing, so each start is a new incarnation
    engine node({.name = argv[1], .incarnation = random(), .seeds = {"peer"}}, random());
    node.update([&](auto& items, auto me) { return items.add(me, argv[4]); });
    run(node, peer, io); // until the connection ends
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
