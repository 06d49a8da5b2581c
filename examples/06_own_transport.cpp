// SPDX-License-Identifier: Apache-2.0
// The engine over TCP with mutual TLS. 06_own_transport.sh makes a certificate and runs two ends.
#include <joinery/crdt/or_set.hpp>
#include <joinery/gossip/engine.hpp>

#include <asio.hpp>
#include <asio/ssl.hpp>

#include <array>
#include <chrono>
#include <iostream>
#include <span>
#include <stdexcept>
#include <string>

namespace gossip = joinery::gossip;
namespace ssl = asio::ssl;
using asio::ip::tcp;
using set_engine = gossip::engine<joinery::crdt::or_set<std::string>>;
using tls_stream = ssl::stream<tcp::socket>;

gossip::time_point now() {
    return gossip::time_point(std::chrono::steady_clock::now().time_since_epoch());
}

// TCP has no datagrams, so each is sent behind its length.
struct frame {
    std::array<std::uint8_t, 2> header{}; // big-endian
    std::array<std::byte, 1400> body{};

    std::size_t length() const { return header[0] * 256U + header[1]; }
    void set_length(std::size_t length) {
        header[0] = static_cast<std::uint8_t>(length / 256);
        header[1] = static_cast<std::uint8_t>(length % 256);
    }
};

// Carries an engine's datagrams to and from its one peer, whose address is "peer".
class connection {
public:
    connection(set_engine& engine, tls_stream& stream) : engine_(engine), stream_(stream) {
        read_header();
    }

    bool is_open() const { return is_open_; }

    // One write at a time: further datagrams wait in the engine.
    void send_next() {
        if (is_writing_) return;
        const auto datagram = engine_.poll_outgoing(out_.body);
        if (!datagram) return;
        out_.set_length(datagram->size);
        const std::array parts{asio::buffer(out_.header), asio::buffer(out_.body, out_.length())};
        is_writing_ = true;
        asio::async_write(stream_, parts, [this](asio::error_code error, std::size_t) {
            is_writing_ = false;
            if (error) close();
        });
    }

private:
    void read_header() {
        const auto header = asio::buffer(in_.header);
        asio::async_read(stream_, header, [this](asio::error_code error, std::size_t) {
            if (error || in_.length() > in_.body.size()) return close();
            read_body();
        });
    }

    void read_body() {
        const auto body = asio::buffer(in_.body, in_.length());
        asio::async_read(stream_, body, [this](asio::error_code error, std::size_t length) {
            if (error) return close();
            engine_.receive("peer", std::span(in_.body).first(length), now());
            read_header();
        });
    }

    void close() { is_open_ = false; }

    set_engine& engine_;
    tls_stream& stream_;
    frame in_;
    frame out_;
    bool is_writing_ = false;
    bool is_open_ = true;
};

// The event loop, until the connection ends.
void run(set_engine& engine, tls_stream& stream, asio::io_context& io) {
    connection peer(engine, stream);
    std::size_t items = engine.state().size();
    while (peer.is_open()) {
        engine.tick(now());
        peer.send_next();
        io.run_one_for(engine.next_deadline() - now());
        if (engine.state().size() != items) {
            items = engine.state().size();
            std::cout << items << " items" << std::endl;
        }
    }
}

// Both ends present, and trust, the certificate in this file.
ssl::context mutual_tls(const std::string& pem_file) {
    ssl::context tls(ssl::context::tlsv13);
    tls.use_certificate_chain_file(pem_file);
    tls.use_private_key_file(pem_file, ssl::context::pem);
    tls.load_verify_file(pem_file);
    tls.set_verify_mode(ssl::verify_peer | ssl::verify_fail_if_no_peer_cert);
    return tls;
}

int main(int argc, char** argv) try {
    if (argc != 5) throw std::invalid_argument("arguments: listen|connect PORT PEM ITEM");
    const std::string role = argv[1];
    const auto port = static_cast<std::uint16_t>(std::stoul(argv[2]));
    ssl::context tls = mutual_tls(argv[3]);
    const std::string item = argv[4];

    asio::io_context io;
    tls_stream stream(io, tls);
    const tcp::endpoint address(asio::ip::address_v4::loopback(), port);
    if (role == "listen") {
        tcp::acceptor acceptor(io, address);
        acceptor.accept(stream.next_layer());
        stream.handshake(ssl::stream_base::server);
    } else {
        stream.next_layer().connect(address);
        stream.handshake(ssl::stream_base::client);
    }

    set_engine engine({.name = role, .seeds = {"peer"}});
    engine.update([&](auto& items, auto me) { return items.add(me, item); });
    run(engine, stream, io);
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
