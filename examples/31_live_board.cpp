// SPDX-License-Identifier: Apache-2.0
// A board that several users edit live over WebSockets; see docs/core/document-set.md.
// Tokens travel in plain text, so it stays on the loopback. A real server needs TLS.
#include <joinery/crdt/ordered_tree.hpp>
#include <joinery/crdt/row_map.hpp>
#include <joinery/crdt/text.hpp>
#include <joinery/gossip/document_set.hpp>
#include <joinery/storage/file_backend.hpp>

#include <boost/asio.hpp>
#include <boost/beast.hpp>
#include <boost/numeric/conversion/cast.hpp>

#include <fstream>
#include <iostream>
#include <queue>
#include <thread>

using namespace joinery;
using namespace std::chrono_literals;
namespace net = boost::asio;
namespace beast = boost::beast;
using net::use_awaitable, net::ip::tcp, beast::http::field;

struct card {
    crdt::text title;
};
struct board {
    crdt::ordered_tree<std::string> nodes; // the columns, and below them the cards
    crdt::row_map<std::string, card> cards;
};
using board_set = gossip::document_set<board>;
using accounts = std::map<std::string, gossip::permissions<board>>; // by HTTP authorization
constexpr std::string_view plan = "team/plan";
constexpr auto usage = "arguments: FOLDER serve PORT USERS_FILE, or FOLDER join PORT TOKEN_FILE";
constexpr auto commands = "add NEW WORDS, type CARD WORDS, move CARD COLUMN, point [CARD], discard";

// The transport of one link, on either side.
struct connection : std::enable_shared_from_this<connection> {
    beast::websocket::stream<beast::tcp_stream> stream;
    std::queue<std::vector<std::byte>> outgoing; // the link keeps it short

    explicit connection(tcp::socket socket) : stream(std::move(socket)) {
        stream.next_layer().socket().set_option(tcp::no_delay(true));
        stream.binary(true);
        stream.set_option({.handshake_timeout = 5s, .idle_timeout = 6s, .keep_alive_pings = true});
    }
    board_set::sender sender() {
        return [this](std::span<const std::byte> bytes) {
            outgoing.emplace(bytes.begin(), bytes.end());
            if (outgoing.size() == 1) write_next();
        };
    }
    void write_next() {
        const auto on_written = [self = shared_from_this()](beast::error_code error, std::size_t) {
            if (error) return self->stream.next_layer().close();
            self->outgoing.pop();
            if (!self->outgoing.empty()) self->write_next();
        };
        stream.async_write(net::buffer(outgoing.front()), on_written);
    }
    // Feeds the link until it ends or the connection does, and throws the reason.
    net::awaitable<void> run(gossip::set_link link) {
        std::vector<std::byte> piece(1 << 16);
        beast::error_code error;
        auto wait = net::redirect_error(use_awaitable, error);
        std::size_t size = 0;
        do size = co_await stream.async_read_some(net::buffer(piece), wait);
        while (!error && link.receive(std::span(piece).first(size)));
        stream.next_layer().close();
        throw std::runtime_error(error ? error.message() : std::string(link.reason()));
    }
};

net::awaitable<void> serve(board_set& boards, const accounts& users, tcp::socket socket) try {
    const auto peer = std::make_shared<connection>(std::move(socket));
    beast::flat_buffer buffer;
    beast::http::request<beast::http::empty_body> request;
    peer->stream.next_layer().expires_after(5s);
    co_await beast::http::async_read(peer->stream.next_layer(), buffer, request, use_awaitable);
    peer->stream.next_layer().expires_never();
    const auto user = users.find(std::string(request[field::authorization]));
    if (user == users.end()) throw std::runtime_error("unknown token");
    co_await peer->stream.async_accept(request, use_awaitable);
    co_await peer->run(boards.serve(user->second, peer->sender()));
} catch (const std::exception& error) {
    std::cout << "closed: " << error.what() << std::endl;
}

net::awaitable<void> run_server(board_set& boards, tcp::endpoint address, std::string file) {
    accounts users;
    std::ifstream lines(file);
    for (std::string user, token, role; lines >> user >> token >> role;) {
        const auto right = role == "editor" ? gossip::right::write : gossip::right::read;
        users["Bearer " + token] = {.user = user, .rights = {{"team/", right}}};
    }
    if (users.empty()) throw std::runtime_error(file + " needs lines of: USER TOKEN editor|guest");
    for (const std::string column : {"todo", "doing", "done"})
        if (const auto doc = boards.open(plan); !doc->state().nodes.contains(column))
            doc->update(&board::nodes, [&](auto& nodes, auto id) {
                return nodes.insert(id, column, nodes.gap({}));
            });

    tcp::acceptor acceptor(co_await net::this_coro::executor, address);
    std::cout << "listening on " << acceptor.local_endpoint() << std::endl;
    while (true) {
        tcp::socket socket = co_await acceptor.async_accept(use_awaitable);
        co_spawn(acceptor.get_executor(), serve(boards, users, std::move(socket)), net::detached);
    }
}

void obey(board_set& boards, const std::string& line) try {
    std::string verb, name, rest;
    std::getline(std::istringstream(line) >> verb >> name >> std::ws, rest);
    const auto doc = boards.open(plan);
    if (verb == "point") return boards.announce(plan, name);
    if (verb == "discard") return doc->discard_refused();

    const auto is_card = [&](auto& node) { return doc->state().nodes.parent(node).has_value(); };
    const bool adds = verb == "add" && !doc->state().nodes.contains(name);
    const bool types = verb == "type" && is_card(name);
    const bool moves = verb == "move" && is_card(name) && !is_card(rest);
    if (!adds && !types && !moves) throw std::runtime_error(commands);

    const std::string column = moves ? rest : "todo";
    const auto place = [&](auto& all, auto id) { return all.insert(id, name, all.gap(column)); };
    const auto write = [&](auto& title, auto id) { return title.insert(id, title.size(), rest); };
    const auto edit = [&](auto& all, auto id) { return all.update(id, name, &card::title, write); };
    doc->update([&](gossip::changes<board>& change) {
        if (adds || moves) change(&board::nodes, place);
        if (adds || types) change(&board::cards, edit);
    });
} catch (const std::exception& error) {
    std::cout << "error: " << error.what() << std::endl;
}

// Prints a line such as: saved | todo: [milk: buy milk <anna>] | doing: | done:
void show(board_set& boards) {
    const auto doc = boards.open(plan);
    std::cout << boards.status(plan);
    for (const std::string& column : doc->state().nodes.children()) {
        std::cout << " | " << column << ':';
        for (const std::string& name : doc->state().nodes.children(column)) {
            const auto* title = doc->state().cards.find(name, &card::title);
            std::cout << " [" << name << ": " << (title ? title->value() : "");
            for (const auto& cursor : boards.announcements(plan))
                if (cursor.value == name) std::cout << " <" << cursor.user << '>';
            std::cout << ']';
        }
    }
    std::cout << std::endl;
}

net::awaitable<void> run_client(board_set& boards, tcp::endpoint address, std::string file) {
    std::string token, last_error;
    if (!(std::ifstream(file) >> token)) throw std::runtime_error(file + " needs your token");
    const auto sign = [&](auto& request) { request.set(field::authorization, "Bearer " + token); };
    show(boards);
    for (net::steady_timer pause(co_await net::this_coro::executor);;) {
        try {
            tcp::socket socket(pause.get_executor());
            co_await socket.async_connect(address, use_awaitable);
            const auto server = std::make_shared<connection>(std::move(socket));
            server->stream.set_option(beast::websocket::stream_base::decorator(sign));
            co_await server->stream.async_handshake("localhost", "/", use_awaitable);
            co_await server->run(boards.connect(server->sender()));
        } catch (const std::exception& error) {
            if (std::exchange(last_error, error.what()) != error.what())
                std::cout << "offline: " << last_error << std::endl;
        }
        pause.expires_after(500ms);
        co_await pause.async_wait(use_awaitable);
    }
}

int main(int argc, char** argv) try {
    const std::string role = argc == 5 ? argv[2] : "";
    if (role != "serve" && role != "join") throw std::runtime_error(usage);
    const auto port = boost::numeric_cast<std::uint16_t>(std::stoi(argv[3]));
    const tcp::endpoint address(net::ip::address_v4::loopback(), port);
    board_set boards(storage::file_backend{argv[1]});
    net::io_context io;
    const auto read_commands = [&] { // it only posts them, so one thread uses the set
        for (std::string line; std::getline(std::cin, line);)
            net::post(io, [&boards, line] { obey(boards, line); });
        net::post(io, [&] { io.stop(); });
    };
    const auto run = role == "serve" ? run_server : run_client;
    co_spawn(io, run(boards, address, argv[4]), [](const auto& e) { std::rethrow_exception(e); });
    io.poll(); // a bad argument ends it before the thread starts
    if (role == "join") std::thread(read_commands).detach();
    do {
        boards.flush();
        while (const auto name = boards.poll_changed())
            if (role == "join" && name == plan) show(boards);
    } while (io.run_one() != 0);
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
